// This part of survey.h writes a survey's findings as a sentence and as a map.

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "spec/linearizability/format/event_order.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/survey.h"
#include "spec/linearizability/format/value_reader.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::linearizability::format {
namespace {

using SurveyEntry = Survey::Entry;

constexpr char kLegend[] =
    R"(# Complete this map, and pass it as --map FILE. A line that begins with ? has no effect yet: replace the ?
# with a role or a meaning, or remove it to accept the suggestion behind it. Correct any other line that is wrong.
#
# ROLE=FIELD gives a field a role. Several fields may share one, and a field may have several lines.
#   op, client           the function, and who called it
#   key                  the key; several such fields are its parts. A server or a replica is no part of it.
#   input, output        the argument and the result; `value` is whichever the function has
#   old, new             the values of a cas; a missing `old` is nil, so `cas` also covers a put-if-absent
#   if-absent            a flag or a condition that makes a write a put-if-absent; an `old` makes it a cas
#   previous             what a cas found and returned, if that alone tells its outcome: previous=cas.FIELD
#   call, return         the start and the end; or one and a `duration`, each with a line "  unit=ms" (ns, us, s)
#   outcome, error       a status, and a message that is empty after a success
#   success, swapped, found, timeout    flags: it worked, the cas matched, the key exists, no response came
#   phase, pair, time    if a call and its return are two objects: what tells them apart, what links them (by default
#                        the client), and when each happened
#   records              the array of operations, also one in each object of a list
#   ignore               the field does not matter
#   skip                 an object with this field is no operation
# FIELD may be args.0 for an item of a list or a word of a text, put.FIELD for one function, or for `op` an object named
# by its only field.
#
# An indented MEANING=VALUE gives a value of the field above it a meaning, and * matches any text. These roles need it:
#   op                   read, write, cas, delete, append, add, enqueue, dequeue, acquire, release, txn, ...; skip
#                        Any other function, such as a set's `contains`, needs a model: --model=FILE.
#   outcome, error       ok; fail (certainly no effect); unknown (it may take effect); absent (no such key);
#                        mismatch (a cas found another value); return (another field tells)
#   phase                invoke, return, skip, or an outcome
#   return, duration     unknown (this text stands for no response)
# Below an `output`, such a line marks a value that is an outcome, and no result. The built-in models check no
# result of a write, a delete or an add. If one has a result, accept that with a line such as ignore=delete.FIELD.
)";

constexpr char kSettings[] = R"(
# Remove the # from each line that is true of the program that wrote the file.
# One of these values, or another, stands for an absent key:
# nil=0
# nil=""
# nil=-1
# Each key begins with this value:
# --initial=0
# A read that finds nothing omits its result:
# --missing-result=nil
# A read of null found nothing, and did not fail:
# --nil-read=value
# Each cas that failed found another value, or none need have:
# --failed-cas=fact
# --failed-cas=dropped
# An omitted flag such as "ok" is false (and an omitted status unknown), or it means success:
# --missing-flag=false
# --missing-flag=true
# An operation that ends at the greatest time with an empty output timed out, or it got a response:
# --last-return=timeout
# --last-return=response
# A duration that is a whole number is exact, or it may have lost a fraction:
# --duration=exact
# --duration=rounded-down
# A value that was written as 1 may be read as "1":
# --value-types=merged
)";

std::string Listed(const std::vector<std::string>& names) {
  constexpr size_t kNamesMax = 12;
  if (names.size() <= kNamesMax) return absl::StrJoin(names, ", ");
  return absl::StrCat(absl::StrJoin(names.begin(), names.begin() + kNamesMax, ", "), " and ", names.size() - kNamesMax,
                      " more");
}

bool HasOpenValues(const SurveyEntry& entry) {
  return std::ranges::any_of(entry.values, [](const auto& value) { return value.second.is_open; });
}

// Returns the role that the field's name suggests, if its type allows that and no documented name has it.
Role SuggestionFor(const SurveyEntry& entry, const Survey& survey) {
  const Role role = SuggestRole(entry.name);
  const bool is_flag = role >= Role::kSuccess && role <= Role::kTimeout;
  const bool is_taken = role <= Role::kClient && std::ranges::any_of(survey.entries, [&](const SurveyEntry& other) {
                          return other.roles.contains(role) && !other.is_open;
                        });
  return is_taken || (is_flag && !entry.has_flags) || (role <= Role::kOp && entry.has_flags) ? Role::kUnknown : role;
}

