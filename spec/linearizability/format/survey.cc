#include "spec/linearizability/format/survey.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/layout.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/record_list.h"
#include "spec/linearizability/format/record_times.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

// Returns a value much as JSON spells it, but shortened.
std::string ExampleOf(const Data& data, uint32_t index) {
  constexpr size_t kBytesMax = 50;
  const Datum& datum = data[index];
  if (datum.kind == Datum::Kind::kNil) return "null";
  if (datum.kind == Datum::Kind::kText || datum.kind == Datum::Kind::kKeyword) return Quoted(datum.text);
  if (datum.kind < Datum::Kind::kVector) return Spelling(datum);
  const bool is_object = datum.kind == Datum::Kind::kMap;
  std::string text;
  int position = 0;
  for (uint32_t child = index + 1; child < datum.next; child = data[child].next, ++position) {
    text += position == 0 ? "" : is_object && position % 2 == 1 ? ": " : ", ";
    if (text.size() > kBytesMax) {
      text += "...";
      break;
    }
    text += ExampleOf(data, child);
  }
  return is_object ? "{" + text + "}" : "[" + text + "]";
}

bool HasDigit(std::string_view text) { return text.find_first_of("0123456789") != std::string_view::npos; }

class Surveyor {
 public:
  Surveyor(const Source& source, const ReadOptions& options)
      : options_(options), finder_(options, LayoutOf(source, options)), pairing_(finder_), lines_(source.text()) {
    survey_.layout = finder_.layout();
  }

  absl::Status Add(const Source& source, Data& data) {
    if (data[0].kind != Datum::Kind::kMap) return source.Expected(data[0].offset, "an object {...}");
    if (survey_.layout == Layout::kEvents && FieldOf(data, 0, "lockstep") != Event::kAbsent) return absl::OkStatus();
    const auto [fields, calls, returns, call] = pairing_.Add(data);
    // Jepsen's `info` without a call is an annotation.
    const bool is_note = survey_.layout == Layout::kEvents && returns && !call &&
                         fields.Find(Role::kPhase) != nullptr && data[fields[Role::kPhase]].text == "info" &&
                         !KindOf(fields.function);
    if ((!calls && !returns) || is_note) return absl::OkStatus();
    line_ = lines_.LineOf(data[0].offset);
    has_objects_ = true;
    has_function_ = has_function_ || !fields.spelled_function.empty();
    clocks_.Add(fields, options_.map);
    for (const Field& field : fields.all) {
      NoteField(fields, field, returns);
      if (absl::Status status = CompareWithEarlier(source, fields, field); !status.ok()) return status;
    }
    if (returns) NoteEnding(fields);
    // A field that is only named like the number of a request is something else if two calls share it.
    const Field* link = calls ? fields.Find(Role::kPair) : nullptr;
    if (link != nullptr && !link->is_mapped && survey_.layout == Layout::kPairs &&
        !links_.insert(fields.Joined(Role::kPair)).second)
      EntryOf(*link).is_open = true;
    return absl::OkStatus();
  }

  Survey Finish() && {
    const bool has_durations = Has(Role::kDuration);
    survey_.lacks_function = has_objects_ && !has_function_ && survey_.layout != Layout::kEvents;
    survey_.lacks_start = has_objects_ && survey_.layout == Layout::kRecords && !clocks_.has_starts &&
                          !(clocks_.has_ends && has_durations);
    SettleUnits(survey_.layout == Layout::kRecords && has_durations && clocks_.has_starts != clocks_.has_ends &&
                !options_.map.scale);
    // A null in place of an object leaves the question to that object's fields.
    std::set<std::string> objects;
    for (const Survey::Entry& entry : survey_.entries) {
      for (size_t dot = 0; (dot = entry.path.find('.', dot + 1)) != std::string::npos;)
        objects.insert(entry.path.substr(0, dot));
    }
    std::erase_if(survey_.entries, [&](const Survey::Entry& entry) {
      return entry.roles.empty() && entry.examples.empty() && objects.contains(entry.path);
    });
    for (Survey::Entry& entry : survey_.entries) {
      // If all returns have the same phase, it says only that they are returns.
      const auto returns =
          std::ranges::count_if(entry.values, [&](const auto& value) { return !call_phases_.contains(value.first); });
      if (!entry.roles.contains(Role::kPhase) || survey_.layout == Layout::kEvents || returns != 1 ||
          call_phases_.empty())
        continue;
      for (auto& [text, value] : entry.values) value.is_open = false;
    }
    return std::move(survey_);
  }

 private:
  bool Has(Role role) const {
    return std::ranges::any_of(survey_.entries, [&](const Survey::Entry& entry) { return entry.roles.contains(role); });
  }

  Survey::Entry& EntryOf(const Field& field) {
    const auto [number, is_new] = numbers_.try_emplace(field.column, survey_.entries.size());
    if (is_new) survey_.entries.push_back({field.column->path, field.column->name});
    return survey_.entries[number->second];
  }

