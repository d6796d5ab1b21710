#include "spec/linearizability/format/jepsen_log.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;

constexpr std::string_view kLogger = "jepsen.";
constexpr std::string_view kTypes[] = {":invoke", ":ok", ":fail", ":info"};

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Whether the line begins with a log level or a date, as all lines of a log do.
bool IsLogLine(std::string_view line) {
  for (std::string_view level : {"INFO", "WARN", "ERROR", "DEBUG", "TRACE", "FATAL"}) {
    if (line.starts_with(level) && line.find_first_of(" \t[") == level.size()) return true;
  }
  return line.size() > 10 && std::all_of(line.begin(), line.begin() + 4, IsDigit) && line[4] == '-' && line[7] == '-';
}

// Whether the text begins with a process and a type: what a line of an operation says.
bool IsOperation(std::string_view text) {
  const size_t process = text.find_first_of(" \t");
  if (process == 0 || process == std::string_view::npos) return false;
  // A process that has a name is recognized only in tab-separated columns, because prose has words too.
  const bool is_number = std::all_of(text.begin(), text.begin() + static_cast<ptrdiff_t>(process), IsDigit);
  const size_t type_begin = std::min(text.find_first_not_of(" \t", process), text.size());
  if (text[0] != ':' && !is_number && text[type_begin - 1] != '\t') return false;
  text.remove_prefix(type_begin);
  return std::ranges::find(kTypes, text.substr(0, text.find_first_of(" \t\r"))) != std::end(kTypes);
}

// Returns true if the line has an operation's type between two tabs, whatever else it holds.
bool HasTypeColumn(std::string_view line) {
  return std::ranges::any_of(kTypes, [line](std::string_view type) {
    return line.find("\t" + std::string(type) + "\t") != std::string_view::npos;
  });
}

size_t LineEnd(std::string_view text, size_t at) {
  while (at < text.size() && text[at] != '\n' && text[at] != '\r') ++at;
  return at;
}

// Returns true if free text has a process, a type and a function in a row, in any case and with any colour codes, or
// if the logger of operations has written an event as a map. Other loggers only quote events.
bool MayHoldOperation(std::string_view text) {
  std::string last, before_last, word;
  const auto mentions = [text](std::string_view name) { return text.find(name) != std::string_view::npos; };
  const bool logs_operations = mentions("jepsen.util") || mentions("jepsen.print");
  int maps = 0;
  for (size_t at = 0; at <= text.size(); ++at) {
    const char c = at < text.size() ? text[at] : ' ';
    if (c == '\033') {
      at = std::min(text.find('m', at), text.size() - 1);
    } else if (std::string_view(" \t,:\"{}").find(c) == std::string_view::npos) {
      word += c;
    } else if (!word.empty()) {
      const auto is_type = [](const std::string& name) { return IsOneOf(name, {"invoke", "ok", "fail"}); };
      const bool is_keyword = at > word.size() && text[at - word.size() - 1] == ':';
      word = InSmallLetters(word);
      if (maps == 1 && last == "type" && is_type(word) && logs_operations) return true;
      if (is_type(last) && !before_last.empty() && IsDigit(before_last.back()) && (is_keyword || KindOf(word)))
        return true;
      before_last = std::exchange(last, std::exchange(word, ""));
    }
    maps += (c == '{') - (c == '}');
  }
  return false;
}

// Where the columns of an operation begin in the line; nothing if it is another logger's, or a remark.
std::optional<size_t> ColumnsOf(std::string_view line) {
  if (!IsLogLine(line)) return IsOperation(line) ? std::optional<size_t>(0) : std::nullopt;
  // The logger is jepsen.util, jepsen.print or jepsen.core, depending on the version.
  for (size_t logger = line.find(kLogger); logger != std::string_view::npos; logger = line.find(kLogger, logger + 1)) {
    size_t begin = line.find_first_not_of(" -:\t", line.find_first_of(" :\t", logger));
    if (begin == std::string_view::npos) break;
    if (line[begin - 1] == ':' && !IsDigit(line[begin])) --begin;  // The nemesis has a colon of its own.
    if (IsOperation(line.substr(begin))) return begin;
  }
  return std::nullopt;
}

// `INFO  jepsen.util - 3...`: nothing stands between level and logger.
bool IsLineOf2014(std::string_view line) {
  const size_t logger = line.find_first_not_of(' ', std::min(line.find(' '), line.size()));
  constexpr std::string_view kBeginning = "jepsen.util - ";
  return logger != std::string_view::npos && line.substr(logger, kBeginning.size()) == kBeginning;
}

