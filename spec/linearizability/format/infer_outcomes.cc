// These rules of role_inference.h find how a file says that an operation succeeded: what comes with results does.

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "spec/linearizability/format/field_roles.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/role_inference.h"

namespace lockstep::linearizability::format {
namespace {

// Returns the meaning that HTTP gives a status code, which is "" if it has several, or nullopt if it is no code.
std::optional<std::string> MeaningInHttp(const TableCell& code) {
  if (!code.number || code.text.size() > 3) return std::nullopt;
  const auto number = static_cast<int>(*code.number);
  if (number == 200 || number == 201 || number == 204) return "ok";
  if (number == 404) return "absent";
  if (number == 409 || number == 412) return "fail";
  // A client that got no response has no code.
  if (number <= 0 || number == 408 || (number >= 500 && number <= 504)) return "unknown";
  return number == 202 || (number >= 300 && number <= 431) ? std::optional("") : std::nullopt;
}

// Returns the value that all records with a result have in `column`, if there is one.
const TableCell* ValueBesideResults(const RecordTable& table, const Column& column) {
  std::set<const TableCell*> values;
  for (size_t row = 0; row < table.size(); ++row) {
    if (table.HasResult(row)) values.insert(column[row]);
  }
  return values.size() == 1 && IsGiven(*values.begin()) ? *values.begin() : nullptr;
}

bool HoldsHttpCodes(const RecordTable& table, const Column& column) {
  const TableCell* good = ValueBesideResults(table, column);
  return good != nullptr && good->text == "200" &&
         std::ranges::all_of(column, [](const TableCell* cell) { return !IsGiven(cell) || MeaningInHttp(*cell); });
}

bool SaysTrouble(const TableCell* cell) {
  if (!IsFilled(cell) || cell->kind != Datum::Kind::kText) return false;
  const OutcomeWord word = StatusWord(cell->text);
  return (word != OutcomeWord::kOther && word != OutcomeWord::kOk) || SaysNoResponse(cell->text);
}

// Returns true if the register mostly held what the cas expected where `succeeds` holds, and less often where `fails`
// does.
bool SeparatesExchanges(const RecordTable& table, const Recency& recency, const std::function<bool(size_t)>& succeeds,
                        const std::function<bool(size_t)>& fails) {
  const auto share = [&](const std::function<bool(size_t)>& holds) -> std::optional<double> {
    const size_t all = table.Count([&](size_t row) { return table.Exchanges(row) && holds(row); });
    const size_t held = table.Count(
        [&](size_t row) { return table.Exchanges(row) && holds(row) && recency.MayHold(row, table.old[row]); });
    return all == 0 ? std::nullopt : std::optional(static_cast<double>(held) / static_cast<double>(all));
  };
  const std::optional<double> successes = share(succeeds), failures = share(fails);
  if (IsUnused(table.old)) return false;
  if (!successes) return failures == 0.0;
  return *successes >= 0.9 && failures.value_or(0) <= *successes - 0.2;
}

// Returns the role of a field that holds flags, or an empty string.
std::string RoleOfFlags(const RecordTable& table, const Column& column) {
  const auto is_true = [&](size_t row) { return IsFilled(column[row]); };
  const auto is_false = [&](size_t row) { return IsFlag(column[row]) && !column[row]->is_set; };
  const size_t trues = table.Count(is_true);
  if (table.Count([&](size_t row) { return is_true(row) && table.Exchanges(row); }) == trues) {
    const bool fits =
        IsUnused(table.swapped) &&
        SeparatesExchanges(table, Recency(table, {&table.argument, &table.key, nullptr, &column}), is_true, is_false);
    return fits ? "swapped" : "";
  }
  const TableCell* good = ValueBesideResults(table, column);
  if (!IsFilled(good)) return "";
  const size_t results = table.Count([&](size_t row) { return table.HasResult(row); });
  const size_t empty_reads = table.Count([&](size_t row) { return table.Reads(row) && is_false(row); });
  if (table.Count([&](size_t row) { return is_true(row) && table.Reads(row); }) == trues) {
    // The flag of a read that failed is false too.
    const Recency recency(table, {&table.argument, &table.key});
    const size_t explained = table.Count([&](size_t row) {
      return table.Reads(row) && is_false(row) &&
             (recency.MayHold(row, nullptr) || IsFilled(table.error[row]) || SaysTrouble(table.status[row]));
    });
    return IsUnused(table.found) && explained != 0 && 10 * explained >= 9 * empty_reads && trues == results ? "found"
                                                                                                            : "";
  }
  const size_t writes = table.Count([&](size_t row) { return table.Writes(row); });
  const bool is_mostly_true =
      5 * table.Count([&](size_t row) { return table.Writes(row) && is_true(row); }) >= 3 * writes;
  return IsUnused(table.ok) && IsUnused(table.status) && is_mostly_true && results >= 8 && table.Count(is_false) != 0
             ? "outcome"
             : "";
}

// Returns "outcome" or "error" if the field of texts or codes has that role, or else an empty string.
std::string RoleOfWords(const RecordTable& table, const std::string& path, const Column& column) {
  const size_t results = table.Count([&](size_t row) { return table.HasResult(row); });
  const bool says_trouble = std::ranges::any_of(column, SaysTrouble);
  if (results == 0 || (IsBookkeepingName(path.substr(path.rfind('.') + 1)) && !says_trouble)) return "";
  if (HoldsHttpCodes(table, column)) return CountDistinct(column) > 1 ? "outcome" : "";
  const TableCell* good = ValueBesideResults(table, column);
  if (table.Count([&](size_t row) { return table.HasResult(row) && IsFilled(column[row]); }) == 0 &&
      (good == nullptr || !good->number))
    return says_trouble && 2 * static_cast<size_t>(std::ranges::count_if(column, IsFilled)) <= table.size() ? "error"
                                                                                                            : "";
  if (good == nullptr || SaysTrouble(good) || CountDistinct(column) < 2) return "";
  const size_t writes = table.Count([&](size_t row) { return table.Writes(row); });
  const bool is_usual =
      5 * table.Count([&](size_t row) { return table.Writes(row) && column[row] == good; }) >= 3 * writes;
  return is_usual && ((says_trouble && results >= 3) || StatusWord(good->text) == OutcomeWord::kOk) ? "outcome" : "";
}

// Returns true if several writes with this status have values of their own, none of which is ever read.
bool IsNeverSeen(const RecordTable& table, const TableCell* status, const TableCell* good) {
  std::set<const TableCell*> seen, others;
  for (size_t row = 0; row < table.size(); ++row) {
    if (table.HasResult(row)) seen.insert(table.result[row]);
    if (table.status[row] != status && !table.Reads(row)) others.insert({table.argument[row], table.fresh[row]});
  }
  const auto count = [&](const TableCell* of, bool is_seen) {
    return table.Count([&](size_t row) {
      const TableCell* value = table.Exchanges(row) ? table.fresh[row] : table.argument[row];
      return (table.Writes(row) || table.Exchanges(row)) && table.status[row] == of &&
             (of == good || !others.contains(value)) && seen.contains(value) == is_seen;
    });
  };
  return count(status, true) == 0 && count(status, false) >= 5 && 2 * count(good, true) >= count(good, false) + 4;
}

// Returns true if every operation that only a false flag calls a failure took far longer than those that succeeded.
bool FalseMeansTimeout(const RecordTable& table) {
  std::vector<long double> successes, failures;
  for (size_t row = 0; row < table.size(); ++row) {
    const TableCell* flag = IsFlag(table.ok[row]) ? table.ok[row] : table.status[row];
    const auto number = [&](const Column& column) { return column[row] ? column[row]->number : std::nullopt; };
    std::optional<long double> length = number(table.duration);
    if (number(table.call) && number(table.end)) length = *number(table.end) - *number(table.call);
    if (IsFlag(table.result[row])) return false;  // The entry would apply to this result too.
    if (!IsFlag(flag) || !length || IsFilled(table.error[row])) continue;
    (flag->is_set ? successes : failures).push_back(*length);
  }
  if (successes.empty() || failures.empty()) return false;
  std::ranges::sort(successes);
  return std::ranges::min(failures) > 5 * successes[successes.size() * 9 / 10];
}

}  // namespace

MapEntries InferOutcomeFields(const RecordTable& table) {
  std::map<std::string, std::vector<std::string>> paths;
  for (const auto& [path, column] : table.rest) {
    if (std::ranges::none_of(column, IsGiven)) continue;
    const bool has_flags =
        std::ranges::all_of(column, [](const TableCell* cell) { return !IsGiven(cell) || IsFlag(cell); });
    paths[has_flags ? RoleOfFlags(table, column) : RoleOfWords(table, path, column)].push_back(path);
  }
  MapEntries entries;
  for (const auto& [role, candidates] : paths) {
    if (!role.empty() && candidates.size() == 1) entries.push_back(role + "=" + candidates[0]);
  }
  return entries;
}

MapEntries InferOutcomes(const RecordTable& table) {
  constexpr size_t kStatusesMax = 32;
  MapEntries entries;
  if (FalseMeansTimeout(table)) entries.emplace_back("unknown=false");
  const TableCell* good = ValueBesideResults(table, table.status);
  std::map<std::string, const TableCell*> statuses;
  for (const TableCell* status : table.status) {
    if (IsGiven(status) && !IsFlag(status) && !status->text.empty()) statuses[status->text] = status;
  }
  if (good == nullptr || SaysTrouble(good) || statuses.size() > kStatusesMax) return entries;
  const bool is_http = HoldsHttpCodes(table, table.status);
  const Recency recency(table, {&table.argument, &table.key});
  for (const auto& [text, status] : statuses) {
    if (StatusWord(text) != OutcomeWord::kOther || SaysNoResponse(text)) continue;
    const auto has_it = [&, status = status](size_t row) { return table.status[row] == status; };
    const auto is_good = [&](size_t row) { return table.status[row] == good; };
    const size_t count = table.Count(has_it);
    std::string meaning;
    if (is_http) {
      meaning = *MeaningInHttp(*status);
      if (meaning == "absent" && table.Count([&](size_t row) { return has_it(row) && table.Writes(row); }) != 0)
        continue;
    } else if (status == good) {
      meaning = "ok";
    } else if (IsNeverSeen(table, status, good) ||
               // A timeout is independent of the register's value, and a failed comparison is not.
               (count >= 4 && table.Count([&](size_t row) { return has_it(row) && table.Exchanges(row); }) == count &&
                SeparatesExchanges(table, recency, is_good, has_it))) {
      meaning = "fail";
    }
    if (!meaning.empty()) entries.push_back(meaning + "=" + text);
  }
  return entries;
}

}  // namespace lockstep::linearizability::format
