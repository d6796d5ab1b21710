// These functions read and write the result file of a shard (one process's share of the seeds of a fuzzing
// campaign). docs/formats.md specifies the format.
#ifndef LOCKSTEP_CLI_CAMPAIGN_FILE_H_
#define LOCKSTEP_CLI_CAMPAIGN_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/campaign/summary.h"

namespace lockstep::cli {

inline constexpr char kResultExtension[] = ".result";

std::string EncodeResult(const ShardResult& result);
// Returns InvalidArgument, with the reason, unless `bytes` are a complete and consistent result of a known version.
absl::StatusOr<ShardResult> DecodeResult(std::string_view bytes);

// Replaces the file at `path` atomically and durably. The file holds the paths of traces relative to its own directory,
// so that results and traces can be moved together. On an error, `path` holds either the old or the new result.
absl::Status SaveResult(const std::string& path, ShardResult result);
// Returns NotFound if `path` does not exist. Every error names the file.
absl::StatusOr<ShardResult> LoadResult(const std::string& path);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CAMPAIGN_FILE_H_
