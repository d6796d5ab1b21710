// LogNotes selects the warnings and errors that a recording keeps, and holds them until it can be written.
//
// A flood must neither push older events out of the ring nor hide another kind of trouble. So in a flood, each kind of
// line gets a few notes in each period, and one more note counts the rest.
#ifndef LOCKSTEP_RUNTIME_RECORDING_LOG_NOTES_H_
#define LOCKSTEP_RUNTIME_RECORDING_LOG_NOTES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "runtime/timing/recorded_notes.h"

namespace lockstep::runtime {

// Adds `seconds` to the delay that the details of `note` state, or makes them begin with that delay.
LogNote Postponed(LogNote note, int64_t seconds);

class LogNotes {
 public:
  static constexpr int64_t kPeriodMicros = 10'000'000;
  // An ordinary incident logs fewer lines than this in a period, and all are kept.
  static constexpr size_t kFloodLines = 32;
  // Lines are of one kind if their messages begin alike, apart from digits.
  static constexpr size_t kKindsMax = 32;
  static constexpr size_t kNotesPerKind = 4;

  struct Line {
    uint64_t group = 0;
    LogNote note;
    int64_t logged_micros = 0;
  };

  void Add(Line line);
  // Returns the lines that are due. A line that has waited for long says so in its details.
  std::vector<Line> Take(int64_t now_micros);
  // Makes the count of the lines that were left out due at once.
  void EndPeriod() { period_end_micros_ = INT64_MIN; }

 private:
  std::vector<Line> held_;
  std::map<std::string, size_t> counts_;  // Counts the notes of each kind in the current period.
  int64_t period_end_micros_ = INT64_MIN;
  uint64_t left_out_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_RECORDING_LOG_NOTES_H_