// Returns the meaning that the name of a value suggests, or an empty string.
std::string SuggestMeaning(const std::string& value, Role role) {
  if (role == Role::kPhase) {
    if (IsOneOf(Normalized(value), {"start", "begin", "send", "request", "req"})) return "invoke";
    if (IsOneOf(Normalized(value), {"end", "finish", "recv", "receive", "response", "resp", "reply"})) return "return";
  }
  if (role != Role::kOp) return StatusWord(value) == OutcomeWord::kFail ? "fail" : "";
  const std::optional<OperationKind> kind = KindOf(value.substr(value.find_last_of("/.") + 1));
  return kind ? std::string(FunctionOf(*kind)) : "";
}

// Returns the values that have no meaning. If they are many, messages that differ only in numbers become one.
std::set<std::string> ValuesToList(const SurveyEntry& entry) {
  constexpr size_t kSeparateMax = 12;
  std::set<std::string> values, merged;
  for (const auto& [text, value] : entry.values) {
    if (value.has_meaning) continue;
    values.insert(text);
    std::vector<std::string> words = absl::StrSplit(text, ' ');
    for (std::string& word : words) {
      if (words.size() > 1 && std::ranges::any_of(word, absl::ascii_isdigit)) word = "*";
    }
    merged.insert(absl::StrJoin(words, " "));
  }
  return values.size() <= kSeparateMax ? values : merged;
}

std::string ValueLines(const SurveyEntry& entry, Role role) {
  constexpr size_t kWordsMax = 40, kNumbersMax = 12;
  const bool has_meanings = role == Role::kOp || role == Role::kPhase || role == Role::kOutcome || role == Role::kError;
  const bool has_numbers_or_words = role == Role::kOutput || role == Role::kReturn || role == Role::kDuration;
  if (!has_meanings && role != Role::kUnknown && !has_numbers_or_words) return "";
  std::set<std::string> values = ValuesToList(entry);
  // Among many values, results or times, only words are likely to be outcomes.
  if (!has_meanings && (has_numbers_or_words || values.size() > (entry.has_numbers ? kNumbersMax : kWordsMax))) {
    std::erase_if(values, [&](const std::string& value) {
      return std::ranges::any_of(value, absl::ascii_isdigit) &&
             !(entry.values.contains(value) && entry.values.at(value).is_open);
    });
    if (values.size() > kNumbersMax && !HasOpenValues(entry)) return "";
  }
  std::string text;
  size_t count = 0;
  for (const std::string& value : values) {
    if (++count > kWordsMax) return text + "  # There are more values. Describe them with patterns.\n";
    absl::StrAppend(&text, "  ?", SuggestMeaning(value, role), "=", OneLine(value), "\n");
  }
  return text;
}

std::string UnitLine(const SurveyEntry& entry) {
  const double unit = UnitInName(entry.name);
  return absl::StrCat("  ?unit=",
                      unit == 1     ? "ns"
                      : unit == 1e3 ? "us"
                      : unit == 1e6 ? "ms"
                      : unit == 1e9 ? "s"
                                    : "",
                      "\n");
}

