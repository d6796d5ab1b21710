#include "spec/linearizability/format/interval_record.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

class RecordParser {
 public:
  RecordParser(const Source& source, const ReadOptions& options, Data& data, const Fields& fields, EventTaker* reporter,
               const RecordContext& context, IntervalRecord& record)
      : source_(source),
        options_(options),
        data_(data),
        fields_(fields),
        reporter_(reporter),
        context_(context),
        record_(record),
        kind_(IsCustom() ? std::nullopt : KindOf(fields.function)) {}

  absl::Status Parse() {
    record_ = {};
    absl::Status status = ParseInput(record_.invocation);
    if (status.ok()) status = ParseClient(record_.invocation);
    if (!status.ok()) return status;
    record_.completion = record_.invocation;
    record_.completion.type = Event::Type::kOk;
    if (status = ParseRecordTimes(source_, fields_, options_, context_.clocks, &record_); !status.ok()) return status;
    has_ended_ = record_.completion.type == Event::Type::kOk;
    FindResult();
    ParseEnding(record_.completion);
    if (status = ParseFlags(); !status.ok()) return status;
    ApplyFlags(record_.completion);
    for (const Field& field : fields_.all) {
      if (field.role == Role::kIgnore && field.is_mapped && !IsNull(&field))
        Report("field " + Quoted(field.column->path));
    }
    return ParseResult(record_.completion);
  }

 private:
  using K = OperationKind;
  using Kind = Datum::Kind;
  using Place = UnusedField::Place;

  static uint32_t ValueOf(const Field* field) { return field == nullptr ? Event::kAbsent : field->value; }
  bool IsCustom() const { return options_.functions != nullptr; }
  bool Is(const Field* field, Kind kind) const { return field != nullptr && data_[field->value].kind == kind; }
  bool IsSet(const Field* field) const { return field != nullptr && !IsZeroValue(data_, field->value); }
  bool IsNull(const Field* field) const { return field == nullptr || Is(field, Kind::kNil); }
  bool AreSame(const Field* a, const Field* b) const { return AreEqual(data_, ValueOf(a), ValueOf(b)); }
  bool IsConditional() const { return kind_ == K::kCompareAndSet || kind_ == K::kAcquire; }
  bool MayFindNothing() const { return kind_ == K::kRead || kind_ == K::kDequeue; }
  bool HasFoundFlag() const {
    return MayFindNothing() || (KindOf(fields_.function) == K::kRead && (result_ == nullptr || !result_->is_object));
  }

  void Report(const std::string& what) const {
    if (reporter_ != nullptr) reporter_->Ignore(what);
  }
  void ReportUnused(Place place, const Field* field) const {
    if (reporter_ != nullptr && !field->is_waived)
      reporter_->Unused({place, fields_.function, field->column->name}, context_.line);
  }

  // Returns the field with this role. A declared model's object comes before any value in it.
  const Field* FindValue(Role role) const {
    const auto object =
        std::ranges::find_if(fields_.all, [&](const Field& f) { return f.role == role && f.is_object; });
    return object != fields_.all.end() ? &*object : fields_.Find(role);
  }

  absl::Status ParseInput(Event& event) {
    if (fields_.function.empty())
      return source_.Expected(data_[0].offset, "an op: the function's name, such as \"read\"");
    event.offset = data_[0].offset;
    event.f = fields_.function;
    event.is_record = true;
    event.key_parts = fields_.KeyParts();
    if (!event.key_parts.empty()) event.key = event.key_parts.back();
    argument_ = FindValue(Role::kInput);
    if (IsNull(argument_) && fields_.Find(Role::kValue) != nullptr) argument_ = fields_.Find(Role::kValue);
    event.value = ValueOf(argument_);
    event.value_is_record = argument_ != nullptr && argument_->is_object;
    if (!event.value_is_record) ParseExchange(event);
    if (!IsNull(fields_.Find(Role::kGuards))) event.guards = fields_[Role::kGuards];
    if (!IsNull(fields_.Find(Role::kElse))) event.otherwise = fields_[Role::kElse];
    const bool has_steps = argument_ != nullptr && ValueReader::LooksLikeSteps(data_, argument_->value);
    has_result_ = !kind_ || has_steps || MayFindNothing() || kind_ == K::kRange;
    if (has_steps || !(MayFindNothing() || kind_ == K::kDelete || kind_ == K::kAcquire)) return absl::OkStatus();
    // The function takes no argument, unless that is a pair [key nil] of jepsen.independent.
    const bool is_pair = Is(argument_, Kind::kVector) && data_[event.value].integer == 2 &&
                         (options_.independent || data_[data_[event.value + 1].next].kind == Kind::kNil);
    if (is_pair) return absl::OkStatus();
    event.value = Event::kAbsent;
    if (IsSet(argument_) && argument_->role == Role::kInput && event.key == Event::kAbsent &&
        !AreSame(argument_, fields_.Find(Role::kOutput)))
      ReportUnused(Place::kArgument, argument_);
    return absl::OkStatus();
  }

