#include "spec/linearizability/format/interval_record.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;
using Names = std::initializer_list<std::string_view>;
constexpr uint32_t kAbsent = Event::kAbsent;

// Returns the name in lower case without separators: "clientid" for ClientId, client_id and client-id.
std::string Normalized(std::string_view name) {
  std::string plain = InSmallLetters(name);
  std::erase_if(plain, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return plain;
}

bool IsOneOf(std::string_view word, Names names) { return std::ranges::find(names, word) != names.end(); }

// Fields holds the fields of one JSON object. Any field that the parser has not taken by the end is an unknown field.
class Fields {
 public:
  struct Field {
    std::string name;
    uint32_t key;
  };

  Fields(const Data& data, uint32_t map) : data_(data) {
    if (map == kAbsent || data[map].kind != Kind::kMap) return;
    for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
      left_.push_back({Normalized(data[key].text), key});
    }
  }

  // Removes the field with the first of these names that is present, and returns its value.
  uint32_t Take(Names names) {
    for (const std::string_view name : names) {
      const auto field = std::ranges::find(left_, name, &Field::name);
      if (field == left_.end()) continue;
      const uint32_t value = data_[field->key].next;
      left_.erase(field);
      return value;
    }
    return kAbsent;
  }

  void Discard(Names names) {
    std::erase_if(left_, [names](const Field& field) { return IsOneOf(field.name, names); });
  }

  const std::vector<Field>& left() const { return left_; }

 private:
  const Data& data_;
  std::vector<Field> left_;
};

uint32_t TakeBegin(Fields& fields) {
  return fields.Take({"call", "start", "begin", "invoke", "calltime", "starttime"});
}
uint32_t TakeInput(Fields& fields) { return fields.Take({"input", "request"}); }

// Parses a number, a number in quotes, or an RFC 3339 time, which then counts nanoseconds.
std::optional<long double> ExactTime(const Datum& datum) {
  if (datum.kind == Kind::kInteger) return static_cast<long double>(datum.integer);
  if (datum.kind != Kind::kNumber && datum.kind != Kind::kText) return std::nullopt;
  const char* const last = datum.text.data() + datum.text.size();
  long double number = 0;
  const auto [end, error] = std::from_chars(datum.text.data(), last, number);
  if (error == std::errc() && end == last && std::isfinite(number)) return number;
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, std::string(datum.text), &time, nullptr)) return std::nullopt;
  return static_cast<long double>(absl::ToUnixNanos(time));
}

// Sets the timestamp that HTML reports display. It does not affect the order of events, which uses the `exact` times.
void SetShownTime(const Datum& datum, long double exact, Event* event) {
  if (ParseTime(datum, &event->time, &event->time_has_fraction)) return;
  event->time_has_fraction = false;
  event->time = std::abs(exact) < 9e18L ? static_cast<int64_t>(exact) : -1;
}

class RecordParser {
 public:
  RecordParser(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter)
      : source_(source),
        options_(options),
        data_(data),
        reporter_(reporter),
        top_(data, 0),
        input_index_(TakeInput(top_)),
        output_index_(top_.Take({"output", "response", "result"})),
        input_(data, input_index_),
        output_(data, output_index_) {}

  absl::Status Parse(IntervalRecord* record) {
    *record = {};
    absl::Status status = ParseInput(&record->invocation);
    if (status.ok()) status = ParseClient(&record->invocation);
    if (!status.ok()) return status;
    record->completion = record->invocation;
    record->completion.type = Event::Type::kOk;
    status = ParseTimes(record);
    if (status.ok()) status = ParseOutcome(&record->completion);
    if (status.ok()) status = ParseResult(&record->completion);
    if (!status.ok()) return status;
    top_.Discard({"metadata", "index", "id", "opid", "node", "server", "latency", "duration"});
    const bool lacks_output = output_index_ == kAbsent && has_result_ && record->completion.type == Event::Type::kOk;
    return AccountFor(top_, "", lacks_end_ ? "end time" : "result",
                      [&](uint32_t) { return lacks_end_ || lacks_output; });
  }

