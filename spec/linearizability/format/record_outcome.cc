// These parts of RecordParser find how an operation ended, and what it returned.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/record_parser.h"

namespace lockstep::linearizability::format {

void RecordParser::Apply(OutcomeWord word, uint32_t field, Event* event) {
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

void RecordParser::ApplyReasons(Event* event) {
  DropEmptyReasons(data_, options_, event);
  bool is_settled = event->type == Event::Type::kInfo;
  for (Event::Reason& reason : event->reasons) {
    const OutcomeRole role = RoleOfOutcome(data_, reason.field, reason.is_status, *event, options_.map);
    const OutcomeWord word = role.word;
    reason.contradicts_failure = role.may_be_refusal && event->type == Event::Type::kFail;
    const bool is_open = word == OutcomeWord::kOther || word == OutcomeWord::kError;
    // The status "error" leaves it to the error to say what went wrong.
    if (word == OutcomeWord::kError && &reason != &event->reasons.back() && !event->reasons.back().is_status) continue;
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

bool RecordParser::ResultIsStatus() const {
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

absl::Status RecordParser::ParseOutcome(Event* event) {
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

absl::Status RecordParser::ParseFlags(IntervalRecord* record) {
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

absl::Status RecordParser::ParseResult(IntervalRecord* record) {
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
  if (MayFindNothing() && event.type == Event::Type::kOk && IsSet(found_) && (is_absent_ || Is(result_, Kind::kNil))) {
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
      ((IsInfiniteTime(record->end) && !IsInfiniteTime(record->begin)) || record->end == context_.never)) {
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

absl::Status RecordParser::AccountForResult(const Event& event) const {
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

}  // namespace lockstep::linearizability::format
