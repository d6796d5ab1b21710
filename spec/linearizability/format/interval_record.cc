#include "spec/linearizability/format/interval_record.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "spec/linearizability/format/custom_functions.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/record_list.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;
using Place = UnusedField::Place;
constexpr uint32_t kAbsent = Event::kAbsent;

const Names kOldNames = {"expected", "old", "oldvalue", "from", "expect", "expectedvalue"};
const Names kNewNames = {"new", "newvalue", "to"};
const Names kOkNames = {"ok", "success", "succeeded"};
const Names kSwappedNames = {"swapped", "casok"};
const Names kFoundNames = {"exists", "found", "present"};
const Names kErrorNames = {"error", "err"};
const Names kDurationNames = {"duration", "latency", "elapsed"};

bool CountsBack(const Fields& fields, uint32_t record) {
  return fields.IsMapped("return") && Fields(fields).TakeTime("duration", record, kDurationNames) != kAbsent;
}

// Takes the begin time. If a field of *record wraps the actual record, changes *record to that.
uint32_t TakeBegin(Fields& fields, uint32_t* record) {
  const Names names = {"call",    "start",   "begin",      "invoke", "called",
                       "started", "invoked", "invocation", "tcall",  "tstart"};
  const uint32_t begin = fields.TakeTime("call", *record, names);
  if (begin != kAbsent) return begin;
  const Names wrappers = {"operation", "op", "record", "entry"};
  if (Fields trial = fields; trial.TakeTime("call", trial.Take("", {*record}, wrappers), names) == kAbsent)
    return kAbsent;
  *record = fields.Take("", {*record}, wrappers);
  return fields.TakeTime("call", *record, names);
}

// Returns true for the greatest values of the usual number types, which stand for an operation that never returned.
bool IsInfinity(long double time) {
  return time >= INT64_MAX / 2 || time == INT32_MAX || time == UINT32_MAX || time == (int64_t{1} << 53) - 1;
}

// Rounds away the error of adding fractions, so that 0.1 + 0.2 equals 0.3.
long double Rounded(long double time) { return std::abs(time) < 9e9L ? std::round(time * 1e9L) / 1e9L : time; }

class RecordParser {
 public:
  RecordParser(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
               const RecordContext& context)
      : source_(source),
        options_(options),
        data_(data),
        reporter_(reporter),
        context_(context),
        fields_(data, 0, options.map, options.ignored_fields) {
    begin_ = TakeBegin(fields_, &top_);
    const Names inputs = {"input", "request", "req", "in", "args", "cmd", "command"};
    const Names outputs = {"output", "response", "result", "resp", "res", "reply", "out"};
    input_ = NamesRequest(inputs) ? kAbsent : fields_.Take("input", {top_}, inputs);
    output_ = fields_.Take("output", {top_}, outputs);
    argument_ = Unwrap("input", inputs, &input_);
    result_ = Unwrap("output", outputs, &output_);
    end_ = fields_.TakeTime("return", top_,
                            {"return", "end", "complete", "finish", "ret", "returned", "ended", "completed", "finished",
                             "completion", "response", "treturn", "tend"});
    // Beside "invoke", a bare "response" is a time.
    if (end_ == kAbsent && begin_ != kAbsent && result_ != kAbsent && Normalized(NameOf(begin_)).starts_with("invo") &&
        Normalized(NameOf(result_)) == "response") {
      end_ = result_;
      result_ = output_ = kAbsent;
    }
    // With --map return=, a duration may count back from the end.
    counts_back_ = begin_ == kAbsent && CountsBack(fields_, top_);
    if (counts_back_) std::swap(begin_, end_);
    const bool uses_duration = end_ == kAbsent && context.scale.has_value();
    Fields trial = fields_;
    duration_ = (uses_duration ? fields_ : trial).TakeTime("duration", top_, kDurationNames);
    const Names functions = {"op", "f", "operation", "kind", "optype", "opname", "method", "action", "type"};
    function_ = fields_.Take("op", {input_, top_}, functions);
    if (IsObject(function_) && input_ == kAbsent) {
      input_ = function_;
      function_ = fields_.Take("", {input_}, functions);
    } else if (function_ == kAbsent && input_ != kAbsent && KindOf(data_[input_].text)) {
      std::swap(function_, input_);
      argument_ = kAbsent;
    } else if (function_ == kAbsent && fields_.IsMapped("input")) {
      Fields bare = fields_;
      const uint32_t name = bare.Take("", {top_}, inputs);
      if (name != kAbsent && KindOf(data_[name].text)) function_ = fields_.Take("", {top_}, inputs);
    }
    if (function_ != kAbsent) f_ = options.map.FunctionOf(data_[function_]);
    if (IsCustom() && argument_ == kAbsent) argument_ = TakeForModel(input_, /*is_output=*/false);
    if (IsCustom() && result_ == kAbsent) result_ = TakeForModel(output_, /*is_output=*/true);
    client_ = fields_.Take("client", {top_},
                           {"clientid", "client", "process", "processid", "worker", "workerid", "threadid", "cid"});
    key_ = fields_.Take("key", {input_, top_}, {"key", "k"});
    if (argument_ == kAbsent || (argument_ == input_ && IsNull(input_))) {
      const uint32_t value = fields_.Take(
          "", {input_, top_}, {"value", "arg", "argument", "val", "v", "inputvalue", "writevalue", "delta"});
      if (value != kAbsent) argument_ = value;
    }
    if (result_ == kAbsent) result_ = fields_.Take("", {output_}, {"value", "result", "val", "v"});
    if (result_ == kAbsent)
      result_ = fields_.Take("", {top_}, {"outputvalue", "readvalue", "returnvalue", "resultvalue"});
    status_ = fields_.Take("outcome", {output_, top_}, {"status", "outcome"});
  }

