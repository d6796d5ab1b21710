#include "cli/escape.h"

#include <algorithm>
#include <bit>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"

namespace lockstep::cli {
namespace {

// Returns true for the characters that control a terminal, and for those that reorder, break or hide text.
bool IsControl(uint32_t code) {
  const auto in = [code](uint32_t first, uint32_t last) { return first <= code && code <= last; };
  if (code < 0x7F) return code < ' ' && code != '\n' && code != '\t';
  return code < 0xA0 || code == 0x61C || code == 0x200B || in(0x200E, 0x200F) || in(0x2028, 0x202E) ||
         in(0x2060, 0x206F) || code == 0xFEFF || in(0xE0000, 0xE007F);
}

std::string JsonEscape(uint32_t code) {
  if (code > 0xFFFF) return JsonEscape(0xD800 + ((code - 0x10000) >> 10)) + JsonEscape(0xDC00 + (code & 0x3FF));
  return absl::StrCat("\\u", absl::Hex(code, absl::kZeroPad4));
}

}  // namespace

std::string ValidUtf8(const std::string& raw) {
  using nlohmann::ordered_json;
  const std::string quoted = ordered_json(raw).dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  return ordered_json::parse(quoted).get<std::string>();
}

std::string TerminalText(const std::string& raw) {
  const std::string text = ValidUtf8(raw);
  std::string escaped;
  for (size_t at = 0; at < text.size();) {
    const int ones = std::countl_one(static_cast<unsigned char>(text[at])), length = std::max(ones, 1);
    uint32_t code = text[at] & (0x7F >> ones);
    for (int i = 1; i < length; ++i) code = code << 6 | (text[at + i] & 0x3F);
    escaped += IsControl(code) ? JsonEscape(code) : text.substr(at, length);
    at += length;
  }
  return escaped;
}

std::string XmlText(const std::string& raw) {
  const std::string text = ValidUtf8(raw);
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (text.compare(i, 3, "\xEF\xBF\xBE") == 0 || text.compare(i, 3, "\xEF\xBF\xBF") == 0) {
      escaped += '?';
      i += 2;
    } else if (c == '<' || c == '>' || c == '&' || c == '"') {
      escaped += c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '&' ? "&amp;" : "&quot;";
    } else {
      escaped += static_cast<unsigned char>(c) < ' ' && c != '\n' && c != '\t' ? '?' : c;
    }
  }
  return escaped;
}

}  // namespace lockstep::cli
