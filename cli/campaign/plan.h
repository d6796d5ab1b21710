// A CampaignPlan says which simulator runs a fuzzing campaign consists of, and how their seeds are divided into
// shards, which separate processes can run.
#ifndef LOCKSTEP_CLI_CAMPAIGN_PLAN_H_
#define LOCKSTEP_CLI_CAMPAIGN_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "cli/stacks/stacks.h"

namespace lockstep::cli {

inline constexpr uint32_t kShardsMax = 100'000;
// In a campaign that is limited by time, the first seeds of two consecutive shards differ by this number.
inline constexpr uint64_t kSeedsPerTimedShard = 1'000'000'000;

// An AdapterPlan describes the adapter of a campaign whose stack is "adapter".
struct AdapterPlan {
  std::string command;  // This may differ between shards, which run on different computers.
  std::string greeting;
  std::string waived;
};

struct CampaignPlan {
  // These fields describe the program that runs the campaign. Only `build` must be the same in all shards.
  std::string build;    // Holds the program's fingerprint as 16 hexadecimal digits.
  std::string version;  // For a user's own simulator, the version includes the name of the executable.
  std::string command;  // Holds the command name by which the program was started.
  // This is true for a simulator program that a user built for their own state machine. It has no --stack flag.
  bool is_own = false;

  // These fields are the options of `fuzz`. Exactly one of `seeds` and `minutes` is above 0.
  std::string stack = sim::ToString(sim::kDefaultStack);
  uint64_t start_seed = 1;
  uint64_t seeds = 0;  // Counts the seeds of all shards together.
  double minutes = 0;  // Each shard runs for this long.
  uint32_t nodes = 0;
  std::string faults = "all";  // The value is "all", "none", or a list of fault names in canonical order.
  bool disk_engine = false;
  uint32_t shards = 1;
  AdapterPlan adapter;
  std::vector<std::string> situations = {};  // Names an application's Sometimes. A result file has them only as rows.
  bool is_scripted = false;  // The application has disabled random faults. A result file shows that only in its rows.
  std::vector<std::string> impossible_faults = {};  // An application rules these out. A result file lacks their rows.

  bool has_adapter() const { return stack == sim::AdapterStack().name(); }
};

// Returns `fingerprint` in the form of CampaignPlan::build. RocksDB plays no part in the runs of an adapter, so with
// `has_adapter`, the name is the same in programs with and without it.
std::string BuildName(uint64_t fingerprint, bool has_adapter = false);

struct SeedRange {
  uint64_t first = 0;
  uint64_t count = 0;
};

// Returns the seeds of shard `index`, which is below plan.shards. The ranges of consecutive shards are adjacent, and
// their sizes differ by at most one. A shard is empty if there are more shards than seeds.
SeedRange SeedsOfShard(const CampaignPlan& plan, uint32_t index);

// Returns one phrase, such as "--nodes=3 instead of --nodes=5", for each difference that makes the results of `found`
// incompatible with those of `expected`.
std::vector<std::string> PlanDifferences(const CampaignPlan& found, const CampaignPlan& expected);

// Returns " --adapter=COMMAND", or an empty string if `plan` has no adapter.
std::string AdapterOption(const CampaignPlan& plan);

// Returns the command that runs `seeds` with the options of `plan`, in one process.
std::string FuzzCommand(const CampaignPlan& plan, SeedRange seeds);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_PLAN_H_