  absl::Status Parse(IntervalRecord* record) {
    *record = {};
    absl::Status status = ParseInput(&record->invocation);
    if (status.ok()) status = ParseClient(&record->invocation);
    if (!status.ok()) return status;
    record->completion = record->invocation;
    record->completion.type = Event::Type::kOk;
    status = ParseTimes(record);
    record->invocation.lacks_end = record->completion.lacks_end = end_ == kAbsent && !context_.scale;
    if (status.ok()) status = ParseOutcome(&record->completion);
    if (status.ok()) status = ParseFlags(record);
    if (status.ok()) status = ParseResult(record);
    if (!status.ok()) return status;
    for (Event::Reason& reason : record->completion.reasons)
      reason.contradicts_success = says_ok_ || (record->true_flags & kOkFlag) != 0;
    AccountForRest(*record);
    if (options_.wants_table) ListRoles(record);
    return absl::OkStatus();
  }

  RecordParts Parts() {
    RecordParts parts{client_, begin_, end_, duration_, function_, key_, argument_, result_, status_};
    parts.error = fields_.Take("error", {output_, top_}, kErrorNames);
    parts.ok = fields_.Take("", {output_, top_}, kOkNames);
    parts.swapped = fields_.Take("swapped", {output_, top_}, kSwappedNames);
    parts.found = fields_.Take("found", {output_, top_}, kFoundNames);
    parts.old = fields_.Take("old", {input_, top_}, kOldNames);
    parts.fresh = fields_.Take("new", {input_, top_}, kNewNames);
    parts.f = f_;
    for (const Fields::Field& field : fields_.Left()) {
      if (field.key + 1 != duration_ && !IsIgnoredField(options_, f_, data_[field.key].text))
        parts.rest.push_back(field.key + 1);
    }
    return parts;
  }

  absl::Status WithHint(const absl::Status& error) const {
    uint32_t function = function_;
    for (const auto& [path, value] : FieldPaths(data_, 0)) {
      if (function == kAbsent && KindOf(data_[value].text)) function = value;
    }
    return WithMapHint(error, data_,
                       {{"client", client_},
                        {"call", begin_},
                        {"return", end_},
                        {"op", function},
                        {"key", key_},
                        {"input", argument_},
                        {"output", result_},
                        {"outcome", status_}});
  }

 private:
  using K = OperationKind;

  bool IsCustom() const { return options_.functions != nullptr; }
  bool Is(uint32_t index, Kind kind) const { return index != kAbsent && data_[index].kind == kind; }
  bool IsObject(uint32_t index) const { return Is(index, Kind::kMap); }
  bool IsSet(uint32_t index) const { return index != kAbsent && !IsZeroValue(data_, index); }
  bool IsNull(uint32_t index) const { return index == kAbsent || Is(index, Kind::kNil); }
  bool IsInInput(uint32_t index) const { return input_ <= index && index != kAbsent && index < data_[input_].next; }
  bool HasFlatValue() const { return argument_ != kAbsent && argument_ != top_ && !IsInInput(argument_); }
  bool IsConditional() const { return kind_ == K::kCompareAndSet || kind_ == K::kAcquire; }
  bool MayFindNothing() const { return kind_ == K::kRead || kind_ == K::kDequeue; }
  bool HasFoundFlag() const { return MayFindNothing() || (KindOf(f_) == K::kRead && !IsObject(result_)); }
  bool AreEqual(uint32_t a, uint32_t b) const {
    if (a == kAbsent || b == kAbsent || data_[a].next - a != data_[b].next - b) return false;
    for (const uint32_t end = data_[a].next; a < end; ++a, ++b) {
      if (data_[a].text != data_[b].text || data_[a].integer != data_[b].integer) return false;
    }
    return true;
  }
  std::string_view NameOf(uint32_t value) const { return data_[value - 1].text; }