  // Builds the pair [old new] of a compare-and-set whose two values are separate fields. A missing one is nil.
  void ParseExchange(Event& event) {
    const Field *old = fields_.Find(Role::kOld), *fresh = fields_.Find(Role::kNew);
    if (KindOf(fields_.function) != K::kCompareAndSet) {
      if (IsNull(argument_) && IsSet(fresh) && kind_ == K::kWrite)
        event.value = (argument_ = std::exchange(fresh, nullptr))->value;
      // Go writes these fields for every function, with zero values.
      record_.has_old = old != nullptr;
      if (IsSet(old) || (old != nullptr && context_.old_is_optional)) ReportUnused(Place::kConflict, old);
      const Field* if_absent = fields_.Find(Role::kIfAbsent);
      if (if_absent != nullptr && IsCondition(data_, *if_absent)) ReportUnused(Place::kConflict, if_absent);
      if (IsSet(fresh) && !AreSame(fresh, argument_)) ReportUnused(Place::kConflict, fresh);
      return;
    }
    if (IsNull(old) && IsNull(fresh) && (argument_ == nullptr || Is(argument_, Kind::kVector))) return;
    if (IsNull(fresh) && argument_ != nullptr) fresh = argument_;
    if (IsSet(argument_) && !AreSame(argument_, fresh)) ReportUnused(Place::kConflict, argument_);
    event.value = data_.Begin(Kind::kVector, event.offset);
    for (const Field* part : {old, fresh}) {
      if (part == nullptr) {
        data_.Add(Kind::kNil, event.offset);
        continue;
      }
      const uint32_t shift = data_.size() - part->value;
      for (uint32_t i = part->value, end = data_[i].next; i < end; ++i) data_.AddShifted(data_[i], shift);
    }
    data_.End(event.value, 2);
  }

  absl::Status ParseClient(Event& event) {
    const Field* client = fields_.Find(Role::kClient);
    if (IsNull(client)) return absl::OkStatus();
    const Datum& datum = data_[client->value];
    if (datum.kind >= Kind::kVector) return source_.Expected(datum.offset, "a client: a number or a name");
    event.process_told = true;
    const std::string name = fields_.Joined(Role::kClient);
    // A client id that does not fit a process number, such as a random 64-bit id, is kept as a name.
    if (datum.kind == Kind::kInteger && datum.integer >= 0 && datum.integer <= INT32_MAX && name == Spelling(datum)) {
      event.process = static_cast<uint32_t>(datum.integer);
    } else {
      event.process_name = data_.Keep(name);
    }
    return absl::OkStatus();
  }

  void FindResult() {
    result_ = FindValue(Role::kOutput);
    if (result_ != nullptr && IsStatusAsResult(fields_, *result_, options_.map)) result_ = nullptr;
    // The value of a flat record is the result, unless the function takes it as its argument.
    const Field* value = fields_.Find(Role::kValue);
    const bool is_argument = value == argument_ && record_.invocation.value != Event::kAbsent;
    if (value == nullptr || kind_ == K::kRange || (is_argument && !has_result_)) return;
    if (result_ == nullptr || (result_->is_waived && has_result_)) {
      if (has_result_ || IsSet(value) || Is(value, Kind::kBoolean)) result_ = value;
    } else if (MayFindNothing() && IsSet(value) && !AreSame(value, result_)) {
      ReportUnused(Place::kConflict, value);
    }
  }

