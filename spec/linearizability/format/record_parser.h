// RecordParser implements interval_record.h. interval_record.cc finds a record's parts and parses its input,
// record_times.cc parses its times, and record_outcome.cc its outcome and its result.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_PARSER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_PARSER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {

// Returns true for the greatest values of the usual number types, which stand for an operation that never returned.
bool IsInfiniteTime(long double time);

class RecordParser {
 public:
  RecordParser(const Source& source, const ReadOptions& options, Data& data, EventTaker* reporter,
               const RecordContext& context);
  absl::Status Parse(IntervalRecord* record);
  RecordParts Parts();
  absl::Status WithHint(const absl::Status& error) const;

 private:
  using K = OperationKind;
  using Kind = Datum::Kind;
  using Place = UnusedField::Place;
  static constexpr uint32_t kAbsent = Event::kAbsent;
  static inline const Names kOkNames = {"ok", "success", "succeeded"};
  static inline const Names kSwappedNames = {"swapped", "casok"};
  static inline const Names kFoundNames = {"exists", "found", "present"};
  static inline const Names kErrorNames = {"error", "err"};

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
  bool NamesRequest(Names inputs) const;

  // Returns *part, the input or the output, if it is a bare value. If --map named that value, sets *part to the object
  // around it, or else to the object with one of `names`, so that the other fields there keep their roles.
  uint32_t Unwrap(std::string_view role, Names names, uint32_t* part);

  // Returns `object`, or the record if that is flat, if a user-defined model selects fields from it. Takes those
  // fields, unless they also give the key or the outcome.
  uint32_t TakeForModel(uint32_t object, bool is_output);

  // Gives a user-defined model `object` as the event's value if no known field holds that, but others may.
  void OfferToModel(uint32_t object, uint32_t* value, Event* event) const;
  absl::Status ParseInput(Event* event);

  // Builds the pair [old new] of a compare-and-set whose two values are separate fields.
  void ParseExchange(Event* event);
  absl::Status ParseClient(Event* event);
  absl::Status ParseTimes(IntervalRecord* record);
  absl::Status ParseDuration(IntervalRecord* record) const;
  void Apply(OutcomeWord word, uint32_t field, Event* event);

  std::string_view MeaningOfFalse() const { return options_.map.OutcomeOf({.kind = Kind::kBoolean, .text = "false"}); }
  OutcomeWord WordOf(uint32_t field) const { return StatusWord(options_.map.OutcomeOf(data_[field])); }

  void ApplyReasons(Event* event);

  // Returns true if a result such as "ok" is no value. Reports the result if that cannot be told.
  bool ResultIsStatus() const;
  absl::Status ParseOutcome(Event* event);
  absl::Status ParseFlags(IntervalRecord* record);
  absl::Status ParseResult(IntervalRecord* record);

  // Reports what a function returned although the model gives it no result.
  absl::Status AccountForResult(const Event& event) const;
  void AccountForRest(IntervalRecord& record) const;

  void ListRoles(IntervalRecord* record) const;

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
  bool says_ok_ = false;      // If true, the record's status or error says that the operation succeeded.
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_PARSER_H_