  void Report(const std::string& what) const {
    if (reporter_ != nullptr) reporter_->Ignore(what);
  }
  void ReportUnused(Place place, uint32_t value) const {
    if (reporter_ != nullptr) reporter_->Unused({place, f_, NameOf(value)}, context_.line);
  }

  // Returns true if a field such as "req" only names the request, because another one has the value.
  bool NamesRequest(Names inputs) const {
    const uint32_t name =
        FieldOf(data_, top_, "req") != kAbsent ? FieldOf(data_, top_, "req") : FieldOf(data_, top_, "request");
    if (name == kAbsent || data_[name].kind >= Kind::kVector || KindOf(data_[name].text) || fields_.IsMapped("input"))
      return false;
    Fields trial = fields_;
    return trial.Take("", {top_}, inputs) == name &&
           (NameOf(name) == options_.map.pair || trial.Take("", {top_}, {"value", "val"}) != kAbsent);
  }

  // Returns *part, the input or the output, if it is a bare value. If --map named that value, sets *part to the object
  // around it, or else to the object with one of `names`, so that the other fields there keep their roles.
  uint32_t Unwrap(std::string_view role, Names names, uint32_t* part) {
    if (IsObject(*part)) return kAbsent;
    if (!fields_.IsMapped(role)) return *part;
    if (fields_.ObjectOf(role) != top_) return std::exchange(*part, fields_.ObjectOf(role));
    Fields trial = fields_;
    const bool has_object = IsObject(trial.Take("container", {top_}, names));
    return std::exchange(*part, has_object ? fields_.Take("container", {top_}, names) : kAbsent);
  }

  // Returns `object`, or the record if that is flat, if a user-defined model selects fields from it. Takes those
  // fields, unless they also give the key or the outcome.
  uint32_t TakeForModel(uint32_t object, bool is_output) {
    if (!IsObject(object)) object = top_;
    bool is_used = false;
    for (uint32_t key = object + 1; key < data_[object].next; key = data_[data_[key].next].next) {
      if (!options_.functions->UsesField(f_, is_output, data_[key].text)) continue;
      is_used = true;
      const std::string name = Normalized(data_[key].text);
      if (!IsOneOf(name, {"key", "error", "err", "unknown", "timeout"})) fields_.Take("", {object}, {name});
    }
    return is_used ? object : kAbsent;
  }

  // Gives a user-defined model `object` as the event's value if no known field holds that, but others may.
  void OfferToModel(uint32_t object, uint32_t* value, Event* event) const {
    if (*value == kAbsent && std::ranges::count(fields_.Left(), object, &Fields::Field::object) != 0) *value = object;
    event->value_is_record = *value != kAbsent && IsObject(*value) && (*value == object || *value == top_);
  }

  absl::Status ParseInput(Event* event) {
    if (f_.empty()) {
      return source_.Expected(
          data_[function_ == kAbsent ? 0 : function_].offset,
          "an op: the function's name, such as \"read\", or a code that is mapped as in --map read=0,write=1");
    }
    event->offset = data_[0].offset;
    event->f = f_;
    event->is_record = true;
    event->lacks_client = IsNull(client_);
    event->scope = fields_.Take("scope", {}, {});
    kind_ = IsCustom() ? std::nullopt : KindOf(f_);
    if (const uint32_t outer = fields_.Take("key", {top_}, {"key"}); IsNull(key_)) {
      key_ = IsNull(outer) ? kAbsent : outer;
    } else if (!IsNull(outer) && !AreEqual(outer, key_)) {
      return source_.ErrorAt(data_[outer].offset, "this key differs from the key in the input");
    }
    event->key = key_;
    event->value = argument_;
    if (!IsCustom()) ParseExchange(event);
    if (kind_ == K::kTransaction) {
      event->guards = fields_.Take("", {input_, top_}, {"guards"});
      event->otherwise = fields_.Take("", {input_, top_}, {"else"});
      if (IsNull(event->guards)) event->guards = kAbsent;
      if (IsNull(event->otherwise)) event->otherwise = kAbsent;
    }
    const bool has_steps = argument_ != kAbsent && ValueReader::LooksLikeSteps(data_, argument_);
    has_result_ = !kind_ || has_steps || MayFindNothing() || kind_ == K::kRange;
    if (IsCustom()) OfferToModel(input_, &event->value, event);
    const bool takes_argument = has_steps || !(MayFindNothing() || kind_ == K::kDelete || kind_ == K::kAcquire);
    if (takes_argument || Is(argument_, Kind::kVector)) return absl::OkStatus();
    event->value = kAbsent;
    // ParseResult accounts for the value of a flat read.
    const bool is_flat_read = MayFindNothing() && HasFlatValue() && !fields_.IsMapped("output");
    if (!is_flat_read && IsSet(argument_) && key_ == kAbsent && (IsInInput(argument_) || result_ != kAbsent) &&
        !AreEqual(argument_, result_))
      ReportUnused(Place::kArgument, argument_);
    // The value of a flat record is the result if the function takes no argument.
    if (IsInInput(argument_) || has_result_ || result_ != kAbsent) return absl::OkStatus();
    if (IsSet(argument_) || Is(argument_, Kind::kBoolean)) result_ = argument_;
    return absl::OkStatus();
  }

