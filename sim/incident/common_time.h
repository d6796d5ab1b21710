// CommonTime estimates for each reading of a member's monotonic clock one Unix time, which all members share.
//
// Messages decide how the stints lie to each other: none may arrive before it was sent. Wall clocks decide only what
// the messages leave open, and which date the whole has. That is the date of the median wall clock.
#ifndef LOCKSTEP_SIM_INCIDENT_COMMON_TIME_H_
#define LOCKSTEP_SIM_INCIDENT_COMMON_TIME_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "sim/incident/survey.h"

namespace lockstep::sim {

class CommonTime {
 public:
  explicit CommonTime(const Survey& survey);

  // Returns the Unix time at which the clock of `stint` showed `own_micros`. It never decreases within a stint.
  int64_t At(size_t stint, int64_t own_micros) const;
  // Returns by how much the wall clock of `stint` was ahead at `reading`.
  int64_t ErrorAt(size_t stint, const Stint::WallReading& reading) const {
    return reading.wall_micros - At(stint, reading.own_micros);
  }
  // Returns true if only wall clocks relate `stint` to the member's previous process, and they were set back by more
  // than the time in between. The common time then joins the two as closely as it can.
  bool FollowsUnknownTime(size_t stint) const { return after_unknown_time_.contains(stint); }

 private:
  class Builder;
  // The offset from a monotonic clock to the common time is linear between two knots, and constant beyond the last.
  struct Knot {
    int64_t own_micros = 0;
    int64_t offset_micros = 0;
  };

  std::vector<std::vector<Knot>> knots_;
  std::set<size_t> after_unknown_time_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_COMMON_TIME_H_
