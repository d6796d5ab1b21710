#include "spec/linearizability/format/record_table.h"

#include <cmath>

#include "absl/container/flat_hash_set.h"
#include "absl/time/time.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/interval_record.h"
#include "spec/linearizability/format/record_list.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

class NoTaker final : public EventTaker {
 public:
  absl::Status Add(const Data&, Event) override { return absl::OkStatus(); }
  absl::Status AddHeader(const Data&, uint32_t) override { return absl::OkStatus(); }
};

// Returns the interval of each record. A duration may count in either direction, and its unit is a rough guess.
std::vector<std::pair<long double, long double>> IntervalsOf(const RecordTable& table) {
  const auto time = [](const TableCell* cell) { return cell != nullptr ? cell->number.value_or(-1) : -1; };
  std::vector<std::pair<long double, long double>> times(table.size());
  for (size_t row = 0; row < table.size(); ++row) {
    const long double begin = time(table.call[row]), end = time(table.end[row]);
    times[row] = {begin, end < begin ? HUGE_VALL : end};
  }
  if (!IsUnused(table.end)) return times;
  std::vector<long double> lengths(table.size(), HUGE_VALL);
  for (size_t row = 0; row < table.size(); ++row) {
    const TableCell* cell = table.duration[row];
    if (absl::Duration length; cell != nullptr && !cell->number && absl::ParseDuration(cell->text, &length))
      lengths[row] = absl::ToDoubleSeconds(length);
    if (time(cell) >= 0) lengths[row] = time(cell);
  }
  std::vector<long double> sorted = lengths;
  std::ranges::sort(sorted);
  const auto [earliest, latest] = std::ranges::minmax(times);
  // Typically, a few operations run at a time.
  const long double ratio = (latest.first - earliest.first) / table.size() / sorted[sorted.size() / 2];
  const long double scale = std::isnormal(ratio) ? std::pow(1000.0L, std::round(std::log10(ratio) / 3)) : 1;
  for (size_t row = 0; row < table.size(); ++row)
    times[row] = {times[row].first - lengths[row] * scale, times[row].first + lengths[row] * scale};
  return times;
}

}  // namespace

size_t CountDistinct(const Column& column) {
  absl::flat_hash_set<const TableCell*> cells;
  for (const TableCell* cell : column) {
    if (IsGiven(cell)) cells.insert(cell);
  }
  return cells.size();
}

size_t RecordTable::Count(const std::function<bool(size_t)>& holds) const {
  size_t count = 0;
  for (size_t row = 0; row < size(); ++row) count += holds(row);
  return count;
}

const TableCell* RecordTable::Intern(const Data& data, uint32_t index) {
  if (index == Event::kAbsent) return nullptr;
  const Datum datum = TimeDatum(data, index);
  const bool is_collection = datum.kind >= Datum::Kind::kVector;
  std::string text = Spelling(datum);
  for (uint32_t i = index + 1; is_collection && i < datum.next; ++i) text += " " + Spelling(data[i]);
  const bool is_plain = datum.kind > Datum::Kind::kBoolean && !is_collection;
  const auto [entry, is_new] = cells_.try_emplace({is_plain ? -1 : static_cast<int>(datum.kind), text});
  if (!is_new) return &entry->second;
  entry->second = {std::move(text), datum.kind, !IsZeroValue(data, index)};
  if (const std::optional<Instant> instant = ParseInstant(datum)) {
    entry->second.number = instant->value;
    entry->second.is_date = instant->form != Instant::kNumber;
  }
  return &entry->second;
}

void RecordTable::AddToRest(const Data& data, uint32_t index, bool flattens) {
  if (flattens && TimeDatum(data, index).kind == Datum::Kind::kMap && data[index].integer != 0) {
    for (uint32_t name = index + 1; name < data[index].next; name = data[name + 1].next)
      AddToRest(data, name + 1, true);
    return;
  }
  Column& column = rest[ParentPath(data, index - 1) + Spelling(data[index - 1])];
  column.resize(size());
  column.back() = Intern(data, index);
}

