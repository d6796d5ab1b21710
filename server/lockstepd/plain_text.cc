#include "server/lockstepd/plain_text.h"

#include <utf8.h>

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/status_macros.h"

namespace lockstep::server {
namespace {

struct Encoding {
  size_t unit_bytes = 1;
  bool is_big_endian = false;

  uint32_t UnitAt(std::string_view bytes, size_t offset) const {
    uint32_t unit = 0;
    for (size_t i = 0; i < unit_bytes; ++i) {
      unit = unit << 8 | static_cast<uint8_t>(bytes[offset + (is_big_endian ? i : unit_bytes - 1 - i)]);
    }
    return unit;
  }
};

// As YAML requires, a text starts with a byte order mark or with an ASCII character.
Encoding DetectEncoding(std::string_view bytes) {
  for (const Encoding encoding : {Encoding{4, false}, Encoding{4, true}, Encoding{2, false}, Encoding{2, true}}) {
    if (bytes.size() < encoding.unit_bytes) continue;
    const uint32_t first = encoding.UnitAt(bytes, 0);
    if (first == 0xfeff || (first > 0 && first < 0x80)) return encoding;
  }
  return {};
}

absl::StatusOr<std::string> ToUtf8(std::string_view bytes, Encoding encoding) {
  if (encoding.unit_bytes == 1) return std::string(bytes);
  if (bytes.size() % encoding.unit_bytes != 0) {
    return absl::InvalidArgumentError("the file ends in the middle of a character: save it as UTF-8");
  }
  std::u32string units;
  for (size_t offset = 0; offset < bytes.size(); offset += encoding.unit_bytes)
    units.push_back(encoding.UnitAt(bytes, offset));
  std::string text;
  try {
    if (encoding.unit_bytes == 2) {
      utf8::utf16to8(units.begin(), units.end(), std::back_inserter(text));
    } else {
      utf8::utf32to8(units.begin(), units.end(), std::back_inserter(text));
    }
  } catch (const utf8::exception&) {
    return absl::InvalidArgumentError(absl::StrFormat("line %d is not valid UTF-%d: save the file as UTF-8",
                                                      std::ranges::count(text, '\n') + 1, 8 * encoding.unit_bytes));
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> ToPlainText(std::string_view bytes) {
  LOCKSTEP_ASSIGN_OR_RETURN(const std::string converted, ToUtf8(bytes, DetectEncoding(bytes)));
  std::string text = absl::StrReplaceAll(
      converted,
      {{"\r\n", "\n"}, {"\r", "\n"}, {"\xc2\x85", "\n"}, {"\u2028", "\n"}, {"\u2029", "\n"}, {"\ufeff", ""}});
  const auto bad = std::ranges::find_if(text, [](char c) { return absl::ascii_iscntrl(c) && c != '\n' && c != '\t'; });
  if (bad == text.end()) return text;
  return absl::InvalidArgumentError(
      absl::StrFormat("line %d has the control character 0x%02x: save the file as plain text in UTF-8",
                      std::count(text.begin(), bad, '\n') + 1, static_cast<int>(*bad)));
}

}  // namespace lockstep::server
