// This file defines what is slow, and what is worth a report.
#ifndef LOCKSTEP_RUNTIME_TIMING_EPISODE_H_
#define LOCKSTEP_RUNTIME_TIMING_EPISODE_H_

#include <algorithm>
#include <cstdint>
#include <optional>

namespace lockstep::runtime {

// Returns the unit of the bounds below. People read the reports, so it is a second, unless the operator has declared
// the cluster slower with its election timeout.
inline int64_t ReportUnitMicros(int64_t election_timeout_micros) {
  return std::max<int64_t>(election_timeout_micros, 1'000'000);
}

// A Baseline learns the usual duration of one kind of operation.
class Baseline {
 public:
  // Anything that takes longer than this is slow, however usual it is.
  static int64_t Ceiling(int64_t unit_micros) { return unit_micros / 2; }
  // Nothing that takes less than this is slow.
  static int64_t Floor(int64_t unit_micros) { return unit_micros / 20; }

  bool IsSlow(int64_t micros, int64_t unit_micros) const {
    constexpr int64_t kTimesUsual = 8;
    return micros >
           std::clamp(kTimesUsual * usual_micros_.value_or(unit_micros), Floor(unit_micros), Ceiling(unit_micros));
  }
  // Learns from an operation that has finished. The estimate falls quickly and rises slowly, and ignores slow
  // operations, so that a lasting fault does not become usual.
  void Learn(int64_t micros, int64_t unit_micros) {
    if (IsSlow(micros, unit_micros)) return;
    const int64_t usual = usual_micros_.value_or(micros);
    usual_micros_ = usual + (micros - usual) / (micros < usual ? 4 : 64);
  }

 private:
  std::optional<int64_t> usual_micros_;
};

// An Episode joins slow operations that follow each other closely.
struct Episode {
  explicit Episode(int64_t micros) : from_micros(micros), until_micros(micros) {}

  // Adds an operation. An unfinished one may be added again as it grows older.
  void Add(int64_t from, int64_t until) {
    slow_micros += std::max<int64_t>(0, until - std::max(from, until_micros));
    worst_micros = std::max(worst_micros, until - from);
    until_micros = std::max(until_micros, until);
  }
  // Returns true if an operation that begins at `micros` belongs to a later episode.
  bool IsOverAt(int64_t micros, int64_t unit_micros) const { return micros - until_micros > 3 * unit_micros; }
  // Returns true if this is more than a few outliers.
  bool IsSignificant(int64_t unit_micros) const { return slow_micros >= Baseline::Ceiling(unit_micros); }
  int64_t micros() const { return until_micros - from_micros; }

  int64_t from_micros;
  int64_t until_micros;
  int64_t slow_micros = 0;  // For this long, at least one slow operation was open.
  int64_t worst_micros = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TIMING_EPISODE_H_
