// These rules of role_inference.h follow the values from writes to reads: nearly every read returns a recent write of
// its key, and hardly does so if some other field is taken for the value, the key or the function.

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "spec/linearizability/format/field_roles.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/role_inference.h"

namespace lockstep::linearizability::format {
namespace {

using Rows = std::vector<size_t>;
using NamedColumns = std::vector<std::pair<std::string, const Column*>>;

Rows RowsWhere(const RecordTable& table, const std::function<bool(size_t)>& holds) {
  Rows rows;
  for (size_t row = 0; row < table.size(); ++row) {
    if (holds(row)) rows.push_back(row);
  }
  return rows;
}

std::set<const TableCell*> ValuesIn(const Column& column, const Rows& rows) {
  std::set<const TableCell*> values;
  for (const size_t row : rows) {
    if (IsGiven(column[row])) values.insert(column[row]);
  }
  return values;
}

// Returns how much more often the register may have held a row's value than that of a distant row. Returns 0 unless
// it may have held most of them.
double Lift(const Recency& recency, const Column& values, const Rows& rows) {
  size_t own = 0, distant = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    own += recency.MayHold(rows[i], values[rows[i]]);
    distant += recency.MayHold(rows[i], values[rows[(i + rows.size() * 3 / 7) % rows.size()]]);
  }
  return rows.size() < 4 || 5 * own < 4 * rows.size() || own < distant + 3
             ? 0
             : static_cast<double>(own - distant) / static_cast<double>(rows.size());
}

// Best keeps the candidate whose lift is far above that of all others.
class Best {
 public:
  void Offer(double lift, const MapEntries& entries) { lifts_[entries] = std::max(lifts_[entries], lift); }
  MapEntries Take() const {
    for (const auto& one : lifts_) {
      const auto is_rival = [&](const auto& other) { return &other != &one && 2 * other.second > one.second; };
      if (one.second >= 0.1 && std::ranges::none_of(lifts_, is_rival)) return one.first;
    }
    return {};
  }

 private:
  std::map<MapEntries, double> lifts_;
};

// Returns the known key, and if there is none also each field under whose values the writes differ.
std::vector<const Column*> PossibleKeys(const RecordTable& table, size_t writes) {
  std::vector<const Column*> keys = {&table.key};
  for (const auto& [path, column] : table.rest) {
    if (IsUnused(table.key) && std::ranges::all_of(column, IsGiven) && 2 * CountDistinct(column) <= writes)
      keys.push_back(&column);
  }
  return keys;
}

// Returns how many operations overlap the one before them, or 0 if two with the same value in `column` overlap. If
// `scale` is not 0, an operation reaches from its one time for its duration times `scale`, which may be negative.
size_t OverlapsAcross(const RecordTable& table, const Column& column, long double scale) {
  std::vector<std::tuple<long double, long double, size_t>> intervals;
  for (size_t row = 0; row < table.size(); ++row) {
    const TableCell *call = table.call[row], *other = scale == 0 ? table.end[row] : table.duration[row];
    if (!call || !call->number || !other) continue;
    long double number = other->number.value_or(HUGE_VALL);
    if (absl::Duration length; scale != 0 && !other->number && absl::ParseDuration(other->text, &length))
      number = absl::ToDoubleSeconds(length);
    if (number >= 4e18L) continue;
    const long double time = *call->number, end = scale == 0 ? number : time + number * scale;
    intervals.emplace_back(scale < 0 ? end : time, scale < 0 ? time : end, row);
  }
  std::ranges::sort(intervals);
  std::map<const TableCell*, long double> ends;
  size_t overlaps = 0;
  for (size_t i = 0; i < intervals.size(); ++i) {
    const auto [begin, end, row] = intervals[i];
    const auto [last, is_first] = ends.try_emplace(column[row]);
    if (!is_first && last->second > begin) return 0;
    last->second = end;
    overlaps += i != 0 && std::get<1>(intervals[i - 1]) > begin;
  }
  return overlaps;
}

// Returns true if operations overlap, but never two with the same value in `column`.
bool IsSequentialBy(const RecordTable& table, const Column& column) {
  if (!IsUnused(table.end)) return OverlapsAcross(table, column, 0) >= 8;
  // The unit and the direction of a duration are open. A unit that is too small leaves only a few overlaps.
  for (const long double scale : {1e-9L, 1e-6L, 1e-3L, 1.0L, 1e3L, 1e6L, 1e9L}) {
    if (std::max(OverlapsAcross(table, column, scale), OverlapsAcross(table, column, -scale)) >= 8 + table.size() / 8)
      return true;
  }
  return false;
}

// Returns true if the field only repeats the function in other words, as the message of a log does.
bool FollowsFunction(const RecordTable& table, const Column& column) {
  std::map<const TableCell*, const TableCell*> by_function;
  for (size_t row = 0; row < table.size(); ++row) {
    const TableCell* cell = column[row];
    if (!IsFilled(cell) || cell->kind != Datum::Kind::kText || StatusWord(cell->text) != OutcomeWord::kOther ||
        by_function.try_emplace(table.function[row], cell).first->second != cell)
      return false;
  }
  return true;
}

// Returns true if the field's values come with results too often to be statuses, of which few mean success.
bool IsNoStatus(const Column& column, const Rows& results) {
  const size_t beside_results = ValuesIn(column, results).size();
  return beside_results > 2 || (beside_results == 2 && CountDistinct(column) == 2);
}

// Returns true if a field divides the registers: `apart` results need that, and only `mixed` ones contradict it.
bool Separates(size_t mixed, size_t apart) { return apart >= 3 && mixed <= (apart + 12) / 20; }

// Returns true if the field is named like a server, a request's number or a measurement, and not like a namespace.
bool IsBookkeeping(const std::string& path, const Column& column) {
  return IsBookkeepingName(path.substr(path.rfind('.') + 1)) &&
         !(IsScopeName(path) &&
           std::ranges::none_of(column, [](const TableCell* cell) { return cell && cell->number; }));
}

}  // namespace

