#include "runtime/timing/recorded_notes.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kErrorPrefix = "logs an error: ";
constexpr std::string_view kWarningPrefix = "logs a warning: ";
constexpr std::string_view kDetailsSeparator = " -- ";

}  // namespace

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

LogNote LogNote::ForLeftOut(uint64_t count) {
  return {.message = "more warnings or errors are only in the log", .details = absl::StrCat("lines: ", count)};
}

std::string LogNote::ToText() const {
  std::string text = std::string(is_error ? kErrorPrefix : kWarningPrefix) + message;
  return details.empty() ? text : text.append(kDetailsSeparator).append(details);
}

std::optional<LogNote> LogNote::FromText(std::string_view text) {
  const bool is_error = text.starts_with(kErrorPrefix);
  if (!is_error && !text.starts_with(kWarningPrefix)) return std::nullopt;
  text.remove_prefix((is_error ? kErrorPrefix : kWarningPrefix).size());
  const size_t end = text.find(kDetailsSeparator);
  LogNote note{is_error, std::string(text.substr(0, end))};
  if (end != std::string_view::npos) note.details = text.substr(end + kDetailsSeparator.size());
  return note;
}

std::string RefusalNote::ToText() const { return absl::StrCat("refused ", calls, " calls: ", reason); }

std::optional<RefusalNote> RefusalNote::FromText(std::string_view text) {
  if (!text.starts_with("refused ")) return std::nullopt;
  const std::vector<std::string> words = absl::StrSplit(std::string(text), absl::MaxSplits(' ', 3));
  uint32_t calls = 0;
  if (words.size() != 4 || !absl::SimpleAtoi(words[1], &calls) || words[2] != "calls:") return std::nullopt;
  return RefusalNote{calls, words[3]};
}

}  // namespace lockstep::runtime
