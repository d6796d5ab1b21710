#include "spec/linearizability/format/map_formats.h"

#include <algorithm>
#include <string>
#include <vector>

#include "spec/linearizability/format/csv.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/json.h"

namespace lockstep::linearizability::format {
namespace {

absl::Status AddMap(const Source& source, const Data& data, EventTaker& taker, const ReadOptions& options) {
  if (data[0].kind == Datum::Kind::kMap && FieldOf(data, 0, "lockstep") != Event::kAbsent) {
    return taker.AddHeader(data, 0);
  }
  Event event;
  absl::Status status = ParseEvent(source, data, 0, options, &event);
  const bool has_type = status.ok();
  if (has_type) status = taker.Add(data, event);
  if (status.ok() || event.unknown_fields.empty()) return status;
  if (!has_type) return WithRecordHint(status, source, options, data);
  return WithMapHint(status, data,
                     {{"client", FieldOf(data, 0, "process")}, {"op", FieldOf(data, 0, "f")}, {"key", event.key},
                      {event.type == Event::Type::kInvoke ? "input" : "output", event.value}});
}

// Returns true if data[index] is an array that begins with a record or an event.
bool HoldsOperations(const Data& data, uint32_t index, const ReadOptions& options) {
  if (data[index].kind != Datum::Kind::kVector || data[index].integer == 0) return false;
  return data[index + 1].kind == Datum::Kind::kMap &&
         (LooksLikeIntervalRecord(data, index + 1, options) || LooksLikeInvocation(data, index + 1, options));
}

template <typename Scanner>
absl::Status ReadNext(const Source& source, Scanner& scanner, Data& data) {
  data.Clear();
  return scanner.Read(data) ? absl::OkStatus() : source.Expected(scanner.error().offset, scanner.error().expected);
}

}  // namespace

absl::Status ReadEdnEvents(const Source& source, size_t begin, EventTaker& taker, const ReadOptions& options) {
  EdnScanner scanner(source.text(), begin);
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
    if (absl::Status status = ReadNext(source, scanner, data); !status.ok()) return status;
    if (absl::Status status = AddMap(source, data, taker, options); !status.ok()) return status;
  }
  scanner.Advance();
  scanner.SkipBlanks();
  return scanner.AtEnd() ? absl::OkStatus() : source.Expected(scanner.offset(), "nothing behind the history");
}

absl::Status ReadJsonEvents(const Source& source, size_t begin, EventTaker& taker, const ReadOptions& options) {
  return ReadJsonRecords(source, begin, options, taker,
                         [&](const Data& data) { return AddMap(source, data, taker, options); });
}

uint32_t WrappedRecords(const Data& data, const ReadOptions& options) {
  if (LooksLikeInvocation(data, 0, options)) return Event::kAbsent;
  Fields fields(data, 0, options.map, options.ignored_fields);
  const uint32_t named = fields.Take("records", {0}, {"operations", "history", "ops", "records", "events"});
  const bool is_array = named != Event::kAbsent && data[named].kind == Datum::Kind::kVector;
  if (fields.IsMapped("records")) return is_array ? named : Event::kAbsent;
  if (is_array && HoldsOperations(data, named, options)) return named;
  if (FieldOf(data, 0, "process") != Event::kAbsent) return Event::kAbsent;
  for (const auto& [path, value] : FieldPaths(data, 0)) {
    if (HoldsOperations(data, value, options)) return value;
  }
  return is_array && !LooksLikeIntervalRecord(data, 0, options) ? named : Event::kAbsent;
}

absl::Status ReadJsonRecords(const Source& source, size_t begin, const ReadOptions& options, EventTaker& taker,
                             const std::function<absl::Status(const Data&)>& take) {
  if (const std::optional<CsvTable> table = CsvTable::At(source, begin)) return table->ReadRows(taker, take);
  bool may_wrap = true;
  Data record;
  const auto unwrap = [&](const Data& data) {
    const uint32_t records = may_wrap ? WrappedRecords(data, options) : Event::kAbsent;
    may_wrap = records != Event::kAbsent;
    if (!may_wrap && std::ranges::count(options.map.paths, "records", &FieldMap::Entries::value_type::first) != 0) {
      return source.ErrorAt(data[0].offset,
                            "this object has no array at the path of --map records=; correct or remove it");
    }
    if (!may_wrap) return take(data);
    taker.BeginPart();
    for (std::vector<uint32_t> objects = {0}; !objects.empty();) {
      const uint32_t object = objects.back();
      objects.pop_back();
      for (uint32_t key = object + 1; key < data[object].next; key = data[key + 1].next) {
        const std::string name(data[key].text);
        const bool is_ignored = IsIgnoredField(options, "", name);
        if (data[key + 1].kind == Datum::Kind::kMap && !is_ignored) objects.push_back(key + 1);
        if (key < records && records < data[key + 1].next) continue;
        const bool is_initial = Normalized(name).starts_with("init") && data[key + 1].kind != Datum::Kind::kNil;
        if (!is_ignored && HoldsOperations(data, key + 1, options)) {
          return source.ErrorAt(data[key].offset, "the field " + Quoted(name) +
                                                      " may be part of the history; put all records of the run in one "
                                                      "list, or each list in a file and pass --join");
        }
        if (!is_ignored && (is_initial || Normalized(name) == "key")) {
          return source.ErrorAt(data[key].offset,
                                "the field " + Quoted(name) + " may be part of the history; " +
                                    (is_initial ? "give its value with --initial, and" : "move it into the records, or") +
                                    " pass --ignore-field=" + name);
        }
        if (object == 0) taker.Ignore("field " + Quoted(name) + " beside the records");
      }
    }
    for (const uint32_t child : data.ChildrenOf(records)) {
      if (data[child].kind != Datum::Kind::kMap)
        return source.Expected(data[child].offset, "a record, an object {...}");
      JsonScanner scanner(source.text(), data[child].offset);
      if (absl::Status status = ReadNext(source, scanner, record); !status.ok()) return status;
      if (absl::Status status = take(record); !status.ok()) return status;
    }
    return absl::OkStatus();
  };
  return ReadJsonObjects(source, begin, unwrap, &taker);
}

size_t SkipJsonComments(std::string_view text, size_t at) {
  for (;;) {
    at = std::min(text.find_first_not_of(" \t\r\n", at), text.size());
    if (!text.substr(at).starts_with('#') && !text.substr(at).starts_with("//")) return at;
    at = text.find_first_of("\r\n", at);
  }
}

absl::Status ReadJsonObjects(const Source& source, size_t begin, const std::function<absl::Status(const Data&)>& take,
                             EventTaker* taker) {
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
      if (absl::Status status = read_object(); !status.ok()) return status;
      continue;
    }
    if (scanner.Peek() != '[') return source.Expected(scanner.offset(), "nothing behind the history, or another array");
    if (taker != nullptr) taker->BeginPart();
    skip(1);
    for (bool is_first = true; scanner.Peek() != ']'; is_first = false) {
      if (!is_first && scanner.Peek() != ',') return source.Expected(scanner.offset(), "',' or ']' behind an event");
      skip(is_first ? 0 : 1);
      if (absl::Status status = read_object(); !status.ok()) return status;
    }
    skip(1);
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
