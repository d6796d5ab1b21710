#include "spec/linearizability/format/event.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <string>
#include <system_error>

#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;

constexpr int64_t kProcessMax = UINT32_MAX - 1;

bool IsName(const Datum& datum) {
  return datum.kind == Kind::kKeyword || datum.kind == Kind::kText || datum.kind == Kind::kSymbol;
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

// Applies the statuses and the errors of a completion to its type.
void RefineType(const Fields& fields, const FieldMap& map, Event* event) {
  using Type = Event::Type;
  const Ending ending = EndingOf(fields, Layout::kEvents, map);
  const Type stated = event->type;
  const std::optional<OperationKind> kind = KindOf(event->f);
  const bool is_cas = kind == OperationKind::kCompareAndSet;
  const bool is_false =
      fields[Role::kSuccess] != Event::kAbsent && FlagOf((*fields.data)[fields[Role::kSuccess]]) == false;
  event->hints_absent = ending.hints_absent;
  event->has_error = ending.has_error && !(is_cas && ending.is_mapped && ending.field->role == Role::kError);
  if (ending.word == OutcomeWord::kAbsent) {
    event->absent_by = ending.field->column->name;
  } else if (ending.word == OutcomeWord::kUnknown || (stated == Type::kOk && !ending.unknown.empty())) {
    event->type = Type::kInfo;
  } else if (ending.word == OutcomeWord::kFail || is_false) {
    event->type = Type::kFail;
    event->has_error = event->has_error || (stated == Type::kOk && !is_cas);
    event->may_be_refused = is_cas && (ending.has_error || ending.is_mapped);
    if (ending.word != OutcomeWord::kFail && !is_cas && kind != OperationKind::kAcquire) event->vague_failure = "false";
  }
  event->is_refined = event->type != stated;
}

absl::Status ParseType(const Source& source, const Fields& fields, const FieldMap& map, Event* event) {
  const Field* phase = fields.Find(Role::kPhase);
  if (phase == nullptr)
    return source.ErrorAt(event->offset, "this event has no type; expected invoke, ok, fail or info");
  const Datum& datum = (*fields.data)[phase->value];
  const OutcomeWord word = datum.text == "invoke" ? OutcomeWord::kInvoke
                           : datum.text == "ok"   ? OutcomeWord::kOk
                                                  : WordOf(fields, *phase, map);
  if (word == OutcomeWord::kOther || Spelling(datum).empty())
    return source.Expected(datum.offset, "a type: invoke, ok, fail or info");
  event->type = word == OutcomeWord::kInvoke    ? Event::Type::kInvoke
                : word == OutcomeWord::kFail    ? Event::Type::kFail
                : word == OutcomeWord::kUnknown ? Event::Type::kInfo
                                                : Event::Type::kOk;
  if (word != OutcomeWord::kInvoke && (!fields.is_plain || word == OutcomeWord::kAbsent))
    RefineType(fields, map, event);
  return absl::OkStatus();
}

absl::Status ParseEvent(const Source& source, const Fields& fields, const FieldMap& map, Event* event) {
  const Data& data = *fields.data;
  event->offset = data[0].offset;
  event->is_plain = fields.is_plain;
  event->f = fields.function;
  if (event->f.empty() && !fields.spelled_function.empty())
    return source.Expected(data[fields[Role::kOp]].offset, "a function's name as f");
  absl::Status status = ParseType(source, fields, map, event);
  const bool invokes = event->type == Event::Type::kInvoke;
  // The role for this kind of event is preferred to the one for both kinds.
  const auto either = [&](Role own, Role common) {
    return fields[own] != Event::kAbsent ? fields[own] : fields[common];
  };
  event->value = either(invokes ? Role::kInput : Role::kOutput, Role::kValue);
  const uint32_t time = either(invokes ? Role::kCall : Role::kReturn, Role::kTime);
  if (time != Event::kAbsent && data[time].kind != Kind::kNil && !SetTime(TimeDatum(data, time), event))
    status.Update(source.Expected(data[time].offset, "a number as time"));
  for (const Field& field : fields.all) {
    if (field.role == Role::kClient) status.Update(ParseProcess(source, data[field.value], event));
    if (field.role == Role::kRev) status.Update(ParseInteger(source, data[field.value], "rev", &event->log_index));
    if (field.role == Role::kKey) event->key = field.value;
    if (field.role == Role::kGuards) event->guards = field.value;
    if (field.role == Role::kElse) event->otherwise = field.value;
    if (field.role == Role::kBranch) event->branch = field.value;
  }
  if (!map.paths.empty()) event->key_parts = fields.KeyParts();
  return status;
}

}  // namespace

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

bool SetTime(const Datum& datum, Event* event) {
  event->instant = ParseInstant(datum);
  if (!event->instant) return false;
  if (ParseTime(datum, &event->time, &event->time_has_fraction)) return true;
  const bool is_date = event->instant->form != Instant::kNumber;
  const long double shown = is_date ? event->instant->value / 1000 : event->instant->value;
  event->time_has_fraction = is_date;
  event->time = std::abs(shown) < 9e18L ? static_cast<int64_t>(shown) : -1;
  return true;
}

uint32_t FieldOf(const Data& data, uint32_t map, std::string_view name) {
  for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
    if (IsName(data[key]) && data[key].text == name) return data[key].next;
  }
  return Event::kAbsent;
}

absl::Status AddEvent(const Source& source, Data& data, FieldFinder& finder, EventTaker& taker, bool has_error) {
  if (data[0].kind != Kind::kMap) return source.Expected(data[0].offset, "an event, a map such as {:type :invoke ...}");
  const Fields& fields = finder.Find(data, 0);
  Event event;
  if (absl::Status status = ParseEvent(source, fields, finder.options().map, &event); !status.ok()) return status;
  event.has_error = event.has_error || has_error;
  for (const Field& field : fields.all) {
    if (field.role == Role::kIgnore && field.is_mapped) taker.Ignore("field " + Quoted(field.column->path));
  }
  return taker.Add(data, std::move(event));
}

}  // namespace lockstep::linearizability::format