 private:
  bool IsCustom() const { return options_.functions != nullptr; }
  bool IsSet(uint32_t index) const { return index != kAbsent && !IsZeroValue(data_, index); }
  bool IsNull(uint32_t index) const { return index == kAbsent || data_[index].kind == Kind::kNil; }
  bool IsFalse(uint32_t index) const {
    return index != kAbsent && data_[index].kind == Kind::kBoolean && !IsSet(index);
  }
  void Report(const std::string& what) const {
    if (reporter_ != nullptr) reporter_->Ignore(what);
  }

  // Rejects each unknown field if `may_matter` is true for its value. Reports the other unknown fields as ignored.
  template <typename Predicate>
  absl::Status AccountFor(const Fields& fields, const char* where, const char* role, Predicate may_matter) const {
    for (const Fields::Field& field : fields.left()) {
      const Datum& name = data_[field.key];
      if (may_matter(name.next) &&
          std::ranges::find(options_.ignored_fields, name.text) == options_.ignored_fields.end()) {
        return source_.ErrorAt(
            name.offset,
            absl::StrCat("unknown ", where, "field ", Quoted(name.text), ", which may be the operation's ", role,
                         "; rename it (see FORMATS.md), or pass --ignore-field=", std::string(name.text)));
      }
      Report(absl::StrCat(where, "field ", Quoted(name.text)));
    }
    return absl::OkStatus();
  }

  absl::Status ParseInput(Event* event) {
    if (input_index_ == kAbsent || data_[input_index_].kind != Kind::kMap) {
      return source_.Expected(data_[0].offset,
                              "a record with an input: what was asked, as an object with op, key and value");
    }
    const uint32_t function = input_.Take({"op", "f", "type", "operation"});
    if (function == kAbsent || data_[function].kind != Kind::kText || data_[function].text.empty()) {
      return source_.Expected(data_[input_index_].offset, "an input with op: the function's name, such as \"read\"");
    }
    event->offset = data_[0].offset;
    event->f = data_[function].text;
    kind_ = IsCustom() ? std::nullopt : KindOf(event->f);
    event->key = input_.Take({"key"});
    if (const uint32_t outer = top_.Take({"key"}); IsNull(event->key)) {
      event->key = IsNull(outer) ? kAbsent : outer;
    } else if (!IsNull(outer) &&
               (data_[outer].text != data_[event->key].text || data_[outer].integer != data_[event->key].integer)) {
      return source_.ErrorAt(data_[outer].offset, "this key differs from the key in the input");
    }
    event->value = input_.Take({"value", "arg", "argument"});
    if (kind_ == OperationKind::kCompareAndSet) ParseExchange(event);
    if (kind_ == OperationKind::kTransaction) {
      event->guards = input_.Take({"guards"});
      event->otherwise = input_.Take({"else"});
      if (IsNull(event->guards)) event->guards = kAbsent;
      if (IsNull(event->otherwise)) event->otherwise = kAbsent;
    }
    const bool has_steps = event->value != kAbsent && ValueReader::LooksLikeSteps(data_, event->value);
    using K = OperationKind;
    has_result_ = !kind_ || has_steps || kind_ == K::kRead || kind_ == K::kRange || kind_ == K::kDequeue;
    if (IsCustom() && event->value == kAbsent && !input_.left().empty()) {
      event->value = input_index_;  // A user-defined model selects the input's fields itself.
      event->value_is_record = true;
      return absl::OkStatus();
    }
    input_.Discard({"clientid", "requestid", "seq"});
    return AccountFor(input_, "input ", "key or argument", [&](uint32_t value) { return IsSet(value); });
  }

  // Builds the pair [old new] of a compare-and-set whose two values are separate fields.
  void ParseExchange(Event* event) {
    const uint32_t expected = input_.Take({"expected", "old", "oldvalue", "from"});
    if (expected == kAbsent) return;
    uint32_t replacement = input_.Take({"new", "newvalue", "to"});
    if (replacement == kAbsent) replacement = event->value;
    if (replacement == kAbsent) return;
    event->value = data_.Begin(Kind::kVector, data_[expected].offset);
    for (const uint32_t part : {expected, replacement}) {
      const uint32_t shift = data_.size() - part;
      for (uint32_t i = part, end = data_[part].next; i < end; ++i) data_.AddShifted(data_[i], shift);
    }
    data_.End(event->value, 2);
  }

