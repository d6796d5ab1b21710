// Orders the events of a file whose timestamps disagree with the order of its records.
//
// If the logs of several clients were concatenated, time jumps back where each log begins, and the timestamps define
// the order. If time goes back in any other way, the intended order is ambiguous, and the caller must determine whether
// the verdict depends on it.
//
// The events of each process keep their file order. At equal times, invocations precede completions.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_TIME_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_TIME_H_

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

struct Instant {
  enum Form : uint8_t { kNumber = 1, kDateWithZone = 2, kDateWithoutZone = 4 };
  long double value = 0;  // A date counts nanoseconds since 1970. One without a zone is taken as UTC.
  Form form = kNumber;
};

// Returns data[index], or the nanoseconds of an object with whole seconds and nanoseconds, as Rust writes a time.
Datum TimeDatum(const Data& data, uint32_t index);

// Parses a number, a number in quotes, or a date and a time in the order of ISO 8601.
std::optional<Instant> ParseInstant(const Datum& datum);

enum class Times : uint8_t {
  kNone,     // Some event has no timestamp, and the others ascend.
  kPartial,  // Some event has no timestamp, and the others decrease somewhere.
  kForward,  // The timestamps ascend in file order.
  kJoined,   // The file concatenates several logs that share no client.
  kBack,     // The timestamps decrease somewhere, and concatenation of independent logs does not explain it.
};

Times TimesOf(const HistoryFile& file);

struct TimedEvent {
  long double time = 0;  // A long double holds every 64-bit integer exactly.
  uint32_t process = 0;
  bool invokes = false;
};

// Returns the indices of `events` in time order. Events of one process keep their given order. Otherwise, invocations
// precede completions with the same time, so that an operation that begins when another ends overlaps it.
std::vector<uint32_t> TimeOrder(std::span<const TimedEvent> events);

// Sorts the events of `file` by their timestamps. Requires: TimesOf(*file) is neither kNone nor kPartial.
void OrderByTime(HistoryFile* file);

// Moves event order[i] of `file` to position i.
void Reorder(std::span<const Position> order, HistoryFile* file);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_TIME_H_
