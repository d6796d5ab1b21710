// The results of a campaign and of its shards, in a form that can be stored, added up and reported.
//
// These types name everything that they count, so a program can merge and report results that another build wrote.
#ifndef LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_
#define LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/campaign_plan.h"
#include "cli/campaign_report.h"
#include "cli/coverage_table.h"
#include "cli/failure.h"

namespace lockstep::cli {

struct PaceSample {
  double seconds = 0;
  uint64_t steps = 0;
};

// Pace records how the number of steps grew over time.
class Pace {
 public:
  // Records that `steps` were made in the first `seconds`. Keeps a few hundred samples, however many it is given.
  void Take(double seconds, uint64_t steps);
  const std::vector<PaceSample>& samples() const { return samples_; }
  // Returns the time of each sample, and the steps per second since the previous one.
  std::vector<std::pair<double, double>> points() const;

 private:
  std::vector<PaceSample> samples_;
  double interval_ = 0.5;  // Steps are counted when runs end, so a shorter interval would show only noise.
};

// FailureGroup describes the runs that violated one property.
struct FailureGroup {
  uint64_t count = 0;
  std::vector<uint64_t> seeds;  // The first failing seeds, at most sim::kFailingSeedsListedMax of them.
  RecordedFailure smallest;     // The run that fails in the fewest steps; the earliest such run if several tie.

  const std::string& property() const { return smallest.violation.property; }
};

// A Tally is the sum over a series of runs.
struct Tally {
  uint64_t seeds = 0;
  uint64_t steps = 0;
  uint64_t simulated_micros = 0;
  uint64_t faults = 0;
  OperationTotals operations;
  double seconds = 0;  // This is the sum of the wall times of the processes that made the runs.
  Pace pace;
  std::vector<CoverageSection> coverage;
  std::vector<FailureGroup> failures;  // They are sorted by property.

  // Returns true if both coverage tables have the same rows.
  bool HasRowsOf(const Tally& other) const;
  // Adds runs whose seeds come after those of this tally. Requires HasRowsOf(later).
  void Add(const Tally& later);
  // Returns the failures of `property`, or null if there are none.
  const FailureGroup* FailuresOf(const std::string& property) const;
  uint64_t failing_seeds() const;
  CampaignSize size() const;
};

// A ShardResult is the content of a result file. A campaign without --shard has a single shard.
struct ShardResult {
  CampaignPlan plan;
  uint32_t index = 0;
  bool keep_going = false;
  Tally tally;  // It covers exactly the first tally.seeds seeds of the shard.

  // Returns true if the shard has used up its seeds or its time.
  bool IsExhausted() const;
  // Returns true if running the same command again would run no seed.
  bool IsFinished() const { return IsExhausted() || (!keep_going && !tally.failures.empty()); }
};

// A CampaignSummary is what `fuzz` and `merge` report.
struct CampaignSummary {
  CampaignPlan plan;
  Tally tally;
  std::optional<uint32_t> shard;   // This is set if the summary covers only one of several shards.
  std::optional<SeedRange> range;  // This is set if some seeds were run, and they are consecutive.
  // These lists hold the indexes of shards, in ascending order.
  std::vector<uint32_t> missing;     // They have no result file.
  std::vector<uint32_t> unfinished;  // They were interrupted, or are still running.
  std::vector<uint32_t> stopped;     // They ended at their first violation, with seeds left.
  // This is false for a campaign without a result file. It cannot be resumed, so an interruption is a normal end.
  bool is_resumable = true;

  bool IsFinished() const { return missing.empty() && unfinished.empty(); }
};

// Returns the summary of one shard alone.
CampaignSummary SummaryOf(const ShardResult& result);

// Returns a sorted list of indexes in the syntax of Slurm's --array, such as "0-3,7".
std::string IndexList(const std::vector<uint32_t>& indexes);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_