  absl::Status ParseClient(Event* event) {
    const uint32_t client = top_.Take({"clientid", "client", "process"});
    if (IsNull(client)) return absl::OkStatus();
    const Datum& datum = data_[client];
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
    const uint32_t begin = TakeBegin(top_);
    const std::optional<long double> begin_time = begin == kAbsent ? std::nullopt : ExactTime(data_[begin]);
    if (!begin_time) {
      return source_.Expected(data_[begin == kAbsent ? 0 : begin].offset, "when the operation began, as a number");
    }
    record->begin = record->end = *begin_time;
    SetShownTime(data_[begin], *begin_time, &record->invocation);
    SetShownTime(data_[begin], *begin_time, &record->completion);
    const uint32_t end = top_.Take({"return", "end", "complete", "finish", "returntime", "endtime"});
    lacks_end_ = end == kAbsent;
    const std::optional<long double> end_time = IsNull(end) ? std::nullopt : ExactTime(data_[end]);
    if (!IsNull(end) && !end_time) return source_.Expected(data_[end].offset, "when the operation ended, as a number");
    // Programs write an end time of 0 or -1 for an operation that never returned.
    if (!end_time || (*end_time < *begin_time && *end_time <= 0)) {
      record->completion.type = Event::Type::kInfo;
      if (IsSet(output_index_)) Report("output of an operation that has no end time");
      return absl::OkStatus();
    }
    if (*end_time < *begin_time) return source_.ErrorAt(data_[end].offset, "this operation ends before it begins");
    record->end = *end_time;
    SetShownTime(data_[end], *end_time, &record->completion);
    return absl::OkStatus();
  }

  // Sets the event's outcome from an error or status field. An error that is not understood leaves the outcome unknown.
  void ApplyError(uint32_t error, Event* event) {
    // An empty object counts as an error, because Go marshals errors as {}.
    if (IsNull(error) || (data_[error].kind != Kind::kMap && !IsSet(error))) return;
    const std::string word = Normalized(data_[error].text);
    if (IsOneOf(word, {"ok", "success", "none", "nil", "<nil>", "null", "noerror"})) return;
    if (kind_ == OperationKind::kRead && IsOneOf(word, {"errnokey", "nokey", "notfound", "keynotfound"})) {
      is_absent_ = true;
      return;
    }
    event->type = Event::Type::kInfo;
    Report("result of an operation with the error " + Quoted(data_[error].text) + ", whose outcome is unknown");
  }

  absl::Status ParseOutcome(Event* event) {
    bool failed = false;
    for (Fields* fields : {&output_, &top_}) {
      for (const std::string_view name : {"unknown", "timeout", "timedout"}) {
        const uint32_t flag = fields->Take({name});
        if (IsSet(flag) && data_[flag].kind != Kind::kBoolean && data_[flag].integer != 1) {
          return source_.Expected(data_[flag].offset, "true or false");
        }
        if (IsSet(flag)) event->type = Event::Type::kInfo;
      }
      for (const std::string_view name : {"error", "err"}) ApplyError(fields->Take({name}), event);
      if (const uint32_t status = fields->Take({"status", "outcome"}); !IsNull(status)) {
        const std::string word = Normalized(data_[status].text);
        if (IsOneOf(word, {"fail", "failed"})) {
          failed = true;
        } else if (IsOneOf(word, {"unknown", "info", "timeout", "error"})) {
          event->type = Event::Type::kInfo;
        } else if (!IsOneOf(word, {"ok", "success"})) {
          return source_.Expected(data_[status].offset, "a status: ok, fail or unknown");
        }
      }
      const uint32_t flag = fields->Take({"ok", "success", "succeeded", "swapped"});
      if (IsNull(flag)) continue;
      if (data_[flag].kind != Kind::kBoolean) return source_.Expected(data_[flag].offset, "true or false");
      success_flag_ = flag;
    }
    if (failed && event->type == Event::Type::kOk) event->type = Event::Type::kFail;
    return absl::OkStatus();
  }

