#include "server/member/space_guard.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "kvsm/parse.h"
#include "runtime/driver/driver.h"
#include "server/member/full_disk_batch.h"

namespace lockstep::server {
namespace {

constexpr int64_t kPollMicros = 1'000'000;
constexpr int kPollsPerSnapshotRetry = 5;
// A member tries to transfer leadership at most once in this interval. Otherwise, if every member's disk were
// full, the members would pass leadership around without pause.
constexpr int64_t kHandOverIntervalMicros = 5'000'000;

bool HasPut(const etcdserverpb::TxnRequest& txn) {
  const auto puts = [](const etcdserverpb::RequestOp& operation) {
    return operation.has_request_put() || (operation.has_request_txn() && HasPut(operation.request_txn()));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), puts) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), puts);
}

// Returns true for the commands that etcd refuses under its NOSPACE alarm.
bool AddsData(std::string_view bytes) {
  const std::optional<kvsm::Command> command = kvsm::DecodeCommand(bytes);
  if (!command.has_value()) return false;
  if (command->kind == kvsm::CommandKind::kPut || command->kind == kvsm::CommandKind::kLeaseGrant) return true;
  etcdserverpb::TxnRequest txn;
  return command->kind == kvsm::CommandKind::kTxn && kvsm::Parse(command->body, txn) && HasPut(txn);
}

// If `bytes` is a batch of ZooKeeper requests that adds data, returns a copy to propose instead while space is
// short. In the copy, each create and setData has no data and fails with kNoSpace. Returns nothing for any
// other command.
std::optional<std::string> ReplaceZnodeWrites(std::string_view bytes) {
  const std::optional<kvsm::Command> command = kvsm::DecodeCommand(bytes);
  if (!command.has_value() || command->kind != kvsm::CommandKind::kZnodes) return std::nullopt;
  const std::optional<std::string> batch = RefuseNewData(command->body);
  if (!batch.has_value()) return std::nullopt;
  return kvsm::EncodeCommand(command->kind, command->log_millis, *batch);
}

}  // namespace

absl::Status CheckSpace(const runtime::Group& node, const KvMachine& machine) {
  absl::Status status = node.log_space();
  return status.ok() ? machine.storage().space() : status;
}

absl::Status CheckSnapshots(const runtime::Group& node) {
  return node.has_driver() ? node.driver()->snapshot_error() : absl::OkStatus();
}

SpaceGuard::SpaceGuard(MemberEnvironment& env, const LogLines& log, runtime::Group& node, const KvMachine& machine,
                       std::function<absl::Status()> store_addresses)
    : env_(env),
      log_(log),
      node_(node),
      machine_(machine),
      store_addresses_(std::move(store_addresses)),
      timer_(env.scheduler()) {
  timer_.Set(0, [this] { Poll(); });
}

absl::StatusOr<RequestId> SpaceGuard::Propose(runtime::SharedBytes command, runtime::AnswerDone done) {
  if (state().role != Role::kLeader || CheckSpace(node_, machine_).ok()) {
    return node_.Propose(std::move(command), std::move(done));
  }
  std::optional<std::string> replacement = ReplaceZnodeWrites(command.view());
  if (!replacement.has_value() && !AddsData(command.view())) return node_.Propose(std::move(command), std::move(done));
  MaybeHandOver();
  if (replacement.has_value() && !is_handing_over_) {
    return node_.Propose(runtime::SharedBytes(*std::move(replacement)), std::move(done));
  }
  runtime::Answer answer{absl::OkStatus(), effect::Reason::kNone, state().leader, 0, ""};
  if (is_handing_over_) {
    // The etcd services retry a command that fails with Unavailable, at the new leader if there is one.
    answer.status = absl::UnavailableError("the disk is full, and leadership is being transferred");
    answer.reason = effect::Reason::kTransferInProgress;
  } else {
    kvsm::EncodeReply(kvsm::Error::kDiskFull, machine_.state()->revision(), answer.reply);
  }
  env_.scheduler().RunAfter(0, lifetime_.Guard([answer = std::move(answer), done = std::move(done)] { done(answer); }));
  return RequestId{0};
}

absl::StatusOr<RequestId> SpaceGuard::ChangeConfiguration(const ConfigurationChange& change, runtime::AnswerDone done) {
  const auto adds_voter = [](const MemberChange& member) { return member.kind == ChangeKind::kAddVoter; };
  if (std::ranges::any_of(change.members, adds_voter)) {
    if (absl::Status status = store_addresses_(); !status.ok()) return status;
  }
  return node_.ChangeConfiguration(change, std::move(done));
}

void SpaceGuard::MaybeHandOver() {
  const int64_t now = env_.clock().ReadMonotonic().micros;
  if (is_handing_over_ || now < next_hand_over_micros_) return;
  std::vector<NodeId> candidates;
  for (const Peer& peer : state().leading.peers) {
    const bool keeps_up = peer.progress.mode == ProgressMode::kReplicate;
    if (keeps_up && state().configuration().voters.contains(peer.id)) candidates.push_back(peer.id);
  }
  if (candidates.empty()) return;
  // Each transfer picks the next candidate in turn, so that leadership reaches a member with free disk space even
  // if some other members' disks are full too.
  const NodeId target = candidates[hand_overs_++ % candidates.size()];
  is_handing_over_ = node_
                         .TransferLeadership(target, lifetime_.Guard([this](const runtime::Answer&) {
                           is_handing_over_ = false;
                           next_hand_over_micros_ = env_.clock().ReadMonotonic().micros + kHandOverIntervalMicros;
                         }))
                         .ok();
}

void SpaceGuard::Poll() {
  timer_.Set(kPollMicros, [this] { Poll(); });
  node_.RetryLogAllocation();
  if (!machine_.storage().space().ok()) machine_.storage().RetryWrites();
  // The driver stops retrying once the log has been written, and the member would stay unhealthy.
  polls_since_snapshot_failed_ = CheckSnapshots(node_).ok() ? 0 : polls_since_snapshot_failed_ + 1;
  if (polls_since_snapshot_failed_ % kPollsPerSnapshotRetry == kPollsPerSnapshotRetry - 1) node_.TakeSnapshot();
  const absl::Status space = CheckSpace(node_, machine_);
  if (std::exchange(was_full_, !space.ok()) == !space.ok()) return;
  if (space.ok()) return log_.Info("the disk has space again");
  log_.Error("the disk is full: this member accepts no new data as the leader until space is freed",
             {{"why", std::string(space.message())}});
}

}  // namespace lockstep::server
