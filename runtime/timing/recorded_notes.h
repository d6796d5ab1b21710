// This file defines the texts of the notes in a recording that say who a member is, and that its recording is stuck.
#ifndef LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_
#define LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_

#include <optional>
#include <string>
#include <string_view>

#include "core/types.h"

namespace lockstep::runtime {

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

// `lockstep recording save` ends a copy with this note if the member runs, but its recording does not grow.
inline constexpr std::string_view kStuckNote = "was running when this recording was saved, but recorded nothing more";

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TIMING_RECORDED_NOTES_H_
