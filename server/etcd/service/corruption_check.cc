#include "server/etcd/service/corruption_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/cluster_version.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {
namespace {

// A token bucket limits the time spent on hashing the state. The budget grows by 1/64 of the elapsed time, up to half a
// second. While the hasher keeps compacted history in memory, it does not wait for the budget, and the next periodic
// check does instead. So hashing takes less than 2 % of the time in the long run.
constexpr int64_t kElapsedPerCredit = 64;
constexpr int64_t kCreditMicrosMax = 500'000;
// One hashing step deducts at most this much from the time budget for hashing. If a step took longer, the process was
// probably suspended.
constexpr int64_t kChargeMicrosMax = 100'000;
// If hashing the state takes longer than ServiceOptions::poll_micros divided by this number, a member sends its peers
// an early report with only its quick checksum (StateHasher::summary). The full hash follows when it is ready.
constexpr int64_t kFirstReportDivisor = 10;

}  // namespace

CorruptionCheck::CorruptionCheck(ServiceContext& context)
    : context_(context),
      credit_micros_(kCreditMicrosMax),
      credited_at_micros_(now_micros()),
      start_(context.scheduler),
      periodic_(context.scheduler),
      slice_(context.scheduler),
      report_(context.scheduler),
      overdue_(context.scheduler) {}

// ---- Starting checks.

bool CorruptionCheck::IsPossible() const {
  return context_.keys().cluster_version() >= kvsm::kClusterVersionChecks &&
         context_.consensus->state().configuration().Members().size() > 1;
}

void CorruptionCheck::Propose(int retries) {
  const auto done = [this, retries](const RpcStatus& status, const kvsm::Reply&) {
    if (!status.ok() && retries > 0) Propose(retries - 1);
  };
  context_.submitter.Submit({}, kvsm::CommandKind::kCheckState, "", done);
}

void CorruptionCheck::Request() {
  constexpr int kRetries = 8;
  context_.scheduler.RunAfter(0, [this] {
    if (context_.consensus != nullptr && IsPossible()) Propose(kRetries);
  });
}

void CorruptionCheck::OnCaughtUp() {
  SchedulePeriodicCheck();
  if (!context_.options.checks_state_at_start || !IsPossible()) return context_.access.Open();
  context_.scheduler.RunAfter(0, [this] { Propose(); });
  start_.Set(2 * context_.TimeoutMicros(), [this] { context_.access.Open(); });
}

void CorruptionCheck::SchedulePeriodicCheck() {
  if (context_.options.state_check_interval_micros <= 0) return;
  periodic_.Set(context_.options.state_check_interval_micros, [this] {
    SchedulePeriodicCheck();
    // Skip this periodic check if any member is still hashing, because a new check would abort that work.
    const int64_t recently = now_micros() - context_.options.request_timeout_micros;
    const bool is_peer_hashing = std::any_of(reports_.begin(), reports_.end(), [recently](const auto& entry) {
      return !entry.second.state.is_complete() && entry.second.received_micros > recently;
    });
    const bool is_due = !hasher_.has_value() && !is_peer_hashing && now_micros() >= rest_until_micros_;
    if (context_.leads() && IsPossible() && is_due) Propose();
  });
}

// ---- Hashing.

void CorruptionCheck::OnCheckApplied(Index index) {
  // Skip a check that is replayed from the log, because the other members finished it long ago.
  if (!context_.reads.caught_up() || !IsPossible()) return;
  hashed_ = context_.machine.state();
  hasher_.emplace(hashed_);
  hashed_from_ = hashed_->compact_revision();
  own_.Clear();
  own_.set_index(index);
  own_.set_summary(hasher_->summary());
  accused_.clear();
  has_passed_ = false;
  overdue_.Stop();
  report_.Set(context_.options.poll_micros() / kFirstReportDivisor, [this] { SendReport(); });
  SchedulePeriodicCheck();
  ScheduleSlice();
}

bool CorruptionCheck::HoldsGarbage() const {
  return hashed_ != nullptr && hashed_->is_in_memory() && hashed_->compact_revision() > hashed_from_;
}

void CorruptionCheck::ScheduleSlice() {
  if (std::exchange(is_slice_queued_, true)) return;
  slice_.Set(std::max<int64_t>(0, -credit_micros_) * kElapsedPerCredit, [this] {
    context_.turns.Later(hashed_, [this, hashed = hashed_.get()](const kvsm::Slice& slice) {
      if (hashed == hashed_.get()) HashSlice(slice);
      if (hashed == hashed_.get() && (credit_micros_ > 0 || HoldsGarbage())) return true;
      if (kvsm::CacheMisses::HasMissed(hashed->work())) return true;
      is_slice_queued_ = false;
      if (hasher_.has_value()) ScheduleSlice();
      return false;
    });
  });
}

