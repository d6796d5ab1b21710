#include "cli/campaign/summary.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cli/campaign/situations.h"
#include "sim/campaign.h"

namespace lockstep::cli {
namespace {

constexpr size_t kSamplesMax = 400;

void AddFailures(std::vector<FailureGroup>& groups, const FailureGroup& later) {
  const auto group = std::ranges::lower_bound(groups, later.property(), {}, &FailureGroup::property);
  if (group == groups.end() || group->property() != later.property()) {
    groups.insert(group, later);
    return;
  }
  group->count += later.count;
  for (const uint64_t seed : later.seeds) {
    if (group->seeds.size() < sim::kFailingSeedsListedMax) group->seeds.push_back(seed);
  }
  if (later.smallest.violation.step < group->smallest.violation.step) group->smallest = later.smallest;
}

}  // namespace

void Pace::Take(double seconds, uint64_t steps) {
  if (!samples_.empty() && seconds < samples_.back().seconds + interval_) return;
  samples_.push_back({seconds, steps});
  if (samples_.size() < kSamplesMax) return;
  // The buffer is full, so drop every second sample and take samples less often from now on.
  for (size_t i = 0; 2 * i < samples_.size(); ++i) samples_[i] = samples_[2 * i];
  samples_.resize((samples_.size() + 1) / 2);
  interval_ = 1.5 * seconds / kSamplesMax;
}

std::vector<std::pair<double, double>> Pace::points() const {
  std::vector<std::pair<double, double>> points;
  PaceSample last;
  for (const PaceSample& sample : samples_) {
    if (sample.seconds <= last.seconds) continue;
    points.emplace_back(sample.seconds,
                        static_cast<double>(sample.steps - last.steps) / (sample.seconds - last.seconds));
    last = sample;
  }
  return points;
}

bool Tally::HasRowsOf(const Tally& other) const {
  return std::ranges::equal(coverage, other.coverage, [](const CoverageSection& a, const CoverageSection& b) {
    return a.title == b.title && std::ranges::equal(a.rows, b.rows, {}, &CoverageRow::name, &CoverageRow::name);
  });
}

void Tally::Add(const Tally& later) {
  for (const PaceSample& sample : later.pace.samples()) pace.Take(seconds + sample.seconds, steps + sample.steps);
  seeds += later.seeds;
  steps += later.steps;
  simulated_micros += later.simulated_micros;
  faults += later.faults;
  operations.invoked += later.operations.invoked;
  operations.ok += later.operations.ok;
  operations.failed += later.operations.failed;
  operations.unknown += later.operations.unknown;
  seconds += later.seconds;
  for (size_t section = 0; section < coverage.size(); ++section) {
    std::vector<CoverageRow>& rows = coverage[section].rows;
    for (size_t row = 0; row < rows.size(); ++row) {
      rows[row].times += later.coverage[section].rows[row].times;
      rows[row].seeds += later.coverage[section].rows[row].seeds;
    }
  }
  for (const FailureGroup& group : later.failures) AddFailures(failures, group);
}

const FailureGroup* Tally::FailuresOf(const std::string& property) const {
  const auto group = std::ranges::find(failures, property, &FailureGroup::property);
  return group == failures.end() ? nullptr : &*group;
}

uint64_t Tally::failing_seeds() const {
  uint64_t count = 0;
  for (const FailureGroup& group : failures) count += group.count;
  return count;
}

CampaignSize Tally::size() const {
  return {.seeds = seeds,
          .steps = steps,
          .simulated_seconds = static_cast<double>(simulated_micros) / 1e6,
          .seconds = seconds,
          .faults = faults,
          .operations = operations};
}

bool ShardResult::IsExhausted() const {
  return tally.seeds >= SeedsOfShard(plan, index).count || (plan.seeds == 0 && tally.seconds >= plan.minutes * 60);
}

std::string CampaignSummary::vacuity() const {
  return IsFinished() && !shard.has_value() && tally.failures.empty()
             ? WhyVacuous(tally.coverage, tally.operations.invoked)
             : "";
}

CampaignSummary SummaryOf(const ShardResult& result) {
  CampaignSummary summary{.plan = result.plan, .tally = result.tally};
  if (result.plan.shards > 1) summary.shard = result.index;
  if (result.tally.seeds > 0) summary.range = {SeedsOfShard(result.plan, result.index).first, result.tally.seeds};
  if (!result.IsExhausted()) (result.IsFinished() ? summary.stopped : summary.unfinished).push_back(result.index);
  return summary;
}

std::string IndexList(const std::vector<uint32_t>& indexes) {
  std::string list;
  for (size_t first = 0, last = 0; first < indexes.size(); first = ++last) {
    while (last + 1 < indexes.size() && indexes[last + 1] == indexes[last] + 1) ++last;
    absl::StrAppend(&list, list.empty() ? "" : ",", indexes[first]);
    if (last > first) absl::StrAppend(&list, "-", indexes[last]);
  }
  return list;
}

}  // namespace lockstep::cli
