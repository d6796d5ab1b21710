// RestartFence separates the survivor of a forced restart from the group's former members.
//
// Replicas exchange no Raft message before their handshake (group/bootstrap/roster.h). A forced restart gives the group
// a new random identity, but the handshake alone would admit the former members, because they know the survivor. This
// transport drops their handshakes, and tells them to stop. Members that join later are strangers to them.
#ifndef LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_
#define LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "runtime/group/bootstrap/founding.h"
#include "runtime/multi/forwarding_transport.h"

namespace lockstep::runtime {

// Returns the identity that a forced restart gives to the group with the identity `former`, which is 0 if unknown. The
// low half stays, so that the survivor recognizes even the former members that have never heard of it.
uint64_t ForcedIdentityOf(uint64_t former, uint64_t random);

class RestartFence final : public ForwardingTransport {
 public:
  // `forced_identity` is the group's new identity if this replica is the survivor, and otherwise 0. `superseded`
  // reports that `survivor` has restarted the group without this replica.
  RestartFence(std::unique_ptr<GroupTransport> inner, NodeId self, DiskId disk, uint64_t forced_identity,
               std::function<void(NodeId survivor)> superseded)
      : ForwardingTransport(std::move(inner)),
        self_(self),
        disk_(disk),
        forced_identity_(forced_identity),
        superseded_(std::move(superseded)) {}

  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;

 private:
  bool Passes(uint64_t group, NodeId source, std::string_view note);

  const NodeId self_;
  const DiskId disk_;
  const uint64_t forced_identity_;
  const std::function<void(NodeId)> superseded_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_
