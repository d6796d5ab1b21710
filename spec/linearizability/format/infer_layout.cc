// These rules of role_inference.h find what makes the objects of a file operations: their pairs, times and functions.

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/durations.h"
#include "spec/linearizability/format/role_inference.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

using RowPairs = std::vector<std::pair<size_t, size_t>>;

bool IsNumeric(const TableCell* cell) { return cell != nullptr && cell->number.has_value(); }

// Returns true for a date, or a number that is too large for a counter of requests.
bool IsWallTime(const TableCell* cell) { return IsNumeric(cell) && *cell->number >= 1e7L; }

// Returns the rows of each call and its return, if `id` links every return to the one open call with its value.
std::optional<RowPairs> PairsBy(const Column& phase, const Column& id) {
  std::map<const TableCell*, size_t> open;
  RowPairs pairs;
  for (size_t row = 0; row < id.size(); ++row) {
    if (!IsGiven(id[row]) || open.contains(id[row]) == (phase[row] == phase[0])) return std::nullopt;
    if (phase[row] == phase[0]) {
      open[id[row]] = row;
    } else {
      pairs.emplace_back(open.extract(id[row]).mapped(), row);
    }
  }
  return pairs.size() >= 2 && pairs.size() > open.size() ? std::optional(pairs) : std::nullopt;
}

// Returns the entry for the time of paired events, which is empty if their order is enough, or nullopt if it is
// unclear.
std::optional<MapEntries> TimeOfEvents(const RecordTable& table, const RowPairs& pairs) {
  std::vector<std::string> clocks;
  bool needs_clock = false, is_clock_certain = true;
  for (const auto& [name, column] : table.rest) {
    const auto time = [&cells = column](size_t row) { return *cells[row]->number; };
    if (!std::ranges::all_of(column, IsNumeric)) {
      // Calls and returns may each have their own field for the time.
      if (std::ranges::all_of(pairs, [&cells = column](const auto& pair) { return IsNumeric(cells[pair.first]); }) &&
          2 * CountDistinct(column) > pairs.size())
        return std::nullopt;
      continue;
    }
    if (IsOneOf(Normalized(name), {"time", "timestamp", "ts"})) return MapEntries();
    if (std::ranges::none_of(pairs, [&](const auto& pair) { return time(pair.second) > time(pair.first); }) ||
        std::ranges::any_of(pairs, [&](const auto& pair) { return time(pair.second) < time(pair.first); }))
      continue;
    clocks.push_back("time=" + name);
    needs_clock =
        needs_clock || !std::ranges::is_sorted(column, {}, [](const TableCell* cell) { return *cell->number; });
    is_clock_certain = IsWallTime(column[0]);
  }
  if (clocks.size() == 1 && is_clock_certain) return clocks;
  return needs_clock ? std::nullopt : std::optional(MapEntries());
}

bool NameHas(const std::string& path, Names words) {
  const std::string name = Normalized(path.substr(path.rfind('.') + 1));
  return std::ranges::any_of(words,
                             [&](std::string_view word) { return name.starts_with(word) || name.ends_with(word); });
}
bool NamesBegin(const std::string& path) { return NameHas(path, {"start", "begin", "call", "invoke"}); }
bool NamesEnd(const std::string& path) {
  return NameHas(path, {"end", "finish", "return", "complete"}) && !NameHas(path, {"send"});
}

bool MayBeStart(const Column& column) {
  return std::ranges::all_of(column, IsNumeric) && 2 * CountDistinct(column) > column.size() && column.size() > 1;
}

// Returns the median time from `begin` to `end`, if they behave like two readings of one clock.
std::optional<long double> TypicalLength(const Column& begin, const Column& end, bool are_named) {
  std::vector<long double> lengths;
  long double earliest = HUGE_VALL, latest = -HUGE_VALL;
  for (size_t row = 0; row < begin.size(); ++row) {
    if (!IsNumeric(begin[row])) return std::nullopt;
    const long double start = *begin[row]->number;
    earliest = std::min(earliest, start);
    latest = std::max(latest, start);
    if (!IsGiven(end[row]) || (IsNumeric(end[row]) && *end[row]->number <= 0)) continue;
    if (!IsNumeric(end[row]) || end[row]->is_date != begin[row]->is_date || *end[row]->number < start)
      return std::nullopt;
    lengths.push_back(*end[row]->number - start);
  }
  if (lengths.size() < 2 || 2 * lengths.size() < begin.size()) return std::nullopt;
  std::ranges::sort(lengths);
  const long double median = lengths[lengths.size() / 2];
  if (are_named) return median;
  const bool counts_rows = latest - earliest == begin.size() - 1 && earliest <= 1;
  const bool is_deadline = lengths.size() >= 8 && lengths.front() == lengths.back() && IsWallTime(begin[0]);
  const bool is_near = median <= latest - earliest || median < earliest * 1e-6L;
  return MayBeStart(begin) && 2 * CountDistinct(end) > lengths.size() && median > 0 && is_near && !counts_rows &&
                 !is_deadline
             ? std::optional(median)
             : std::nullopt;
}

