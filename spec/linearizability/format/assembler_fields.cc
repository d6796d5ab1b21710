// This part of Assembler accounts for the fields and values of an event that the history leaves out.

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/assembler.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/outcome_words.h"

namespace lockstep::linearizability::format {

void Assembler::Unused(const UnusedField& field, uint32_t line) {
  if (!IsIgnoredField(options_, field.function, field.name)) unused_.Add(field, line);
}

void Assembler::UnusedValue(const Data& data, const Event& event, UnusedField::Place place, uint32_t value) {
  Ignore("value of " + std::string(event.f));
  Unused({place, event.f, "value", data[value]}, LineOf(event));
}

void Assembler::MatchPaths(const Data& data) {
  if (unmatched_paths_.empty() || data.size() == 0) return;
  Fields fields(data, 0, options_.map, options_.ignored_fields);
  std::erase_if(unmatched_paths_, [&](const auto& path) {
    return path.first == "records" || fields.Take(path.first, {}, {}) != Event::kAbsent;
  });
}

void Assembler::AccountForReadArgument(const Data& data, const Event& event) {
  if (options_.independent || !IsNil(data, event.key) || KindOf(event.f) != OperationKind::kRead) return;
  if (event.type == Event::Type::kInvoke) {
    if (IsNil(data, event.value) || data[event.value].kind >= Datum::Kind::kVector || IsZeroValue(data, event.value))
      return;
    read_arguments_[event.process] = reader_.ToValue(data, event.value);
    return;
  }
  const auto argument = read_arguments_.extract(event.process);
  if (argument.empty() || event.type != Event::Type::kOk || event.value == Event::kAbsent) return;
  if (argument.mapped() == reader_.ToValue(data, event.value)) return;
  Ignore("argument of " + std::string(event.f));
  Unused({UnusedField::Place::kArgument, event.f, "value", data[event.value]}, LineOf(event));
}

absl::Status Assembler::AccountForFields(const Data& data, const Event& event, bool lacks_result) {
  using Place = UnusedField::Place;
  if (event.error != Event::kAbsent && !IsZeroValue(data, event.error) && event.type == Event::Type::kOk) {
    const OutcomeWord word = ErrorWord(options_.map.OutcomeOf(data[event.error]));
    const bool read_nil =
        word == OutcomeWord::kAbsent && KindOf(event.f) == OperationKind::kRead && IsNil(data, event.value);
    if (word != OutcomeWord::kOk && !read_nil) {
      Unused({Place::kResponse, event.f, data[event.error - 1].text, data[event.error]}, LineOf(event));
    }
  }
  for (const uint32_t field : event.unknown_fields) {
    const std::string_view name = data[field].text;
    // Beside a value of nil, or if it says false, a field with such a name is more likely the result than the value is.
    constexpr std::string_view kResultNames[] = {"result", "output", "response", "return",
                                                 "ret",    "val",    "ok",       "success"};
    const Datum& content = data[data[field].next];
    const bool overrules_value =
        event.type == Event::Type::kOk &&
        std::ranges::find(kResultNames, InSmallLetters(name)) != std::end(kResultNames) &&
        (content.kind == Datum::Kind::kBoolean ? content.integer == 0 : IsNil(data, event.value));
    if (((lacks_result && !IsBookkeeping(name)) || overrules_value) && !IsIgnoredField(options_, event.f, name)) {
      return source_.ErrorAt(
          data[field].offset,
          absl::StrCat("unknown field ", Quoted(name), ", which may be the result of this ", std::string(event.f),
                       "; a result belongs in \"value\" and a failure in \"type\", or else pass ",
                       "--ignore-field=", std::string(name)));
    }
    Ignore("field " + Quoted(name));
    if (event.type != Event::Type::kInvoke && event.type != Event::Type::kOk) continue;
    const bool has_key = options_.independent || !IsNil(data, event.key) || HasSteps(data, event);
    Unused({event.type == Event::Type::kOk ? Place::kResponse : Place::kRequest, event.f, name, content, has_key},
           LineOf(event));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