  // Builds the pair [old new] of a compare-and-set whose two values are separate fields.
  void ParseExchange(Event* event) {
    if (kind_ != K::kCompareAndSet) {
      // Go writes these fields for every function, with zero values.
      for (const uint32_t value : {fields_.Take("old", {top_}, kOldNames), fields_.Take("new", {top_}, kNewNames)}) {
        if (IsSet(value)) ReportUnused(Place::kConflict, value);
      }
      return;
    }
    const uint32_t expected = old_ = fields_.Take("old", {input_, top_}, kOldNames);
    if (expected == kAbsent) return;
    uint32_t replacement = fields_.Take("new", {input_, top_}, kNewNames);
    if (replacement == kAbsent) replacement = argument_;
    if (replacement == kAbsent) return;
    if (IsSet(argument_) && !AreEqual(argument_, replacement)) ReportUnused(Place::kConflict, argument_);
    event->value = data_.Begin(Kind::kVector, data_[expected].offset);
    for (const uint32_t part : {expected, replacement}) {
      const uint32_t shift = data_.size() - part;
      for (uint32_t i = part, end = data_[part].next; i < end; ++i) data_.AddShifted(data_[i], shift);
    }
    data_.End(event->value, 2);
  }

  absl::Status ParseClient(Event* event) {
    if (IsNull(client_)) return absl::OkStatus();
    const Datum& datum = data_[client_];
    event->process_told = true;
    if (datum.kind == Kind::kInteger && datum.integer >= 0 && datum.integer <= INT32_MAX) {
      event->process = static_cast<uint32_t>(datum.integer);
    } else if (datum.kind == Kind::kInteger) {
      // A client id that does not fit a process number, such as a random 64-bit id, is kept as a name.
      event->process_name = data_.Keep(std::to_string(datum.integer));
    } else if (datum.kind == Kind::kText || datum.kind == Kind::kNumber) {
      event->process_name = datum.text;
    } else {
      return source_.Expected(datum.offset, "a client: a number or a name");
    }
    return absl::OkStatus();
  }

  absl::Status ParseTimes(IntervalRecord* record) {
    Event& completion = record->completion;
    record->has_end = end_ != kAbsent;
    if (begin_ == kAbsent || !SetTime(TimeDatum(data_, begin_), &record->invocation)) {
      return source_.Expected(data_[begin_ == kAbsent ? 0 : begin_].offset,
                              "when the operation began, as a number or an ISO 8601 time");
    }
    SetTime(TimeDatum(data_, begin_), &completion);
    record->begin = record->end = completion.instant->value;
    if (end_ == kAbsent && !IsNull(duration_)) {
      if (absl::Status status = ParseDuration(record); !status.ok()) return status;
    }
    if (context_.scale) record->begin = record->end = Rounded(record->begin);
    std::optional<Instant> end = IsNull(end_) ? std::nullopt : ParseInstant(TimeDatum(data_, end_));
    if (!IsNull(end_) && !end)
      return source_.Expected(data_[end_].offset, "when the operation ended, as a number or an ISO 8601 time");
    if (context_.scale && record->duration && record->duration->duration >= 0) {
      const long double duration = record->duration->duration, scale = *context_.scale;
      const long double length = scale < 1 ? duration / std::round(1e6L / scale) * 1e6L : duration * scale;
      end = Instant{counts_back_ ? record->begin : Rounded(record->begin + length)};
      if (counts_back_) record->begin = Rounded(record->begin - length);
    }
    // Programs write an end time of 0 or -1 for an operation that never returned.
    if (!end || (end->value < record->begin && end->value <= 0)) {
      completion.type = Event::Type::kInfo;
      has_ended_ = false;
      if (IsSet(output_)) Report("output of an operation that has no end time");
      return absl::OkStatus();
    }
    if (end->value < record->begin) return source_.ErrorAt(data_[end_].offset, "this operation ends before it begins");
    record->end = end->value;
    if (IsInfinity(record->end)) return absl::OkStatus();
    if (end_ != kAbsent) {
      SetTime(TimeDatum(data_, end_), &completion);
    } else if (completion.time >= 0) {
      const long double per_unit = completion.instant->form != Instant::kNumber ? 1e-3L
                                   : completion.time_has_fraction               ? 1e6L
                                                                                : 1;
      if (counts_back_)
        record->invocation.time = static_cast<int64_t>(std::clamp(record->begin * per_unit, 0.0L, 9e18L));
      completion.time = static_cast<int64_t>(std::min(record->end * per_unit, 9e18L));
    }
    return absl::OkStatus();
  }

