// FaultStory tells the faults of an application's run, and what each process did around them. The cause of a failure
// may lie long before the run's last lines.
#ifndef LOCKSTEP_CLI_FAULT_STORY_H_
#define LOCKSTEP_CLI_FAULT_STORY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "traces/text.h"
#include "traces/trace.pb.h"

namespace lockstep::cli {

class FaultStory {
 public:
  // Takes the next record of a trace.
  void Take(const traces::proto::Record& record);
  bool has_healed() const { return has_healed_; }
  // Returns about `lines_max` lines. If the story is longer, it leaves out the earliest faults.
  std::vector<std::string> Tell(size_t lines_max) const;

 private:
  struct Event {
    std::string line;
    std::string lane;
    std::string shape;    // This is the text without its numbers.
    uint32_t victim = 0;  // A fault outside the lanes has struck this computer.
    bool is_fault = false;
    bool is_open_call = false;  // The event is the beginning of a call, whose end repeats its text.
  };

  // Marks the nearest events of each lane, from `at` on in the direction `step`, that differ from each other.
  void MarkNeighbours(size_t at, int step, size_t count, std::vector<bool>& marks) const;

  traces::Narrator narrator_;
  std::deque<Event> events_;
  std::map<uint32_t, std::set<std::string>> lanes_;  // Holds the processes on each computer.
  bool has_healed_ = false;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_FAULT_STORY_H_
