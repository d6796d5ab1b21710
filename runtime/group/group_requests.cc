// This file implements Group's request methods. group.cc assembles, starts and stops the Group.
#include <string>
#include <utility>

#include "runtime/driver/driver.h"
#include "runtime/group/backup.h"
#include "runtime/group/bootstrap/founder.h"
#include "runtime/group/group.h"
#include "runtime/group/members.h"
#include "runtime/group/state_comparison.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {

// ---- Requests ------------------------------------------------------------------------------------------

absl::StatusOr<RequestId> Group::Propose(SharedBytes command, AnswerDone done) {
  if (sessions_ == nullptr || IsEncoded(options_.command_encoding, command.view())) {
    return ProposeEncoded(std::move(command), std::move(done));
  }
  return ProposeEncoded(SharedBytes(EncodePlainCommand(0, command.view())), [done = std::move(done)](Answer answer) {
    if (answer.status.ok()) {
      absl::StatusOr<std::string> reply = DecodeSessionReply(answer.reply);
      answer.status = reply.status();
      answer.reply = std::move(reply).value_or("");
    }
    done(std::move(answer));
  });
}

absl::StatusOr<RequestId> Group::ProposeEncoded(SharedBytes command, AnswerDone done, bool is_repeatable) {
  if (sessions_ != nullptr && !IsSessionCommand(command.view())) {
    return absl::InvalidArgumentError("the command is not encoded for a SessionMachine (machine/sessions.h)");
  }
  if (driver_ == nullptr) return Refuse(command.size(), std::move(done));
  if (is_repeatable) return driver_->ProposeRepeatable(std::move(command), std::move(done));
  return driver_->Propose(std::move(command), std::move(done));
}

absl::StatusOr<RequestId> Group::Read(std::string query, ReadLevel level, AnswerDone done) {
  if (driver_ == nullptr) return Refuse(query.size(), std::move(done));
  if (level == ReadLevel::kStale && driver_->stopped().ok() && !ready().ok())
    return Refuse(query.size(), std::move(done));
  return driver_->Read(std::move(query), level, std::move(done));
}

absl::StatusOr<RequestId> Group::AwaitCurrentState(AnswerDone done) {
  if (driver_ == nullptr) return Refuse(0, std::move(done));
  return driver_->AwaitCurrentState(std::move(done));
}

absl::StatusOr<RequestId> Group::ConfirmLeader(AnswerDone done) {
  if (driver_ == nullptr) return Refuse(0, std::move(done));
  return driver_->ConfirmLeader(std::move(done));
}

Headway Group::headway() const { return driver_ == nullptr ? Headway() : driver_->headway(); }

void Group::VisitUnapplied(absl::FunctionRef<bool(std::string_view command)> visit) const {
  if (driver_ != nullptr) driver_->VisitUnapplied(visit);
}

absl::StatusOr<RequestId> Group::ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) {
  if (driver_ == nullptr || members_ == nullptr) return Refuse(0, std::move(done));
  return driver_->ChangeConfiguration(change, members_->TellingTheRemoved(change, std::move(done)));
}

absl::StatusOr<RequestId> Group::TransferLeadership(NodeId target, AnswerDone done) {
  if (driver_ == nullptr) return Refuse(0, std::move(done));
  return driver_->TransferLeadership(target, std::move(done));
}

void Group::HandOver(AnswerDone done) {
  if (state().role != Role::kLeader) return AnswerLater(absl::OkStatus(), std::move(done));
  const NodeId target = driver_ == nullptr ? kNoNode : driver_->peer_activity().FindSuccessor(state(), kNoNode);
  if (target == kNoNode) {
    return AnswerLater(absl::UnavailableError("cannot transfer leadership: no other eligible voter responds"),
                       std::move(done));
  }
  if (const auto id = TransferLeadership(target, done); !id.ok()) AnswerLater(id.status(), std::move(done));
}

void Group::Cancel(RequestId id) {
  if (driver_ != nullptr) driver_->Cancel(id);
}

void Group::TakeSnapshot() {
  if (driver_ != nullptr) driver_->TakeSnapshot();
}

void Group::ReclaimLogSpace() {
  if (records_ == nullptr) data_.log->RemoveSpares();
  TakeSnapshot();
}

