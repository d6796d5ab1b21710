// OutcomeCheck checks that a command which the shipped client reports as refused is never applied, before or after.
//
// The history of a run shows such a command only if somebody happens to read what it wrote.
#ifndef LOCKSTEP_SIM_FULL_OUTCOME_CHECK_H_
#define LOCKSTEP_SIM_FULL_OUTCOME_CHECK_H_

#include <cstdint>
#include <set>
#include <string>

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
