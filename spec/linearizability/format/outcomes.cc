#include "spec/linearizability/format/outcomes.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using Word = OutcomeWord;

// Appends the scalars within data[index], without the names of an object's fields.
void AppendScalars(const Data& data, uint32_t index, std::vector<uint32_t>* scalars) {
  if (data[index].kind < Datum::Kind::kVector) return scalars->push_back(index);
  const bool is_object = data[index].kind == Datum::Kind::kMap;
  for (uint32_t child = index + 1; child < data[index].next; child = data[child].next) {
    if (is_object) child = data[child].next;
    AppendScalars(data, child, scalars);
  }
}

std::string MessageOf(const Data& data, uint32_t index) {
  std::vector<uint32_t> parts;
  if (data[index].kind >= Datum::Kind::kVector) AppendScalars(data, index, &parts);
  // In Jepsen's [:tag details...], the tag alone says what happened.
  if (!parts.empty() && data[index].kind == Datum::Kind::kVector && !data[parts[0]].text.empty()) parts.resize(1);
  std::string text = parts.empty() ? Spelling(data[index]) : "";
  for (const uint32_t part : parts) text += (text.empty() ? "" : " ") + Spelling(data[part]);
  return text;
}

bool SaysNoResponse(std::string_view text) {
  const std::string letters = LettersOf(text);
  const auto has = [&](Names parts) {
    return std::ranges::any_of(parts, [&](std::string_view part) { return letters.contains(part); });
  };
  // Such a message may quote a key that is named "timeout", or say that the request had no effect.
  if (has({"notfound", "nosuch", "notexist", "nokey", "refus", "reject", "rolledback", "before", "notsent"}))
    return false;
  return has({"timeout", "timedout", "deadline", "brokenpipe", "disconnect", "contextcanceled"}) ||
         text.ends_with("EOF") || letters == "errmaybe" ||
         (has({"conn", "socket", "stream", "channel", "peer"}) && has({"reset", "closed", "lost", "loss", "abort"}));
}

// Returns true if an error is about the server, and so is not the result of a read.
bool SaysRefusal(std::string_view text) {
  const std::string letters = LettersOf(text);
  const Names parts = {"unavailable", "unreachable", "refused",      "noleader",
                       "notleader",   "wrongleader", "leaderchanged"};
  return std::ranges::any_of(parts, [&](std::string_view part) { return letters.contains(part); });
}

Word ErrorWord(std::string_view text) {
  const std::string whole = LettersOf(text);
  // Go puts the context of an error before its cause.
  const std::string cause = LettersOf(text.substr(text.find_last_of(":=") + 1));
  if (IsOneOf(cause, {"keynotfound", "keydoesnotexist", "nosuchkey"})) return Word::kAbsent;
  const Word word = IsOneOf(whole, {"none", "nil", "null", "noerror"}) ? Word::kOk : StatusWord(whole);
  return word == Word::kFail ? Word::kOther : word;  // No error proves by itself that the operation had no effect.
}

bool FindsNothing(std::string_view function) {
  return KindOf(function) == OperationKind::kRead || KindOf(function) == OperationKind::kDequeue;
}

// Tally collects what the fields of one completion say.
struct Tally {
  struct Vote {
    const Field* field;
    Word word;
    bool is_mapped;
  };
  template <typename Predicate>
  const Vote* First(Predicate holds) const {
    const auto vote = std::ranges::find_if(votes, holds);
    return vote == votes.end() ? nullptr : &*vote;
  }

  // Returns the vote that decides, or null. An error is more precise than a status whose meaning the map gives.
  const Vote* Decisive() const {
    const Vote* vote = First([](const Vote& v) { return v.word == Word::kUnknown && !v.is_mapped; });
    if (vote == nullptr)
      vote = First([](const Vote& v) { return v.field->role == Role::kError && v.word <= Word::kAbsent; });
    for (const Word word : {Word::kUnknown, Word::kAbsent, Word::kMismatch, Word::kFail, Word::kOk}) {
      if (vote == nullptr) vote = First([&](const Vote& v) { return v.word == word; });
    }
    return vote;
  }

  std::vector<Vote> votes;
};

Tally TallyOf(const Fields& fields, const FieldMap& map) {
  Tally tally;
  for (const Field& field : fields.all) {
    const std::optional<bool> flag =
        field.role == Role::kSuccess || field.role == Role::kTimeout ? FlagOf((*fields.data)[field.value]) : false;
    if (flag == true) tally.votes.push_back({&field, field.role == Role::kSuccess ? Word::kOk : Word::kUnknown, false});
    const bool is_result = field.role == Role::kOutput && IsStatusAsResult(fields, field, map);
    if (field.role != Role::kPhase && field.role != Role::kOutcome && field.role != Role::kError && !is_result)
      continue;
    const Word word = WordOf(fields, field, map);
    // A field that is both the outcome and the output holds a result unless its value has a meaning.
    const auto is_same = [&](const Field& other) {
      return other.value == field.value && (other.role == Role::kOutput || other.role == Role::kValue);
    };
    if (word == Word::kReturn || (word == Word::kOk && field.role == Role::kError) ||
        (word == Word::kOther && FindsNothing(fields.function) && std::ranges::any_of(fields.all, is_same)))
      continue;
    tally.votes.push_back({&field, word, MappedOutcome(fields, field, map) != nullptr});
  }
  return tally;
}

}  // namespace