  absl::Status ParseDuration(IntervalRecord* record) const {
    const bool is_date = record->invocation.instant->form != Instant::kNumber;
    const auto unit = [&](uint32_t time) { return IsObject(time) ? 1 : UnitInName(NameOf(time)); };
    Durations::Sample sample{counts_back_ ? -record->begin : record->begin, 0, is_date ? 1 : unit(begin_),
                             unit(duration_), is_date};
    absl::Duration text;
    if (const std::optional<Instant> number = ParseInstant(TimeDatum(data_, duration_));
        number && number->form == Instant::kNumber) {
      sample.duration = number->value;
    } else if (absl::ParseDuration(std::string(data_[duration_].text), &text)) {
      sample.duration = static_cast<long double>(absl::ToInt64Nanoseconds(text));
      sample.duration_unit = 1;
    } else if (context_.scale) {
      return source_.Expected(data_[duration_].offset, "a duration: a number, or a text such as \"1.5ms\"");
    }
    record->duration = sample;
    return absl::OkStatus();
  }

  void Apply(OutcomeWord word, uint32_t field, Event* event) {
    if (word == OutcomeWord::kOk) {
      says_ok_ = true;
      if (kind_ == K::kDelete && Normalized(data_[field].text) == "found") ReportUnused(Place::kResult, field);
    } else if (word == OutcomeWord::kFail || (word == OutcomeWord::kAbsent && kind_ == K::kCompareAndSet)) {
      if (event->type == Event::Type::kOk) event->type = Event::Type::kFail;
    } else if (word == OutcomeWord::kAbsent && HasFoundFlag()) {
      is_absent_ = true;
    } else {
      event->type = Event::Type::kInfo;
      if (word == OutcomeWord::kAbsent) ReportUnused(Place::kResult, field);
    }
  }

  std::string_view MeaningOfFalse() const { return options_.map.OutcomeOf({.kind = Kind::kBoolean, .text = "false"}); }
  OutcomeWord WordOf(uint32_t field) const { return StatusWord(options_.map.OutcomeOf(data_[field])); }

  void ApplyReasons(Event* event) {
    DropEmptyReasons(data_, options_, event);
    bool is_settled = event->type == Event::Type::kInfo;
    for (Event::Reason& reason : event->reasons) {
      const OutcomeRole role = RoleOfOutcome(data_, reason.field, reason.is_status, *event, options_.map);
      const OutcomeWord word = role.word;
      reason.contradicts_failure = role.may_be_refusal && event->type == Event::Type::kFail;
      const bool is_open = word == OutcomeWord::kOther || word == OutcomeWord::kError;
      // The status "error" leaves it to the error to say what went wrong.
      if (word == OutcomeWord::kError && &reason != &event->reasons.back() && !event->reasons.back().is_status)
        continue;
      reason.decides = is_open && !is_settled && !is_absent_;
      // An error explains a failure. But it may be a read's result, or show that a cas did not fail at its comparison.
      if (is_open && (is_absent_ || (event->type == Event::Type::kFail && kind_ != K::kCompareAndSet))) continue;
      if (word == OutcomeWord::kAbsent && MayFindNothing() && has_ended_) event->type = Event::Type::kOk;
      Apply(word, reason.field, event);
      is_settled = is_settled || word == OutcomeWord::kUnknown;
      if (event->type == Event::Type::kInfo && !reason.is_status) {
        Report("result of an operation with the error " + Quoted(Spelling(data_[reason.field])) +
               ", whose outcome is unknown");
      }
    }
  }

