#include "spec/linearizability/format/field_names.h"

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

// These bits say where a name holds.
enum Where : uint8_t { kInEvent = 1, kInRecord = 2, kInInput = 4, kInOutput = 8, kInHalf = 16 };

struct NameRow {
  Role role;
  int where;
  const char* names;  // Blanks separate the normalized names. An earlier one has a lower rank.
};

constexpr NameRow kDocumentedNames[] = {
    {Role::kPhase, kInEvent | kInHalf, "#phase type event kind"},
    {Role::kPhase, kInHalf, "dir direction"},
    {Role::kPair, kInHalf, "#pair requestid reqid rid"},
    {Role::kTime, kInEvent | kInHalf, "time timestamp ts"},
    {Role::kTime, kInHalf, "at"},
    {Role::kCall, kInRecord, "call start begin invoke called started invoked invocation tcall tstart"},
    {Role::kReturn, kInRecord,
     "return end complete finish ret returned ended completed finished completion treturn tend"},
    {Role::kDuration, kInRecord, "duration latency elapsed"},
    {Role::kClient, kInEvent, "process client clientid processid"},
    {Role::kClient, kInRecord, "clientid client process processid worker workerid threadid cid"},
    {Role::kOp, kInEvent, "f op operation"},
    {Role::kOp, kInInput, "op f operation kind optype opname method action type"},
    {Role::kOp, kInRecord, "op f operation kind optype opname method action type verb cmd command"},
    {Role::kKey, kInEvent | kInRecord | kInInput | kInOutput, "key k"},
    {Role::kValue, kInEvent, "value"},
    {Role::kValue, kInRecord, "value arg argument val v inputvalue writevalue delta"},
    {Role::kInput, kInInput, "value arg argument val v inputvalue writevalue delta"},
    {Role::kInput, kInRecord, "input request in args"},
    {Role::kOutput, kInOutput, "value result val v"},
    {Role::kOutput, kInRecord,
     "output response result resp res reply out outputvalue readvalue returnvalue resultvalue"},
    {Role::kOld, kInRecord | kInInput, "expected old oldvalue from expect expectedvalue"},
    {Role::kNew, kInRecord | kInInput, "new newvalue to"},
    {Role::kOutcome, kInEvent | kInRecord | kInOutput, "status outcome"},
    {Role::kError, kInEvent | kInRecord | kInOutput, "error err"},
    {Role::kError, kInEvent | kInHalf, "exception"},
    {Role::kSuccess, kInRecord | kInOutput, "ok success succeeded"},
    {Role::kSwapped, kInRecord | kInOutput, "swapped casok"},
    {Role::kFound, kInRecord | kInOutput, "exists found present"},
    {Role::kTimeout, kInRecord | kInOutput, "unknown timeout timedout uncertain indeterminate ambiguous pending"},
    {Role::kGuards, kInEvent | kInRecord | kInInput, "guards"},
    {Role::kElse, kInEvent | kInRecord | kInInput, "else"},
    {Role::kBranch, kInEvent | kInRecord | kInOutput, "branch"},
    {Role::kRev, kInEvent, "rev"},
    {Role::kIgnore, kInEvent, "index opindex node thread debug latency final?"},
    {Role::kIgnore, kInEvent | kInRecord, "#"},  // This column of a table numbers the rows.
};

constexpr NameRow kSuggestiveNames[] = {
    {Role::kCall, 0, "t0 sent began submitted issued"},
    {Role::kReturn, 0, "t1 received answered acked done"},
    {Role::kTime, 0, "t when"},
    {Role::kDuration, 0, "rtt took dur"},
    {Role::kClient, 0, "who thread session sessionid actor goroutine conn tid pid"},
    {Role::kOp, 0, "fn func rpc"},
    {Role::kPhase, 0, "phase stage"},
    {Role::kOutput, 0, "got observed"},
    {Role::kOutcome, 0, "code rc statuscode httpstatus"},
    {Role::kError, 0, "exc failure"},
    {Role::kIgnore, 0, "node server host replica endpoint logger"},
};

bool IsTimeSuffix(std::string_view suffix) {
  // A spreadsheet's header puts the unit in brackets.
  if (suffix.ends_with(')') || suffix.ends_with(']')) {
    const size_t open = suffix.find_first_of("([");
    return open != std::string_view::npos && IsTimeSuffix(suffix.substr(0, open)) &&
           IsTimeSuffix(suffix.substr(open + 1, suffix.size() - open - 2));
  }
  for (const std::string_view word : {"timestamp", "time", "ts", "at", "unix", "mono"}) {
    if (suffix.starts_with(word)) suffix.remove_prefix(word.size());
  }
  return suffix.empty() || suffix == "tick" || NanosecondsOf(suffix) != 0;
}

// Returns the position of `name` in the row, or -1.
int PositionInRow(const NameRow& row, std::string_view name) {
  const std::vector<std::string> names = absl::StrSplit(row.names, ' ');
  for (size_t i = 0; i < names.size(); ++i) {
    const bool has_suffix =
        row.role <= Role::kDuration && name.starts_with(names[i]) && IsTimeSuffix(name.substr(names[i].size()));
    if (name == names[i] || has_suffix) return static_cast<int>(i);
  }
  return -1;
}

}  // namespace

DocumentedName LookUpName(std::string_view name, Part part, Layout layout) {
  constexpr int kNamesInRowMax = 32;
  if (part == Part::kOther) return {};
  const int where = layout == Layout::kEvents    ? kInEvent
                    : part == Part::kInput       ? kInInput
                    : part == Part::kOutput      ? kInOutput
                    : layout == Layout::kRecords ? kInRecord
                                                 : kInRecord | kInHalf;
  int rank = 0;
  for (const NameRow& row : kDocumentedNames) {
    const int position = (row.where & where) == 0 ? -1 : PositionInRow(row, name);
    if (position >= 0) return {row.role, rank + position};
    rank += kNamesInRowMax;
  }
  return {};
}

Part PartNamed(std::string_view name) {
  if (IsOneOf(name, {"input", "request", "req", "in", "args", "cmd", "command", "op", "operation"}))
    return Part::kInput;
  return IsOneOf(name, {"output", "response", "result", "resp", "res", "reply", "out"}) ? Part::kOutput : Part::kOther;
}

Role SuggestRole(std::string_view name) {
  const std::string plain = Normalized(name);
  for (const NameRow& row : kSuggestiveNames) {
    if (PositionInRow(row, plain) >= 0) return row.role;
  }
  const Role role = LookUpName(plain, Part::kRecord, Layout::kPairs).role;
  return role == Role::kKey ? Role::kUnknown : role;
}

double UnitInName(std::string_view name) {
  if (name.ends_with(')') || name.ends_with(']')) name.remove_suffix(1);
  size_t last_word = 0;
  for (size_t i = 1; i < name.size(); ++i) {
    if (!absl::ascii_isalpha(name[i - 1]) || (absl::ascii_islower(name[i - 1]) && absl::ascii_isupper(name[i])))
      last_word = i;
  }
  const std::string word = Normalized(name.substr(last_word));
  if (last_word != 0 && NanosecondsOf(word) != 0) return NanosecondsOf(word);
  // A documented name may be written as one word.
  if (LookUpName(Normalized(name), Part::kRecord, Layout::kPairs).role > Role::kDuration) return 0;
  for (const std::string_view unit :
       {"ns", "us", "ms", "nano", "nanos", "micros", "millis", "sec", "secs", "seconds"}) {
    if (word.ends_with(unit)) return NanosecondsOf(unit);
  }
  return 0;
}

}  // namespace lockstep::linearizability::format
