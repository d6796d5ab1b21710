#include "cli/escape.h"

#include <utf8.h>

#include <cstdint>

#include "absl/strings/str_cat.h"

namespace lockstep::cli {
namespace {

// Returns true for the characters that control a terminal, and for those that reorder, break or hide text.
bool IsControl(uint32_t code) {
  const auto in = [code](uint32_t first, uint32_t last) { return first <= code && code <= last; };
  if (code < 0x7F) return code < ' ' && code != '\n' && code != '\t';
  return code < 0xA0 || code == 0x61C || code == 0x200B || in(0x200E, 0x200F) || in(0x2028, 0x202E) ||
         in(0x2060, 0x206F) || code == 0xFEFF || in(0xE0000, 0xE007F);
}

std::string JsonEscape(const std::string& character) {
  std::string escaped;
  for (const uint16_t unit : utf8::utf8to16(character))
    absl::StrAppend(&escaped, "\\u", absl::Hex(unit, absl::kZeroPad4));
  return escaped;
}

}  // namespace

std::string ValidUtf8(const std::string& raw) { return utf8::replace_invalid(raw); }

std::string TerminalText(const std::string& raw) {
  const std::string text = ValidUtf8(raw);
  std::string escaped;
  for (auto at = text.begin(); at != text.end();) {
    const auto begin = at;
    const uint32_t code = utf8::next(at, text.end());
    const std::string character(begin, at);
    escaped += IsControl(code) ? JsonEscape(character) : character;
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