bool RecordTable::Load(const Source& source, const ReadOptions& options, Fields fields) {
  constexpr size_t kRowsMax = 50'000, kColumnsMax = 40;
  using Parts = RecordParts;
  const std::pair<Column*, uint32_t Parts::*> roles[] = {{&client, &Parts::client},    {&call, &Parts::call},
                                                         {&end, &Parts::end},          {&duration, &Parts::duration},
                                                         {&key, &Parts::key},          {&argument, &Parts::argument},
                                                         {&result, &Parts::result},    {&status, &Parts::status},
                                                         {&error, &Parts::error},      {&ok, &Parts::ok},
                                                         {&swapped, &Parts::swapped},  {&found, &Parts::found},
                                                         {&old, &Parts::old},          {&fresh, &Parts::fresh},
                                                         {&function, &Parts::function}};
  kinds.clear();
  rest.clear();
  cells_.clear();
  for (const auto& [column, part] : roles) column->clear();
  RecordList records(source, source.begin(), options);
  NoTaker taker;
  if (!records.Scan(taker).ok()) return false;
  Data data;
  for (size_t row = 0; row < std::min(records.size(), kRowsMax) && rest.size() <= kColumnsMax; ++row) {
    records.Load(row, data);
    Parts parts = PartsOfRecord(source, options, data);
    kinds.push_back(KindOf(parts.f));
    if (parts.result == Event::kAbsent && (Reads(row) || !kinds[row] || kinds[row] == OperationKind::kDequeue))
      parts.result = parts.argument;
    if (Exchanges(row) && parts.fresh == Event::kAbsent && parts.argument != Event::kAbsent) {
      const bool is_pair = data[parts.argument].kind == Datum::Kind::kVector && data[parts.argument].integer == 2;
      if (is_pair) parts.old = parts.argument + 1;
      parts.fresh = is_pair ? data[parts.old].next : parts.argument;
    }
    for (const auto& [column, part] : roles) column->push_back(Intern(data, parts.*part));
    if (fields == Fields::kAsWritten) {
      parts.rest.clear();
      for (uint32_t name = 1; name < data[0].next; name = data[name + 1].next) parts.rest.push_back(name + 1);
    }
    for (const uint32_t value : parts.rest) AddToRest(data, value, fields == Fields::kByRole);
  }
  for (auto& [path, column] : rest) column.resize(size());
  return rest.size() <= kColumnsMax && size() != 0;
}

Recency::Recency(const RecordTable& table, const Roles& roles) : roles_(roles), times_(IntervalsOf(table)) {
  const Column& swapped = roles.swapped != nullptr ? *roles.swapped : table.swapped;
  // Most writes succeed.
  std::map<const TableCell*, size_t> statuses;
  const TableCell* usual = nullptr;
  for (size_t row = 0; row < table.size(); ++row) {
    if (!table.Reads(row) && !table.Exchanges(row) && ++statuses[table.status[row]] > statuses[usual])
      usual = table.status[row];
  }
  for (size_t row = 0; row < table.size(); ++row) {
    const bool exchanges = table.Exchanges(row), deletes = table.kinds[row] == OperationKind::kDelete;
    const bool writes =
        roles.write_function != nullptr ? table.function[row] == roles.write_function : table.Writes(row);
    if (!writes && !exchanges && !deletes) continue;
    const TableCell* status = table.status[row];
    const bool is_unclear = IsFilled(table.error[row]) || (IsFlag(table.ok[row]) && !table.ok[row]->is_set) ||
                            (IsGiven(status) && status != usual);
    const TableCell* flag = IsFlag(swapped[row])        ? swapped[row]
                            : IsFlag(table.result[row]) ? table.result[row]
                                                        : table.ok[row];
    if (exchanges && IsFlag(flag) && !flag->is_set && !IsFilled(table.error[row])) continue;
    const TableCell* value = deletes ? nullptr : exchanges ? table.fresh[row] : (*roles.written)[row];
    const auto [begin, end] = times_[row];
    end_by_begin_[{RegisterOf(row), IsFilled(value) ? value : nullptr}].emplace_back(begin,
                                                                                     is_unclear ? HUGE_VALL : end);
    if (!is_unclear && (!exchanges || IsFlag(flag) || IsGiven(status)))
      begin_by_end_[RegisterOf(row)].emplace_back(end, begin);
  }
  const auto accumulate = [](auto& staircases) {
    for (auto& [name, steps] : staircases) {
      std::ranges::sort(steps);
      for (size_t i = 1; i < steps.size(); ++i) steps[i].second = std::max(steps[i].second, steps[i - 1].second);
    }
  };
  accumulate(begin_by_end_);
  accumulate(end_by_begin_);
}

bool Recency::MayHold(size_t row, const TableCell* value) const {
  const auto height = [](const auto& staircases, const auto& name, const auto& is_before) {
    const auto steps = staircases.find(name);
    if (steps == staircases.end()) return -HUGE_VALL;
    const auto after = std::ranges::partition_point(steps->second, is_before, &Staircase::value_type::first);
    return after == steps->second.begin() ? -HUGE_VALL : std::prev(after)->second;
  };
  if (!IsFilled(value)) value = nullptr;
  // A write that ended before this time has been overwritten.
  const long double horizon =
      height(begin_by_end_, RegisterOf(row), [&](long double end) { return end < times_[row].first; });
  const long double end = height(end_by_begin_, std::pair(RegisterOf(row), value),
                                 [&](long double begin) { return begin <= times_[row].second; });
  return end >= horizon && (value == nullptr || end != -HUGE_VALL);
}

}  // namespace lockstep::linearizability::format