  void ParseEnding(Event& event) {
    ending_ = EndingOf(fields_, Layout::kRecords, options_.map);
    const Field* field = ending_.field;
    if (ValueOf(field) == ValueOf(result_)) result_ = nullptr;
    // The survey has refused such values, unless only the call shows that they have no meaning.
    if (has_ended_ && !ending_.unknown.empty()) ReportUnused(Place::kConflict, ending_.unknown.front());
    if (!has_ended_ || ending_.word == OutcomeWord::kUnknown) {
      event.type = Event::Type::kInfo;
      if (ending_.word == OutcomeWord::kUnknown && field->role == Role::kError)
        Report("result of an operation with the error " + Quoted(PatternOf(fields_, *field)) +
               ", whose outcome is unknown");
    } else if (ending_.word == OutcomeWord::kAbsent && (HasFoundFlag() || kind_ == K::kDelete)) {
      is_absent_ = true;
    } else if (ending_.word == OutcomeWord::kOk) {
      if (kind_ == K::kDelete && Normalized(data_[field->value].text) == "found") ReportUnused(Place::kResult, field);
    } else if (ending_.word != OutcomeWord::kReturn) {
      event.type = Event::Type::kFail;
      if (ending_.word == OutcomeWord::kAbsent && kind_ != K::kCompareAndSet) ReportUnused(Place::kResult, field);
      const std::string_view text = data_[field->value].text;
      if (!ending_.is_mapped && !MayFindNothing() && IsOneOf(Normalized(text), {"failed", "failure"}))
        event.vague_failure = text;
      if (ending_.refusal != nullptr && !MayFindNothing()) event.vague_failure = PatternOf(fields_, *ending_.refusal);
      event.may_be_refused = ending_.word == OutcomeWord::kFail;
    }
  }

  absl::Status ParseFlags() {
    found_ = IsNull(fields_.Find(Role::kFound)) ? nullptr : fields_.Find(Role::kFound);
    record_.is_padded = KindOf(fields_.function) == K::kRead && fields_.Find(Role::kSwapped) != nullptr;
    const bool has_swapped = !context_.is_padded || IsConditional() ||
                             KindOf(fields_.function).value_or(K::kCompareAndSet) == K::kCompareAndSet;
    for (const Field& field : fields_.all) {
      const bool is_verdict = &field == result_ && IsConditional() && Is(result_, Kind::kBoolean);
      if ((!is_verdict && (field.role < Role::kSuccess || field.role > Role::kTimeout)) || IsNull(&field)) continue;
      const std::optional<bool> flag = FlagOf(data_[field.value]);
      if (!flag) return source_.Expected(data_[field.value].offset, "true or false, or 1 or 0");
      if (is_verdict) result_ = nullptr;
      uint8_t& flags = *flag ? record_.true_flags : record_.false_flags;
      if (field.role == Role::kSuccess) flags |= kOkFlag;
      if (is_verdict || (field.role == Role::kSwapped && has_swapped)) flags |= kSwappedFlag;
      if (field.role == Role::kFound && HasFoundFlag()) flags |= kFoundFlag;
    }
    is_found_ = found_ != nullptr && FlagOf(data_[found_->value]) == true;
    ComparePrevious();
    return absl::OkStatus();
  }

  bool MeansNil(uint32_t value) const {
    if (value == Event::kAbsent || data_[value].kind == Kind::kNil) return true;
    const std::string text = Spelling(data_[value]);
    return data_[value].kind < Kind::kVector && options_.map.nil == (text.empty() ? "\"\"" : text);
  }

