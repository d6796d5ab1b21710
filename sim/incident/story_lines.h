// StoryLines passes on the lines of an incident's timeline, and tells a series of short pauses in one line.
#ifndef LOCKSTEP_SIM_INCIDENT_STORY_LINES_H_
#define LOCKSTEP_SIM_INCIDENT_STORY_LINES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/types.h"
#include "runtime/timing/episode.h"

namespace lockstep::sim {

struct StoryLine {
  int64_t time_micros = 0;  // This is a Unix time.
  NodeId member;
  const char* kind = "";  // Holds a machine-readable name, such as "elected" or "unknownRequests".
  std::string words;
};

class StoryLines {
 public:
  explicit StoryLines(std::function<void(const StoryLine&)> emit) : emit_(std::move(emit)) {}

  void Add(StoryLine line);
  void AddPause(NodeId member, int64_t from_micros, int64_t micros, int64_t unit_micros);
  // Keeps the member's series open, because it has stalled until `until_micros`.
  void Prolong(NodeId member, int64_t until_micros);
  // Ends the series that are over at `now_micros`. Lines are held back while there is a series.
  void Advance(int64_t now_micros, int64_t unit_micros);

 private:
  struct Pauses {
    runtime::Episode period;
    std::vector<size_t> lines = {};  // These are indexes into `held_`.
  };

  const std::function<void(const StoryLine&)> emit_;
  std::map<NodeId, Pauses> series_;
  std::vector<std::optional<StoryLine>> held_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_STORY_LINES_H_
