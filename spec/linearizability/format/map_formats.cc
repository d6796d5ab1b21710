#include "spec/linearizability/format/map_formats.h"

#include <algorithm>
#include <string>

#include "base/status_macros.h"
#include "spec/linearizability/format/csv.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/jepsen_log.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/wrapper.h"

namespace lockstep::linearizability::format {
namespace {

template <typename Scanner>
absl::Status ReadNext(const Source& source, Scanner& scanner, Data& data) {
  data.Clear();
  return scanner.Read(data) ? absl::OkStatus() : source.Expected(scanner.error().offset, scanner.error().expected);
}

absl::Status ReadEdnObjects(const Source& source, const TakeObject& take) {
  EdnScanner scanner(source.text(), source.begin());
  scanner.SkipBlanks();
  scanner.SkipTag();
  char close = '\0';
  size_t open = 0;
  if (scanner.Peek() == '[' || scanner.Peek() == '(') {
    close = scanner.Peek() == '[' ? ']' : ')';
    open = scanner.offset();
    scanner.Advance();
  }
  Data data;
  for (;;) {
    scanner.SkipBlanks();
    if (scanner.AtEnd()) {
      if (close == '\0') return absl::OkStatus();
      return source.Expected(scanner.offset(), std::string("an event, or '") + close + "' to close the '" +
                                                   source.text()[open] + "' that opens the history");
    }
    if (close != '\0' && scanner.Peek() == close) break;
    LOCKSTEP_RETURN_IF_ERROR(ReadNext(source, scanner, data));
    LOCKSTEP_RETURN_IF_ERROR(take(data));
  }
  scanner.Advance();
  scanner.SkipBlanks();
  return scanner.AtEnd() ? absl::OkStatus() : source.Expected(scanner.offset(), "nothing behind the history");
}

}  // namespace

std::optional<size_t> JsonBegin(std::string_view text, size_t begin) {
  // EDN's tags and sets begin with # too.
  if (const std::string_view line = text.substr(begin, text.find('\n', begin) - begin);
      line.starts_with('#') && !line.starts_with("# ") && line.find_first_of("{[(") != std::string_view::npos)
    return std::nullopt;
  const auto is = [&](size_t at, char c) { return at < text.size() && text[at] == c; };
  for (size_t at = SkipJsonComments(text, begin);;) {
    const size_t inner = is(at, '[') ? SkipJsonComments(text, at + 1) : at;
    if (is(inner, '{') && is(text.find_first_not_of(" \t\r\n", inner + 1), '"')) return at;
    if (inner == at || !is(inner, ']')) return std::nullopt;
    at = SkipJsonComments(text, inner + 1);
  }
}

Syntax SyntaxOf(const Source& source) {
  // A row may begin with a date, as a line of a log does, so only the first line counts.
  const std::string_view text = source.text().substr(source.begin());
  if (CsvTable::At(source, source.begin()) && !JepsenLinesOf(text.substr(0, text.find('\n')))) return Syntax::kCsv;
  const bool is_empty = source.text().find_first_not_of("[] \t\r\n", SkipJsonComments(source.text(), source.begin())) ==
                        std::string_view::npos;
  return is_empty || JsonBegin(source.text(), source.begin()) ? Syntax::kJson : Syntax::kEdn;
}

absl::Status ReadObjects(const Source& source, Syntax syntax, const ReadOptions& options, EventTaker& taker,
                         const TakeObject& take) {
  if (syntax == Syntax::kCsv) return CsvTable::At(source, source.begin())->ReadRows(taker, take);
  Wrapper wrapper(source, syntax, options);
  const auto unwrap = [&](Data& data) { return wrapper.Unwrap(data, taker, take); };
  return syntax == Syntax::kEdn ? ReadEdnObjects(source, unwrap)
                                : ReadJsonObjects(source, source.begin(), unwrap, &taker);
}

absl::Status ReadEventObjects(const Source& source, Syntax syntax, EventTaker& taker, const ReadOptions& options) {
  FieldFinder finder(options, Layout::kEvents);
  return ReadObjects(source, syntax, options, taker, [&](Data& data) {
    const bool is_header = data[0].kind == Datum::Kind::kMap && FieldOf(data, 0, "lockstep") != Event::kAbsent;
    return is_header ? taker.AddHeader(data, 0) : AddEvent(source, data, finder, taker);
  });
}

size_t SkipJsonComments(std::string_view text, size_t at) {
  for (;;) {
    at = std::min(text.find_first_not_of(" \t\r\n", at), text.size());
    if (!text.substr(at).starts_with('#') && !text.substr(at).starts_with("//")) return at;
    at = text.find_first_of("\r\n", at);
  }
}

absl::Status ReadJsonObjects(const Source& source, size_t begin, const TakeObject& take, EventTaker* taker) {
  JsonScanner scanner(source.text(), begin);
  const auto skip = [&](size_t characters) {
    scanner = JsonScanner(source.text(), SkipJsonComments(source.text(), scanner.offset() + characters));
  };
  Data data;
  const auto read_object = [&] {
    if (scanner.Peek() != '{') return source.Expected(scanner.offset(), "an event, an object {...}");
    absl::Status status = ReadNext(source, scanner, data);
    if (status.ok()) status = take(data);
    skip(0);
    return status;
  };
  skip(0);
  const bool has_arrays = scanner.Peek() == '[';
  while (!scanner.AtEnd()) {
    if (!has_arrays) {
      LOCKSTEP_RETURN_IF_ERROR(read_object());
      continue;
    }
    if (scanner.Peek() != '[') return source.Expected(scanner.offset(), "nothing behind the history, or another array");
    if (taker != nullptr) taker->BeginPart();
    skip(1);
    for (bool is_first = true; scanner.Peek() != ']'; is_first = false) {
      if (!is_first && scanner.Peek() != ',') return source.Expected(scanner.offset(), "',' or ']' behind an event");
      skip(is_first ? 0 : 1);
      LOCKSTEP_RETURN_IF_ERROR(read_object());
    }
    skip(1);
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
