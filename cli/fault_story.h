// FaultStory tells the calls of an application's run that touch what its violation names, its faults, and what the
// processes did around them. The cause of a failure may lie long before the run's last lines.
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
  // Returns about `lines_max` events. If the story is longer, it leaves out the earliest ones.
  std::vector<std::string> Tell(size_t lines_max) const;

 private:
  class Teller;
  struct Event {
    bool is_cut() const { return is_fault && words.starts_with(" cannot "); }

    std::string line;
    std::string lane;
    std::string words;         // These are the SpacedWords of the text, without the store's revision.
    size_t request_bytes = 0;  // So many of them precede a call's result.
    uint64_t span = 0;
    uint32_t victim = 0;  // A fault outside the lanes has struck this computer.
    bool is_fault = false;
    bool is_call = false;
    bool is_open_call = false;  // The event is the beginning of a call, whose end repeats its text.
    bool is_shared = false;     // The event concerns all processes: it is of a lock, the store or a resource.
  };

  traces::Narrator narrator_;
  std::deque<Event> events_;
  std::map<uint64_t, size_t> open_calls_;            // Maps the span of each to its Event::request_bytes.
  std::map<uint32_t, std::set<std::string>> lanes_;  // Holds the processes on each computer.
  std::string evidence_;
  int64_t last_micros_ = 0;  // The last of `events_` occurred at this time.
  bool has_healed_ = false;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_FAULT_STORY_H_