// Returns true if, in some unit, each client's operations fill most of the time until its next one, and never more.
bool FillsGaps(const RecordTable& table, const Column& duration) {
  std::vector<std::tuple<const TableCell*, long double, long double>> rows;
  for (size_t row = 0; row < table.size(); ++row) {
    if (IsGiven(table.client[row]) && IsNumeric(table.call[row]) && IsNumeric(duration[row]))
      rows.emplace_back(table.client[row], *table.call[row]->number, *duration[row]->number);
  }
  std::ranges::sort(rows);
  std::vector<long double> shares;
  for (size_t i = 1; i < rows.size(); ++i) {
    const auto [client, begin, length] = rows[i - 1];
    if (client == std::get<0>(rows[i]) && begin < std::get<1>(rows[i]))
      shares.push_back(length / (std::get<1>(rows[i]) - begin));
  }
  std::ranges::sort(shares);
  if (shares.size() < 16 || shares.back() <= 0) return false;
  const long double unit = std::pow(1000.0L, std::ceil(std::log10(shares.back() / 1.01L) / 3));
  return shares[shares.size() / 4] >= unit / 2;
}

// Returns the choices for records that have one time and a duration.
std::vector<MapEntries> TimesWithDuration(const RecordTable& table) {
  MapEntries durations, instants;
  for (const auto& [path, column] : table.rest) {
    const bool is_named = UnitInName(path) != 0 || NameHas(path, {"duration", "latency", "elapsed"});
    if (MayBeStart(column) && (IsWallTime(column[0]) || NameHas(path, {"time", "timestamp"}) || path == "ts") &&
        !(is_named && *column[0]->number < 1e9L)) {
      instants.push_back(path);
    } else if (2 * static_cast<size_t>(std::ranges::count_if(column, IsNumeric)) > table.size() &&
               CountDistinct(column) > 1 && (is_named || FillsGaps(table, column))) {
      durations.push_back("duration=" + path);
    }
  }
  if (!IsUnused(table.duration)) durations.clear();
  if (durations.size() != (IsUnused(table.duration) ? 1 : 0) || !IsUnused(table.end)) return {};
  if (!IsUnused(table.call))
    return durations.empty() ? std::vector<MapEntries>() : std::vector<MapEntries>(1, durations);
  std::vector<MapEntries> choices;
  for (const std::string role : {"call=", "return="}) {
    if (instants.size() != 1 || (role == "call=" ? NamesEnd : NamesBegin)(instants[0])) continue;
    choices.push_back(durations);
    choices.back().push_back(role + instants[0]);
  }
  return choices;
}

// Splits a name such as "kv.PutRequest" into its words.
std::vector<std::string> WordsOfName(const std::string& name) {
  std::vector<std::string> words(1);
  for (size_t i = 0; i < name.size(); ++i) {
    const bool is_letter = absl::ascii_isalnum(name[i]);
    if (!is_letter || (i != 0 && absl::ascii_isupper(name[i]) && absl::ascii_islower(name[i - 1])))
      words.emplace_back();
    if (is_letter) words.back() += absl::ascii_tolower(name[i]);
  }
  return words;
}

// Returns the entries that translate the names in `column`, or nullopt if they are not those of functions.
std::optional<MapEntries> AsFunctions(const Column& column) {
  constexpr size_t kFunctionsMax = 12;
  std::map<std::string, std::vector<std::string>> names;
  for (const TableCell* cell : column) {
    if (!IsFilled(cell) || names.size() > kFunctionsMax) return std::nullopt;
    if (!names.contains(cell->text)) names[cell->text] = WordsOfName(cell->text);
  }
  if (std::ranges::all_of(names, [](const auto& name) { return KindOf(name.first).has_value(); })) return MapEntries();
  MapEntries entries;
  for (const auto& [name, words] : names) {
    std::string own;
    for (const std::string& word : words) {
      if (std::ranges::any_of(names, [&](const auto& other) { return !std::ranges::contains(other.second, word); }))
        own += word;
    }
    if (!KindOf(own)) return std::nullopt;
    entries.push_back(absl::StrCat(own, "=", name));
  }
  return entries;
}

