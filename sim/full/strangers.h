// Strangers is a foreign cluster on the same network, which a misconfigured address can lead to.
//
// An operator gives a node the address of a foreign node instead of a peer's, or the other way round. The foreign
// members have the same ids but different terms, so accepting any of their messages would do harm. Both sides must
// refuse the connection during the handshake. The caller may also be a copy of a member, which runs where nobody has
// registered it. No node may believe it.
#ifndef LOCKSTEP_SIM_FULL_STRANGERS_H_
#define LOCKSTEP_SIM_FULL_STRANGERS_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/memory/memory_network.h"
#include "sim/full/node.h"
#include "sim/full/seams.h"
#include "sim/world.h"

namespace lockstep::sim {

class Strangers {
 public:
  // The foreign cluster has as many members as `nodes`. All arguments must outlive this object.
  Strangers(World& world, runtime::MemoryNetwork& network, const std::vector<StackNode*>& nodes);
  ~Strangers();

  // Corrects the addresses that earlier calls misconfigured, and chooses an address to be wrong until the next call.
  void Strike();
  // Runs a task of a foreign node.
  void Handle(const QueuedEvent& event);

 private:
  struct Member;

  void CallAsCopy(NodeId original, StackNode& node);

  World& world_;
  runtime::MemoryNetwork& network_;
  const std::vector<StackNode*>& nodes_;
  sim::Clock clock_;
  const uint32_t life_ = 1;
  LaneScheduler tasks_;
  std::vector<std::unique_ptr<Member>> members_;
  std::unique_ptr<Member> copy_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_STRANGERS_H_
