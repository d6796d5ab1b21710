// This file tells how a run of a user's application came to its violation.
//
// The story follows the processes that the evidence names, those that hold locks, and the last one to act. Each
// sentence states a row of the trace, and none claims a cause.
#ifndef LOCKSTEP_TRACES_VIEW_APPLICATION_STORY_H_
#define LOCKSTEP_TRACES_VIEW_APPLICATION_STORY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "traces/trace.pb.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {

struct ApplicationRun {
  // A row without a lane is a fault below the processes, whose name is its text, or with no text, the end of the
  // faults.
  std::vector<proto::Activity> rows;
  std::map<uint32_t, std::string> members;  // This describes the Raft node on each server that has one.
  proto::Violation violation;
};

// Returns true if `evidence` quotes something that `row` has logged.
bool IsQuoted(const proto::Activity& row, const std::string& evidence);

// If there are `given` sentences, the story has those instead of its own.
Story TellApplication(const ApplicationRun& run, std::vector<Sentence> given);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_APPLICATION_STORY_H_