  // Returns true if a result such as "ok" is no value. Reports the result if that cannot be told.
  bool ResultIsStatus() const {
    if (result_ == kAbsent || WordOf(result_) == OutcomeWord::kOther || AreEqual(result_, argument_)) return false;
    // The codes of --map are those of the status, if there is one.
    if (status_ != kAbsent && StatusWord(data_[result_].text) == OutcomeWord::kOther) return false;
    if (!has_result_) return true;
    if (kind_ == K::kRead && data_[result_].text == "empty") return false;
    if (IsCustom() || input_ != kAbsent || fields_.IsMapped("output") || Normalized(NameOf(result_)) != "result")
      return false;
    if (IsSet(argument_) || WordOf(result_) == OutcomeWord::kAbsent) return true;
    ReportUnused(Place::kConflict, result_);
    return false;
  }

  absl::Status ParseOutcome(Event* event) {
    std::vector<uint32_t> statuses = {status_, fields_.Take("", {output_, top_}, {"status", "outcome"})};
    for (const Fields::Field& field : fields_.Left()) {
      if (IsOneOf(field.name, {"type", "kind", "state", "result", "code"}) && field.object != input_ &&
          WordOf(field.key + 1) != OutcomeWord::kOther && !IsIgnoredField(options_, f_, data_[field.key].text)) {
        statuses.push_back(fields_.Take("", {field.object}, {field.name}));
      }
    }
    if (ResultIsStatus()) statuses.push_back(std::exchange(result_, kAbsent));
    for (const uint32_t status : statuses) {
      const bool is_flag = Is(status, Kind::kBoolean) && status == status_ && WordOf(status) == OutcomeWord::kOther;
      if (status != kAbsent && !is_flag) event->reasons.push_back({status, /*is_status=*/true});
    }
    const Names unknown = {"unknown", "timeout", "timedout", "uncertain", "indeterminate", "ambiguous", "pending"};
    for (uint32_t flag = 0; (flag = fields_.Take("", {output_, top_}, unknown)) != kAbsent;) {
      if (IsSet(flag) && data_[flag].integer != 1) return source_.Expected(data_[flag].offset, "true or false");
      if (IsSet(flag)) event->type = Event::Type::kInfo;
    }
    if (const uint32_t error = fields_.Take("error", {}, {}); error != kAbsent) event->reasons.push_back({error});
    for (uint32_t error = 0; (error = fields_.Take("", {output_, top_}, kErrorNames)) != kAbsent;)
      event->reasons.push_back({error});
    ApplyReasons(event);
    return absl::OkStatus();
  }

  absl::Status ParseFlags(IntervalRecord* record) {
    absl::Status status;
    const auto note = [&](RecordFlag flag, uint32_t value) {
      if (IsNull(value)) return;
      if (!Is(value, Kind::kBoolean)) status = source_.Expected(data_[value].offset, "true or false");
      (IsSet(value) ? record->true_flags : record->false_flags) |= flag;
    };
    if (Is(status_, Kind::kBoolean) && WordOf(status_) == OutcomeWord::kOther) note(kOkFlag, status_);
    for (const uint32_t object : {output_, top_}) note(kOkFlag, fields_.Take("", {object}, kOkNames));
    const uint32_t swapped = fields_.Take("swapped", {output_, top_}, kSwappedNames);
    record->is_padded = KindOf(f_) == K::kRead && swapped != kAbsent;
    if (!context_.is_padded || IsConditional() || KindOf(f_).value_or(K::kCompareAndSet) == K::kCompareAndSet)
      note(kSwappedFlag, swapped);
    if (IsConditional() && Is(result_, Kind::kBoolean)) note(kSwappedFlag, std::exchange(result_, kAbsent));
    if (IsCustom() && !HasFoundFlag()) return status;
    found_ = fields_.Take("found", {output_, top_}, kFoundNames);
    if (HasFoundFlag()) note(kFoundFlag, found_);
    return status;
  }

