// StateImages keeps the bytes behind the hashes by which states are compared, to show where two states differ.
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
  // Returns HashOf(machine), and keeps the bytes that the UserMachine within `machine` has contributed.
  uint64_t Hash(runtime::StateMachine& machine);
  // UserMachine::Freeze calls this. If the result is not null, the snapshot source must append all bytes that it yields
  // to the result.
  std::shared_ptr<std::string> TakeCopy() { return std::move(copy_); }

  // Returns lines that show where the states with these hashes differ. Each begins with a newline.
  std::string DescribeDifference(uint64_t here, uint64_t there) const;

 private:
  std::shared_ptr<std::string> copy_;
  std::map<uint64_t, std::string> images_;
  std::deque<uint64_t> order_;  // The oldest images are dropped first.
  size_t bytes_ = 0;
};

// Returns lines with the position of the first difference, and with both texts around it. Requires: here != there.
std::string DescribeFirstDifference(std::string_view here, std::string_view there);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_STATE_IMAGES_H_
