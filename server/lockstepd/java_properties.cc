#include "server/lockstepd/java_properties.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace lockstep::server {
namespace {

// Java drops a backslash that begins no escape sequence.
std::string UnescapeProperty(absl::string_view text) {
  std::string value;
  while (!text.empty()) {
    const size_t size = text[0] != '\\' ? 1 : absl::StartsWith(text, "\\u") ? 6 : 2;
    const absl::string_view piece = text.substr(0, size);
    text.remove_prefix(piece.size());
    std::string character;
    if (piece.find_first_of("fnrtu") != 1 || !absl::CUnescape(piece, &character)) {
      character = std::string(piece.substr(size == 2 ? 1 : 0));
    }
    value += character;
  }
  return value;
}

}  // namespace

JavaProperties ParseJavaProperties(std::string_view text) {
  JavaProperties properties;
  std::string line;
  for (const absl::string_view piece : absl::StrSplit(std::string(text) + "\n", '\n')) {
    absl::StrAppend(&line, absl::StripAsciiWhitespace(piece));
    if (line.starts_with('#') || line.starts_with('!')) line.clear();
    const size_t final_backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    if (final_backslashes % 2 == 1) {
      line.pop_back();
    } else if (!line.empty()) {
      const size_t end = std::min(line.size(), line.find_first_of("=: \t"));
      absl::string_view value = absl::StripAsciiWhitespace(absl::string_view(line).substr(end));
      if (!absl::ConsumePrefix(&value, "=")) absl::ConsumePrefix(&value, ":");
      properties[line.substr(0, end)] = UnescapeProperty(absl::StripAsciiWhitespace(value));
      line.clear();
    }
  }
  return properties;
}

}  // namespace lockstep::server
