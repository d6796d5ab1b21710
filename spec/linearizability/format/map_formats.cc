#include "spec/linearizability/format/map_formats.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "spec/linearizability/format/csv.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/jepsen_log.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/record_list.h"

namespace lockstep::linearizability::format {
namespace {

using Take = std::function<absl::Status(Data&)>;

template <typename Scanner>
absl::Status ReadNext(const Source& source, Scanner& scanner, Data& data) {
  data.Clear();
  return scanner.Read(data) ? absl::OkStatus() : source.Expected(scanner.error().offset, scanner.error().expected);
}

absl::Status ReadEdnObjects(const Source& source, const Take& take) {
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
    if (absl::Status status = ReadNext(source, scanner, data); !status.ok()) return status;
    if (absl::Status status = take(data); !status.ok()) return status;
  }
  scanner.Advance();
  scanner.SkipBlanks();
  return scanner.AtEnd() ? absl::OkStatus() : source.Expected(scanner.offset(), "nothing behind the history");
}

bool IsListOfObjects(const Data& data, uint32_t index) {
  return data[index].kind == Datum::Kind::kVector && data[index].integer != 0 &&
         data[index + 1].kind == Datum::Kind::kMap;
}

// Wrapper looks into an object that only wraps the records or the events, as {"operations": [...]} does.
class Wrapper {
 public:
  Wrapper(const Source& source, Syntax syntax, const ReadOptions& options)
      : source_(source), syntax_(syntax), options_(options), finder_(options, Layout::kPairs) {}

  // Hands the objects that data[0] wraps to `take`, or else data[0] itself.
  absl::Status Unwrap(Data& data, EventTaker& taker, const Take& take) {
    const uint32_t list = may_wrap_ && data[0].kind == Datum::Kind::kMap ? ListIn(data) : Event::kAbsent;
    may_wrap_ = list != Event::kAbsent;
    if (const auto entry = std::ranges::find(options_.map.paths, Role::kRecords, &FieldMap::Path::role);
        !may_wrap_ && entry != options_.map.paths.end())
      return entry->path.ends_with('*') ? UnwrapNamedLists(data, entry->path, taker, take)
                                        : UnwrapGroups(data, entry->path, taker, take);
    if (!may_wrap_) return take(data);
    taker.BeginPart();
    if (absl::Status status = CheckOthers(data, list, taker); !status.ok()) return status;
    return TakeItems(data, list, take);
  }

