// Stores the states of a user-defined model (declared_model.h) as persistent, hash-consed trees.
//
// An assignment creates O(log n) nodes and shares the rest with the previous state. Equal states have equal ids.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_STATE_STORE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_STATE_STORE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "spec/linearizability/declared/scalar.h"

namespace lockstep::linearizability::declared {

// A Slot identifies a variable, or one element of it, by the variable's number and the values of its indices.
using Slot = std::pair<size_t, std::vector<Scalar>>;

using StateId = uint32_t;

class StateStore {
 public:
  static constexpr StateId kInitial = 0;  // In this state, every variable has its initial value.

  // Returns the value of the variable or element `slot` in `state`, or null if it has its initial value.
  const Scalar* Find(StateId state, const Slot& slot) const;
  // Returns `state` with the variable or element `slot` set to *value, or to its initial value if `value` is null.
  StateId With(StateId state, const Slot& slot, const Scalar* value);

  // Returns an estimate of the memory in use, which only grows.
  size_t bytes() const { return bytes_; }

 private:
  // A node holds two children and a value. A slot's number encodes the path to its node: each bit selects a child,
  // starting with the lowest bit, and the highest set bit marks the end of the path.
  using Node = std::array<uint32_t, 3>;

  StateId Replace(StateId tree, uint32_t path, uint32_t value);

  std::map<Slot, uint32_t> slots_;  // Maps each slot to its number, counting from 1.
  std::map<Scalar, uint32_t> value_numbers_;
  std::vector<const Scalar*> values_ = {nullptr};
  std::vector<Node> nodes_ = {Node{}};
  absl::flat_hash_map<Node, StateId> node_numbers_ = {{Node{}, kInitial}};
  size_t bytes_ = 0;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_STATE_STORE_H_