  absl::Status ParseResult(Event* event) {
    const bool is_object = output_index_ != kAbsent && data_[output_index_].kind == Kind::kMap;
    uint32_t result = is_object ? output_.Take({"value", "result"}) : output_index_;
    const uint32_t exists = IsCustom() ? kAbsent : output_.Take({"exists", "found"});
    if (kind_ == OperationKind::kTransaction) event->branch = output_.Take({"branch"});
    event->guards = event->otherwise = kAbsent;
    if (IsCustom() && result == kAbsent && !output_.left().empty()) {
      result = output_index_;
      output_is_used_ = true;
    }
    event->value_is_record = output_is_used_;
    const bool is_conditional = kind_ == OperationKind::kCompareAndSet || kind_ == OperationKind::kAcquire;
    if (is_conditional && success_flag_ == kAbsent && result != kAbsent && data_[result].kind == Kind::kBoolean) {
      success_flag_ = std::exchange(result, kAbsent);
    }
    const bool may_find_nothing = kind_ == OperationKind::kRead || kind_ == OperationKind::kDequeue;
    if (may_find_nothing && (IsFalse(exists) || (is_absent_ && result == kAbsent))) {
      result = data_.size();
      data_.Add(Kind::kNil, event->offset);
    } else if (may_find_nothing && exists == kAbsent && IsFalse(success_flag_)) {
      // A false Go-style `ok` flag may mean a failure or an absent key. ReadOptions::missing_result decides which.
      result = kAbsent;
    } else if (IsFalse(success_flag_) && (exists == kAbsent || is_conditional) && event->type == Event::Type::kOk) {
      event->type = Event::Type::kFail;
    }
    if (has_result_ || kind_ == OperationKind::kAcquire || kind_ == OperationKind::kTransaction) {
      event->value = result;
    } else if (IsSet(result) && event->type == Event::Type::kOk) {
      Report("result of a " + std::string(Name(*kind_)));
    } else if (IsFalse(result) && event->type == Event::Type::kOk) {
      return source_.ErrorAt(data_[result].offset, "this result may mean a failure; write \"ok\": false for one");
    }
    if (output_is_used_) return absl::OkStatus();
    output_.Discard({"key", "node", "server", "leader", "latency"});
    const bool lacks_result = has_result_ ? result == kAbsent : is_conditional && success_flag_ == kAbsent;
    return AccountFor(output_, "output ", "result", [&](uint32_t value) {
      return event->type == Event::Type::kOk && (lacks_result || data_[value].kind == Kind::kBoolean);
    });
  }

  const Source& source_;
  const ReadOptions& options_;
  Data& data_;
  EventTaker* const reporter_;
  Fields top_;
  const uint32_t input_index_;
  const uint32_t output_index_;
  Fields input_;
  Fields output_;
  std::optional<OperationKind> kind_;  // This is nullopt for a user-defined or unknown operation.
  uint32_t success_flag_ = kAbsent;
  bool has_result_ = false;      // If true, the record's operation returns a value.
  bool is_absent_ = false;       // If true, the record's error says that the key does not exist.
  bool lacks_end_ = false;       // If true, the record has no field for its end time.
  bool output_is_used_ = false;  // If true, the whole output object is the operation's result.
};

}  // namespace

bool IsZeroValue(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Kind::kBoolean || datum.kind == Kind::kInteger || datum.kind == Kind::kVector) {
    return datum.integer == 0;
  }
  if (datum.kind != Kind::kMap) return datum.kind == Kind::kNil || datum.text.empty();
  for (uint32_t key = index + 1; key < datum.next; key = data[data[key].next].next) {
    if (!IsZeroValue(data, data[key].next)) return false;
  }
  return true;
}

bool LooksLikeIntervalRecord(const Data& data) {
  Fields fields(data, 0);
  return TakeBegin(fields) != kAbsent && TakeInput(fields) != kAbsent;
}

absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
                                 IntervalRecord* record) {
  return RecordParser(source, options, data, reporter).Parse(record);
}

}  // namespace lockstep::linearizability::format