// Returns true if the first object of each pair is a call and no whole record, and if the second can be its return.
bool LookLikeCalls(const RecordTable& table, const Column& phase, const RowPairs& pairs) {
  const Column* function = IsUnused(table.function) || table.function[0] == phase[0] ? nullptr : &table.function;
  for (const auto& [name, column] : table.rest) {
    if (std::ranges::all_of(pairs, [&cells = column](const auto& pair) {
          return IsFilled(cells[pair.first]) && KindOf(cells[pair.first]->text);
        }))
      function = &column;
    for (const auto& [other_name, other] : table.rest) {
      if (&column != &other && std::ranges::all_of(other, IsNumeric) && TypicalLength(column, other, false))
        return false;
    }
  }
  return function != nullptr && phase != table.key && std::ranges::all_of(pairs, [&](const auto& pair) {
           const auto repeats = [&](const Column& column) {
             return !IsGiven(column[pair.second]) || column[pair.second] == column[pair.first];
           };
           const TableCell* name = (*function)[pair.first];
           const bool has_result = name != nullptr && KindOf(name->text) == OperationKind::kRead &&
                                   IsFilled(table.result[pair.first]) &&
                                   table.result[pair.first] != table.argument[pair.second];
           return repeats(*function) && repeats(table.key) && !has_result && !IsFilled(table.duration[pair.first]);
         });
}

}  // namespace

MapEntries InferPairs(const RecordTable& table) {
  constexpr size_t kPhasesMax = 8;
  for (const auto& [phase_name, phase] : table.rest) {
    if (!std::ranges::all_of(phase, IsGiven) || CountDistinct(phase) > kPhasesMax || KindOf(phase[0]->text) ||
        phase[0]->kind != Datum::Kind::kText)
      continue;
    std::optional<RowPairs> pairs;
    std::string id_name;
    for (const auto& [name, id] : table.rest) {
      const std::optional<RowPairs> found = PairsBy(phase, id);
      if (!found) continue;
      if (pairs && pairs != found) return {};
      if (!pairs || CountDistinct(id) > CountDistinct(table.rest.at(id_name))) id_name = name;
      pairs = found;
    }
    if (!pairs || !LookLikeCalls(table, phase, *pairs)) continue;
    std::optional<MapEntries> entries = TimeOfEvents(table, *pairs);
    if (!entries) continue;
    entries->insert(entries->begin(), {"pair=" + id_name, "phase=" + phase_name, "invoke=" + phase[0]->text});
    return *entries;
  }
  return {};
}

std::vector<MapEntries> InferTimes(const RecordTable& table) {
  constexpr size_t kChoicesMax = 4;
  const bool has_call = !IsUnused(table.call);
  // A field such as "ret" may be the result. It is no end if most writes lack it.
  const bool has_end = !IsUnused(table.end) && (has_call || 2 * table.Count([&](size_t row) {
    return table.Writes(row) && IsNumeric(table.end[row]);
  }) >= table.Count([&](size_t row) { return table.Writes(row); }));
  if (has_call && (has_end || !IsUnused(table.duration))) return {};
  using Candidates = std::vector<std::pair<std::string, const Column*>>;
  Candidates rest;
  for (const auto& [path, column] : table.rest) rest.emplace_back(path, &column);
  std::multimap<long double, MapEntries, std::greater<>> named, others;
  for (const auto& [begin_path, begin] : has_call ? Candidates{{"", &table.call}} : rest) {
    for (const auto& [end_path, end] : has_end ? Candidates{{"", &table.end}} : rest) {
      const bool are_named = (has_call || NamesBegin(begin_path)) && (has_end || NamesEnd(end_path));
      const std::optional<long double> length = begin == end ? std::nullopt : TypicalLength(*begin, *end, are_named);
      if (!length) continue;
      MapEntries& entries = (are_named ? named : others).emplace(*length, MapEntries())->second;
      if (!has_call) entries.push_back("call=" + begin_path);
      if (!has_end) entries.push_back("return=" + end_path);
    }
  }
  std::vector<MapEntries> choices;
  for (const auto& [length, entries] : named.empty() ? others : named) choices.push_back(entries);
  if (choices.size() > kChoicesMax) return {};
  // A small duration can look like an end, so one that its name or the clients confirm comes first.
  std::vector<MapEntries> with_duration = named.empty() ? TimesWithDuration(table) : std::vector<MapEntries>();
  if (!with_duration.empty() && (choices.empty() || has_call))
    choices.insert(choices.begin(), with_duration.begin(), with_duration.end());
  return choices;
}

MapEntries InferFunctionNames(const RecordTable& table) {
  if (table.Count([&](size_t row) { return table.kinds[row].has_value(); }) != 0) return {};
  if (std::optional<MapEntries> entries = AsFunctions(table.function)) return *entries;
  std::vector<MapEntries> found;
  for (const auto& [path, column] : table.rest) {
    std::optional<MapEntries> entries = CountDistinct(column) < 2 ? std::nullopt : AsFunctions(column);
    if (!entries) continue;
    entries->insert(entries->begin(), "op=" + path);
    found.push_back(*entries);
  }
  if (found.size() > 1) std::erase_if(found, [](const MapEntries& entries) { return entries.size() > 1; });
  return found.size() == 1 ? found[0] : MapEntries();
}

}  // namespace lockstep::linearizability::format