MapEntries InferReadsAndWrites(const RecordTable& table) {
  const Rows unknown = RowsWhere(table, [&](size_t row) { return !table.kinds[row]; });
  const size_t names = ValuesIn(table.function, unknown).size();
  if (names == 0 || names > 2) return {};
  const std::set<const TableCell*> functions = ValuesIn(table.function, RowsWhere(table, [](size_t) { return true; }));
  const auto first_row = [&](const TableCell* name) {
    return std::ranges::find(table.function, name) - table.function.begin();
  };
  Best best;
  for (const TableCell* write : functions) {
    for (const TableCell* read : functions) {
      const auto write_kind = table.kinds[first_row(write)], read_kind = table.kinds[first_row(read)];
      if (read == write || static_cast<size_t>(!write_kind + !read_kind) != names ||
          write_kind.value_or(OperationKind::kWrite) != OperationKind::kWrite ||
          read_kind.value_or(OperationKind::kRead) != OperationKind::kRead)
        continue;
      // A second function that writes or reads has a reason for its own name.
      if ((!write_kind && table.Count([&](size_t row) { return table.Writes(row); }) != 0) ||
          (!read_kind && table.Count([&](size_t row) { return table.Reads(row); }) != 0))
        continue;
      const Rows reads =
          RowsWhere(table, [&](size_t row) { return table.function[row] == read && IsFilled(table.result[row]); });
      const size_t writes = table.Count([&](size_t row) { return table.function[row] == write; });
      // A queue hands out each value once.
      const size_t written =
          ValuesIn(table.argument, RowsWhere(table, [&](size_t row) { return table.function[row] == write; })).size();
      if (!read_kind && (2 * written < writes || 10 * ValuesIn(table.result, reads).size() > 9 * reads.size()))
        continue;
      MapEntries entries;
      if (!read_kind) entries.push_back("read=" + read->text);
      if (!write_kind) entries.push_back("write=" + write->text);
      for (const Column* key : PossibleKeys(table, writes)) {
        const double lift = Lift(Recency(table, {&table.argument, key, nullptr, nullptr, write}), table.result, reads);
        if (lift >= 0.5) best.Offer(lift, entries);
      }
    }
  }
  return best.Take();
}

