// A CommandTag lets a node recognise, as it applies the log, a command that it has forwarded to the leader.
//
//     tag   | field 2046 | origin, 10 bytes | field 2046 | attempt, 10 bytes |
//
// The tag follows a command's protobuf message as two varints of a field that no message defines, so the state machines
// of all releases skip it. Each varint has its highest bit set, which gives the tag a fixed size.
#ifndef LOCKSTEP_SERVER_COMMON_COMMAND_TAG_H_
#define LOCKSTEP_SERVER_COMMON_COMMAND_TAG_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/varint.h"

namespace lockstep::server {

struct CommandTag {
  static constexpr size_t kBytes = 24;
  static constexpr uint64_t kNumberMax = UINT64_MAX >> 1;

  uint64_t origin = 0;   // Identifies one start of one node.
  uint64_t attempt = 0;  // Counts the requests that the origin has sent, from 1.

  // Requires: neither number exceeds kNumberMax.
  void AppendTo(std::string& command) const {
    for (const uint64_t number : {origin, attempt}) AppendVarint(command.append(kKey), number | ~kNumberMax);
  }

  // Returns the tag at the end of `command`, if there is one.
  static std::optional<CommandTag> Of(std::string_view command) {
    if (command.size() < kBytes) return std::nullopt;
    command.remove_prefix(command.size() - kBytes);
    CommandTag tag;
    for (uint64_t* const number : {&tag.origin, &tag.attempt}) {
      if (!command.starts_with(kKey)) return std::nullopt;
      command.remove_prefix(kKey.size());
      if (!TakeVarint(command, *number) || *number <= kNumberMax) return std::nullopt;
      *number &= kNumberMax;
    }
    return tag;
  }

 private:
  static constexpr std::string_view kKey = "\xf0\x7f";
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_COMMAND_TAG_H_
