#include "sim/own/quoted.h"

#include "absl/strings/escaping.h"

namespace lockstep::sim {
namespace {

// Returns the length of the UTF-8 sequence that `text` begins with, or 0 if it is not well-formed (RFC 3629).
size_t Utf8SequenceBytes(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x80) return 1;
  const size_t bytes = first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (text.size() < bytes) return 0;
  for (size_t i = 1; i < bytes; ++i) {
    const int low = i > 1 ? 0x80 : first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    const int high = i > 1 ? 0xbf : first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    const auto next = static_cast<unsigned char>(text[i]);
    if (next < low || next > high) return 0;
  }
  return bytes;
}

}  // namespace

std::string AsUtf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const size_t bytes = Utf8SequenceBytes(text);
    if (bytes == 0) valid += absl::CEscape(std::string(1, text[0]));
    valid += text.substr(0, bytes);
    text.remove_prefix(bytes == 0 ? 1 : bytes);
  }
  return valid;
}

}  // namespace lockstep::sim