MapEntries InferValues(const RecordTable& table) {
  const Rows writes = RowsWhere(table, [&](size_t row) { return table.Writes(row); });
  const Rows reads = RowsWhere(table, [&](size_t row) { return table.Reads(row); });
  const bool has_input = std::ranges::any_of(writes, [&](size_t row) { return table.argument[row] != nullptr; });
  const bool has_output = std::ranges::any_of(reads, [&](size_t row) { return IsFilled(table.result[row]); });
  if ((has_input && has_output) || writes.empty()) return {};
  const auto is_filled_in = [](const Column& column, const Rows& rows) {
    return std::ranges::any_of(rows, [&](size_t row) { return IsFilled(column[row]); });
  };
  NamedColumns rest;
  for (const auto& [path, column] : table.rest) {
    // The field of a read's result may also have the flag of a cas.
    const size_t flags =
        table.Count([&, &cells = column](size_t row) { return IsFlag(cells[row]) && !table.Exchanges(row); });
    if (flags == 0 && !IsBookkeepingName(path.substr(path.rfind('.') + 1))) rest.emplace_back(path, &column);
  }
  Best best;
  std::vector<MapEntries> exclusive;
  for (const auto& [in_path, in] : has_input ? NamedColumns{{"", &table.argument}} : rest) {
    if (!std::ranges::all_of(writes, [&, in = in](size_t row) { return IsGiven((*in)[row]); })) continue;
    const std::set<const TableCell*> written = ValuesIn(*in, writes);
    for (const auto& [out_path, out] : has_output ? NamedColumns{{"", &table.result}} : rest) {
      const Rows results =
          RowsWhere(table, [&, out = out](size_t row) { return table.Reads(row) && IsFilled((*out)[row]); });
      const size_t known =
          std::ranges::count_if(results, [&, out = out](size_t row) { return written.contains((*out)[row]); });
      if (known == 0 || 2 * known < results.size()) continue;
      MapEntries entries;
      if (!has_input) entries.push_back("input=" + in_path);
      if (!has_output) entries.push_back("output=" + out_path);
      // Few fields that only writes have agree with one that only reads have.
      if ((has_input || !is_filled_in(*in, reads)) && (has_output || !is_filled_in(*out, writes)))
        exclusive.push_back(entries);
      // A field that has one value for each key is the key under another name.
      for (const Column* key : PossibleKeys(table, writes.size())) {
        std::set<std::pair<const TableCell*, const TableCell*>> pairs;
        for (const size_t row : writes) pairs.emplace((*key)[row], (*in)[row]);
        if (2 * pairs.size() >= 3 * std::max<size_t>(ValuesIn(*key, writes).size(), 1))
          best.Offer(Lift(Recency(table, {in, key}), *out, results), entries);
      }
    }
  }
  return exclusive.size() == 1 && best.Take().empty() ? exclusive[0] : best.Take();
}

MapEntries InferExchanges(const RecordTable& table) {
  const Rows exchanges = RowsWhere(table, [&](size_t row) { return table.Exchanges(row); });
  if (exchanges.empty()) return {};
  const auto lacks = [&](const Column& column) {
    return std::ranges::all_of(exchanges, [&](size_t row) { return column[row] == nullptr; });
  };
  NamedColumns own;  // Only a compare-and-set has these fields.
  for (const auto& [path, column] : table.rest) {
    if (std::ranges::none_of(column, IsFlag) &&
        table.Count([&, &cells = column](size_t row) { return IsFilled(cells[row]) && !table.Exchanges(row); }) == 0 &&
        std::ranges::any_of(column, IsFilled))
      own.emplace_back(path, &column);
  }
  if (own.size() != static_cast<size_t>(lacks(table.old) + lacks(table.fresh)) || own.empty()) return {};
  if (!lacks(table.old)) return {"new=" + own[0].first};
  // The expected value is one that the register has held.
  const Recency recency(table, {&table.argument, &table.key});
  const auto held = [&](const Column& column) {
    return std::ranges::count_if(
        exchanges, [&](size_t row) { return IsFilled(column[row]) && recency.MayHold(row, column[row]); });
  };
  if (own.size() == 2 && held(*own[1].second) > held(*own[0].second)) std::swap(own[0], own[1]);
  const auto evidence = held(*own[0].second);
  if (5 * evidence < std::ranges::count_if(*own[0].second, IsFilled) ||
      (own.size() == 2 && evidence <= 2 * held(*own[1].second)))
    return {};
  if (own.size() == 1) return {"old=" + own[0].first};
  return {"old=" + own[0].first, "new=" + own[1].first};
}