OutcomeWord StatusWord(std::string_view text) {
  const std::string word = Normalized(text);
  if (IsOneOf(word, {"ok", "success", "succeeded", "completed", "committed", "found"})) return Word::kOk;
  if (IsOneOf(word, {"invoke", "call"})) return Word::kInvoke;
  if (word == "return") return Word::kReturn;
  if (IsOneOf(word, {"fail", "failed", "failure", "aborted"})) return Word::kFail;
  if (IsOneOf(word, {"unknown", "info", "timeout", "timedout", "indeterminate", "uncertain", "ambiguous", "pending",
                     "maybe"}))
    return Word::kUnknown;
  const bool is_absent = IsOneOf(word, {"absent", "errnokey", "nokey", "notfound", "errnotfound", "keynotfound",
                                        "nosuchkey", "empty", "queueempty", "emptyqueue", "exhausted"});
  return is_absent ? Word::kAbsent : Word::kOther;
}

const FieldMap::Meaning* MappedOutcome(const Fields& fields, const Field& field, const FieldMap& map) {
  if (map.outcomes.empty()) return nullptr;
  const Data& data = *fields.data;
  const std::string text = MessageOf(data, field.value);
  const auto find = [&](const std::string& spelled) {
    const FieldMap::Meaning* meaning = FindMeaning(map.outcomes, fields.function, field.column->path, spelled);
    const FieldMap::Meaning* own = FindMeaning(map.outcomes, fields.spelled_function, field.column->path, spelled);
    return own != nullptr && (meaning == nullptr || own->field.size() > meaning->field.size()) ? own : meaning;
  };
  const FieldMap::Meaning* meaning = text.empty() ? nullptr : find(text);
  // The code within an error that is an object or a list may have the meaning.
  std::vector<uint32_t> parts;
  if (field.role == Role::kError && meaning == nullptr) AppendScalars(data, field.value, &parts);
  for (const uint32_t part : parts) {
    if (meaning == nullptr && !Spelling(data[part]).empty()) meaning = find(Spelling(data[part]));
  }
  if (meaning == nullptr) return nullptr;
  // A catch-all pattern takes no success and no call, and a general entry for a code takes no error that is zero.
  const bool is_plain = StatusWord(text) == Word::kOk || StatusWord(text) == Word::kInvoke;
  const bool is_no_error =
      field.role == Role::kError && data[field.value].kind != Datum::Kind::kMap && IsZeroValue(data, field.value);
  if (meaning->text != text && (is_plain || is_no_error)) return nullptr;
  return meaning->field.empty() && is_no_error && field.column->documented.role == Role::kError ? nullptr : meaning;
}

OutcomeWord WordOf(const Fields& fields, const Field& field, const FieldMap& map) {
  const Data& data = *fields.data;
  if (const FieldMap::Meaning* meaning = MappedOutcome(fields, field, map))
    return meaning->name == "mismatch" ? Word::kMismatch : StatusWord(meaning->name);
  const std::string text = MessageOf(data, field.value);
  const bool is_error = field.role == Role::kError;
  // Go writes every error as {}.
  if (text.empty() || (is_error && data[field.value].kind != Datum::Kind::kMap && IsZeroValue(data, field.value)))
    return Word::kReturn;
  if (field.role == Role::kPhase && data[field.value].kind == Datum::Kind::kBoolean && !field.is_mapped)
    return text == "true" ? Word::kOk : Word::kFail;
  if (field.role == Role::kPhase && field.column->plain_name.starts_with("dir") &&
      IsOneOf(Normalized(text), {"send", "recv"}))
    return Normalized(text) == "send" ? Word::kInvoke : Word::kReturn;
  // Python's KeyError is only the key.
  if (is_error && AreEqual(data, field.value, fields[Role::kKey])) return Word::kOther;
  const Word word = is_error ? ErrorWord(text) : StatusWord(text);
  if (word != Word::kOther) return word;
  const std::string pattern = PatternOf(fields, field);
  if (is_error && ErrorWord(pattern) == Word::kAbsent) return Word::kAbsent;
  return SaysNoResponse(pattern) ? Word::kUnknown : Word::kOther;
}

