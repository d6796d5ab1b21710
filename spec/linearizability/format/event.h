// One event of a history as a map of fields, the same fields in every format that has maps.
//
// Idea: EDN's {:type :invoke, :f :read, ...} and JSON's {"type": "invoke", "f": "read", ...} differ in spelling only.
// FORMATS.md lists the fields.
// Contract: an Event points into its Data; it is good until that is cleared.
// Left to others: what a function and its value mean (assembler.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/format/unused_fields.h"

namespace lockstep::linearizability::format {

// An OutcomeWord is the meaning of a phase, a status or an error.
enum class OutcomeWord : uint8_t {
  kOk,
  kFail,      // The operation had no effect.
  kMismatch,  // A compare-and-set found another value.
  kUnknown,   // The client does not know whether the operation took effect.
  kAbsent,    // The key does not exist, or the queue is empty.
  kInvoke,
  kReturn,  // The call returned, and the field says no more.
  kOther,
};

struct Event {
  static constexpr uint32_t kAbsent = UINT32_MAX;
  enum class Type : uint8_t { kInvoke, kOk, kFail, kInfo };

  Type type = Type::kInvoke;
  bool client = true;         // false for the nemesis
  bool process_told = false;  // an event without a process is process 0's
  uint32_t process = 0;
  std::string_view process_name;  // in place of a number
  // Distinguishes operations of one client that overlap in time. Operations in the same lane never overlap.
  uint32_t lane = 0;
  std::string_view f;  // Empty if the event names no function.
  int64_t time = -1;
  bool time_has_fraction = false;  // Then it counts millionths.
  int64_t log_index = -1;
  size_t offset = 0;  // of the event in the file
  uint32_t line = 0;  // Set by readers that do not deliver events in file order.
  bool has_error = false;
  bool value_is_record = false;  // `value` is a whole input or output object, which has no field for the value.
  // Indices into the Data.
  uint32_t value = kAbsent;
  uint32_t key = kAbsent;
  uint32_t guards = kAbsent;
  uint32_t otherwise = kAbsent;
  uint32_t branch = kAbsent;
  std::vector<uint32_t> key_parts;  // If several fields make up the key, these are their values.
  std::optional<Instant> instant;   // This is the time as the file gives it.

  bool is_record = false;  // If true, the event is half of a record of a whole operation.
  bool is_plain = true;    // If false, the event may have a field or an outcome without a meaning (survey.h).
  // If this is not empty, it names the status or the error that says that the key or the element does not exist.
  std::string_view absent_by;
  bool hints_absent = false;  // If true, an error says so, but the type says that the operation has no result.
  bool is_refined = false;    // If true, a status or an error has changed the type.
  // If this is not empty, the operation failed only by this word, such as "false", which may also stand for a timeout.
  std::string vague_failure;
  bool may_be_refused = false;  // If true, a compare-and-set that failed may not have compared anything.
};

class EventTaker;
class FieldFinder;

// Reads the object data[0] as an event, and hands it to `taker`. If `has_error` is true, the event has an error beside
// its fields. Errors: InvalidArgument, with its place, where a field is missing or not what it must be; the taker's.
absl::Status AddEvent(const Source& source, Data& data, FieldFinder& finder, EventTaker& taker, bool has_error = false);

// Whoever wants a file's events, in its order. The base class drops them.
class EventTaker {
 public:
  virtual ~EventTaker() = default;
  // Errors: InvalidArgument with its place; they end the reading.
  virtual absl::Status Add(const Data& /*data*/, Event /*event*/) { return absl::OkStatus(); }
  // A header, the map data[map].
  virtual absl::Status AddHeader(const Data& /*data*/, uint32_t /*map*/) { return absl::OkStatus(); }
  // The reader calls this before each file, array or table. Several of them are the logs of one run.
  virtual void BeginPart() {}
  // Called once for each piece of input that the reader leaves out. `what` describes it to the user.
  virtual void Ignore(std::string_view /*what*/) {}
  // The reader calls this for each field that it leaves out although the verdict may depend on it.
  virtual void Unused(const UnusedField& /*field*/, uint32_t /*line*/) {}
};

// A time as a file gives it: an integer, or a number with a fraction, then in millionths. False if it is neither.
bool ParseTime(const Datum& datum, int64_t* time, bool* has_fraction);

// Sets the times of the event. Returns false if `datum` is no time.
bool SetTime(const Datum& datum, Event* event);

// The value of a map's field of that name, keyword or string; Event::kAbsent if there is none.
uint32_t FieldOf(const Data& data, uint32_t map, std::string_view name);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_EVENT_H_