  // A cas that returns the value which it found has succeeded if that is the expected one. A missing value is nil.
  void ComparePrevious() {
    const Field* previous = fields_.Find(Role::kPrevious);
    const uint32_t pair = record_.invocation.value;
    const bool is_cas = kind_ == K::kCompareAndSet && pair != Event::kAbsent && data_[pair].kind == Kind::kVector &&
                        data_[pair].integer == 2 && !options_.independent;
    if (!is_cas || !options_.map.Has(Role::kPrevious) || record_.completion.type != Event::Type::kOk) {
      if (IsSet(previous) && record_.completion.type != Event::Type::kInfo) ReportUnused(Place::kResult, previous);
      return;
    }
    const uint32_t value = ValueOf(previous);
    const bool matches = MeansNil(value) ? MeansNil(pair + 1) : AreEqual(data_, value, pair + 1);
    if (((matches ? record_.false_flags : record_.true_flags) & kSwappedFlag) != 0) {
      if (previous != nullptr) ReportUnused(Place::kConflict, previous);
      return;
    }
    (matches ? record_.true_flags : record_.false_flags) |= kSwappedFlag;
    reads_previous_ = !matches && (record_.false_flags & kOkFlag) == 0;
  }

  // Returns the map's entry for a false flag "ok", or null.
  const FieldMap::Meaning* MeaningOfFalse() const {
    const Field* flag = fields_.Find(Role::kSuccess);
    if (flag == nullptr) return nullptr;
    const FieldMap::Meaning* meaning =
        FindMeaning(options_.map.outcomes, fields_.function, flag->column->path, "false");
    if (meaning == nullptr || meaning->text != "false") meaning = MappedOutcome(fields_, *flag, options_.map);
    // A general entry for 0 is about a status, unless the record has none.
    if (meaning != nullptr && meaning->field.empty() && meaning->text != "false" && ending_.field != nullptr)
      return nullptr;
    return meaning == nullptr || meaning->text.contains('*') ? nullptr : meaning;
  }

  // Notes what record_conventions.h needs, and applies a time that stands for "never".
  void NoteConventions(Event& event) {
    record_.has_nonzero_result = IsSet(result_) || is_found_;
    record_.has_zero_result = !record_.has_nonzero_result && !(IsNull(result_) && found_ == nullptr);
    record_.has_output_object = result_ != nullptr && !result_->column->is_flat;
    const bool says_ok = ending_.word == OutcomeWord::kOk && ending_.field->role != Role::kPhase;
    record_.is_blank =
        event.type == Event::Type::kOk && !says_ok && !is_absent_ && record_.true_flags == 0 && !IsSet(result_);
    if (record_.is_blank &&
        ((IsInfiniteTime(record_.end) && !IsInfiniteTime(record_.begin)) || record_.end == context_.never)) {
      event.type = Event::Type::kInfo;
      record_.is_blank = false;
      Report("empty output of an operation that returns at the greatest time, whose outcome is unknown");
    }
    const bool returns_nothing = kind_ == K::kWrite || kind_ == K::kAppend || kind_ == K::kEnqueue ||
                                 kind_ == K::kAcquire || kind_ == K::kRelease;
    const bool returns_one = (Is(result_, Kind::kInteger) || Is(result_, Kind::kBoolean)) &&
                             data_[result_->value].integer == 1 && result_ != argument_;
    record_.is_acknowledged = event.type == Event::Type::kOk && (says_ok || (returns_nothing && returns_one));
    record_.is_silent = record_.is_blank && record_.false_flags == 0;
    if (record_.is_silent && context_.silence_is_unknown) event.type = Event::Type::kInfo;
  }

