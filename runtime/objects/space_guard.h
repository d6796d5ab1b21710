// SpaceGuard keeps new data out of the log while the data disk of a voter is full.
//
// An entry that a replica cannot store blocks all entries after it, including the deletions that would make room. The
// replicas therefore notify each other when their free space falls below a threshold. The leader then logs a small
// DiskFull command in place of each command with data. DiskFull takes the original's place in the client's session.
// A client that retries a command that has already succeeded thus gets the earlier reply. Otherwise it gets a
// disk-full error, and knows that the command had no effect.
//
// This class wraps the replica's SessionMachine. All methods except Restore run on the scheduler's thread.
#ifndef LOCKSTEP_RUNTIME_OBJECTS_SPACE_GUARD_H_
#define LOCKSTEP_RUNTIME_OBJECTS_SPACE_GUARD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/node_set.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/objects/chunk_exchange.h"
#include "runtime/objects/chunk_store.h"
#include "runtime/objects/replica_host.h"

namespace lockstep::runtime::objects {

class SpaceGuard final : public ForwardingMachine, private TimedCommands {
 public:
  // All arguments outlive this object. `voters` returns the present voters.
  SpaceGuard(const ReplicaHost& host, NodeId self, SessionMachine& sessions, ChunkStore& store, ChunkExchange& exchange,
             std::function<NodeSet()> voters)
      : ForwardingMachine(sessions),
        host_(host),
        self_(self),
        store_(store),
        exchange_(exchange),
        voters_(std::move(voters)) {}

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override;
  TimedCommands* timed() override { return this; }

  // If the disk is full, measures its free space again and notifies the peers of the result. It must be called
  // every `maintenance_micros`.
  void Tick();
  // Records a peer's report that its disk is full or has room again.
  void OnPeerDisk(NodeId peer, bool is_full);
  // Returns the id of a replica whose disk is full, either this replica or another voter, or kNoNode if there is none.
  NodeId FindFull() const;

 private:
  int64_t log_millis() const override { return inner_.timed()->log_millis(); }
  std::string ProposedAt(int64_t millis, std::string_view command) const override;
  SessionMachine* AsSessionMachine() override { return inner_.session_machine(); }
  void Announce();

  const ReplicaHost& host_;
  const NodeId self_;
  ChunkStore& store_;
  ChunkExchange& exchange_;
  const std::function<NodeSet()> voters_;
  bool announced_full_ = false;
  bool is_measuring_ = false;
  // Maps each peer that has reported a full disk to the time at which the report expires. Reports expire because a
  // peer that has crashed would never withdraw its report.
  std::map<NodeId, int64_t> full_until_micros_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_RUNTIME_OBJECTS_SPACE_GUARD_H_
