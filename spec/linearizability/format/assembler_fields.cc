// This part of Assembler accounts for the fields and values of an event that the history leaves out.

#include <algorithm>
#include <bit>
#include <string>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/assembler.h"
#include "spec/linearizability/format/outcome_roles.h"

namespace lockstep::linearizability::format {

void Assembler::Unused(const UnusedField& field, uint32_t line) {
  if (!IsIgnoredField(options_, field.function, field.name)) unused_.Add(field, line);
}

void Assembler::UnusedValue(const Event& event, UnusedField::Place place) {
  Ignore("value of " + std::string(event.f));
  Unused({place, event.f, "value"}, LineOf(event));
}

void Assembler::MatchPaths(const Data& data) {
  if (unmatched_paths_.empty() || data.size() == 0) return;
  Fields fields(data, 0, options_.map, options_.ignored_fields);
  std::erase_if(unmatched_paths_, [&](const auto& path) {
    // ReadJsonRecords checks the path of the records.
    if (path.first == "records")
      return format_ == Format::kIntervals || format_ == Format::kNdjson || format_ == Format::kJson;
    if (path.first == "time" && !options_.map.pair.empty()) return true;  // RecordList checks this one.
    if (format_ == Format::kIntervals ? path.first == "time"
                                      : IsOneOf(path.first, {"old", "new", "found", "swapped", "duration"}))
      return false;
    return fields.Take(path.first, {}, {}) != Event::kAbsent;
  });
}

void Assembler::AddUsedFields(HistoryFile* file) const {
  for (const auto& [role, paths] : used_fields_) {
    for (const std::string& path : paths) {
      const auto has_other_role = [&, &own = role](const auto& other) {
        const bool are_values = IsOneOf(own, {"input", "output"}) && IsOneOf(other.first, {"input", "output"});
        return other.first != own && other.second.contains(path) && !(are_values && format_ != Format::kIntervals);
      };
      const bool is_remark = role.empty() || paths.size() > 1 || std::ranges::any_of(used_fields_, has_other_role);
      if (!path.empty())
        file->table.push_back({role, role.empty() ? path + " has its usual meaning" : path, {}, is_remark});
    }
  }
}

void Assembler::FinishFields(HistoryFile* file) {
  file->caveats = unused_.Caveats();
  AddUsedFields(file);
  field_roles_.Finish(file);
  outcome_roles_.Finish(file);
  if (std::popcount(time_forms_) > 1) {
    file->caveats.push_back({"the file mixes numbers, times with a zone or times without one; write all times alike"});
  }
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
  cell_texts_.Finish(file);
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

bool Assembler::ApplyReasons(const Data& data, Event* event) {
  using Type = Event::Type;
  const std::optional<OperationKind> kind = KindOf(event->f);
  const bool reads = kind == OperationKind::kRead || kind == OperationKind::kDequeue;
  const Type stated = event->type;
  if (stated == Type::kFail && reads && !IsNil(data, event->value) &&
      (data[event->value].kind == Datum::Kind::kKeyword || StatusWord(data[event->value].text) == OutcomeWord::kAbsent))
    event->reasons.push_back({event->value});
  // In NDJSON, a failed cas found another value by default, which an error need not mean.
  const bool may_be_fact = kind == OperationKind::kCompareAndSet && format_ == Format::kNdjson && !has_header_ &&
                           !options_.failed_cas && options_.functions == nullptr;
  const bool has_result =
      reads && !options_.independent && !IsNil(data, event->value) && !IsZeroValue(data, event->value);
  DropEmptyReasons(data, options_, event);
  bool finds_nothing = false, is_settled = stated == Type::kInfo;
  for (Event::Reason& reason : event->reasons) {
    OutcomeRole role = RoleOfOutcome(data, reason.field, reason.is_status, *event, options_.map);
    if (reason.is_status && !role.is_mapped && data[reason.field].kind == Datum::Kind::kBoolean) {
      role.word = data[reason.field].integer != 0 ? OutcomeWord::kOk : OutcomeWord::kFail;
      event->fails_by_flag = role.word == OutcomeWord::kFail && stated == Type::kOk && kind && !reads &&
                             kind != OperationKind::kCompareAndSet && kind != OperationKind::kAcquire;
    }
    const bool is_binding = event->type == Type::kOk || role.is_mapped || reason.is_status;
    if (role.word == OutcomeWord::kAbsent && reads) {
      // Jepsen's `fail` and `info` say that a read has no result, which only the user can overrule.
      result_missing_ = result_missing_ || (!is_binding && options_.functions == nullptr);
      finds_nothing = is_binding || options_.missing_result == MissingResult::kNull;
      if (finds_nothing && has_result && stated == Type::kOk) UnusedValue(*event, UnusedField::Place::kConflict);
      is_settled = true;
    } else if (role.word == OutcomeWord::kFail ||
               (role.word == OutcomeWord::kAbsent && kind == OperationKind::kCompareAndSet)) {
      if (event->type == Type::kOk) event->type = Type::kFail;
      if (stated == Type::kOk || role.is_mapped) event->has_error = kind != OperationKind::kCompareAndSet;
    } else if (role.word == OutcomeWord::kError && &reason != &event->reasons.back()) {
      continue;  // The error says what went wrong.
    } else if (role.word != OutcomeWord::kOk && !finds_nothing) {
      if (role.word == OutcomeWord::kAbsent && event->type == Type::kOk)
        Unused({UnusedField::Place::kResult, event->f, data[reason.field - 1].text}, LineOf(*event));
      if (event->type == Type::kOk || may_be_fact || (is_binding && role.word == OutcomeWord::kUnknown))
        event->type = Type::kInfo;
      reason.decides = !is_settled && (reads || event->type == Type::kInfo);
      is_settled = is_settled || role.word == OutcomeWord::kUnknown;
    }
  }
  if (finds_nothing) event->type = Type::kOk;
  // A named process may go on after an unknown outcome.
  if (event->type == Type::kInfo && stated != Type::kInfo && event->process_name.empty())
    builder_.NameProcess(event->process, ProcessName(*event));
  finds_nothing_ = finds_nothing_ || finds_nothing;
  return finds_nothing;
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
  Unused({UnusedField::Place::kArgument, event.f, "value"}, LineOf(event));
}

void Assembler::AccountForFields(const Data& data, const Event& event) {
  constexpr size_t kPathsMax = 64;
  for (const auto& [role, value] : event.roles) {
    std::set<std::string>& paths = used_fields_[std::string(role)];
    if (paths.size() < kPathsMax) paths.insert(ParentPath(data, value - 1) + Spelling(data[value - 1]));
    // --map would take an object for a container of further fields.
    if (event.is_record && !role.empty() && data[value].kind == Datum::Kind::kMap) paths.insert("");
  }
  const std::optional<OperationKind> kind = KindOf(event.f);
  const bool invokes = event.type == Event::Type::kInvoke;
  const bool has_key = invokes && (options_.independent || !IsNil(data, event.key) || HasSteps(data, event) ||
                                   kind == OperationKind::kRange || kind == OperationKind::kDeleteRange);
  field_roles_.Add(data, event, has_key, LineOf(event));
  if (!invokes) outcome_roles_.Add(data, event, LineOf(event));
  if (event.is_record) return;
  for (const uint32_t field : event.unknown_fields) Ignore("field " + Quoted(data[field].text));
}

}  // namespace lockstep::linearizability::format