  void ApplyFlags(Event& event) {
    NoteConventions(event);
    if (event.type != Event::Type::kOk) return;
    int is_false =
        record_.false_flags | (HasFoundFlag() && IsSet(result_) ? 0 : context_.false_if_missing & ~record_.true_flags);
    if (found_ != nullptr && !IsConditional() && !context_.ok_is_general) is_false &= ~kOkFlag;
    const bool is_not_ok = (record_.false_flags & is_false & kOkFlag) != 0;
    const FieldMap::Meaning* entry = is_not_ok ? MeaningOfFalse() : nullptr;
    const std::string_view meaning = entry == nullptr ? std::string_view() : entry->name;
    if (is_absent_ || (meaning == "absent" && (HasFoundFlag() || kind_ == K::kDelete))) {
      is_absent_ = true;
    } else if (MayFindNothing() && (is_false & kOkFlag) != 0 && (record_.true_flags & kFoundFlag) == 0) {
      // A false Go-style `ok` flag may mean a failure or an absent key. ReadOptions::missing_result decides which.
      if (IsSet(result_) && meaning.empty()) ReportUnused(Place::kResult, result_);
      if (context_.reads_nil_as_ok || meaning == "unknown" || (entry != nullptr && !entry->field.empty()))
        event.type = Event::Type::kInfo;
      result_ = nullptr;
    } else if ((is_false & kFoundFlag) != 0) {
      is_absent_ = true;
    } else if (is_false != 0 && !MayFindNothing()) {
      const bool says_ok = ending_.word == OutcomeWord::kOk && ending_.field->role == Role::kOutcome;
      if (is_not_ok && says_ok && kind_ && !IsConditional())
        ReportUnused(Place::kConflict, fields_.Find(Role::kSuccess));
      event.type = meaning == "unknown" ? Event::Type::kInfo : Event::Type::kFail;
      const bool is_general = is_not_ok && kind_ && (!IsConditional() || context_.ok_is_general);
      if (is_general && meaning.empty()) event.vague_failure = "false";
      event.may_be_refused = is_general && context_.has_swapped_flags && meaning != "mismatch";
    }
  }

  // Replaces an operation that had no effect by the one that says the same about the state.
  void Replace(std::string_view function, uint32_t argument) {
    record_.invocation.f = record_.completion.f = function;
    record_.invocation.value = record_.completion.value = argument;
  }

  absl::Status ParseResult(Event& event) {
    event.branch = fields_[Role::kBranch];
    event.guards = event.otherwise = Event::kAbsent;
    if (reads_previous_ && context_.line != 0 && event.type == Event::Type::kFail && !event.may_be_refused) {
      Replace("read", Event::kAbsent);
      event.type = Event::Type::kOk;
      event.vague_failure.clear();
      event.value = fields_[Role::kPrevious];
      if (event.value == Event::kAbsent) {
        event.value = data_.size();
        data_.Add(Kind::kNil, event.offset);
      }
      return absl::OkStatus();
    }
    if (kind_ == K::kAcquire && event.type == Event::Type::kFail)
      Report("refusal of an acquire, which the model allows even if the lock is free");
    const bool is_ok = event.type == Event::Type::kOk;
    // A try-lock may return 0 if it fails, and a lease may have that token.
    if (kind_ == K::kAcquire && is_ok && Is(result_, Kind::kInteger) && !IsSet(result_) &&
        context_.has_nonzero_result && ending_.field == nullptr && record_.true_flags == 0)
      ReportUnused(Place::kCode, result_);
    event.may_be_refused = event.may_be_refused && kind_ == K::kCompareAndSet;
    // Where the file has another way to say that a comparison failed, any other failure is a refusal.
    const bool has_flag = ((record_.true_flags | record_.false_flags) & kSwappedFlag) != 0;
    if (event.may_be_refused && event.value != Event::kAbsent && context_.line != 0 && !options_.independent &&
        (options_.map.HasOutcome("mismatch") || ending_.refusal != nullptr ||
         (context_.has_swapped_flags && !has_flag)) &&
        data_[event.value].integer == 2) {
      Replace("write", data_[event.value + 1].next);
      event.may_be_refused = false;
    }
    if (!has_ended_ && context_.clocks.has_ends && MayFindNothing() && IsSet(result_))
      ReportUnused(Place::kResult, result_);
    // The models cannot tell a key that holds nil from one that is absent.
    if (MayFindNothing() && is_ok && is_found_ && (is_absent_ || Is(result_, Kind::kNil)))
      ReportUnused(Place::kResult, found_);
    if (is_absent_ && is_ok) {
      if (IsSet(result_)) ReportUnused(Place::kConflict, result_);
      if (kind_ == K::kDelete && context_.line != 0) Replace("read", Event::kAbsent);
      event.value = data_.size();
      data_.Add(Kind::kNil, event.offset);
      return absl::OkStatus();
    }
    if (IsCustom() && !HasFoundFlag() && is_found_) ReportUnused(Place::kResult, found_);
    if (!has_result_ && kind_ != K::kAcquire && kind_ != K::kTransaction) return AccountForResult(event);
    event.value = ValueOf(result_);
    event.value_is_record = result_ != nullptr && result_->is_object;
    record_.reads_nil_as_ok = MayFindNothing() && Is(result_, Kind::kNil) && (record_.true_flags & kOkFlag) != 0;
    return absl::OkStatus();
  }

