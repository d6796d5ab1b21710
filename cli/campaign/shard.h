// These functions run one shard (one process's share of a fuzzing campaign's seeds), and save checkpoints from which
// another process can resume it.
#ifndef LOCKSTEP_CLI_CAMPAIGN_SHARD_H_
#define LOCKSTEP_CLI_CAMPAIGN_SHARD_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/campaign/plan.h"
#include "cli/campaign/summary.h"
#include "cli/program.h"
#include "cli/progress.h"
#include "sim/faults.h"

namespace lockstep::cli {

// Parses the value of --faults. The result lists the faults in canonical order, whatever their order in `text`.
absl::StatusOr<std::vector<sim::Fault>> ParseFaults(const std::string& text, sim::Stack stack);
// Formats a list that ParseFaults has returned as the canonical value of --faults.
std::string FaultsText(const std::vector<sim::Fault>& faults, sim::Stack stack);

// Returns a plan with the fields that describe `program`, and default options.
CampaignPlan PlanFor(const Program& program);

// Returns the state from which shard `index` of `plan` continues: the result in the file at `path`, or an empty result
// if `path` is empty or does not exist. Returns an error if the file is damaged, or belongs to another shard, other
// options or another build. Requires: this program supports the --stack and --faults values in `plan`.
absl::StatusOr<ShardResult> OpenShard(const CampaignPlan& plan, uint32_t index, bool keep_going,
                                      const std::string& path);

struct ShardOptions {
  uint32_t jobs = 1;
  std::string trace_directory = ".";
  double checkpoint_seconds = 10;
  // If set, this callback receives the result so far, both periodically and as soon as a stop is requested.
  std::function<void(const ShardResult&)> checkpoint;
  // If set, this callback is called several times a second.
  std::function<void(const Progress&)> progress;
};

// Continues the shard from `start`, which OpenShard has returned, until the shard is finished or `stop` is set. The
// trace files that a ShardResult refers to are written before it is returned or passed to `checkpoint`. The callbacks
// run in the calling thread.
ShardResult RunShard(const Program& program, const ShardResult& start, const ShardOptions& options,
                     const std::atomic<bool>& stop);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_SHARD_H_
