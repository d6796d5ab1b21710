#include "spec/linearizability/format/record_conventions.h"

#include <algorithm>

#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

bool IsConditional(std::optional<OperationKind> kind) {
  return kind == OperationKind::kCompareAndSet || kind == OperationKind::kAcquire;
}

}  // namespace

uint32_t RecordConventions::Add(const IntervalRecord& record) {
  const auto [number, is_new] =
      numbers_.try_emplace(std::string(record.invocation.f), static_cast<uint32_t>(functions_.size()));
  if (is_new) functions_.push_back({KindOf(record.invocation.f)});
  Function& function = functions_[number->second];
  function.ever_true |= record.true_flags;
  function.ever_false |= record.false_flags;
  if (record.completion.type == Event::Type::kOk) function.ever_missing |= ~(record.true_flags | record.false_flags);
  function.is_ever_blank = function.is_ever_blank || record.is_blank;
  function.is_ever_silent = function.is_ever_silent || record.is_silent;
  function.is_ever_acknowledged = function.is_ever_acknowledged || record.is_acknowledged;
  (record.has_old ? function.ever_has_old : function.ever_lacks_old) = true;
  if (!IsConditional(function.kind) && (record.true_flags & kOkFlag) != 0) ok_is_general_ = true;
  reads_nil_as_ok_ = reads_nil_as_ok_ || record.reads_nil_as_ok;
  is_padded_ = is_padded_ || record.is_padded;
  function.has_nonzero_result = function.has_nonzero_result || record.has_nonzero_result;
  function.has_output_object = function.has_output_object || record.has_output_object;
  writes_have_results_ = writes_have_results_ || (function.kind == OperationKind::kWrite && record.has_zero_result);
  has_whole_durations_ = has_whole_durations_ || record.has_whole_duration;
  last_begin_ = std::max(last_begin_.value_or(record.begin), record.begin);
  if (record.end > last_end_) {
    last_end_ = record.end;
    blank_begin_.reset();
  }
  if (record.is_blank && record.end == last_end_)
    blank_begin_ = std::min(blank_begin_.value_or(record.begin), record.begin);
  return number->second;
}

// Returns the flags that the function's records may omit because they are false.
uint8_t RecordConventions::Omitted(const Function& function) {
  const bool has_flags = (function.ever_true | function.ever_false) != 0;
  if (!has_flags && function.is_ever_blank && function.kind == OperationKind::kCompareAndSet) return kOkFlag;
  return function.ever_true & ~function.ever_false & function.ever_missing;
}

// Returns true if the flags are the function's result, so that a missing one can hardly mean true.
bool RecordConventions::IsClear(const Function& function) {
  return function.ever_true != 0 && (IsConditional(function.kind) || function.kind == OperationKind::kRead ||
                                     function.kind == OperationKind::kDequeue);
}

// Returns true if some records of the function say that they succeeded, and others say nothing.
bool RecordConventions::HasSilentRecords(const Function& function) {
  return function.is_ever_silent && function.is_ever_acknowledged && Omitted(function) == 0;
}

RecordContext RecordConventions::ContextOf(uint32_t function, uint32_t line) const {
  RecordContext context{
      .line = line, .ok_is_general = ok_is_general_, .reads_nil_as_ok = reads_nil_as_ok_, .is_padded = is_padded_};
  const Function& of = functions_[function];
  context.has_swapped_flags = (of.ever_true & kSwappedFlag) != 0;
  context.has_nonzero_result = of.has_nonzero_result;
  context.has_unused_result =
      !of.has_nonzero_result && (writes_have_results_ || (of.kind == OperationKind::kAdd && of.has_output_object));
  if (!options_.missing_flag.value_or(!IsClear(functions_[function])))
    context.false_if_missing = Omitted(functions_[function]);
  context.silence_is_unknown = options_.missing_flag == false && HasSilentRecords(of);
  context.old_is_optional = of.kind == OperationKind::kWrite && of.ever_has_old && of.ever_lacks_old;
  if (options_.last_return_is_timeout == true) context.never = last_end_;
  return context;
}

void RecordConventions::Describe(HistoryFile* file) const {
  bool is_assumed = false, is_doubtful = false, has_flags = false;
  for (const Function& function : functions_) {
    has_flags = has_flags || function.ever_true != 0;
    if (!options_.missing_flag && Omitted(function) != 0) (IsClear(function) ? is_assumed : is_doubtful) = true;
  }
  if (is_assumed)
    file->assumed.emplace_back("a flag that is only ever true is false where it is missing (--missing-flag=false)");
  if (is_doubtful) {
    file->doubts.push_back({"if a record without a flag such as \"ok\" succeeded", "--missing-flag=true",
                            "if it failed", "--missing-flag=false", options_,
                            has_flags ? Reading::Overturns::kEither : Reading::Overturns::kViolation});
    file->doubts.back().other.missing_flag = false;
  } else if (!options_.missing_flag && std::ranges::any_of(functions_, HasSilentRecords)) {
    file->doubts.push_back({"if a record that lacks the others' status or result succeeded", "--missing-flag=true",
                            "if its outcome is unknown", "--missing-flag=false", options_,
                            Reading::Overturns::kViolation});
    file->doubts.back().other.missing_flag = false;
  }
  if (!options_.duration_is_rounded_down && has_whole_durations_) {
    file->doubts.push_back({"if the durations are exact", "--duration=exact", "if they were rounded down",
                            "--duration=rounded-down", options_, Reading::Overturns::kViolation});
    file->doubts.back().other.duration_is_rounded_down = true;
  }
  if (!options_.last_return_is_timeout && blank_begin_ && blank_begin_ < last_begin_) {
    file->doubts.push_back({"if an empty output at the file's greatest time is a response", "--last-return=response",
                            "if it marks a timeout", "--last-return=timeout", options_,
                            Reading::Overturns::kViolation});
    file->doubts.back().other.last_return_is_timeout = true;
  }
}

}  // namespace lockstep::linearizability::format
