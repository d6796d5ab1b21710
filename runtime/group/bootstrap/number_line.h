// This header parses the lines of numbers that rosters and other notes of the handshake consist of.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_NUMBER_LINE_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_NUMBER_LINE_H_

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <system_error>

namespace lockstep::runtime {

// Consumes a line of `label` and as many decimal numbers as `numbers` holds. Returns false if there is no such line.
template <size_t kCount>
bool TakeLine(std::string_view& text, std::string_view label, std::array<uint64_t, kCount>& numbers) {
  if (!text.starts_with(label)) return false;
  const char* at = text.data() + label.size();
  const char* const end = text.data() + text.size();
  for (uint64_t& number : numbers) {
    if (at == end || *at != ' ') return false;
    const auto [next, error] = std::from_chars(at + 1, end, number);
    if (error != std::errc()) return false;
    at = next;
  }
  if (at == end || *at != '\n') return false;
  text = std::string_view(at + 1, end);
  return true;
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_NUMBER_LINE_H_
