// SpaceGuard keeps new data out of the log while the data disk of a voter is full, and new keys while the group has
// `objects_max` objects.
//
// An entry that a replica cannot store blocks all entries after it, including the deletions that would make room. The
// replicas therefore notify each other when their free space falls below a threshold. The leader then logs a small
// DiskFull command in place of each command with data. DiskFull takes the original's place in the client's session.
// A client that retries a command that has already succeeded thus gets the earlier reply. Otherwise it gets a
// disk-full error, and knows that the command had no effect.
//
// This class wraps the replica's SessionMachine. All methods except Restore run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SPACE_GUARD_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SPACE_GUARD_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "core/node_set.h"
#include "extras/groups/objects/chunk_exchange.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/object_state.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime::objects {

class SpaceGuard final : public ForwardingMachine, private TimedCommands {
 public:
  // All arguments outlive this object. `voters` returns the present voters.
  SpaceGuard(const ReplicaHost& host, NodeId self, SessionMachine& sessions, const ObjectState& state,
             const ChunkStore& store, ChunkExchange& exchange, std::function<NodeSet()> voters)
      : ForwardingMachine(sessions),
        host_(host),
        self_(self),
        state_(state),
        store_(store),
        exchange_(exchange),
        voters_(std::move(voters)) {}

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override;
  TimedCommands* timed() override { return this; }

  // Repeats or withdraws the report of a full disk. It must be called every `maintenance_micros`.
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
  bool WouldExhaustReserve() const;
  std::string FindRefusal(std::string_view command) const;

  const ReplicaHost& host_;
  const NodeId self_;
  const ObjectState& state_;
  const ChunkStore& store_;
  ChunkExchange& exchange_;
  const std::function<NodeSet()> voters_;
  bool announced_full_ = false;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SPACE_GUARD_H_