void CorruptionCheck::HashSlice(const kvsm::Slice& slice) {
  const int64_t begun = now_micros();
  const bool has_more = hasher_->Step(slice);
  const int64_t earned = (begun - credited_at_micros_) / kElapsedPerCredit;
  credited_at_micros_ += earned * kElapsedPerCredit;
  credit_micros_ = std::min(kCreditMicrosMax, credit_micros_ + earned);
  const int64_t spent_micros = std::min(kChargeMicrosMax, now_micros() - begun + hasher_->TakeBackgroundMicros());
  if (credit_micros_ <= 0 && HoldsGarbage()) {
    rest_until_micros_ = std::max(rest_until_micros_, begun) + spent_micros * kElapsedPerCredit;
  } else {
    credit_micros_ -= spent_micros;
  }
  if (has_more) return;
  own_.set_is_complete(true);
  own_.set_hash(hasher_->hash());
  hasher_.reset();
  hashed_ = nullptr;
  report_.Set(0, [this] { SendReport(); });
}

void CorruptionCheck::SendReport() {
  runtime::proto::PeerMessage message;
  *message.mutable_report() = own_;
  for (const NodeId member : context_.consensus->state().configuration().Members()) {
    if (member != context_.options.self) context_.channel->Send(member, message.SerializeAsString());
  }
  if (!own_.is_complete()) report_.Set(context_.options.poll_micros(), [this] { SendReport(); });
  OnReport(context_.options.self, own_);
}

// ---- Comparing.

void CorruptionCheck::OnReport(NodeId source, const runtime::proto::StateReport& report) {
  if (context_.consensus == nullptr) return;
  Report& latest = reports_[source];
  const auto order = [](const runtime::proto::StateReport& state) {
    return std::pair(state.index(), state.is_complete());
  };
  if (order(report) >= order(latest.state)) latest = {report, now_micros()};
  const auto members = context_.consensus->state().configuration().Members();
  std::erase_if(reports_, [&members](const auto& entry) { return !members.contains(entry.first); });
  Evaluate(/*is_overdue=*/false);
}

void CorruptionCheck::Evaluate(bool is_overdue) {
  Groups summaries;
  Groups hashes;
  bool is_anyone_hashing = false;
  for (const auto& [member, report] : reports_) {
    if (report.state.index() != own_.index()) continue;
    summaries[report.state.summary()].insert(member);
    if (report.state.is_complete()) {
      hashes[report.state.hash()].insert(member);
    } else if (now_micros() - report.received_micros < context_.options.request_timeout_micros) {
      is_anyone_hashing = true;
    }
  }
  const bool is_summary_confirmed = Compare(summaries, is_overdue);
  // Passing true as the second argument lets Compare raise an alarm without waiting for the missing full hashes. Do
  // that only if all summaries (quick checksums of the state's metadata) agree. If they differ, the Compare call
  // above already handles the mismatch, and the full hashes, which cover the same metadata, would only repeat it.
  const bool is_hash_confirmed = Compare(hashes, is_overdue && !is_anyone_hashing && summaries.size() == 1);
  if (is_hash_confirmed && !std::exchange(has_passed_, true)) ++passed_;
  if (start_.is_set() && (is_hash_confirmed || (is_summary_confirmed && hashes.size() <= 1))) {
    start_.Stop();
    context_.access.Open();
  }
  // If the members disagree and no majority has formed, wait for the missing reports. They may complete a majority,
  // which identifies the corrupt member.
  const bool is_undecided = (summaries.size() > 1 || hashes.size() > 1) && accused_.empty();
  if (is_undecided && !overdue_.is_set()) {
    overdue_.Set(context_.TimeoutMicros(), [this] { Evaluate(/*is_overdue=*/true); });
  }
}

bool CorruptionCheck::Compare(const Groups& groups, bool is_overdue) {
  const auto& voters = context_.consensus->state().configuration().voters;
  const auto majority = std::find_if(groups.begin(), groups.end(), [&voters](const auto& group) {
    const auto votes = std::count_if(group.second.begin(), group.second.end(),
                                     [&voters](NodeId member) { return voters.contains(member); });
    return 2 * static_cast<size_t>(votes) > voters.size();
  });
  if (majority == groups.end()) {
    if (groups.size() > 1 && is_overdue && accused_.empty()) RaiseAlarm(0, groups);
    return false;
  }
  for (const auto& [value, members] : groups) {
    if (value == majority->first) continue;
    for (const NodeId member : members) RaiseAlarm(MemberOf(member), groups);
  }
  return majority->second.contains(context_.options.self);
}

void CorruptionCheck::RaiseAlarm(uint64_t member, const Groups& groups) {
  if (!accused_.insert(member).second || context_.keys().alarms().contains({member, etcdserverpb::CORRUPT})) return;
  std::string description = absl::StrCat("at log index ", own_.index());
  for (const auto& [value, members] : groups) {
    for (const NodeId node : members) {
      absl::StrAppend(&description, ", member ", HexId(node), " has hash ", absl::Hex(value));
    }
  }
  context_.observer.OnStatesDiffer(description);
  etcdserverpb::AlarmRequest request;
  request.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.set_memberid(member);
  request.set_alarm(etcdserverpb::CORRUPT);
  // Submit the alarm with a member's privileges even if authentication is disabled here, because a member with a
  // corrupt state may have it enabled.
  context_.submitter.Submit(kvsm::Asker::Member(), kvsm::CommandKind::kAlarm, request.SerializeAsString(),
                            [](const RpcStatus&, const kvsm::Reply&) {});
}

}  // namespace lockstep::server
