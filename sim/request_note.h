// A request note is a log line that says which command a proposal holds, because the core's steps show only its size.
//
// A stack writes the note before the step that takes the proposal, and only if the run has an observer. A stack that
// cannot see proposals names each entry when its leader first sends it. The viewer reads both
// (traces/view/chronicle.cc).
#ifndef LOCKSTEP_SIM_REQUEST_NOTE_H_
#define LOCKSTEP_SIM_REQUEST_NOTE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "sim/world.h"

namespace lockstep::sim {

// Writes `start` and the beginning of `command`. Requires that `world` has an observer.
inline void NoteCommand(World& world, NodeId node, const std::string& start, const std::string& command) {
  constexpr size_t kBytesMax = 240;
  world.observer->OnLog(world.now, node,
                        absl::StrCat(start, command.substr(0, kBytesMax), command.size() > kBytesMax ? "..." : ""));
}

inline void NoteEntry(World& world, NodeId node, uint64_t group, LogPosition entry, const std::string& command) {
  NoteCommand(world, node, absl::StrCat("entry ", entry.index, " of term ", entry.term, " in group ", group, " holds "),
              command);
}

inline void NoteRequest(World& world, NodeId node, RequestId id, const std::string& command) {
  NoteCommand(world, node, absl::StrCat("request ", id, " proposes "), command);
}

// Does the same for the command of a client's operation.
inline void NoteRequest(World& world, NodeId node, RequestId id, uint32_t client, uint64_t sequence) {
  NoteRequest(world, node, id, absl::StrCat("operation ", sequence, " of client ", client));
}

inline bool IsRequestNote(std::string_view line) {
  if (line.starts_with("entry ") && line.find(" holds ") != std::string_view::npos) return true;
  constexpr std::string_view kStart = "request ";
  if (!line.starts_with(kStart)) return false;
  const size_t end = line.find_first_not_of("0123456789", kStart.size());
  return end != std::string_view::npos && line.substr(end).starts_with(" proposes ");
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_REQUEST_NOTE_H_
