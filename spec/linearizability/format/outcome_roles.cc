#include "spec/linearizability/format/outcome_roles.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/reading_table.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

constexpr size_t kMessageBytesMax = 200;

// Returns the scalars within data[index], without the names of an object's fields.
void AppendScalars(const Data& data, uint32_t index, std::vector<uint32_t>* scalars) {
  if (data[index].kind < Datum::Kind::kVector) return scalars->push_back(index);
  const bool is_object = data[index].kind == Datum::Kind::kMap;
  for (uint32_t child = index + 1; child < data[index].next; child = data[child].next) {
    if (is_object) child = data[child].next;
    AppendScalars(data, child, scalars);
  }
}

bool IsNamedError(const Data& data, uint32_t field) {
  return IsOneOf(Normalized(data[field - 1].text), {"error", "err", "exception"});
}

bool IsWordCharacter(char c) { return absl::ascii_isalnum(c) || (c & 0x80) != 0; }

// Replaces what differs between errors of one kind with `*`. So are the characters that --map cannot hold.
std::string Masked(std::string text, const std::vector<std::string>& own) {
  for (const std::string& part : own) {
    for (size_t at = 0; !part.empty() && part != text && (at = text.find(part, at)) != std::string::npos; ++at) {
      const size_t end = at + part.size();
      if ((at == 0 || !IsWordCharacter(text[at - 1])) && (end == text.size() || !IsWordCharacter(text[end])))
        text.replace(at, part.size(), "*");
    }
  }
  std::string kind;
  const auto add_star = [&kind] { kind += kind.ends_with('*') ? "" : "*"; };
  for (size_t at = 0; at < text.size();) {
    if (kind.size() > kMessageBytesMax) return kind + "*";
    size_t end = at;
    while (end < text.size() && (IsWordCharacter(text[end]) || (end > at && (text[end] == '.' || text[end] == ':') &&
                                                                absl::ascii_isdigit(text[end + 1]))))
      ++end;
    const std::string word = text.substr(at, std::min(std::max<size_t>(end - at, 1), kMessageBytesMax));
    // A number of up to five digits may be the error's code.
    const bool varies = word.size() > 5 && word != text && std::ranges::count_if(word, absl::ascii_isdigit) > 4;
    const bool is_outer_blank = word == " " && (at == 0 || at + 1 == text.size());
    if (varies || is_outer_blank || word == "," || word == "*" || absl::ascii_iscntrl(word[0])) {
      add_star();
    } else {
      kind += word;
    }
    at += word.size();
  }
  return kind;
}

std::string LettersOf(std::string_view text) {
  std::string letters = InSmallLetters(text);
  std::erase_if(letters, [](char c) { return !IsWordCharacter(c); });
  return letters;
}

// Returns true if a status says that the request was turned away, which is no success and tells nothing about its key.
bool SaysRefusal(std::string_view text) {
  return IsOneOf(LettersOf(text), {"refused", "rejected", "denied", "busy", "throttled", "overloaded", "429"});
}

// Sets the role of an error that is a known phrase.
void InterpretMessage(OutcomeRole* role) {
  const std::string& kind = role->kind;
  const std::string whole = LettersOf(kind);
  // Go puts the context of an error before its cause.
  const std::string cause = LettersOf(kind.substr(kind.find_last_of(":=") + 1));
  const auto says = [&](Names phrases) { return IsOneOf(whole, phrases) || IsOneOf(cause, phrases); };
  role->word = IsOneOf(whole, {"none", "nil", "null", "noerror"}) ? OutcomeWord::kOk : StatusWord(whole);
  if (role->word == OutcomeWord::kFail || kind == "{}" || kind == "true") role->word = OutcomeWord::kError;
  if (role->word != OutcomeWord::kOther) return;
  role->may_be_refusal =
      IsOneOf(whole, {"unavailable", "errwrongleader"}) ||
      says({"connectionrefused", "noleader", "notleader", "leaderchanged", "temporarilyunavailable"});
  if (says({"keynotfound", "keydoesnotexist", "nosuchkey"})) role->word = OutcomeWord::kAbsent;
  if (role->may_be_refusal || IsOneOf(whole, {"eof", "errtimeout", "timeouterror", "errmaybe"}) ||
      says({"deadlineexceeded", "contextdeadlineexceeded", "contextcanceled", "requesttimedout", "readtimedout",
            "iotimeout", "connectionreset", "connectionresetbypeer", "brokenpipe"}))
    role->word = OutcomeWord::kUnknown;
}

}  // namespace

