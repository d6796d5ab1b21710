#include "spec/linearizability/format/unused_fields.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcome_words.h"

namespace lockstep::linearizability::format {
namespace {

// Returns "id" for trace_id, trace-id, traceId and TraceID.
std::string LastWord(std::string_view name) {
  size_t begin = 0;
  for (size_t i = 1; i < name.size(); ++i) {
    if (name[i - 1] == '_' || name[i - 1] == '-' || (absl::ascii_islower(name[i - 1]) && absl::ascii_isupper(name[i])))
      begin = i;
  }
  return InSmallLetters(name.substr(begin));
}

std::string Advice(const UnusedField& field) {
  const std::string name(field.name), function(field.function);
  if (field.place == UnusedField::Place::kResult) {
    return absl::StrCat("the model cannot check the result ", Quoted(name), " of ", function,
                        "; define it with --model=FILE");
  }
  if (field.place == UnusedField::Place::kArgument) {
    return absl::StrCat("the argument of this ", function,
                        " is unused, but may be a key; move it to the field \"key\"");
  }
  if (field.place == UnusedField::Place::kLogText) {
    return "this text is unused, but may be an operation; put it on its own line as `process :type :function value`";
  }
  if (field.place == UnusedField::Place::kError) {
    return absl::StrCat("the error ", Quoted(Spelling(field.value)), " of ", function,
                        " may be a result; pass --map unknown=ERROR, fail=ERROR or absent=ERROR");
  }
  return absl::StrCat("the field ", Quoted(name),
                      " is unused, but may be a key, an outcome or a result; pass --map key=", name, ", outcome=", name,
                      " or output=", name);
}

}  // namespace

bool IsIgnoredField(const ReadOptions& options, std::string_view function, std::string_view name) {
  return std::ranges::any_of(options.ignored_fields, [&](const std::string& ignored) {
    return ignored == name || ignored == absl::StrCat(std::string(function), ".", std::string(name));
  });
}

Bookkeeping BookkeepingOf(std::string_view name) {
  const std::string plain = Normalized(name);
  if (plain == "clientid") return Bookkeeping::kClient;
  if (IsOneOf(plain, {"index", "opid", "operationid", "requestid", "reqid", "traceid", "seq"}))
    return Bookkeeping::kSerial;
  if (IsOneOf(plain, {"metadata", "node", "nodeid", "server", "serverid", "endpoint", "host", "leader", "term",
                      "thread", "debug", "comment"}))
    return Bookkeeping::kOther;
  const bool is_time =
      IsOneOf(LastWord(name), {"time", "timestamp", "ts", "at", "ns", "us", "ms", "latency", "duration", "elapsed"});
  return is_time || IsOneOf(plain, {"attempts", "retries"}) ? Bookkeeping::kMeasure : Bookkeeping::kNone;
}

void UnusedFields::Add(const UnusedField& field, uint32_t line) {
  using Place = UnusedField::Place;
  constexpr size_t kNamesMax = 64;
  const bool is_known = field.place == Place::kResult || field.place == Place::kError ||
                        field.place == Place::kArgument || field.place == Place::kLogText;
  if (!is_known && IsBookkeeping(field.name)) return;
  // A field "id" numbers the operations if they have keys of their own, or if no number repeats.
  if (!is_known && Normalized(field.name) == "id") {
    if (field.has_key || (field.place == Place::kResponse && ids_.contains(field.value.integer))) return;
    if (field.place != Place::kResponse && field.value.kind == Datum::Kind::kInteger &&
        ids_.insert(field.value.integer).second)
      return;
  }
  const std::string name = (is_known ? std::string(field.function) + "." : "") + std::string(field.name);
  const bool overflows = seen_.size() >= kNamesMax && !seen_.contains(name);
  const auto [entry, is_new] = seen_.try_emplace(overflows ? "" : name);
  Seen& seen = entry->second;
  const std::string value = Spelling(field.value);
  if (is_new) {
    const std::string option = "--ignore-field=" + name;
    seen = {{absl::StrCat("line ", line, ": ", Advice(field), ", or pass ", option), option, Reading::Overturns::kPass},
            value};
    seen.is_label = !is_known && !overflows && StatusWord(value) == OutcomeWord::kOther;
  }
  const bool is_scalar = field.value.kind != Datum::Kind::kBoolean && field.value.kind < Datum::Kind::kVector;
  seen.is_label = seen.is_label && is_scalar && value == seen.first_value;
  // One more result cannot explain a violation, but a key or an outcome can. Jepsen repeats an invocation's fields in
  // its completion, where they are not outcomes.
  const bool is_request = field.place == Place::kRequest || (field.place == Place::kResponse && seen.operations != 0);
  if (field.place == Place::kLogText || (!is_known && !(is_request && field.has_key)))
    seen.caveat.overturns = Reading::Overturns::kEither;
  if (field.place != Place::kResponse) ++seen.operations;
}

std::vector<Caveat> UnusedFields::Caveats(size_t operations) const {
  std::vector<Caveat> caveats;
  for (const auto& [name, seen] : seen_) {
    if (!seen.is_label || seen.operations < operations) caveats.push_back(seen.caveat);
  }
  return caveats;
}

}  // namespace lockstep::linearizability::format