std::string EntryLines(const SurveyEntry& entry, const Survey& survey, bool may_need_units) {
  const bool is_unknown = entry.is_open;
  const Role role = is_unknown ? SuggestionFor(entry, survey) : *entry.roles.begin();
  std::string text =
      absl::StrCat("# ", entry.path, ": ", entry.examples.empty() ? "null" : absl::StrJoin(entry.examples, ", "), "\n");
  // A line of the map would give the field one role in all objects.
  const bool varies = !is_unknown && !entry.is_mapped && entry.roles.size() > 1;
  absl::StrAppend(&text, is_unknown || varies ? "?" : "", varies ? "" : std::string(Name(role)), "=", entry.path, "\n");
  if (role == Role::kOp && std::ranges::any_of(entry.values, [](const auto& value) {
        return value.second.is_open && value.first.contains(' ');
      })) {
    absl::StrAppend(&text, "# If this is a whole command, give its words roles instead: op=", entry.path,
                    ".0, key=", entry.path, ".1 and so on.\n");
  }
  // Once another field has its role, a value that does not matter yet may. For a result, that field is the op.
  const bool may_matter = std::ranges::any_of(survey.entries, [&](const SurveyEntry& other) {
    if (role != Role::kOutput) return other.is_open || HasOpenValues(other);
    return survey.lacks_function || (other.roles.contains(Role::kOp) && HasOpenValues(other));
  });
  if (is_unknown || may_matter || HasOpenValues(entry)) text += ValueLines(entry, role);
  const bool is_bare_time =
      (role <= Role::kDuration || role == Role::kUnknown) && entry.has_numbers && UnitInName(entry.name) == 0;
  if (entry.needs_unit || (may_need_units && is_bare_time)) text += UnitLine(entry);
  if (role == Role::kSuccess && !entry.is_mapped)
    text += "  # Say what a false flag means: fail, unknown or absent.\n  ?=false\n";
  if (role == Role::kOutput || role == Role::kFound) {
    for (const std::string& function : entry.writers)
      absl::StrAppend(&text,
                      "# The built-in models cannot check what this function returns. To accept that, add:\n# ignore=",
                      OneLine(function), ".", entry.path, "\n");
  }
  return text;
}

}  // namespace

std::string OpenQuestions(const Survey& survey) {
  std::vector<std::string> fields, functions, outcomes, units, parts;
  for (const SurveyEntry& entry : survey.entries) {
    if (entry.is_open) fields.push_back(Quoted(entry.path));
    if (entry.needs_unit) units.push_back(Quoted(entry.path));
    for (const auto& [text, value] : entry.values) {
      if (value.is_open) (entry.roles.contains(Role::kOp) ? functions : outcomes).push_back(Quoted(text));
    }
  }
  for (const auto& [noun, names] : {std::pair("field", &fields), {"function", &functions}, {"outcome", &outcomes}}) {
    if (!names->empty())
      parts.push_back(absl::StrCat("unknown ", noun, names->size() == 1 ? " " : "s ", Listed(*names)));
  }
  if (!units.empty()) parts.push_back("no certain unit for " + Listed(units));
  if (survey.lacks_function && !fields.empty()) parts.emplace_back("no field is the op");
  if (survey.lacks_start && !fields.empty())
    parts.emplace_back("no field is the start (call), or tells calls from returns (phase)");
  parts.insert(parts.end(), survey.contradictions.begin(), survey.contradictions.end());
  return absl::StrJoin(parts, "; ");
}

std::string WriteMap(const Survey& survey, const ReadOptions& options) {
  constexpr size_t kEntriesMax = 500;
  const auto may_be = [&](Role role) {
    return std::ranges::any_of(survey.entries, [&](const SurveyEntry& entry) {
      return entry.is_open ? SuggestionFor(entry, survey) == role : entry.roles.contains(role);
    });
  };
  const bool may_need_units =
      survey.layout == Layout::kRecords && !(may_be(Role::kCall) && may_be(Role::kReturn)) && !options.map.scale;
  std::string settled = options.map.lines, open;
  for (const std::string& name : options.ignored_fields) absl::StrAppend(&settled, "ignore=", OneLine(name), "\n");
  size_t count = 0;
  for (const SurveyEntry& entry : survey.entries) {
    const bool has_question = entry.is_open || entry.needs_unit || HasOpenValues(entry);
    if (entry.path.starts_with('#') || (entry.is_mapped && !has_question && entry.writers.empty())) continue;
    if (++count > kEntriesMax) {
      open += "\n# There are more fields. Ignore the objects that hold them.\n";
      break;
    }
    const std::string lines = EntryLines(entry, survey, may_need_units);
    if (has_question || lines.contains("\n?") || !entry.writers.empty() || lines.contains("\n  ?")) {
      open += "\n" + lines;
    } else {
      settled += lines.substr(lines.find('\n') + 1);
    }
  }
  for (const std::string& contradiction : survey.contradictions)
    absl::StrAppend(&open, "\n# A contradiction: ", contradiction, ".\n");
  return absl::StrCat(kLegend, settled.empty() ? "" : "\n# These roles come from --map, or from documented names.\n",
                      settled, open, kSettings);
}

}  // namespace lockstep::linearizability::format