  absl::Status ParseResult(IntervalRecord* record) {
    Event& event = record->completion;
    if (kind_ == K::kTransaction) event.branch = fields_.Take("", {output_, top_}, {"branch"});
    event.guards = event.otherwise = kAbsent;
    if (IsCustom()) OfferToModel(output_, &result_, &event);
    if (has_result_ && kind_ != K::kRange && HasFlatValue() && !fields_.IsMapped("output")) {
      if (result_ == kAbsent) result_ = argument_;
      if (MayFindNothing() && IsSet(argument_) && !AreEqual(argument_, result_))
        ReportUnused(Place::kConflict, argument_);
    }
    record->has_nonzero_result = IsSet(result_) || IsSet(found_);
    record->has_zero_result = !record->has_nonzero_result && !(IsNull(result_) && IsNull(found_));
    record->has_output_object = IsObject(output_);
    if (!has_ended_ && !record->invocation.lacks_end && MayFindNothing() && IsSet(result_))
      ReportUnused(Place::kResult, result_);
    // The models cannot tell a key that holds nil from one that is absent.
    if (MayFindNothing() && event.type == Event::Type::kOk && IsSet(found_) &&
        (is_absent_ || Is(result_, Kind::kNil))) {
      ReportUnused(Place::kResult, found_);
    }
    // A number may be the outcome of a cas that has no flag.
    if (kind_ == K::kCompareAndSet && Is(result_, Kind::kInteger) && result_ != argument_ && status_ == kAbsent &&
        !context_.has_unused_result && event.type == Event::Type::kOk &&
        (record->true_flags | record->false_flags | context_.false_if_missing) == 0) {
      ReportUnused(Place::kCode, result_);
    }
    record->is_blank =
        event.type == Event::Type::kOk && !says_ok_ && !is_absent_ && record->true_flags == 0 && !IsSet(result_);
    if (record->is_blank &&
        ((IsInfinity(record->end) && !IsInfinity(record->begin)) || record->end == context_.never)) {
      event.type = Event::Type::kInfo;
      record->is_blank = false;
      Report("empty output of an operation that returns at the greatest time, whose outcome is unknown");
    }
    const int omitted = HasFoundFlag() && IsSet(result_) ? 0 : context_.false_if_missing & ~record->true_flags;
    int is_false = record->false_flags | omitted;
    if (found_ != kAbsent && !IsConditional() && !context_.ok_is_general) is_false &= ~kOkFlag;
    if (MayFindNothing() && (is_false & kOkFlag) != 0 && !is_absent_ && (record->true_flags & kFoundFlag) == 0) {
      // A false Go-style `ok` flag may mean a failure or an absent key. ReadOptions::missing_result decides which.
      if (IsSet(result_) && event.type == Event::Type::kOk) ReportUnused(Place::kResult, result_);
      const bool is_error = context_.reads_nil_as_ok || MeaningOfFalse() == "unknown";
      if (is_error && !IsSet(result_) && event.type == Event::Type::kOk) event.type = Event::Type::kInfo;
      result_ = kAbsent;
    } else if (is_absent_ || (is_false & kFoundFlag) != 0) {
      if (IsSet(result_) && event.type == Event::Type::kOk) ReportUnused(Place::kConflict, result_);
      result_ = data_.size();
      data_.Add(Kind::kNil, event.offset);
    } else if (is_false != 0 && !MayFindNothing() && event.type == Event::Type::kOk) {
      const bool is_not_ok = (record->false_flags & is_false & kOkFlag) != 0;
      const std::string_view meaning = is_not_ok ? MeaningOfFalse() : "";
      event.type = meaning == "unknown" ? Event::Type::kInfo : Event::Type::kFail;
      event.fails_by_flag = meaning == "false" && kind_ && (!IsConditional() || context_.ok_is_general);
    }
    if (has_result_ || kind_ == K::kAcquire || kind_ == K::kTransaction) {
      event.value = result_;
      record->reads_nil_as_ok = MayFindNothing() && Is(result_, Kind::kNil) && (record->true_flags & kOkFlag) != 0;
      return absl::OkStatus();
    }
    return AccountForResult(event);
  }

  // Reports what a function returned although the model gives it no result.
  absl::Status AccountForResult(const Event& event) const {
    if (event.type == Event::Type::kInfo || (event.type == Event::Type::kFail && !IsConditional()))
      return absl::OkStatus();
    if (context_.has_unused_result && !Is(result_, Kind::kBoolean)) return absl::OkStatus();
    // For these functions, even a zero, a flag or the argument can describe the state. For others it acknowledges.
    const bool is_telling = kind_ == K::kDelete || kind_ == K::kDeleteRange || kind_ == K::kAdd;
    if (!is_telling && Is(result_, Kind::kBoolean) && !IsSet(result_) && !AreEqual(result_, event.value)) {
      return source_.ErrorAt(data_[result_].offset, "this result may mean a failure; write \"ok\": false for one");
    }
    const bool is_number = Is(result_, Kind::kInteger) || Is(result_, Kind::kBoolean);
    const bool is_news = IsSet(result_) && !Is(result_, Kind::kBoolean) && !AreEqual(result_, event.value);
    const bool is_argument = result_ == argument_ && event.value != kAbsent;
    for (const uint32_t value : {!is_argument && (is_news || (is_telling && is_number)) ? result_ : kAbsent,
                                 is_telling || IsSet(found_) ? found_ : kAbsent}) {
      if (IsNull(value)) continue;
      Report("result of " + std::string(Name(*kind_)));
      ReportUnused(Place::kResult, value);
    }
    return absl::OkStatus();
  }

