// This file lists what the manual and the public headers promise will happen, with the check of each promise.
// unsimulated_promises.txt names the tests of the other promises.
#ifndef LOCKSTEP_SIM_PROMISES_H_
#define LOCKSTEP_SIM_PROMISES_H_

#include <cstdint>
#include <span>
#include <string_view>

#include "sim/faults.h"

namespace lockstep::sim {

class World;

struct Promise {
  bool IsCheckedOn(Stack stack) const { return (stacks >> static_cast<int>(stack) & 1) != 0; }

  const char* text;
  uint32_t stacks;       // This set has a bit for each Stack that checks the promise.
  const char* property;  // A run that breaks the promise violates this property.
  // A run has exercised the promise if it has counted this goal or fault, or passed this name to Exercise.
  std::string_view witness;
};

std::span<const Promise> Promises();

// Counts the promises with this witness in Counters::promises. Requires: there is one.
void Exercise(World& world, std::string_view witness);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROMISES_H_
