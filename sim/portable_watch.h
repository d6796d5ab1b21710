// A PortableWatch applies the checks for other people's Raft (spec/properties/portable.h) to Lockstep's own nodes.
#ifndef LOCKSTEP_SIM_PORTABLE_WATCH_H_
#define LOCKSTEP_SIM_PORTABLE_WATCH_H_

#include <string>
#include <utility>

#include "sim/world.h"
#include "spec/properties/portable.h"

namespace lockstep::sim {

class PortableWatch final : private spec::DurableFacts {
 public:
  // `monitor` watches the same nodes, and knows their disks. The evidence of a violation begins with `prefix`.
  PortableWatch(World& world, const spec::Monitor& monitor, std::string prefix = "")
      : world_(world), monitor_(monitor), prefix_(std::move(prefix)), checks_(*this) {}

  // Checks a node's state after a step or, if it `starts`, after its start. The monitor must have seen that first.
  void Check(const State& state, bool starts) {
    if (!world_.checks.properties || world_.failed()) return;
    if (starts) checks_.Started(world_.step, state);
    if (!starts) checks_.Stepped(world_.step, state);
    for (const spec::Violation& violation : checks_.TakeViolations()) {
      world_.Fail(Name(violation.property), violation.node, prefix_ + violation.evidence);
    }
  }

 private:
  bool HasVote(NodeId voter, Term term, NodeId candidate) const override {
    const spec::DiskModel* const disk = monitor_.DiskOf(voter);
    return disk != nullptr && (disk->vote().term > term || disk->vote() == spec::DurableVote{term, candidate});
  }
  bool HasEntry(NodeId node, LogPosition entry) const override {
    const spec::DiskModel* const disk = monitor_.DiskOf(node);
    return disk != nullptr && disk->Holds(entry);
  }

  World& world_;
  const spec::Monitor& monitor_;
  const std::string prefix_;
  spec::PortableChecks checks_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PORTABLE_WATCH_H_
