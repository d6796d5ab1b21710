// OutcomeCheck checks that a command is never applied if the client library reports it as refused, whether before or
// after that report.
//
// The linearizability check would detect such a command only if a client happened to read the value that it wrote.
#ifndef LOCKSTEP_SIM_FULL_OUTCOME_CHECK_H_
#define LOCKSTEP_SIM_FULL_OUTCOME_CHECK_H_

#include <cstdint>
#include <set>
#include <string>

#include "sim/promises.h"
#include "sim/world.h"

namespace lockstep::sim {

class OutcomeCheck {
 public:
  explicit OutcomeCheck(World& world) : world_(world) {}

  void OnApplied(uint64_t operation) {
    applied_.insert(operation);
    if (refused_.contains(operation)) Fail(operation);
  }
  void OnRefused(uint64_t operation) {
    Exercise(world_, "refused command");
    refused_.insert(operation);
    if (applied_.contains(operation)) Fail(operation);
  }

 private:
  void Fail(uint64_t operation) {
    world_.Fail("RefusedNeverAppliedProp", kNoNode,
                "operation " + std::to_string(operation) + " took effect, but the client reported it as refused");
  }

  World& world_;
  std::set<uint64_t> applied_;
  std::set<uint64_t> refused_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_OUTCOME_CHECK_H_
