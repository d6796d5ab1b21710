#include "spec/linearizability/format/event.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <span>
#include <string>
#include <system_error>

#include "absl/container/inlined_vector.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;

constexpr int64_t kProcessMax = UINT32_MAX - 1;

bool IsName(const Datum& datum) {
  return datum.kind == Kind::kKeyword || datum.kind == Kind::kText || datum.kind == Kind::kSymbol;
}

bool ParseType(std::string_view spelled, Event::Type* type) {
  const std::string name = InSmallLetters(spelled);
  if (name == "invoke" || name == "call") return *type = Event::Type::kInvoke, true;
  if (name == "ok" || name == "return" || name == "true") return *type = Event::Type::kOk, true;
  if (name == "fail" || name == "false") return *type = Event::Type::kFail, true;
  if (name == "info" || name == "unknown") return *type = Event::Type::kInfo, true;
  return false;
}

absl::Status ParseProcess(const Source& source, const Datum& datum, Event* event) {
  event->process_told = true;
  event->process_name = {};
  if (IsName(datum)) {
    event->process_name = datum.text;
    event->client = datum.text != "nemesis" && datum.text != ":nemesis";
    return absl::OkStatus();
  }
  if (datum.kind != Kind::kInteger || datum.integer < 0 || datum.integer > kProcessMax) {
    return source.Expected(datum.offset, "a process: a number from 0 to 4294967294, or a name");
  }
  event->process = static_cast<uint32_t>(datum.integer);
  return absl::OkStatus();
}

absl::Status ParseInteger(const Source& source, const Datum& datum, std::string_view what, int64_t* integer) {
  if (datum.kind == Kind::kNil) return absl::OkStatus();
  if (datum.kind == Kind::kNumber) return absl::OkStatus();  // No index has a fraction: it is something else.
  if (datum.kind != Kind::kInteger) return source.Expected(datum.offset, "an integer as " + std::string(what));
  *integer = datum.integer;
  return absl::OkStatus();
}

// Returns true for fields that Jepsen and its relatives record for people.
bool IsUsual(std::string_view name) {
  for (std::string_view known : {"index", "node", "thread", "debug", "latency"}) {
    if (name == known) return true;
  }
  return false;
}

// A Member is a field of an event, under its standard name.
struct Member {
  std::string_view name;
  uint32_t key;
};

// Finds the fields under the names of --map, and under other common names.
std::vector<Member> RenamedMembers(const Data& data, uint32_t map, const ReadOptions& options) {
  Fields fields(data, map, options.map, options.ignored_fields);
  std::vector<Member> members;
  const auto take = [&](std::string_view role, Names names) {
    const uint32_t value = fields.Take(role, {map}, names);
    if (value != Event::kAbsent) members.push_back({*names.begin(), value - 1});
    return value;
  };
  // A mapped outcome refines the type "ok", or replaces the type if the event has none.
  uint32_t type = fields.Take("", {map}, {"type"});
  if (type == Event::kAbsent && !fields.IsMapped("outcome")) type = fields.Take("", {map}, {"event", "kind"});
  Event::Type parsed = Event::Type::kOk;
  const bool is_valid = type == Event::kAbsent || ParseType(options.map.OutcomeOf(data[type]), &parsed);
  const uint32_t outcome = fields.Take("outcome", {}, {});
  if (outcome != Event::kAbsent && is_valid && parsed == Event::Type::kOk) {
    type = outcome;
    ParseType(options.map.OutcomeOf(data[type]), &parsed);
  }
  if (type != Event::kAbsent) members.push_back({"type", type - 1});
  const bool invokes = parsed == Event::Type::kInvoke;
  take("op", {"f", "op", "operation"});
  take("client", {"process", "client", "clientid", "processid"});
  take("key", {"key", "k"});
  take("error", {"error", "err"});
  take(invokes ? "call" : "return", {"time"});
  if (take(invokes ? "input" : "output", {"value"}) != Event::kAbsent && !invokes && fields.IsMapped("output")) {
    fields.Take("", {map}, {"value"});  // Beside the mapped result, this field repeats the argument.
  }
  for (const Fields::Field& field : fields.Left()) {
    const std::string_view name = data[field.key].text;
    const bool is_standard = field.object == map && std::ranges::count(members, name, &Member::name) == 0;
    members.push_back({is_standard ? name : std::string_view(), field.key});
  }
  return members;
}

