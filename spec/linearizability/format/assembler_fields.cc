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
    // ReadJsonRecords checks the path of the records.
    if (path.first == "records")
      return format_ == Format::kIntervals || format_ == Format::kNdjson || format_ == Format::kJson;
    if (format_ != Format::kIntervals && IsOneOf(path.first, {"old", "found"})) return false;
    return fields.Take(path.first, {}, {}) != Event::kAbsent;
  });
}

void Assembler::FinishFields(HistoryFile* file) {
  file->caveats = unused_.Caveats(file->history.size());
  possible_keys_.Finish(file);
  for (const auto& [role, path] : unmatched_paths_) {
    if (IsIgnoredField(options_, "", path)) continue;
    const std::string option = "--ignore-field=" + path;
    file->caveats.push_back(
        {absl::StrCat("--map ", role, "=", path, " applies to nothing in this file; correct it, or pass ", option),
         option});
  }
  const bool has_named_keys = !reader_.key_types().first.empty() && file->history.key_count() > 1;
  // Lockstep's own files, which have a header, omit a key whose name is empty.
  if (keyless_line_ != 0 && has_named_keys && !options_.missing_key && !has_header_) {
    file->caveats.push_back(
        {absl::StrCat("line ", keyless_line_, ": this operation has no key, unlike others; add it, or pass ",
                      kMissingKeyOption),
         kMissingKeyOption});
  }
  const bool is_own_format = format_ == Format::kNdjson || format_ == Format::kProtobuf;
  if (writes_pairs_ == true && !is_own_format && !options_.independent && file->history.key_count() == 1) {
    file->assumed.emplace_back("a written pair is one value (for [key value], pass --independent)");
  }
  const auto doubt_types = [&](std::optional<bool> ReadOptions::*differ, const std::string& option, const char* words) {
    if ((options_.*differ).has_value()) return;
    file->doubts.push_back({words, option + "=merged", "if they differ", option + "=distinct", options_});
    file->doubts.back().other.*differ = true;
  };
  if (reader_.key_types().are_mixed) {
    doubt_types(&ReadOptions::key_types_differ, "--key-types", "if keys such as 1 and \"1\" are the same key");
  }
  if (reader_.value_types().are_mixed) {
    doubt_types(&ReadOptions::value_types_differ, "--value-types",
                "if values that differ only in type or tag are equal");
  }
}

Key Assembler::MissingKey(const Event& event) {
  if (keyless_line_ == 0) keyless_line_ = LineOf(event);
  return options_.missing_key ? builder_.InternKey(*options_.missing_key) : reader_.SoleKey();
}

bool Assembler::FailedToFind(const Data& data, const Event& event) const {
  if (event.type != Event::Type::kFail) return false;
  for (const uint32_t field : {event.error, event.value}) {
    for (uint32_t part = field; field != Event::kAbsent && part < data[field].next; ++part) {
      const std::string words = Normalized(options_.map.OutcomeOf(data[part]));
      if (ErrorWord(words) == OutcomeWord::kAbsent || words.ends_with("empty") ||
          IsOneOf(words, {"emptyqueue", "exhausted"}))
        return true;
    }
  }
  return false;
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
  if (event.unknown_fields.empty() && event.bookkeeping_fields.empty()) return absl::OkStatus();
  const bool has_key = options_.independent || !IsNil(data, event.key) || HasSteps(data, event) ||
                       KindOf(event.f) == OperationKind::kRange || KindOf(event.f) == OperationKind::kDeleteRange;
  if (event.type == Event::Type::kInvoke && !has_key) {
    for (const uint32_t field : event.bookkeeping_fields) possible_keys_.Add(data, field, event.f);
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
    Unused({event.type == Event::Type::kOk ? Place::kResponse : Place::kRequest, event.f, name, content, has_key},
           LineOf(event));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
