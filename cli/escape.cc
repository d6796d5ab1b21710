#include "cli/escape.h"

#include "nlohmann/json.hpp"

namespace lockstep::cli {

std::string ValidUtf8(const std::string& raw) {
  using nlohmann::ordered_json;
  const std::string quoted = ordered_json(raw).dump(-1, ' ', false, ordered_json::error_handler_t::replace);
  return ordered_json::parse(quoted).get<std::string>();
}

std::string TerminalText(const std::string& raw) {
  constexpr char kDigits[] = "0123456789abcdef";
  const std::string text = ValidUtf8(raw);
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_c1 = text[i] == '\xC2' && static_cast<unsigned char>(text[i + 1]) < 0xA0;
    const auto code = static_cast<unsigned char>(text[is_c1 ? ++i : i]);
    if (is_c1 || code == 0x7F || (code < ' ' && code != '\n' && code != '\t')) {
      escaped += {'\\', 'u', '0', '0', kDigits[code / 16], kDigits[code % 16]};
    } else {
      escaped += text[i];
    }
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