// Reads the four values from `begin` to `end`, the line's end, into `data`. Sets *free_text to what follows them:
// an error, or whatever the nemesis says.
absl::Status ReadColumns(const Source& source, size_t begin, size_t end, Data& data, std::string_view* free_text) {
  constexpr std::string_view kColumns[] = {"a process", "a type such as :invoke", "a function such as :read",
                                           "a value"};
  data.Clear();
  EdnScanner scanner(source.text().substr(0, end), begin);
  for (std::string_view column : kColumns) {
    scanner.SkipBlanks();
    if (column == kColumns[3] && data[0].text == "nemesis") {
      data.Add(Kind::kNil, scanner.offset());
      *free_text = source.text().substr(data[2].offset, end - data[2].offset);
      return absl::OkStatus();
    }
    const bool told = !scanner.AtEnd() && scanner.Read(data);
    if (!told) return source.Expected(scanner.offset(), column);
  }
  const std::string_view rest = source.text().substr(scanner.offset(), end - scanner.offset());
  const size_t text = rest.find_first_not_of(" \t\r");
  *free_text = rest.substr(std::min(text, rest.size()));
  // Without a tab, text behind the value of an invocation or a success may be the rest of that value.
  const bool is_error = data[1].text == "info" || data[1].text == "fail" || rest.find('\t') < text;
  if (free_text->empty() || is_error) return absl::OkStatus();
  return source.Expected(scanner.offset() + text, "the end of the line behind the value");
}

// The same data as the map of fields that event.h reads.
absl::Status AddColumns(const Source& source, const Data& columns, size_t offset, std::string_view free_text,
                        Data& fields, FieldFinder& finder, EventTaker& taker) {
  constexpr std::string_view kNames[] = {"process", "type", "f", "value"};
  fields.Clear();
  const uint32_t map = fields.Begin(Kind::kMap, offset);
  bool has_error = !free_text.empty();
  uint32_t column = 0;
  for (std::string_view name : kNames) {
    const uint32_t next = columns[column].next;
    const bool timed_out = columns[column].kind == Kind::kKeyword && columns[column].text == "timed-out";
    has_error = has_error || timed_out;
    if (!timed_out) {
      fields.Add(Kind::kKeyword, columns[column].offset, name);
      const uint32_t shift = fields.size() - column;
      for (uint32_t i = column; i < next; ++i) fields.AddShifted(columns[i], shift);
    }
    column = next;
  }
  if (!free_text.empty() && columns[1].text == "fail") {
    fields.Add(Kind::kKeyword, offset, "error");
    fields.Add(Kind::kText, offset, free_text.substr(free_text.starts_with(':') ? 1 : 0));
  }
  fields.End(map, 0);
  return AddEvent(source, fields, finder, taker, has_error);
}

}  // namespace

std::optional<Format> JepsenLinesOf(std::string_view text) {
  // The first lines of a log may be other loggers'.
  bool is_log = false;
  while (!text.empty()) {
    const size_t end = LineEnd(text, 0);
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    is_log = is_log || IsLogLine(line);
    if (!ColumnsOf(line).has_value()) continue;
    return IsLineOf2014(line) ? Format::kJepsenLog : Format::kJepsenText;
  }
  return is_log ? std::optional(Format::kJepsenLog) : std::nullopt;
}

absl::Status ReadJepsenLog(const Source& source, size_t begin, EventTaker& taker) {
  const ReadOptions none;
  FieldFinder finder(none, Layout::kEvents);
  const std::string_view text = source.text();
  Data columns;
  Data fields;
  LineCounter lines(text);
  bool may_continue = false;  // The previous line ended in free text, which may span lines.
  bool has_logged_operation = false;
  for (size_t at = begin; at < text.size();) {
    const size_t end = LineEnd(text, at);
    const std::string_view line = text.substr(at, end - at);
    const std::optional<size_t> first = ColumnsOf(line);
    if (first == 0 && has_logged_operation) {
      return source.ErrorAt(at,
                            "this operation has no log prefix, unlike those before it: it may be quoted in a message");
    }
    std::string_view free_text = line;
    if (first.has_value()) {
      has_logged_operation = *first != 0;
      if (absl::Status s = ReadColumns(source, at + *first, end, columns, &free_text); !s.ok()) return s;
      if (absl::Status s = AddColumns(source, columns, at, free_text, fields, finder, taker); !s.ok()) return s;
      may_continue = !free_text.empty();
    } else if (line.find_first_not_of(" \t\r") != std::string_view::npos) {
      may_continue = may_continue || IsLogLine(line);
      if (!may_continue || HasTypeColumn(line)) {
        return source.Expected(at, "a line `process type function value`, of history.txt or behind `jepsen.util`");
      }
      taker.Ignore("line of a log message or of an error");
    }
    if (MayHoldOperation(free_text)) taker.Unused({UnusedField::Place::kLogText, "log", "text"}, lines.LineOf(at));
    at = end + 1;
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