 private:
  absl::Status TakeItems(const Data& data, uint32_t list, const Take& take) const {
    Data object;
    for (const uint32_t child : data.ChildrenOf(list)) {
      if (data[child].kind != Datum::Kind::kMap)
        return source_.Expected(data[child].offset, "a record, an object {...}");
      object.Clear();
      for (uint32_t i = child; i < data[child].next; ++i) object.AddShifted(data[i], 0 - child);
      if (absl::Status status = take(object); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // Reads {"clients": [{"id": 0, "ops": [...]}, ...]}, in which `records` is "ops" or "clients.ops".
  absl::Status UnwrapGroups(Data& data, const std::string& records, EventTaker& taker, const Take& take) {
    for (const auto& [path, groups] : PathsIn(data)) {
      const std::string name = records.substr(records.starts_with(path + ".") ? path.size() + 1 : 0);
      if (!IsListOfObjects(data, groups) || FieldOf(data, groups + 1, name) == Event::kAbsent) continue;
      if (absl::Status status = CheckOthers(data, groups, taker); !status.ok()) return status;
      for (const uint32_t group : data.ChildrenOf(groups)) {
        if (absl::Status status = TakeGroup(data, group, name, taker, take); !status.ok()) return status;
      }
      return absl::OkStatus();
    }
    return NoArrayAt(data, records);
  }

  // Reads {"clients": {"a": [...], "b": [...]}}, in which `records` is "clients.*".
  absl::Status UnwrapNamedLists(Data& data, const std::string& records, EventTaker& taker, const Take& take) {
    uint32_t object = records == "*" ? 0 : Event::kAbsent;
    for (const auto& [path, value] : PathsIn(data)) {
      if (path + ".*" == records) object = value;
    }
    if (object == Event::kAbsent || data[object].kind != Datum::Kind::kMap) return NoArrayAt(data, records);
    if (absl::Status status = CheckOthers(data, object, taker); !status.ok()) return status;
    for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next) {
      const uint32_t list = data[key].next;
      if (data[list].kind != Datum::Kind::kVector) return source_.Expected(data[list].offset, "an array of records");
      taker.Ignore("name of a list of records");
      taker.BeginPart();
      if (absl::Status status = TakeItems(data, list, take); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status NoArrayAt(const Data& data, const std::string& records) const {
    return source_.ErrorAt(data[0].offset,
                           "this object has no array at " + Quoted(records) + "; correct or remove --map records=");
  }

  // A group's own fields do not reach its records, so the map must say that none is a part of their keys.
  absl::Status TakeGroup(const Data& data, uint32_t group, const std::string& records, EventTaker& taker,
                         const Take& take) const {
    const uint32_t list = data[group].kind == Datum::Kind::kMap ? FieldOf(data, group, records) : Event::kAbsent;
    if (list == Event::kAbsent || data[list].kind != Datum::Kind::kVector)
      return source_.Expected(data[group].offset, "an object with the array " + Quoted(records));
    for (uint32_t key = group + 1; key < data[group].next; key = data[data[key].next].next) {
      if (data[key].next == list) continue;
      const std::string name = Spelling(data[key]);
      const auto names_client = [&](const FieldMap::Path& entry) {
        return entry.role == Role::kClient && entry.path == name;
      };
      if (!IsIgnoredField(options_, "", name) && std::ranges::none_of(options_.map.paths, names_client)) {
        return source_.ErrorAt(data[key].offset, "the field " + Quoted(name) +
                                                     " may be part of the history; move it into the records, or pass " +
                                                     MapOption("ignore=" + name));
      }
      taker.Ignore("field " + Quoted(name) + " beside the records");
    }
    taker.BeginPart();
    return TakeItems(data, list, take);
  }

  // Returns the path and the value of each field of data[0] and of the objects in it, the outer ones first.
  std::vector<std::pair<std::string, uint32_t>> PathsIn(const Data& data) const {
    std::vector<std::pair<std::string, uint32_t>> paths = {{"", 0}};
    for (size_t i = 0; i < paths.size(); ++i) {
      const auto [path, object] = paths[i];
      if (data[object].kind != Datum::Kind::kMap || (i != 0 && IsIgnoredField(options_, "", data[object - 1].text)))
        continue;
      for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next)
        paths.emplace_back((i == 0 ? "" : path + ".") + Spelling(data[key]), data[key].next);
    }
    paths.erase(paths.begin());
    return paths;
  }

  bool HasRole(Data& data, uint32_t object, std::initializer_list<Role> roles) {
    const Fields& fields = finder_.Find(data, object);
    return std::ranges::any_of(roles, [&](Role role) { return fields.Find(role) != nullptr; });
  }
  bool HoldsOperations(Data& data, uint32_t list) {
    return IsListOfObjects(data, list) && HasRole(data, list + 1, {Role::kOp, Role::kCall});
  }

  bool IsOnlyObject(const Data& data) const {
    const auto ends_file = [&](auto scanner) {
      Data again;
      return scanner.Read(again) && SkipJsonComments(source_.text(), scanner.offset()) == source_.text().size();
    };
    return syntax_ == Syntax::kEdn ? ends_file(EdnScanner(source_.text(), data[0].offset))
                                   : ends_file(JsonScanner(source_.text(), data[0].offset));
  }

  uint32_t ListIn(Data& data) {
    const auto paths = PathsIn(data);
    if (const auto entry = std::ranges::find(options_.map.paths, Role::kRecords, &FieldMap::Path::role);
        entry != options_.map.paths.end()) {
      for (const auto& [path, value] : paths) {
        if (Normalized(path) == Normalized(entry->path) && data[value].kind == Datum::Kind::kVector) return value;
      }
      return Event::kAbsent;
    }
    if (HasRole(data, 0, {Role::kOp})) return Event::kAbsent;
    uint32_t longest = Event::kAbsent;
    for (const auto& [path, value] : paths) {
      const bool is_named = IsOneOf(Normalized(path), {"operations", "history", "ops", "records", "events"});
      if (is_named &&
          (HoldsOperations(data, value) || (data[value].kind == Datum::Kind::kVector && data[value].integer == 0)))
        return value;
      if (IsListOfObjects(data, value) && (longest == Event::kAbsent || data[value].integer > data[longest].integer))
        longest = value;
    }
    // An operation may have a list too, such as that of its attempts.
    return longest != Event::kAbsent && (IsOnlyObject(data) || HasRole(data, longest + 1, {Role::kOp}))
               ? longest
               : Event::kAbsent;
  }

  absl::Status CheckOthers(Data& data, uint32_t list, EventTaker& taker) {
    for (const auto& [path, value] : PathsIn(data)) {
      if ((value <= list && list < data[value].next) || (list <= value && value < data[list].next)) continue;
      const std::string name = Spelling(data[value - 1]);
      if (!path.contains('.')) taker.Ignore("field " + Quoted(name) + " beside the records");
      if (IsIgnoredField(options_, "", name)) continue;
      const std::string subject = "the field " + Quoted(name) + " may be part of the history; ";
      const bool is_alike = IsListOfObjects(data, value) && IsListOfObjects(data, list) &&
                            data[value + 1].integer != 0 &&
                            FieldOf(data, list + 1, data[value + 2].text) != Event::kAbsent;
      if (is_alike || HoldsOperations(data, value)) {
        return source_.ErrorAt(
            data[value - 1].offset,
            subject + "put all records of the run in one list, or each list in a file and pass --join; if all " +
                "fields beside it are lists of clients, and not of keys, pass " +
                MapOption("records=" + path.substr(0, path.size() - name.size()) + "*"));
      }
      const bool is_initial = Normalized(name).starts_with("init") && data[value].kind != Datum::Kind::kNil;
      if (!is_initial && Normalized(name) != "key") continue;
      return source_.ErrorAt(data[value - 1].offset,
                             subject +
                                 (is_initial ? "give its value with --initial, and" : "move it into the records, or") +
                                 " pass --ignore-field=" + name);
    }
    return absl::OkStatus();
  }

  const Source& source_;
  const Syntax syntax_;
  const ReadOptions& options_;
  FieldFinder finder_;
  bool may_wrap_ = true;
};

// Returns true if the map uses something that only records have.
bool NeedsRecords(const FieldMap& map) {
  const auto has = [&](Role role) { return map.Has(role); };
  return std::ranges::any_of(
             std::array{Role::kPair, Role::kOld, Role::kNew, Role::kPrevious, Role::kIfAbsent, Role::kSuccess,
                        Role::kSwapped, Role::kFound, Role::kTimeout, Role::kDuration, Role::kSkip},
             has) ||
         std::ranges::count(map.paths, Role::kClient, &FieldMap::Path::role) > 1 || !map.units.empty() ||
         map.HasOutcome("skip") || map.HasOutcome("mismatch");
}

// Returns nullopt if the map skips the object.
std::optional<Layout> LayoutOfFirst(Data& data, const ReadOptions& options) {
  const FieldMap& map = options.map;
  if (data[0].kind != Datum::Kind::kMap || FieldOf(data, 0, "lockstep") != Event::kAbsent) return Layout::kEvents;
  if (!map.Has(Role::kPair) && IsPorcupineEvent(data)) return Layout::kPorcupine;
  FieldFinder as_record(options, Layout::kRecords), as_event(options, Layout::kEvents);
  const Fields &record = as_record.Find(data, 0), &event = as_event.Find(data, 0);
  if (record.is_skipped) return std::nullopt;
  const Field* type = event.Find(Role::kPhase);
  const bool has_type =
      type != nullptr && type->column->documented.role == Role::kPhase &&
      IsOneOf(Normalized(data[type->value].text), {"invoke", "call", "ok", "return", "fail", "info", "unknown"});
  const auto invokes = [&](Role role) {
    return event.Find(role) != nullptr && WordOf(event, *event.Find(role), map) == OutcomeWord::kInvoke;
  };
  if (map.Has(Role::kPair) ||
      (!has_type && (map.Has(Role::kPhase) || invokes(Role::kPhase) || invokes(Role::kOutcome))))
    return Layout::kPairs;
  const bool has_start = record.Find(Role::kCall) || (record.Find(Role::kReturn) && record.Find(Role::kDuration));
  if (!has_type && !has_start) {
    FieldFinder as_half(options, Layout::kPairs);
    const Fields& half = as_half.Find(data, 0);
    const Field* phase = half.Find(Role::kPhase);
    if (phase != nullptr && WordOf(half, *phase, map) == OutcomeWord::kInvoke) return Layout::kPairs;
  }
  if (!has_type || (has_start && !invokes(Role::kPhase))) return Layout::kRecords;
  return NeedsRecords(map) ? Layout::kPairs : Layout::kEvents;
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
                         const Take& take) {
  if (syntax == Syntax::kCsv) return CsvTable::At(source, source.begin())->ReadRows(taker, take);
  Wrapper wrapper(source, syntax, options);
  const auto unwrap = [&](Data& data) { return wrapper.Unwrap(data, taker, take); };
  return syntax == Syntax::kEdn ? ReadEdnObjects(source, unwrap)
                                : ReadJsonObjects(source, source.begin(), unwrap, &taker);
}

Layout LayoutOf(const Source& source, const ReadOptions& options) {
  std::optional<Layout> layout;
  EventTaker none;
  for (const Source& part : source.Parts()) {
    // The reader will report any error.
    ReadObjects(part, SyntaxOf(part), options, none, [&](Data& data) {
      layout = LayoutOfFirst(data, options);
      return layout ? absl::CancelledError() : absl::OkStatus();
    }).IgnoreError();
    if (layout) break;
  }
  if (!options.format) return layout.value_or(Layout::kEvents);
  if (options.format != Format::kIntervals) return Layout::kEvents;
  return layout == Layout::kEvents ? Layout::kPairs : layout.value_or(Layout::kRecords);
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

absl::Status ReadJsonObjects(const Source& source, size_t begin, const std::function<absl::Status(Data&)>& take,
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