OutcomeWord StatusWord(std::string_view text) {
  const std::string word = Normalized(text);
  if (IsOneOf(word, {"ok", "success", "succeeded", "completed", "committed", "found"})) return OutcomeWord::kOk;
  if (IsOneOf(word, {"fail", "failed", "failure", "aborted"})) return OutcomeWord::kFail;
  if (IsOneOf(word, {"unknown", "info", "timeout", "timedout", "indeterminate", "uncertain", "ambiguous", "pending",
                     "maybe"}))
    return OutcomeWord::kUnknown;
  if (word == "error") return OutcomeWord::kError;
  const bool is_absent = IsOneOf(word, {"absent", "errnokey", "nokey", "notfound", "errnotfound", "keynotfound",
                                        "nosuchkey", "empty", "queueempty", "emptyqueue", "exhausted"});
  return is_absent ? OutcomeWord::kAbsent : OutcomeWord::kOther;
}

bool SaysNoResponse(std::string_view text) {
  const std::string letters = LettersOf(text);
  const auto has = [&](Names parts) {
    return std::ranges::any_of(parts, [&](std::string_view part) { return letters.contains(part); });
  };
  // Such a message may quote a key that is named "timeout".
  if (has({"notfound", "nosuch", "notexist", "nokey"})) return false;
  return has({"timeout", "timedout", "deadline", "brokenpipe", "unavailable", "unreachable", "disconnect"}) ||
         text.ends_with("EOF") ||
         (has({"conn", "socket", "stream", "channel", "peer"}) &&
          has({"reset", "closed", "lost", "loss", "abort", "refused"}));
}

OutcomeRole RoleOfOutcome(const Data& data, uint32_t field, bool is_status, const Event& event, const FieldMap& map) {
  std::vector<uint32_t> parts, own_parts;
  AppendScalars(data, field, &parts);
  // In Jepsen's [:tag details...], the tag alone says what happened.
  const bool has_tag = parts.size() > 1 && data[field].kind == Datum::Kind::kVector && !data[parts[0]].text.empty();
  std::string text = parts.empty() ? Spelling(data[field]) : "";
  for (const uint32_t part : parts) {
    absl::StrAppend(&text, text.empty() ? "" : " ", Spelling(data[part]));
    if (has_tag) break;
  }
  const bool reads = KindOf(event.f) == OperationKind::kRead || KindOf(event.f) == OperationKind::kDequeue;
  for (const uint32_t part : {event.key, reads ? Event::kAbsent : event.value}) {
    if (part != Event::kAbsent && part != field && !is_status && !has_tag) AppendScalars(data, part, &own_parts);
  }
  std::vector<std::string> own;
  own.reserve(own_parts.size());
  for (size_t i = 0; i < std::min<size_t>(own_parts.size(), 8); ++i) own.push_back(Spelling(data[own_parts[i]]));
  OutcomeRole role{.kind = Masked(text, own)};
  std::string_view meaning = map.MeaningOf(role.kind, text);
  parts.push_back(field);
  for (const uint32_t part : parts) {
    const std::string_view other = map.OutcomeOf(data[part]);
    if (meaning.empty() && other != data[part].text) meaning = other;
  }
  role.is_mapped = !meaning.empty();
  if (role.is_mapped || is_status) {
    role.word = StatusWord(role.is_mapped ? meaning : text);
  } else if (event.key == Event::kAbsent || Spelling(data[event.key]) != text) {
    InterpretMessage(&role);
  }
  if (role.word != OutcomeWord::kOther || !SaysNoResponse(role.kind)) return role;
  // The message may quote any field, such as a key whose role is not known.
  std::vector<uint32_t> others;
  AppendScalars(data, 0, &others);
  others.resize(std::min<size_t>(others.size(), 32));
  for (const uint32_t other : others) {
    if (other < field || other >= data[field].next) own.push_back(Spelling(data[other]));
  }
  role.may_be_refusal = SaysNoResponse(Masked(text, own));
  if (role.may_be_refusal) role.word = OutcomeWord::kUnknown;
  return role;
}