  void NoteValue(const Field& field, const std::string& pattern, bool has_meaning, bool is_open) {
    constexpr size_t kValuesMax = 256;
    Survey::Entry& entry = EntryOf(field);
    if (pattern.empty()) return;
    // Words have room of their own, because they may be the outcomes among the results in a field.
    const bool fits = entry.values.size() < (HasDigit(pattern) ? 1 : 2) * kValuesMax || entry.values.contains(pattern);
    entry.has_more_values = entry.has_more_values || !fits;
    if (!fits && !is_open) return;
    Survey::Entry::Value& value = entry.values[fits ? pattern : "*"];
    value.has_meaning = has_meaning && !value.is_open;
    value.is_open = value.is_open || is_open;
  }

  // Whether a message speaks of a timeout depends on the key that it may quote, and so on roles that may still be open.
  bool HasFirmMeaning(const Fields& fields, const Field& field, OutcomeWord word) const {
    if (word != OutcomeWord::kUnknown) return word != OutcomeWord::kOther;
    return StatusWord((*fields.data)[field.value].text) == word ||
           MappedOutcome(fields, field, options_.map) != nullptr;
  }

  void NoteResult(const Fields& fields, const Field& field) {
    using K = OperationKind;
    if (field.is_waived || IsZeroValue(*fields.data, field.value) || IsStatusAsResult(fields, field, options_.map))
      return;
    const Datum& datum = (*fields.data)[field.value];
    const std::optional<K> kind = KindOf(fields.function);
    const bool writes =
        kind == K::kWrite || kind == K::kDelete || kind == K::kAdd || kind == K::kAppend || kind == K::kEnqueue;
    const bool repeats = AreEqual(*fields.data, field.value, fields[Role::kValue]) ||
                         AreEqual(*fields.data, field.value, fields[Role::kInput]);
    if (writes && !(repeats && kind != K::kAdd)) EntryOf(field).writers.emplace(fields.function);
    if (field.role != Role::kOutput || (datum.kind != Datum::Kind::kText && datum.kind != Datum::Kind::kKeyword))
      return;
    // A text that a write returns may say that it failed, and a read's `result` of "timeout" may be no value.
    const bool is_open =
        (writes && !repeats) || (kind && field.column->is_flat && field.column->plain_name == "result" &&
                                 (StatusWord(datum.text) < OutcomeWord::kAbsent || Normalized(datum.text) == "error"));
    if (is_open || !HasDigit(datum.text)) NoteValue(field, PatternOf(fields, field), false, is_open);
  }

  void NoteField(const Fields& fields, const Field& field, bool returns) {
    constexpr size_t kExamplesMax = 3;
    const Datum& datum = (*fields.data)[field.value];
    Survey::Entry& entry = EntryOf(field);
    entry.is_mapped = entry.is_mapped || field.is_mapped;
    if (field.role != Role::kUnknown) entry.roles.insert(field.role);
    entry.is_open = entry.is_open || field.role == Role::kUnknown;
    if (datum.kind == Datum::Kind::kNil || field.is_object) return;
    entry.has_numbers |= datum.kind == Datum::Kind::kInteger || datum.kind == Datum::Kind::kNumber;
    entry.has_flags |= datum.kind == Datum::Kind::kBoolean;
    if (entry.examples.size() < kExamplesMax) {
      std::string example = ExampleOf(*fields.data, field.value);
      if (!std::ranges::contains(entry.examples, example)) entry.examples.push_back(std::move(example));
    }
    if (returns && (field.role == Role::kOutput || field.role == Role::kFound)) NoteResult(fields, field);
    if (IsWordForEnd(fields, field)) {
      const bool has_meaning = MeansNoResponse(fields, field, options_.map);
      NoteValue(field, PatternOf(fields, field), has_meaning, !has_meaning);
    } else if (field.role <= Role::kDuration && !Spelling(datum).empty()) {
      const double unit = UnitOf(fields, field, options_.map);
      entry.units.insert(unit);
      if (field.role != Role::kDuration && unit != 0) units_.try_emplace(unit, entry.path);
      entry.needs_unit = MappedUnit(*field.column, options_.map) == 0 && (unit != 1 || entry.has_numbers);
    } else if (field.role == Role::kOp) {
      const bool is_known = KindOf(fields.function) || fields.function == "drain" ||
                            (options_.functions != nullptr && !fields.function.empty());
      NoteValue(field, fields.spelled_function, is_known, !is_known);
    } else if (field.role == Role::kPhase ||
               (returns && (field.role == Role::kOutcome || field.role == Role::kError))) {
      const OutcomeWord word = WordOf(fields, field, options_.map);
      const std::string pattern = PatternOf(fields, field);
      if (word == OutcomeWord::kInvoke) call_phases_.insert(pattern);
      NoteValue(field, pattern, HasFirmMeaning(fields, field, word),
                field.role == Role::kPhase && word == OutcomeWord::kOther);
    } else if (field.role == Role::kUnknown && datum.kind < Datum::Kind::kVector &&
               (!entry.has_more_values || !HasDigit(Spelling(datum)))) {
      // A word for a failure has no meaning as an error.
      const OutcomeWord word = WordOf(fields, field, options_.map);
      NoteValue(field, PatternOf(fields, field),
                KindOf(datum.text) || (HasFirmMeaning(fields, field, word) && word != OutcomeWord::kFail), false);
    }
  }