void Group::RetryLogAllocation() {
  if (records_ == nullptr) data_.log->RetryAllocation();
}

absl::Status Group::log_space() const {
  if (records_ != nullptr) return records_->log_space();
  return data_.log->space(driver_ == nullptr ? 0 : driver_->open_request_bytes());
}

absl::StatusOr<RequestId> Group::Refuse(uint64_t bytes, AnswerDone done) {
  auto id = refused_.Add({RequestKind::kOther, bytes, "", std::move(done)});
  if (!id.ok()) return id;
  if (!refuse_timer_.is_set()) refuse_timer_.Set(0, [this] { AnswerRefused(); });
  // `done` is already scheduled to run with an error, so the caller needs no id with which to cancel the request.
  return RequestId{0};
}

void Group::AnswerRefused() {
  if (!stopped_.ok()) return refused_.EndAll(stopped_, effect::Reason::kHalted);
  // `refused_` holds the requests that arrived before the node was ready. They fail with Unavailable even if the node
  // has become ready since then, in which case ready() is OK here.
  const absl::Status why = ready();
  refused_.EndAll(absl::UnavailableError(why.ok() ? "this node has only just started: try again" : why.message()),
                  effect::Reason::kNone);
}

void Group::AnswerLater(const absl::Status& status, AnswerDone done) {
  host_.scheduler.RunAfter(0, [status, done = std::move(done)] { done({.status = status}); });
}

// ---- Membership ----------------------------------------------------------------------------------------

void Group::AddMember(NodeId node, const std::string& address, AnswerDone done) {
  if (!RefusesWithoutDriver(done)) members_->Add(node, address, std::move(done));
}

void Group::Promote(NodeId node, AnswerDone done) {
  if (!RefusesWithoutDriver(done)) members_->Promote(node, std::move(done));
}

void Group::Remove(NodeId node, AnswerDone done) {
  if (!RefusesWithoutDriver(done)) members_->Remove(node, std::move(done));
}

// Returns true, and refuses the request, if the group has no running driver. `done` is then called later.
bool Group::RefusesWithoutDriver(const AnswerDone& done) {
  if (driver_ != nullptr && members_ != nullptr && comparison_ != nullptr) return false;
  if (const auto id = Refuse(0, done); !id.ok()) AnswerLater(id.status(), done);
  return true;
}

// ---- Backups and state comparisons ---------------------------------------------------------------------

void Group::Backup(Files& destination, ReadLevel level, AnswerDone done) {
  if (RefusesWithoutDriver(done)) return;
  if (!parts_->machine.snapshots_are_complete()) {
    return AnswerLater(absl::FailedPreconditionError("a backup of this group would list its data without containing "
                                                     "it: call GroupSet::Backup instead"),
                       std::move(done));
  }
  BackupState(destination, level, "", done);
}

void Group::BackupState(Files& destination, ReadLevel level, const std::string& group_kind, const AnswerDone& done) {
  if (RefusesWithoutDriver(done)) return;
  const bool is_stale = level == ReadLevel::kStale;
  // If the answer is OK, the driver still exists.
  const auto write = [=, this, &destination](const Answer& current) {
    if (!current.status.ok()) return done(current);
    if ((is_stale ? state().log.last_index() : state().applied_index) == 0) {
      return AnswerLater(absl::UnavailableError("this node has applied nothing yet, so it has no state to back up"),
                         done);
    }
    const auto make_sink = is_stale ? MakeBackupSinkWithLog : MakeBackupSink;
    const auto sink = make_sink(destination, options_, MachineKindOf(parts_->machine), group_kind);
    ExportState(sink, done);
  };
  if (is_stale) return write({});
  if (const auto id = driver_->AwaitCurrentState(write); !id.ok()) AnswerLater(id.status(), done);
}

void Group::ExportState(std::shared_ptr<StateSink> sink, const AnswerDone& done) {
  if (RefusesWithoutDriver(done)) return;
  if (const auto id = driver_->ExportState(0, std::move(sink), done); !id.ok()) AnswerLater(id.status(), done);
}

void Group::CompareStates(AnswerDone done) {
  if (!RefusesWithoutDriver(done)) comparison_->Compare(std::move(done));
}

}  // namespace lockstep::runtime
