#include "server/lockstepd/plain_text.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"

namespace lockstep::runtime {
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

void AppendUtf8(uint32_t code, std::string& text) {
  constexpr uint32_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};
  int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(kLeads[more] | code >> (6 * more));
  while (more-- > 0) text += static_cast<char>(0x80 | (code >> (6 * more) & 0x3f));
}

std::string ToUtf8(std::string_view bytes, Encoding encoding) {
  if (encoding.unit_bytes == 1) return std::string(bytes);
  std::string text;
  for (size_t offset = 0; offset < bytes.size(); offset += encoding.unit_bytes) {
    uint32_t code = encoding.UnitAt(bytes, offset);
    if ((code & ~0x3ffU) == 0xd800 && offset + encoding.unit_bytes < bytes.size()) {
      const uint32_t low = encoding.UnitAt(bytes, offset + encoding.unit_bytes);
      if ((low & ~0x3ffU) == 0xdc00) {
        code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
        offset += encoding.unit_bytes;
      }
    }
    AppendUtf8(code, text);
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> ToPlainText(std::string_view bytes) {
  const Encoding encoding = DetectEncoding(bytes);
  if (bytes.size() % encoding.unit_bytes != 0) {
    return absl::InvalidArgumentError("the file ends in the middle of a character: save it as UTF-8");
  }
  std::string text = absl::StrReplaceAll(
      ToUtf8(bytes, encoding),
      {{"\r\n", "\n"}, {"\r", "\n"}, {"\xc2\x85", "\n"}, {"\u2028", "\n"}, {"\u2029", "\n"}, {"\ufeff", ""}});
  const auto bad = std::ranges::find_if(text, [](char c) { return absl::ascii_iscntrl(c) && c != '\n' && c != '\t'; });
  if (bad == text.end()) return text;
  return absl::InvalidArgumentError(
      absl::StrFormat("line %d has the control character 0x%02x: save the file as plain text in UTF-8",
                      std::count(text.begin(), bad, '\n') + 1, static_cast<int>(*bad)));
}

}  // namespace lockstep::runtime
