// This file saves Machine's state as rows, which are name-value pairs that the storage engine keeps apart from users'
// keys, and recovers that state at startup. It does not cover key versions, leases (leases.cc) or znodes
// (znode_host.cc).
#include <algorithm>

#include "kvsm/cluster_version.h"
#include "kvsm/machine.h"
#include "kvsm/znode_host.h"

namespace lockstep::kvsm {
namespace {

// This row holds a SnapshotHead message with the state machine's counters. Every commit writes it.
constexpr std::string_view kNumbersRow = "H";
// This row holds a SnapshotHead with the alarms, members and users. It is written when they change.
constexpr std::string_view kClusterRow = "C";
// From kClusterVersionChecks on, each auth token has its own row, named by this prefix and the token's hash, so a login
// writes one small row. In earlier versions the tokens are part of kClusterRow, where older releases look for them.
constexpr std::string_view kTokenRow = "T";

std::string ReadRow(const Engine& engine, std::string_view wanted) {
  std::string row;
  engine.ScanRows(wanted, [&](std::string_view name, std::string_view value) {
    if (name == wanted) row.assign(value);
  });
  return row;
}

}  // namespace

void Machine::SaveHead(proto::SnapshotHead& head, Auth::Tokens tokens) const {
  head.set_revision(revision());
  head.set_compact_revision(compact_revision());
  head.set_log_millis(log_millis_);
  head.set_leases_granted(leases_granted_);
  head.set_last_member_number(members_.last_number());
  for (const auto& [member, type] : alarms_) {
    auto& alarm = *head.add_alarms();
    alarm.set_memberid(member);
    alarm.set_alarm(type);
  }
  for (const auto& [id, member] : members_.all()) *head.add_members() = member;
  auth_.Save(head, tokens);
  head.set_cluster_version(recorded_version_);
  head.set_is_downgraded(is_downgraded_);
  head.set_has_znodes(znodes() != nullptr);
}

void Machine::RestoreHead(const proto::SnapshotHead& head) {
  store_.Restore(head.revision(), head.compact_revision());
  log_millis_ = head.log_millis();
  leases_granted_ = head.leases_granted();
  members_.Restore(head);
  auth_.Restore(head);
  recorded_version_ = std::max(head.cluster_version(), head.has_znodes() ? kClusterVersionZnodes : 0);
  is_downgraded_ = head.is_downgraded();
  for (const auto& alarm : head.alarms()) alarms_.emplace(alarm.memberid(), alarm.alarm());
}

absl::StatusOr<std::unique_ptr<Machine>> Machine::Open(std::unique_ptr<Engine> engine) {
  proto::SnapshotHead head;
  proto::SnapshotHead numbers;
  const bool is_read =
      head.ParseFromString(ReadRow(*engine, kClusterRow)) && numbers.ParseFromString(ReadRow(*engine, kNumbersRow));
  if (!is_read || numbers.revision() == 0) return absl::DataLossError("key-value store: corrupt header row");
  head.set_revision(numbers.revision());
  head.set_compact_revision(numbers.compact_revision());
  head.set_log_millis(numbers.log_millis());
  head.set_leases_granted(numbers.leases_granted());
  bool are_tokens_read = true;
  std::set<std::string> unused_rows;
  engine->ScanRows(kTokenRow, [&](std::string_view name, std::string_view row) {
    if (head.cluster_version() < kClusterVersionChecks) {
      unused_rows.emplace(name.substr(kTokenRow.size()));
    } else {
      are_tokens_read &= head.mutable_auth()->add_tokens()->ParseFromArray(row.data(), static_cast<int>(row.size()));
    }
  });
  if (!are_tokens_read) return absl::DataLossError("key-value store: corrupt token row");
  auto machine = std::make_unique<Machine>(std::move(engine));
  machine->unused_token_rows_ = std::move(unused_rows);
  machine->RestoreHead(head);
  machine->is_cluster_saved_ = true;
  machine->are_token_rows_current_ = true;
  machine->leases_.KeepIn(nullptr);
  if (!machine->leases_.Open(machine->store_.engine())) {
    return absl::DataLossError("key-value store: corrupt lease row");
  }
  machine->leases_.KeepIn(&machine->store_.engine());
  // The znodes are not loaded if this program does not support the stored cluster version, because their rows could be
  // mistaken for damaged ones. The caller then reports the unsupported version as the error.
  if (head.has_znodes() && head.cluster_version() <= kClusterVersionMax) {
    if (absl::Status status = machine->znodes_->Open(); !status.ok()) return status;
  }
  return machine;
}

void Machine::SaveTokenRows(std::set<std::string> changed) {
  Engine& engine = store_.engine();
  const bool has_rows = recorded_version_ >= kClusterVersionChecks;
  if (!has_rows && !changed.empty()) is_cluster_saved_ = false;
  if (!std::exchange(are_token_rows_current_, true)) {
    changed.merge(std::exchange(unused_token_rows_, {}));
    for (const auto& [hash, token] : auth_.tokens()) changed.insert(hash);
  } else if (!has_rows) {
    return;
  }
  for (const std::string& hash : changed) {
    const proto::AuthToken* const token = has_rows ? auth_.FindToken(hash) : nullptr;
    engine.SetRow(std::string(kTokenRow) + hash, token == nullptr ? "" : token->SerializeAsString());
  }
}

absl::Status Machine::EndTurn() {
  Engine& engine = store_.engine();
  std::set<std::string> changed_tokens = auth_.TakeChangedTokens();
  if (engine.is_persistent()) {
    SaveTokenRows(std::move(changed_tokens));
    if (!is_cluster_saved_) {
      proto::SnapshotHead head;
      SaveHead(head, recorded_version_ >= kClusterVersionChecks ? Auth::Tokens::kOmit : Auth::Tokens::kInclude);
      engine.SetRow(kClusterRow, head.SerializeAsString());
      is_cluster_saved_ = true;
    }
    proto::SnapshotHead numbers;
    numbers.set_revision(revision());
    numbers.set_compact_revision(compact_revision());
    numbers.set_log_millis(log_millis_);
    numbers.set_leases_granted(leases_granted_);
    engine.SetRow(kNumbersRow, numbers.SerializeAsString());
  }
  return engine.EndTurn();
}

}  // namespace lockstep::kvsm