  void AccountForRest(IntervalRecord& record) const {
    for (const Fields::Field& field : fields_.Left()) {
      const uint32_t value = field.key + 1;
      const bool in_input = field.object == input_, in_output = field.object == output_;
      if (field.name == "key" && (AreEqual(value, key_) || !IsSet(value))) continue;
      if (!in_output) record.invocation.unknown_fields.push_back(field.key);
      if (!in_input) record.completion.unknown_fields.push_back(field.key);
      if (!IsNull(value))
        Report(absl::StrCat(in_input ? "input " : in_output ? "output " : "", "field ", Quoted(NameOf(value))));
    }
  }

  void ListRoles(IntervalRecord* record) const {
    std::vector<std::pair<std::string_view, uint32_t>> named = {{"client", client_},
                                                                {counts_back_ ? "return" : "call", begin_},
                                                                {"return", end_},
                                                                {"duration", duration_},
                                                                {"op", function_},
                                                                {"key", key_},
                                                                {"input", argument_},
                                                                {"output", result_ == argument_ ? kAbsent : result_},
                                                                {"old", old_},
                                                                {"found", found_},
                                                                {"scope", record->invocation.scope}};
    for (const Event::Reason& reason : record->completion.reasons)
      named.emplace_back(reason.is_status ? "outcome" : "error", reason.field);
    for (const Fields::Field& field : fields_.all()) {
      const auto role = std::ranges::find(named, field.key + 1, &decltype(named)::value_type::second);
      if (field.is_taken && role != named.end()) record->invocation.roles.push_back(*role);
      // An error or a result that this record does not use has its role in others.
      if (field.is_taken && role == named.end() && !IsObject(field.key + 1) &&
          (IsSet(field.key + 1) || Is(field.key + 1, Kind::kBoolean)))
        record->invocation.roles.emplace_back("", field.key + 1);
    }
  }

  const Source& source_;
  const ReadOptions& options_;
  Data& data_;
  EventTaker* const reporter_;
  const RecordContext& context_;
  Fields fields_;
  // These are the indices of the record and of its parts, or kAbsent.
  uint32_t top_ = 0, begin_, end_, input_, output_, function_, client_, key_, argument_, result_, status_, duration_,
           found_ = kAbsent, old_ = kAbsent;
  std::string_view f_;
  std::optional<K> kind_;    // This is nullopt for a user-defined or unknown operation.
  bool has_result_ = false;  // If true, the record's operation returns a value.
  bool is_absent_ = false;   // If true, the record's status or error says that the key does not exist.
  bool has_ended_ = true;
  bool counts_back_ = false;  // If true, `begin_` is the end, and the operation began one duration earlier.
  bool says_ok_ = false;  // If true, the record's status or error says that the operation succeeded.
};

}  // namespace

bool LooksLikeInvocation(const Data& data, uint32_t root, const ReadOptions& options) {
  Fields fields(data, root, options.map, options.ignored_fields);
  for (const uint32_t type : {fields.Take("outcome", {}, {}), fields.Take("", {root}, {"type", "event", "kind"})}) {
    if (type != kAbsent && IsOneOf(Normalized(options.map.OutcomeOf(data[type])), {"invoke", "call"})) return true;
  }
  return false;
}

bool LooksLikeIntervalRecord(const Data& data, uint32_t root, const ReadOptions& options) {
  if (IsPorcupineEvent(data, root)) return true;
  if (FieldOf(data, root, "lockstep") != kAbsent || LooksLikeInvocation(data, root, options)) return false;
  Fields fields(data, root, options.map, options.ignored_fields);
  return TakeBegin(fields, &root) != kAbsent || CountsBack(fields, root);
}

RecordParts PartsOfRecord(const Source& source, const ReadOptions& options, Data& data) {
  const RecordContext context;
  return RecordParser(source, options, data, nullptr, context).Parts();
}

absl::Status WithRecordHint(const absl::Status& error, const Source& source, const ReadOptions& options, Data data) {
  return RecordParser(source, options, data, nullptr, {}).WithHint(error);
}

absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
                                 IntervalRecord* record, const RecordContext& context) {
  return RecordParser(source, options, data, reporter, context).Parse(record);
}

}  // namespace lockstep::linearizability::format
