// Nodes' states are compared by hash. StateImages keeps the serialized state for each hash, so that a report can show
// where two states differ.
#ifndef LOCKSTEP_SIM_OWN_STATE_IMAGES_H_
#define LOCKSTEP_SIM_OWN_STATE_IMAGES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/machine/state_machine.h"

namespace lockstep::sim {

class StateImages {
 public:
  // Returns HashOf(machine). Also stores the serialized state of the UserMachine that `machine` wraps under that
  // hash, so that DescribeDifference can show it later.
  uint64_t Hash(runtime::StateMachine& machine);
  // Returns the buffer for the state that is being hashed, or null. UserMachine::Freeze calls this, and its snapshot
  // source must append all bytes that it yields to the buffer.
  std::shared_ptr<std::string> TakeCopy() { return std::move(copy_); }

  // Looks up the two serialized states that Hash stored under the hashes `here` and `there`, and returns lines of
  // text that show where they differ. Each line begins with a newline.
  std::string DescribeDifference(uint64_t here, uint64_t there) const;

 private:
  std::shared_ptr<std::string> copy_;
  std::map<uint64_t, std::string> images_;
  std::deque<uint64_t> order_;  // Lists the stored states' hashes. The oldest state is dropped first.
  size_t bytes_ = 0;
};

// Returns lines with the position of the first difference, and with both texts around it. Requires: here != there.
std::string DescribeFirstDifference(std::string_view here, std::string_view there);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_STATE_IMAGES_H_
