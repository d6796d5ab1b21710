// Stalls finds the times in which a member's process did not run, but which are too short for their length to prove it.
#ifndef LOCKSTEP_SIM_INCIDENT_STALLS_H_
#define LOCKSTEP_SIM_INCIDENT_STALLS_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/timing/step_times.h"
#include "sim/incident/incident.h"

namespace lockstep::sim {

// A lapse is an interval without an event in which a heartbeat was due. For a leader, that is a stall. Another member
// may have waited for the network, unless its own sync or batch ended at the same moment. If that happens twice, or
// soon after a stall, all lapses of the series count as stalls.
class Stalls {
 public:
  using Interval = std::pair<int64_t, int64_t>;

  // Takes the member's next event, before `times` does, and returns the stalls that it reveals. The previous event was
  // at `last_micros`, and the last known stall ended at `stalled_micros`.
  std::vector<Interval> Take(const Happened& happened, int64_t last_micros, int64_t stalled_micros,
                             const runtime::StepTimes& times);

 private:
  struct Lapse {
    Interval interval;
    bool had_open_work = false;
    bool ends_with_work = false;
    bool ends_with_message = false;
    bool ends_with_timer = false;
    bool is_listed = false;
  };

  std::optional<Lapse> lapse_;      // This is the latest lapse, while the events that end it are being taken.
  std::vector<Interval> doubtful_;  // These lapses of the current series have not been returned yet.
  int64_t series_until_micros_ = 0;
  int coincidences_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_STALLS_H_
