// KindGuard keeps replicas of different kinds from founding a group together, and from being added to each other's
// group. A replica of another kind would acknowledge entries and snapshots without keeping what they mean.
//
// Both the bootstrap and AddMember begin with a request and its response. This transport sends the replica's kind ahead
// of each of those, and drops them if they come from a replica of another kind. The caller then reports the reason,
// which it gets from trouble().
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_KIND_GUARD_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_KIND_GUARD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "extras/groups/host/forwarding_transport.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class KindGuard final : public ForwardingTransport {
 public:
  KindGuard(std::unique_ptr<GroupTransport> inner, const std::string& kind, StateMachine& machine);

  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override;
  absl::Status trouble(NodeId peer) const override;

 private:
  const std::string kind_;
  std::map<NodeId, std::string> other_kinds_;  // Holds the peers whose kind differs from `kind_`.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_KIND_GUARD_H_
