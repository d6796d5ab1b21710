#include "server/member/former_sessions.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

#include "kvsm/command.h"
#include "kvsm/image.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "kvsm/znodes/row_format.h"
#include "kvsm/znodes/state.h"

namespace lockstep::server {
namespace {

using etcdserverpb::AlarmRequest;

std::string CorruptAlarmCommand(AlarmRequest::AlarmAction action, uint64_t member) {
  AlarmRequest request;
  request.set_action(action);
  request.set_memberid(member);
  request.set_alarm(etcdserverpb::CORRUPT);
  kvsm::CommandKind kind = kvsm::CommandKind::kAlarm;
  std::string body = request.SerializeAsString();
  kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
  return kvsm::EncodeCommand(kind, 0, body);
}

void AddRecord(const znodes::Record& record, std::vector<std::string>& batches) {
  constexpr size_t kBatchBytes = 4 << 10;
  if (batches.empty() || batches.back().size() >= kBatchBytes) {
    znodes::AppendBatchHeader({.owner = znodes::kRecoveryOwner}, batches.emplace_back());
  }
  znodes::AppendRecord(record, batches.back());
}

// The record fails if the stand-in of an earlier recovery is left, which then serves for both.
void AddStandIn(std::vector<std::string>& batches) {
  using znodes::kStandIn;
  AddRecord(znodes::Open{.is_new = true, .session = kStandIn.id, .timeout_millis = kStandIn.timeout_millis}, batches);
}

// SessionFinder collects the sessions of a snapshot and a log without building the state, which may not fit in memory.
//
// A record that ends a session must name the session's epoch, which rises with each successful Open. The finder does
// not know which of them succeed, so it ends a session in every epoch that it may have. A wrong epoch has no effect.
class SessionFinder final : private kvsm::ImageParser::Handler {
 public:
  absl::Status ReadSnapshot(runtime::SnapshotStore& snapshots) {
    constexpr size_t kPieceBytes = 1 << 20;
    const auto source = snapshots.OpenCurrent();
    if (!source.ok()) return source.status();
    kvsm::ImageParser parser(*this);
    while (true) {
      const auto piece = (*source)->Read(kPieceBytes);
      if (!piece.ok()) return piece.status();
      if (piece->empty()) return parser.Finish();
      if (absl::Status status = parser.Take(*piece); !status.ok()) return status;
    }
  }

  // A command that cannot be decoded opens no session, because the member stops when it reaches that command.
  void ReadCommand(std::string_view bytes) {
    const std::optional<kvsm::Command> command = kvsm::DecodeCommand(bytes);
    if (!command.has_value()) return;
    if (command->kind == kvsm::CommandKind::kAlarm) ReadAlarm(command->body);
    if (command->kind != kvsm::CommandKind::kZnodes || !znodes::IsWellFormedBatch(command->body)) return;
    has_znodes_ = true;
    znodes::JuteReader in(command->body);
    znodes::TakeBatchHeader(in);
    while (!in.rest().empty()) {
      const std::optional<znodes::Record> record = znodes::TakeRecord(in);
      if (const auto* const open = std::get_if<znodes::Open>(&*record)) ++epochs_[open->session].last;
    }
  }

  std::vector<std::string> Commands() const {
    std::vector<std::string> batches;
    if (!has_znodes_) return batches;
    for (const auto& [session, epochs] : epochs_) {
      for (int64_t epoch = epochs.first; epoch <= epochs.last; ++epoch)
        AddRecord(znodes::Expire{session, epoch}, batches);
    }
    AddStandIn(batches);
    for (std::string& batch : batches) batch = kvsm::EncodeCommand(kvsm::CommandKind::kZnodes, 0, batch);
    // The state machine refuses batches during a CORRUPT alarm, so the alarm is lifted for them.
    for (const uint64_t member : corrupt_members_) {
      batches.insert(batches.begin(), CorruptAlarmCommand(AlarmRequest::DEACTIVATE, member));
      batches.push_back(CorruptAlarmCommand(AlarmRequest::ACTIVATE, member));
    }
    // The former members may have renewed leases of which this log knows nothing, so every lease is extended.
    batches.push_back(kvsm::EncodeCommand(kvsm::CommandKind::kExpireLeases, 0, ""));
    return batches;
  }