std::string PatternOf(const Fields& fields, const Field& field) {
  constexpr size_t kBytesMax = 200;
  const Data& data = *fields.data;
  std::string text = MessageOf(data, field.value);
  for (const std::string& part : fields.QuotableTexts()) {
    for (size_t at = 0; !part.empty() && part != text && (at = text.find(part, at)) != std::string::npos; ++at) {
      const size_t end = at + part.size();
      if ((at == 0 || !IsWordCharacter(text[at - 1])) && (end == text.size() || !IsWordCharacter(text[end])))
        text.replace(at, part.size(), "*");
    }
  }
  std::string pattern;
  for (size_t at = 0; at < text.size();) {
    if (pattern.size() > kBytesMax) return pattern + "*";
    size_t end = at;
    while (end < text.size() && (IsWordCharacter(text[end]) || (end > at && (text[end] == '.' || text[end] == ':') &&
                                                                absl::ascii_isdigit(text[end + 1]))))
      ++end;
    const std::string word = text.substr(at, std::clamp<size_t>(end - at, 1, kBytesMax));
    // A number of up to five digits may be the error's code.
    const bool varies = word.size() > 5 && word != text && std::ranges::count_if(word, absl::ascii_isdigit) > 4;
    const bool is_outer_blank = word == " " && (at == 0 || at + 1 == text.size());
    if (varies || is_outer_blank || word == "*" || absl::ascii_iscntrl(word[0])) {
      if (!pattern.ends_with('*')) pattern += '*';
    } else {
      pattern += word;
    }
    at += word.size();
  }
  return pattern;
}

bool IsStatusAsResult(const Fields& fields, const Field& field, const FieldMap& map) {
  const Data& data = *fields.data;
  const Datum& datum = data[field.value];
  const FieldMap::Meaning* meaning = MappedOutcome(fields, field, map);
  if (meaning != nullptr && !meaning->field.empty()) return true;
  const uint32_t value = fields[Role::kValue];
  if (datum.kind >= Datum::Kind::kVector || AreEqual(data, field.value, value) ||
      AreEqual(data, field.value, fields[Role::kInput]))
    return false;
  // The general codes of the map are those of the status, if there is one.
  const bool is_code = meaning != nullptr && fields.Find(Role::kOutcome) == nullptr;
  const Word word = StatusWord(datum.text);
  if (!is_code && word > Word::kAbsent) return false;
  if (!KindOf(fields.function)) return false;
  if (!FindsNothing(fields.function)) return true;
  // A read may return any text. But a flat record's `result` is a status if it says "not found", or another field has
  // the value.
  if (is_code) return datum.kind != Datum::Kind::kInteger && meaning->text == datum.text;
  if (!field.column->is_flat || field.column->plain_name != "result") return false;
  if (word == Word::kAbsent) return datum.text != "empty" || KindOf(fields.function) == OperationKind::kDequeue;
  return value != Fields::kAbsent;
}

Ending EndingOf(const Fields& fields, Layout layout, const FieldMap& map) {
  using Vote = Tally::Vote;
  Tally tally = TallyOf(fields, map);
  Ending ending;
  const auto is_error = [](const Vote& vote) { return vote.field->role == Role::kError; };
  ending.has_error = tally.First(is_error) != nullptr;
  // The type `fail` or `info` of an event is final, unless the map or a status with a meaning refines it.
  if (layout == Layout::kEvents && tally.First([](const Vote& vote) {
        return vote.field->role == Role::kPhase && (vote.word == Word::kFail || vote.word == Word::kUnknown);
      })) {
    ending.hints_absent = tally.First([](const Vote& vote) { return vote.word == Word::kAbsent; }) != nullptr;
    std::erase_if(tally.votes, [&](const Vote& vote) {
      return vote.word == Word::kOther ? !is_error(vote) : is_error(vote) && !vote.is_mapped;
    });
  }
  if (const Vote* vote = tally.Decisive()) {
    ending.word = vote->word;
    ending.field = vote->field;
    ending.is_mapped = vote->is_mapped;
  }
  // A phase says only that the call returned, unless it is the type `ok` of an event, which a status may refine.
  const Vote* success = tally.First([&](const Vote& vote) {
    return vote.word == Word::kOk && (vote.field->role != Role::kPhase || (!vote.is_mapped && ending.has_error));
  });
  const Vote* against = tally.First([&](const Vote& vote) {
    return vote.word == Word::kFail || vote.word == Word::kUnknown || (vote.word == Word::kOther && is_error(vote));
  });
  if (success != nullptr && against != nullptr) {
    ending.success = success->field;
    ending.against = against->field;
  }
  // An error only explains an outcome that another field has settled. But it may be the result of a read that failed.
  const auto is_settled = [&](const Field& error) {
    return ending.word != Word::kOk && ending.word != Word::kReturn &&
           (ending.word != Word::kFail || ending.is_mapped || !FindsNothing(fields.function) ||
            SaysRefusal(MessageOf(*fields.data, error.value)));
  };
  for (const Vote& vote : tally.votes) {
    if (vote.word != Word::kOther && vote.word != Word::kInvoke) continue;
    if (is_error(vote) && !ending.is_mapped && SaysRefusal(MessageOf(*fields.data, vote.field->value)))
      ending.refusal = vote.field;
    // The status "error" leaves it to the error to say what went wrong.
    const bool defers = ending.has_error && Normalized((*fields.data)[vote.field->value].text) == "error";
    if (is_error(vote) ? !is_settled(*vote.field) : !defers) ending.unknown.push_back(vote.field);
  }
  return ending;
}

}  // namespace lockstep::linearizability::format
