// SpaceGuard keeps a member usable while its disk is full.
//
// If writes continued until the log had no space left, the member could not even be elected, and would stop
// serving linearizable reads. So a leader stops accepting commands that add data while its log still has room for
// elections, deletions and lease renewals. It first tries to transfer leadership; if that does not help, the write
// fails with a disk-full error. Writes resume automatically once there is space.
//
// A batch of ZooKeeper requests is never refused as a whole; only its requests that add data are (full_disk_batch.h).
#ifndef LOCKSTEP_SERVER_MEMBER_SPACE_GUARD_H_
#define LOCKSTEP_SERVER_MEMBER_SPACE_GUARD_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/consensus.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/member/environment.h"
#include "server/store/kv_machine.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns ResourceExhausted if the log or the storage engine of a member is out of space.
absl::Status CheckSpace(const runtime::Group& node, const KvMachine& machine);

// Returns the error of the node's last snapshot, until another one succeeds.
absl::Status CheckSnapshots(const runtime::Group& node);

// SpaceGuard wraps the Raft node, and the etcd services call it instead of the node.
class SpaceGuard final : public runtime::Consensus {
 public:
  // The arguments must outlive all calls to this object and all tasks that it schedules. `store_addresses`
  // returns OK once the members' addresses are durable.
  SpaceGuard(MemberEnvironment& env, const LogLines& log, runtime::Group& node, const KvMachine& machine,
             std::function<absl::Status()> store_addresses);

  absl::StatusOr<RequestId> Propose(runtime::SharedBytes command, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, runtime::AnswerDone done) override {
    return node_.Read(std::move(query), level, std::move(done));
  }
  // Refuses to add a voter until its address has been written to disk; the etcd services then retry. The address must
  // be durable first, because after a restart this member might need that voter for a quorum before it can replay
  // the log entry that holds the address.
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, runtime::AnswerDone done) override {
    return node_.TransferLeadership(target, std::move(done));
  }
  void ReclaimLogSpace() override { node_.ReclaimLogSpace(); }
  runtime::Headway headway() const override { return node_.headway(); }
  const State& state() const override { return node_.state(); }

 private:
  // Runs periodically to retry the writes that the disk has refused, and to log when the disk fills up or has space
  // again.
  void Poll();
  // Starts a leadership transfer, unless one was tried recently or no other voter is active.
  void MaybeHandOver();

  MemberEnvironment& env_;
  const LogLines& log_;
  runtime::Group& node_;
  const KvMachine& machine_;
  const std::function<absl::Status()> store_addresses_;
  runtime::Lifetime lifetime_;
  runtime::Timer timer_;
  bool was_full_ = false;
  bool is_handing_over_ = false;
  size_t hand_overs_ = 0;
  int polls_since_snapshot_failed_ = 0;
  int64_t next_hand_over_micros_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_SPACE_GUARD_H_
