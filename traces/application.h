// Reports on a user's application show what its processes did, and leave out the steps of the servers.
#ifndef LOCKSTEP_TRACES_APPLICATION_H_
#define LOCKSTEP_TRACES_APPLICATION_H_

#include <algorithm>
#include <array>
#include <string_view>

#include "traces/trace.pb.h"

namespace lockstep::traces {

// The evidence of a program's failure of progress has these words after its duration (extras/programs/deployment.cc).
inline constexpr std::string_view kLacksProgress = " seconds without faults: ";
// A log line that begins with these words announces a disturbance of a calm run (sim/disturbances.cc).
inline constexpr std::string_view kDisturbanceBegins = "a disturbance begins";

inline bool IsOfApplication(const proto::Header& header) {
  return std::ranges::any_of(header.scenario().fields(), [](const proto::ScenarioField& field) {
    return field.name() == "application_stack" && field.value() != 0;
  });
}

inline bool ConcernsApplication(const proto::Record& record) {
  // The first two faults are too frequent to show. The others appear as activities of the processes that they strike.
  constexpr auto kHidden =
      std::to_array<std::string_view>({"delay", "split-read", "pause", "suspend", "crash", "crash-leader", "crash-all",
                                       "partition", "one-way", "partial", "isolate-leader"});
  if (record.has_fault()) return std::ranges::find(kHidden, record.fault().name()) == kHidden.end();
  return record.has_activity() || record.has_healed() || record.log().text().starts_with(kDisturbanceBegins);
}

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_APPLICATION_H_