 private:
  struct Epochs {
    int64_t first = 1;
    int64_t last = 0;
  };

  void ReadAlarm(std::string_view body) {
    AlarmRequest request;
    if (!request.ParseFromString(std::string(body)) || request.alarm() != etcdserverpb::CORRUPT) return;
    if (request.action() == AlarmRequest::ACTIVATE) corrupt_members_.insert(request.memberid());
    if (request.action() == AlarmRequest::DEACTIVATE) corrupt_members_.erase(request.memberid());
  }

  absl::Status OnHead(const kvsm::proto::SnapshotHead& head) override {
    has_znodes_ = head.has_znodes();
    for (const auto& alarm : head.alarms()) {
      if (alarm.alarm() == etcdserverpb::CORRUPT) corrupt_members_.insert(alarm.memberid());
    }
    return absl::OkStatus();
  }
  absl::Status OnLease(kvsm::LeaseId /*id*/, int64_t /*ttl_seconds*/, int64_t /*deadline_millis*/) override {
    return absl::OkStatus();
  }
  absl::Status OnVersion(const kvsm::VersionView& /*version*/, bool /*is_base*/) override { return absl::OkStatus(); }
  absl::Status OnZnodeRow(std::string_view name, std::string_view value) override {
    const std::optional<int64_t> id = znodes::ParseIdRowName(znodes::kSessionTag, name);
    if (!id.has_value()) return absl::OkStatus();
    const std::optional<znodes::SessionRow> session = znodes::ParseSessionValue(*id, value);
    if (!session.has_value()) return absl::DataLossError("the snapshot holds a malformed ZooKeeper session");
    epochs_[*id] = {session->epoch, session->epoch};
    return absl::OkStatus();
  }

  bool has_znodes_ = false;
  std::map<znodes::SessionId, Epochs> epochs_;
  std::set<uint64_t> corrupt_members_;
};

}  // namespace

absl::StatusOr<std::vector<std::string>> SessionEndingCommands(runtime::DataDirectory& data) {
  SessionFinder finder;
  const Log& log = data.stored.log;
  Index next = log.first_index();
  if (const std::optional<Snapshot>& snapshot = data.snapshots->current(); snapshot.has_value()) {
    if (absl::Status status = finder.ReadSnapshot(*data.snapshots); !status.ok()) return status;
    next = std::max(next, snapshot->last_included.index + 1);
  }
  for (; next <= log.last_index(); ++next) {
    if (log.At(next).kind != EntryKind::kCommand) continue;
    const auto payloads = data.log->Read(next, next);
    if (!payloads.ok()) return payloads.status();
    for (const runtime::Payload& payload : *payloads) finder.ReadCommand(payload.bytes.view());
  }
  return finder.Commands();
}

bool SessionEnder::CanRead(const znodes::State& state) { return !state.is_in_transaction(); }

std::vector<std::string> SessionEnder::NextBatches(const znodes::State& state) {
  std::vector<std::string> batches;
  if (!sessions_.has_value()) {
    std::vector<znodes::SessionId> sessions;
    state.VisitSessions([&sessions](const znodes::SessionRow& session) {
      if (!znodes::IsFormer(session)) sessions.push_back(session.id);
    });
    if (!has_stand_in_ && (!sessions.empty() || !state.FindSession(znodes::kStandIn.id).has_value())) {
      AddStandIn(batches);
      return batches;
    }
    sessions_ = std::move(sessions);
  }
  for (const znodes::SessionId id : *sessions_) {
    if (const auto session = state.FindSession(id)) AddRecord(znodes::Expire{id, session->epoch}, batches);
  }
  return batches;
}

}  // namespace lockstep::server
