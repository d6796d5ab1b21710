#include "runtime/group/bootstrap/migrate.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime::roster {

absl::StatusOr<Roster> DecodeFormat1(std::string_view text) {
  Roster roster;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(std::string(text), '\n', absl::SkipEmpty()))) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    std::array<uint64_t, 5> numbers{};
    bool good = words.size() == numbers.size() + 1 && words[0] == "testimony";
    for (size_t i = 0; good && i < numbers.size(); ++i) good = absl::SimpleAtoi(words[i + 1], &numbers[i]);
    const NodeId id{static_cast<uint32_t>(numbers[0]), static_cast<uint32_t>(numbers[1])};
    good = good && numbers[0] <= UINT32_MAX && numbers[1] <= UINT32_MAX;
    const AcknowledgedPosition position{numbers[2], numbers[3], numbers[4]};
    if (!good || !roster.members.emplace(id, Entry{.seen = position, .heard = position}).second) {
      return absl::InvalidArgumentError(absl::StrCat("malformed acknowledged position: '", line.substr(0, 100), "'"));
    }
  }
  return roster;
}

}  // namespace lockstep::runtime::roster
