// ProcessStory summarizes a run of the stack `member` or `multi`. Such a run ends with thousands of heartbeats, so its
// last records alone show neither the faults nor the calls that fail.
#ifndef LOCKSTEP_CLI_PROCESS_STORY_H_
#define LOCKSTEP_CLI_PROCESS_STORY_H_

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "traces/text.h"
#include "traces/trace.pb.h"

namespace lockstep::cli {

class ProcessStory {
 public:
  // Takes the next record of a trace.
  void Take(const traces::proto::Record& record);
  // Returns a count of the faults, and then the last few faults, calls, log lines and steps, in their order.
  std::vector<std::string> Tell() const;

 private:
  enum Kind : uint8_t { kFault, kCall, kServerLog, kOtherLog, kStep, kKinds };
  struct Event {
    uint64_t number = 0;
    std::string line;
    std::string shape;  // This is the line without its numbers. Of repeated lines, only the last is kept.
  };

  traces::Narrator narrator_;
  uint64_t records_ = 0;
  std::map<std::string, uint64_t> faults_;
  std::array<std::deque<Event>, kKinds> last_;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_PROCESS_STORY_H_
