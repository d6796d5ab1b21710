// LostVoters decides whose fault it is if a change of members leaves no majority. The product must refuse a change that
// relies on voters which were long gone when the operator asked for it, but cannot foresee a later loss.
#ifndef LOCKSTEP_SIM_LOST_VOTERS_H_
#define LOCKSTEP_SIM_LOST_VOTERS_H_

#include <cstdint>
#include <map>
#include <string>

#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

class LostVoters {
 public:
  // The arguments outlive this object.
  LostVoters(const World& world, const Servers& servers) : world_(world), servers_(servers) {}

  // Notes which nodes have lost their disks. Call it from time to time while faults strike.
  void Observe();
  // Describes a change in some log that should have been refused, or returns an empty string.
  std::string FindWrongChange() const;

 private:
  bool HadMajority(const NodeSet& voters, int64_t micros) const;

  const World& world_;
  const Servers& servers_;
  std::map<NodeId, int64_t> lost_micros_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_LOST_VOTERS_H_
