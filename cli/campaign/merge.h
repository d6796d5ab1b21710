// MergeResults combines the result files of a fuzzing campaign's shards (the processes that divide its seeds).
#ifndef LOCKSTEP_CLI_CAMPAIGN_MERGE_H_
#define LOCKSTEP_CLI_CAMPAIGN_MERGE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/campaign/summary.h"

namespace lockstep::cli {

// Merges the result files at `paths`, in any order. A directory stands for the files in it that end with
// kResultExtension. Missing and unfinished shards are listed in the summary.
//
// Returns InvalidArgument, with one line for each problem, if a file cannot be read, if two files hold the same shard,
// or if a file's build or options differ from those of most files.
absl::StatusOr<CampaignSummary> MergeResults(const std::vector<std::string>& paths);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_MERGE_H_