MapEntries InferKeys(const RecordTable& table) {
  const Rows results = RowsWhere(table, [&](size_t row) { return table.Reads(row) && table.HasResult(row); });
  const size_t writes = table.Count([&](size_t row) { return table.Writes(row); });
  if (results.size() < 3 || writes < 3 || (IsUnused(table.end) && IsUnused(table.duration))) return {};
  const bool has_key = !IsUnused(table.key);
  // This counts the results that only the first division into registers explains, and those that only the second does.
  const auto compare = [&](const Recency& a, const Recency& b) {
    std::pair<size_t, size_t> counts;
    for (const size_t row : results) {
      const bool in_a = a.MayHold(row, table.result[row]), in_b = b.MayHold(row, table.result[row]);
      counts.first += in_a && !in_b;
      counts.second += in_b && !in_a;
    }
    return counts;
  };
  NamedColumns candidates, keys;
  for (const auto& [path, column] : table.rest) {
    const size_t distinct = CountDistinct(column), given = std::ranges::count_if(column, IsGiven);
    const bool is_bookkeeping = IsBookkeeping(path, column);
    if (distinct < 2 || distinct == given || 2 * given < table.size() || (has_key && is_bookkeeping)) continue;
    candidates.emplace_back(path, &column);
    // A store whose servers or clients see only their own writes looks as if they were keys.
    if (has_key || is_bookkeeping || given < table.size() || IsSequentialBy(table, column)) continue;
    const auto [mixed, apart] =
        compare(Recency(table, {&table.argument, &table.key}), Recency(table, {&table.argument, &column}));
    if (Separates(mixed, apart)) keys.emplace_back(path, &column);
  }
  if (keys.size() > 1) return {};
  MapEntries entries, scopes;
  if (!keys.empty()) entries.push_back("key=" + keys[0].first);
  const Column* key = keys.empty() ? &table.key : keys[0].second;
  const Recency whole(table, {&table.argument, key});
  bool has_client = !IsUnused(table.client);
  for (const auto& [path, column] : candidates) {
    if (column == key) continue;
    const auto [crossing, apart] = compare(whole, Recency(table, {&table.argument, key, column}));
    if (!IsUnused(*key) && IsScopeName(path) && !IsBookkeeping(path, *column) &&
        std::ranges::all_of(*column, IsGiven) && Separates(crossing, apart) && !IsSequentialBy(table, *column)) {
      scopes.push_back("scope=" + path);
      continue;
    }
    // Few reads can cross between the values of a field that nearly always has the same one.
    std::map<const TableCell*, size_t> counts;
    size_t usual = 0;
    for (const size_t row : results) usual = std::max(usual, ++counts[(*column)[row]]);
    if (crossing < 3 || 3 * crossing < results.size() - usual || crossing < 4 * apart) continue;
    const bool has_groups = 4 * CountDistinct(*column) <= table.size();
    // Reads also cross between the tables or the keys of a store that confuses them, so such a field stays in doubt.
    const bool may_divide = has_groups && !IsBookkeeping(path, *column);
    if (!has_client && has_groups && IsSequentialBy(table, *column)) {
      entries.push_back("client=" + path);
      has_client = true;
    } else if ((!may_divide && IsNoStatus(*column, results)) || FollowsFunction(table, *column)) {
      entries.push_back("ignore=" + path.substr(path.rfind('.') + 1));
    }
  }
  if (scopes.size() == 1) entries.push_back(scopes[0]);
  return entries;
}

}  // namespace lockstep::linearizability::format
