// These types hold the results of a campaign and of its shards, in a form that can be stored, summed and reported.
//
// They identify each counter by its name, so a program can merge and report results that another build wrote.
#ifndef LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_
#define LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/campaign/plan.h"
#include "cli/campaign/report.h"
#include "cli/coverage_table.h"
#include "cli/failure.h"

namespace lockstep::cli {

struct PaceSample {
  double seconds = 0;
  uint64_t steps = 0;
};

// Pace samples the number of simulated steps over wall time, for the report's throughput chart.
class Pace {
 public:
  // Records that `steps` steps ran in the first `seconds` seconds. At most a few hundred samples are kept.
  void Take(double seconds, uint64_t steps);
  const std::vector<PaceSample>& samples() const { return samples_; }
  // Returns the time of each sample, and the steps per second since the previous one.
  std::vector<std::pair<double, double>> points() const;

 private:
  std::vector<PaceSample> samples_;
  // Samples are this many seconds apart. Steps are counted only when a run ends, so a shorter interval would show only
  // noise.
  double interval_ = 0.5;
};

// FailureGroup describes the runs that violated one property.
struct FailureGroup {
  uint64_t count = 0;
  std::vector<uint64_t> seeds;  // Lists the first failing seeds, up to sim::kFailingSeedsListedMax.
  RecordedFailure smallest;     // Holds the run that fails in the fewest steps, or the earliest one in a tie.

  const std::string& property() const { return smallest.violation.property; }
};

// A Tally holds the totals of a series of simulator runs.
struct Tally {
  uint64_t seeds = 0;
  uint64_t steps = 0;
  uint64_t simulated_micros = 0;
  uint64_t faults = 0;
  OperationTotals operations;
  double seconds = 0;  // Sums the wall times of the processes that executed the runs.
  Pace pace;
  std::vector<CoverageSection> coverage;
  std::vector<FailureGroup> failures;  // The groups are sorted by property.

  // Returns true if the coverage tables of this tally and of `other` have the same rows.
  bool HasRowsOf(const Tally& other) const;
  // Adds the totals of `later`, whose seeds must come after those of this tally. Requires HasRowsOf(later).
  void Add(const Tally& later);
  // Returns the failures of `property`, or null if there are none.
  const FailureGroup* FailuresOf(const std::string& property) const;
  uint64_t failing_seeds() const;
  CampaignSize size() const;
};

// A ShardResult holds the results of one shard (one process's share of the seeds), as stored in its result file. A
// campaign without --shard has a single shard.
struct ShardResult {
  CampaignPlan plan;
  uint32_t index = 0;
  bool keep_going = false;
  Tally tally;  // The tally covers exactly the first tally.seeds seeds of the shard.

  // Returns true if the shard has used up its seeds or its time.
  bool IsExhausted() const;
  // Returns true if the shard has nothing left to run, because it is exhausted or has stopped at a violation.
  bool IsFinished() const { return IsExhausted() || (!keep_going && !tally.failures.empty()); }
};

// A CampaignSummary is what `fuzz` and `merge` report.
struct CampaignSummary {
  CampaignPlan plan;
  Tally tally;
  std::optional<uint32_t> shard;  // The index is set if the summary covers only one of several shards.
  // This is set if at least one seed has run and the seeds that have run are consecutive.
  std::optional<SeedRange> range;
  // These lists hold the indexes of shards, in ascending order.
  std::vector<uint32_t> missing;     // These shards have no result file.
  std::vector<uint32_t> unfinished;  // These shards were interrupted, or are still running.
  std::vector<uint32_t> stopped;     // These shards ended at their first violation, with seeds left.
  // This is false if the campaign writes no result file. An interruption then counts as the campaign's normal end.
  bool is_resumable = true;

  bool IsFinished() const { return missing.empty() && unfinished.empty(); }
  // Returns why a whole campaign fails although it has no violation (situations.h), or an empty string.
  std::string vacuity() const;
  bool HasFailed() const { return !tally.failures.empty() || !vacuity().empty(); }
};

// Returns a campaign summary that covers only the shard of `result`.
CampaignSummary SummaryOf(const ShardResult& result);

// Returns a sorted list of indexes in the syntax of Slurm's --array, such as "0-3,7".
std::string IndexList(const std::vector<uint32_t>& indexes);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_SUMMARY_H_
