#include "runtime/timing/recorded_notes.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {

std::string NameNote::ToText() const {
  constexpr size_t kNameBytesMax = 200;  // Even if each byte is escaped, the text fits into a note.
  return absl::StrCat("names ", id.number, " ", id.incarnation, " ", absl::CEscape(name.substr(0, kNameBytesMax)));
}

std::optional<NameNote> NameNote::FromText(std::string_view text) {
  if (!text.starts_with("names ")) return std::nullopt;
  const std::vector<std::string> words = absl::StrSplit(std::string(text), absl::MaxSplits(' ', 3));
  NameNote note;
  if (words.size() != 4 || !absl::SimpleAtoi(words[1], &note.id.number) ||
      !absl::SimpleAtoi(words[2], &note.id.incarnation) || !absl::CUnescape(words[3], &note.name))
    return std::nullopt;
  return note;
}

std::string NameNote::Printable() const {
  std::string text;
  for (const char c : name) text += absl::ascii_iscntrl(c) ? absl::CEscape(std::string(1, c)) : std::string(1, c);
  return text;
}

}  // namespace lockstep::runtime
