// Durations works out the unit of the durations in a file whose records have no end times.
//
// The names and the values may state the units of the start and of the duration. Otherwise a unit is plausible if it
// leaves the clients neither overlapping themselves nor idle nearly all the time, or if it is that of the start. A
// unit under which the clients work without a pause is certain.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_DURATIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_DURATIONS_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

// Returns the nanoseconds of the unit with which a name such as "latency_ms" ends, or 0 if it ends with none.
double UnitInName(std::string_view name);

class Durations {
 public:
  struct Sample {
    long double begin = 0, duration = 0;       // If a duration counts back from the end, `begin` is the negated end.
    double begin_unit = 0, duration_unit = 0;  // These are in nanoseconds, or 0 if the record does not state them.
    bool begin_is_date = false;
    std::optional<uint32_t> client;  // This is set if the operation has a client.
  };
  void Add(const Sample& sample) { samples_.push_back(sample); }
  bool empty() const { return samples_.empty(); }

  // Returns the factor that converts a duration to the unit of the start. Adds the other plausible ones to `file`.
  double Settle(const ReadOptions& options, HistoryFile* file);

 private:
  std::vector<Sample> samples_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_DURATIONS_H_