void DropEmptyReasons(const Data& data, const ReadOptions& options, Event* event) {
  std::erase_if(event->reasons, [&](const Event::Reason& reason) {
    const Datum& datum = data[reason.field];
    if (IsIgnoredField(options, event->f, data[reason.field - 1].text)) return true;
    // Go writes every error as {}.
    if (datum.kind == Datum::Kind::kMap || !IsZeroValue(data, reason.field)) return false;
    if (Spelling(datum).empty()) return true;
    return !reason.is_status && (IsNamedError(data, reason.field) || options.map.OutcomeOf(datum) == datum.text);
  });
}

void OutcomeRoles::Add(const Data& data, const Event& event, uint32_t line) {
  using K = OperationKind;
  constexpr size_t kKindsMax = 64;
  const std::optional<K> function = KindOf(event.f);
  const bool reads = function == K::kRead || function == K::kDequeue;
  const bool writes = function == K::kWrite || function == K::kAppend || function == K::kAdd || function == K::kEnqueue;
  const bool record_fails = event.is_record && event.type == Event::Type::kFail;
  has_unknown_ = has_unknown_ || event.type == Event::Type::kInfo;
  if (event.fails_by_flag && event.type == Event::Type::kFail)
    kinds_.try_emplace("false", Seen{line, OutcomeWord::kFail}).first->second.may_be_unknown = true;
  for (const Event::Reason& reason : event.reasons) {
    const OutcomeRole role = RoleOfOutcome(data, reason.field, reason.is_status, event, options_.map);
    const bool says_fail = record_fails && role.word == OutcomeWord::kFail;
    if (says_fail && function == K::kCompareAndSet && cas_failure_line_ == 0) cas_failure_line_ = line;
    const bool is_vague = role.word == OutcomeWord::kError;
    const bool is_open =
        (reason.decides && (is_vague || role.word == OutcomeWord::kOther)) || (reason.contradicts_failure && !reads);
    if (role.is_mapped || (reason.is_status && data[reason.field].kind == Datum::Kind::kBoolean)) continue;
    if (kinds_.size() >= kKindsMax && !kinds_.contains(role.kind)) {
      overflows_ = overflows_ || (is_open && (reads || event.type != Event::Type::kFail));
      continue;
    }
    Seen& seen = kinds_.try_emplace(role.kind, Seen{line, role.word}).first->second;
    seen.ends_write = seen.ends_write || writes;
    seen.may_be_unknown |= says_fail && !reads && IsOneOf(Normalized(role.kind), {"failed", "failure"});
    if (!is_open) continue;
    const bool is_unknown = event.type == Event::Type::kInfo;
    const bool has_result = reads && event.value != Event::kAbsent && !IsZeroValue(data, event.value);
    if (!std::exchange(seen.is_open, true)) seen.line = line;
    seen.is_unknown |= is_unknown;
    seen.may_be_ok |= is_unknown && !reason.contradicts_failure &&
                      (has_result || reason.contradicts_success || (!IsNamedError(data, reason.field) && !is_vague));
    seen.may_fail |= is_unknown && !is_vague && !reads;
    seen.may_be_absent |= reads;
    seen.may_refuse_cas |= reason.contradicts_failure && function == K::kCompareAndSet;
  }
}