absl::Status ParseMembers(const Source& source, const Data& data, uint32_t map, std::span<const Member> members,
                          const FieldMap& words, Event* event) {
  *event = Event{};
  event->offset = data[map].offset;
  bool type_told = false;
  absl::Status status;
  for (const auto [name, key] : members) {
    if (!status.ok()) break;
    const uint32_t field = data[key].next;
    const Datum& datum = data[field];
    const bool repeated = (name == "type" && type_told) || (name == "f" && !event->f.empty()) ||
                          (name == "value" && event->value != Event::kAbsent) ||
                          (name == "key" && event->key != Event::kAbsent);
    if (repeated) return source.ErrorAt(data[key].offset, "this event has two fields named " + std::string(name));
    if (name == "type") {
      type_told = ParseType(words.OutcomeOf(datum), &event->type);
      if (!type_told) return source.Expected(datum.offset, "a type: invoke, ok, fail or info");
    } else if (name == "f") {
      event->f = words.FunctionOf(datum);
      if (!IsName(datum) && datum.kind != Kind::kNil && event->f == datum.text) {
        return source.Expected(datum.offset, "a function's name as f");
      }
    } else if (name == "process" || (name == "client" && !event->process_told)) {
      status = ParseProcess(source, datum, event);
    } else if (name == "value") {
      event->value = field;
    } else if (name == "key") {
      event->key = field;
    } else if (name == "time") {
      if (datum.kind != Kind::kNil && !ParseTime(datum, &event->time, &event->time_has_fraction)) {
        return source.Expected(datum.offset, "a number as time");
      }
    } else if (name == "rev") {
      status = ParseInteger(source, datum, "rev", &event->log_index);
    } else if (name == "guards") {
      event->guards = field;
    } else if (name == "else") {
      event->otherwise = field;
    } else if (name == "branch") {
      event->branch = field;
    } else if (name == "error" || name == "exception") {
      event->has_error = event->has_error || datum.kind != Kind::kNil;
      if (datum.kind != Kind::kNil) event->error = field;
    } else if (name != "client") {
      if (!IsUsual(name)) event->unknown_fields.push_back(key);
      if (IsUsual(name) || IsBookkeeping(data[key].text)) event->bookkeeping_fields.push_back(key);
    }
  }
  if (!status.ok()) return status;
  if (!type_told) return source.ErrorAt(event->offset, "this event has no type; expected invoke, ok, fail or info");
  return absl::OkStatus();
}

}  // namespace

std::string InSmallLetters(std::string_view word) {
  std::string small(word);
  for (char& c : small) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return small;
}

bool ParseTime(const Datum& datum, int64_t* time, bool* has_fraction) {
  constexpr double kMillionths = 1e6;
  *has_fraction = datum.kind == Kind::kNumber;
  if (datum.kind == Kind::kInteger) {
    *time = datum.integer;
    return true;
  }
  double value = 0;
  const auto [end, error] = std::from_chars(datum.text.data(), datum.text.data() + datum.text.size(), value);
  const bool fits = error == std::errc() && value > -9e18 && value < 9e18;
  if (!*has_fraction || !fits) return false;
  *has_fraction = std::abs(value) < 9e12;  // Millionths of a larger time do not fit in 64 bits.
  *time = std::llround(*has_fraction ? value * kMillionths : value);
  return true;
}

uint32_t FieldOf(const Data& data, uint32_t map, std::string_view name) {
  for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
    if (IsName(data[key]) && data[key].text == name) return data[key].next;
  }
  return Event::kAbsent;
}

absl::Status ParseEvent(const Source& source, const Data& data, uint32_t map, Event* event) {
  return ParseEvent(source, data, map, ReadOptions(), event);
}

absl::Status ParseEvent(const Source& source, const Data& data, uint32_t map, const ReadOptions& options, Event* event) {
  if (data[map].kind != Kind::kMap)
    return source.Expected(data[map].offset, "an event, a map such as {:type :invoke ...}");
  if (options.map.paths.empty()) {
    absl::InlinedVector<Member, 12> members;
    for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
      members.push_back({IsName(data[key]) ? data[key].text : std::string_view(), key});
    }
    const absl::Status status = ParseMembers(source, data, map, members, options.map, event);
    if (event->unknown_fields.empty()) return status;
  }
  return ParseMembers(source, data, map, RenamedMembers(data, map, options), options.map, event);
}

}  // namespace lockstep::linearizability::format
