// This part of Assembler accounts for the fields and values of an event that the history leaves out.

#include <algorithm>
#include <bit>
#include <string>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/assembler.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {

void Assembler::Unused(const UnusedField& field, uint32_t line) {
  if (!IsIgnoredField(options_, field.function, field.name)) unused_.Add(field, line);
}

void Assembler::UnusedValue(const Event& event, UnusedField::Place place) {
  Ignore("value of " + std::string(event.f));
  Unused({place, event.f, "value"}, LineOf(event));
}

void Assembler::FinishFields(HistoryFile* file) {
  file->caveats = unused_.Caveats();
  DoubtFailures(file);
  if (std::popcount(time_forms_) > 1) {
    file->caveats.push_back({"the file mixes numbers, times with a zone or times without one; write all times alike"});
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

bool Assembler::ApplyAbsence(const Data& data, Event* event) {
  using Type = Event::Type;
  const std::optional<OperationKind> kind = KindOf(event->f);
  const bool reads = kind == OperationKind::kRead || kind == OperationKind::kDequeue;
  // A named process may go on after an unknown outcome.
  if (event->is_refined && event->process_name.empty()) builder_.NameProcess(event->process, ProcessName(*event));
  bool finds_nothing = reads && !event->absent_by.empty();
  const bool has_value = !IsNil(data, event->value);
  if (finds_nothing) {
    if (event->type == Type::kOk && has_value && !options_.independent && !IsZeroValue(data, event->value))
      UnusedValue(*event, UnusedField::Place::kConflict);
  } else if (reads && (event->hints_absent || (event->type == Type::kFail && has_value &&
                                               StatusWord(data[event->value].text) == OutcomeWord::kAbsent))) {
    // Jepsen's `fail` and `info` say that a read has no result, which only the user can overrule.
    result_missing_ = result_missing_ || options_.functions == nullptr;
    finds_nothing = options_.missing_result == MissingResult::kNull;
  } else if (!event->absent_by.empty() && event->type == Type::kOk) {
    event->type = kind == OperationKind::kDelete ? Type::kOk : Type::kFail;
    if (kind != OperationKind::kCompareAndSet)
      Unused({UnusedField::Place::kResult, event->f, event->absent_by}, LineOf(*event));
  }
  if (finds_nothing) event->type = Type::kOk;
  finds_nothing_ = finds_nothing_ || finds_nothing;
  return finds_nothing;
}

void Assembler::NoteFailure(const Event& event) {
  has_unknown_outcomes_ = has_unknown_outcomes_ || event.type == Event::Type::kInfo;
  if (event.type != Event::Type::kFail) return;
  if (!event.vague_failure.empty()) vague_failures_.try_emplace(event.vague_failure, LineOf(event));
  if (event.may_be_refused && refusable_line_ == 0) refusable_line_ = LineOf(event);
}

void Assembler::DoubtFailures(HistoryFile* file) const {
  for (const auto& [word, line] : vague_failures_) {
    // A flag cannot tell a timeout from a refusal, and a program that never reports an unknown outcome may not either.
    if (has_unknown_outcomes_ && StatusWord(word) == OutcomeWord::kFail) continue;
    file->doubts.push_back({absl::StrCat("if the outcome ", Quoted(word), " (line ", line, ") is a failure"),
                            MapOption("fail=" + word), "if it is a timeout", MapOption("unknown=" + word), options_,
                            Reading::Overturns::kViolation});
    file->doubts.back().other.map.outcomes.push_back({"unknown", word});
  }
  if (refusable_line_ == 0 || options_.failed_cas || has_header_ || options_.functions != nullptr ||
      file->semantics.failed_cas != Semantics::FailedCompareAndSet::kFact)
    return;
  file->doubts.push_back(
      {absl::StrCat("if the failed compare-and-set (line ", refusable_line_, ") found another value"),
       "--failed-cas=fact", "if it was refused", "--failed-cas=dropped", options_, Reading::Overturns::kViolation});
  file->doubts.back().other.failed_cas = Semantics::FailedCompareAndSet::kDropped;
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

}  // namespace lockstep::linearizability::format
