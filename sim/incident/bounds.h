// Bounds proves that an event of one member preceded an event of another.
//
// A message arrives after it was sent, and a process starts after its predecessor has ended. From these facts, a bound
// extends to other times as far as DriftMicros allows, and to other members through chains of any length. If the
// messages of two stints refute that limit on drift, only chains of messages order the events of either.
#ifndef LOCKSTEP_SIM_INCIDENT_BOUNDS_H_
#define LOCKSTEP_SIM_INCIDENT_BOUNDS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/incident/survey.h"

namespace lockstep::sim {

class Bounds {
 public:
  // `wall_error_micros` is a promise that no two wall clocks differ by more. It adds bounds.
  Bounds(const Survey& survey, std::optional<int64_t> wall_error_micros);

  // Returns a reading of the clock of the stint `earlier`. Its events before that reading certainly happened before the
  // clock of `later` showed `micros`. Returns nothing if no order is known.
  std::optional<int64_t> Before(size_t earlier, size_t later, int64_t micros);
  // Returns false if the stint's monotonic clock may have stopped, jumped or run at a wrong rate.
  bool IsSteady(size_t stint) const { return is_steady_[stint]; }

 private:
  struct Point {
    int64_t sent_micros = 0;
    int64_t received_micros = 0;
  };
  using Link = std::vector<Point>;  // The points are ordered by their receipt.
  using Readings = std::vector<std::optional<int64_t>>;

  static int64_t Extend(const Point& point, int64_t micros);
  // Returns the points of `link` that no other point implies.
  static Link Tightest(const Link& link, bool is_steady);
  static std::optional<int64_t> Follow(const Link& link, bool is_steady, int64_t micros);
  void FindUnsteady();
  Readings Search(size_t stint, int64_t micros) const;

  std::vector<std::map<size_t, Link>> links_;  // The receiver comes first. The last index stands for the wall time.
  std::vector<bool> is_steady_;
  std::vector<bool> is_set_back_;
  std::map<std::pair<size_t, int64_t>, Readings> searched_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_BOUNDS_H_