  void Contradict(const Fields& fields, const Field& a, const Field& b, const std::string& advice) {
    if (!contradicting_.emplace(a.column, b.column).second) return;
    const auto shown = [&](const Field& field) {
      return Quoted(field.column->path) + ": " + ExampleOf(*fields.data, field.value);
    };
    survey_.contradictions.push_back(
        absl::StrCat("line ", line_, " has ", shown(a), " beside ", shown(b), "; ", advice));
  }

  absl::Status CompareWithEarlier(const Source& source, const Fields& fields, const Field& field) {
    const Data& data = *fields.data;
    for (const Field* other = fields.all.data(); other != &field; ++other) {
      if (other->value == field.value || other->is_object || field.is_object) continue;
      if (other->column == field.column)
        return source.ErrorAt(data[field.value].offset, "this object has two fields named " + field.column->name);
      const bool is_single = field.role < Role::kKey || (field.role == Role::kKey && !field.is_mapped);
      const auto counts = [&](const Field& one) {
        return !IsZeroValue(data, one.value) && !one.is_waived &&
               !(one.role == Role::kOutput && IsStatusAsResult(fields, one, options_.map));
      };
      if (other->role == field.role && is_single && !AreEqual(data, other->value, field.value) && counts(field) &&
          counts(*other))
        Contradict(fields, *other, field, absl::StrCat("only one can have the role ", std::string(Name(field.role))));
    }
    return absl::OkStatus();
  }

  void NoteEnding(const Fields& fields) {
    const Ending ending = EndingOf(fields, survey_.layout, options_.map);
    for (const Field* field : ending.unknown) NoteValue(*field, PatternOf(fields, *field), false, true);
    if (ending.success == nullptr) return;
    const bool is_error = ending.against->role == Role::kError;
    Contradict(fields, *ending.success, *ending.against,
               absl::StrCat("if the first decides, add ignore=", ending.against->column->path,
                            is_error ? " or give that error the meaning ok" : "", "; if the second does, ",
                            ending.success->role == Role::kSuccess ? "add ignore=" + ending.success->column->path
                                                                   : "give the first value the meaning return"));
  }

  // A unit is needed to add a duration to a time, and must be confirmed if times have different ones.
  void SettleUnits(bool adds_durations) {
    bool is_open = false;
    for (Survey::Entry& entry : survey_.entries) {
      const bool is_duration = entry.roles.contains(Role::kDuration);
      entry.needs_unit =
          entry.needs_unit && ((adds_durations && entry.units.contains(0)) || (units_.size() > 1 && !is_duration));
      is_open = is_open || entry.needs_unit;
    }
    if (!is_open || units_.size() < 2) return;
    survey_.contradictions.push_back(
        absl::StrCat("the times ", Quoted(units_.begin()->second), " and ", Quoted(units_.rbegin()->second),
                     " have different units; if they come from one clock, confirm each unit"));
  }

  const ReadOptions& options_;
  FieldFinder finder_;
  Pairing pairing_;
  LineCounter lines_;
  uint32_t line_ = 0;
  Survey survey_;
  absl::flat_hash_map<const Column*, size_t> numbers_;
  std::set<std::pair<const Column*, const Column*>> contradicting_;
  std::set<std::string> call_phases_;
  absl::flat_hash_set<std::string> links_;
  std::map<double, std::string> units_;  // This maps each unit of a time to the first path that has it.
  Clocks clocks_;
  bool has_objects_ = false, has_function_ = false;
};

}  // namespace

absl::StatusOr<Survey> SurveyFile(const Source& source, const ReadOptions& options) {
  Surveyor surveyor(source, options);
  EventTaker none;
  for (const Source& part : source.Parts()) {
    const absl::Status status =
        ReadObjects(part, SyntaxOf(part), options, none, [&](Data& data) { return surveyor.Add(part, data); });
    if (!status.ok()) return status;
  }
  return std::move(surveyor).Finish();
}

absl::Status RefuseUnknowns(const Source& source, const ReadOptions& options) {
  const absl::StatusOr<Survey> survey = SurveyFile(source, options);
  if (!survey.ok()) return survey.status();
  const std::string questions = OpenQuestions(*survey);
  return questions.empty() ? absl::OkStatus() : absl::UnknownError(questions + "\n" + WriteMap(*survey, options));
}

}  // namespace lockstep::linearizability::format
