#include "spec/linearizability/format/interval_record.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/custom_functions.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/record_list.h"
#include "spec/linearizability/format/record_parser.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

constexpr uint32_t kAbsent = Event::kAbsent;

const Names kOldNames = {"expected", "old", "oldvalue", "from", "expect", "expectedvalue"};
const Names kNewNames = {"new", "newvalue", "to"};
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

}  // namespace

RecordParser::RecordParser(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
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
    const uint32_t value =
        fields_.Take("", {input_, top_}, {"value", "arg", "argument", "val", "v", "inputvalue", "writevalue", "delta"});
    if (value != kAbsent) argument_ = value;
  }
  if (result_ == kAbsent) result_ = fields_.Take("", {output_}, {"value", "result", "val", "v"});
  if (result_ == kAbsent)
    result_ = fields_.Take("", {top_}, {"outputvalue", "readvalue", "returnvalue", "resultvalue"});
  status_ = fields_.Take("outcome", {output_, top_}, {"status", "outcome"});
}

absl::Status RecordParser::Parse(IntervalRecord* record) {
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

RecordParts RecordParser::Parts() {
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

absl::Status RecordParser::WithHint(const absl::Status& error) const {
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

bool RecordParser::NamesRequest(Names inputs) const {
  const uint32_t name =
      FieldOf(data_, top_, "req") != kAbsent ? FieldOf(data_, top_, "req") : FieldOf(data_, top_, "request");
  if (name == kAbsent || data_[name].kind >= Kind::kVector || KindOf(data_[name].text) || fields_.IsMapped("input"))
    return false;
  Fields trial = fields_;
  return trial.Take("", {top_}, inputs) == name &&
         (NameOf(name) == options_.map.pair || trial.Take("", {top_}, {"value", "val"}) != kAbsent);
}

uint32_t RecordParser::Unwrap(std::string_view role, Names names, uint32_t* part) {
  if (IsObject(*part)) return kAbsent;
  if (!fields_.IsMapped(role)) return *part;
  if (fields_.ObjectOf(role) != top_) return std::exchange(*part, fields_.ObjectOf(role));
  Fields trial = fields_;
  const bool has_object = IsObject(trial.Take("container", {top_}, names));
  return std::exchange(*part, has_object ? fields_.Take("container", {top_}, names) : kAbsent);
}

uint32_t RecordParser::TakeForModel(uint32_t object, bool is_output) {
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

void RecordParser::OfferToModel(uint32_t object, uint32_t* value, Event* event) const {
  if (*value == kAbsent && std::ranges::count(fields_.Left(), object, &Fields::Field::object) != 0) *value = object;
  event->value_is_record = *value != kAbsent && IsObject(*value) && (*value == object || *value == top_);
}

absl::Status RecordParser::ParseInput(Event* event) {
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

void RecordParser::ParseExchange(Event* event) {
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

absl::Status RecordParser::ParseClient(Event* event) {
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

void RecordParser::AccountForRest(IntervalRecord& record) const {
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

void RecordParser::ListRoles(IntervalRecord* record) const {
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