void OutcomeRoles::Finish(HistoryFile* file) const {
  const size_t field_doubts = file->doubts.size();
  const bool has_doubts = std::ranges::any_of(kinds_, [](const auto& kind) { return kind.second.is_open; });
  for (const auto& [kind, seen] : kinds_) {
    constexpr const char* kRoles[] = {"ok", "fail", "unknown", "absent", "unknown", "unknown"};
    TableRow row{seen.is_open && !seen.is_unknown ? "fail" : kRoles[static_cast<int>(seen.word)], kind};
    const std::string subject = absl::StrCat("if the outcome ", Quoted(kind), " (line ", seen.line, ") ");
    const auto doubt = [&, &text = kind, &line = seen.line](const std::string& role, const char* meaning) {
      Reading reading{subject + (row.role == "fail" ? "is a failure" : "leaves it unknown what happened"),
                      MapOption(row.role + "=" + text),
                      absl::StrCat("if ", Quoted(text), " (line ", line, ") means ", meaning),
                      MapOption(role + "=" + text),
                      options_,
                      role == "unknown" ? Reading::Overturns::kViolation : Reading::Overturns::kPass};
      reading.other.map.outcomes.emplace_back(role, text);
      file->doubts.push_back(std::move(reading));
      row.others.push_back(role + "=" + text);
    };
    if (seen.may_be_ok && !SaysRefusal(kind)) doubt("ok", "success");
    if (seen.may_be_absent && !seen.ends_write && !SaysRefusal(kind)) doubt("absent", "that nothing was found");
    if (seen.may_fail) doubt("fail", "a refusal");
    // Only an outcome that ends writes and no reads is as likely to be their way of saying "ok".
    if (seen.may_fail) file->doubts.back().is_likely = !seen.ends_write || seen.may_be_absent;
    if (seen.may_fail && seen.may_refuse_cas && !options_.failed_cas && options_.functions == nullptr)
      file->doubts.back().other.failed_cas = Semantics::FailedCompareAndSet::kDropped;
    // A flag cannot tell a timeout from a refusal, and a program that never reports an unknown outcome may not either.
    if (seen.may_be_unknown && (!has_unknown_ || kind == "false")) doubt("unknown", "a timeout");
    // An unused field may say what a bare "error" does not.
    for (size_t i = 0; i < field_doubts && seen.word == OutcomeWord::kError && !row.others.empty(); ++i) {
      const std::string option = file->doubts[i].other_option;
      if (option.starts_with("--map error=") || option.starts_with("--map 'error="))
        file->doubts.push_back({"", MapOption(row.role + "=" + kind), "", option, {}, Reading::Overturns::kNeither});
    }
    // An entry of --map would overrule the type of an event, and could claim more about a text than the file says.
    // A pattern could also match a text whose role is in doubt.
    row.is_remark = file->format != Format::kIntervals || seen.word >= OutcomeWord::kError ||
                    (seen.word == OutcomeWord::kAbsent && seen.ends_write) || (has_doubts && kind.contains('*'));
    if (seen.is_open || seen.word < OutcomeWord::kError) file->table.push_back(std::move(row));
  }
  if (cas_failure_line_ != 0 && !options_.failed_cas && options_.functions == nullptr) {
    file->doubts.push_back(
        {absl::StrCat("if the failed compare-and-set (line ", cas_failure_line_, ") found another value"),
         "--failed-cas=fact", "if it was refused", "--failed-cas=dropped", options_, Reading::Overturns::kViolation});
    file->doubts.back().other.failed_cas = Semantics::FailedCompareAndSet::kDropped;
  }
  if (!overflows_) return;
  file->caveats.push_back(
      {"the file has too many kinds of error to try each meaning; describe them with patterns, as in "
       "--map 'absent=no key *,unknown=*'",
       "", Reading::Overturns::kPass});
}

}  // namespace lockstep::linearizability::format