  // Returns true if the result of a cas may say whether it succeeded. A status or a flag that all functions have may
  // say only that a response came.
  bool MayTellOutcome(bool repeats_argument) const {
    const int flags = record_.true_flags | record_.false_flags | context_.false_if_missing;
    if (IsNull(result_) || ValueOf(result_) == ValueOf(argument_)) return false;
    if (Is(result_, Kind::kInteger) && ending_.field == nullptr && flags == 0) return true;
    const bool is_told = record_.completion.type != Event::Type::kOk || options_.map.HasOutcome("mismatch") ||
                         (flags & kSwappedFlag) != 0 ||
                         ((record_.true_flags & kOkFlag) != 0 && !context_.ok_is_general);
    return !is_told && IsSet(result_) && !repeats_argument;
  }

  // Reports what a function returned although the model gives it no result.
  absl::Status AccountForResult(const Event& event) const {
    if (event.type == Event::Type::kInfo || (event.type == Event::Type::kFail && !IsConditional()))
      return absl::OkStatus();
    if (context_.has_unused_result && !Is(result_, Kind::kBoolean)) return absl::OkStatus();
    const bool repeats = AreEqual(data_, ValueOf(result_), event.value) ||
                         (IsSet(result_) && AreSame(result_, argument_) && kind_ == K::kCompareAndSet);
    if (kind_ == K::kCompareAndSet && MayTellOutcome(repeats)) ReportUnused(Place::kCode, result_);
    // For these functions, even a zero, a flag or the argument can describe the state. For others it acknowledges.
    const bool is_telling = kind_ == K::kDelete || kind_ == K::kDeleteRange || kind_ == K::kAdd;
    if (!is_telling && Is(result_, Kind::kBoolean) && !IsSet(result_) && !repeats && !result_->is_waived)
      return source_.ErrorAt(data_[result_->value].offset,
                             "this result may mean a failure; write \"ok\": false for one");
    const bool is_number = Is(result_, Kind::kInteger) || Is(result_, Kind::kBoolean);
    const bool is_news = IsSet(result_) && !Is(result_, Kind::kBoolean) && !repeats;
    const bool is_argument = ValueOf(result_) == ValueOf(argument_) && event.value != Event::kAbsent;
    for (const Field* field : {!is_argument && (is_news || (is_telling && is_number)) ? result_ : nullptr,
                               is_telling || is_found_ ? found_ : nullptr}) {
      if (IsNull(field)) continue;
      Report("result of " + std::string(Name(*kind_)));
      ReportUnused(Place::kResult, field);
    }
    return absl::OkStatus();
  }

  const Source& source_;
  const ReadOptions& options_;
  Data& data_;
  const Fields& fields_;
  EventTaker* const reporter_;
  const RecordContext& context_;
  IntervalRecord& record_;
  const std::optional<K> kind_;  // This is nullopt for a declared model.
  const Field *argument_ = nullptr, *result_ = nullptr, *found_ = nullptr;
  Ending ending_;
  bool has_result_ = false;  // If true, the record's function returns a value.
  bool has_ended_ = true;
  bool is_absent_ = false;       // If true, the record says that the key does not exist.
  bool is_found_ = false;        // If true, a flag says that it does.
  bool reads_previous_ = false;  // If true, the record is a cas that has found another value, and returned it.
};

}  // namespace

absl::Status ParseIntervalRecord(const Source& source, const ReadOptions& options, Data& data, const Fields& fields,
                                 EventTaker* reporter, IntervalRecord* record, const RecordContext& context) {
  return RecordParser(source, options, data, fields, reporter, context, *record).Parse();
}

}  // namespace lockstep::linearizability::format
