// This file defines the texts of the notes in a recording that say who a member is, what it has logged and refused, and
// that its recording is stuck.
#ifndef LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_
#define LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/types.h"

namespace lockstep::runtime {

// This is the header's `minor_version`. From it on, recordings have the notes of LogNote and RefusalNote, and a
// ServiceSummary counts refused calls as failed. Earlier recordings have the version 0.
inline constexpr uint32_t kRecordingMinorVersion = 5;

// A NameNote gives the name of a member, which need not be the one that records it.
struct NameNote {
  NodeId id;
  std::string name;

  // Returns ASCII text. A very long name is shortened.
  std::string ToText() const;
  // Returns nothing if `text` is not a result of ToText.
  static std::optional<NameNote> FromText(std::string_view text);
  // Returns the name with its ASCII control characters escaped, so that it fits on one line.
  std::string Printable() const;

  friend bool operator==(const NameNote&, const NameNote&) = default;
};

// A LogNote is a warning or an error from a member's log.
struct LogNote {
  bool is_error = false;
  std::string message;
  std::string details = {};

  // Returns a warning that `count` lines are missing from the recording.
  static LogNote ForLeftOut(uint64_t count);
  std::string ToText() const;
  // Returns nothing if `text` is not a result of ToText, or the beginning of one.
  static std::optional<LogNote> FromText(std::string_view text);

  friend bool operator==(const LogNote&, const LogNote&) = default;
};

// A RefusalNote counts the calls of the next ServiceSummary that were refused for one reason. The count is 0 if the
// member turned clients away without seeing them.
struct RefusalNote {
  int64_t calls = 0;
  std::string reason;

  std::string ToText() const;
  // Returns nothing if `text` is not a result of ToText.
  static std::optional<RefusalNote> FromText(std::string_view text);

  friend bool operator==(const RefusalNote&, const RefusalNote&) = default;
};

// `lockstep recording save` ends a copy with this note if the member runs, but its recording does not grow.
inline constexpr std::string_view kStuckNote = "was running when this recording was saved, but recorded nothing more";

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_
