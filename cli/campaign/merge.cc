#include "cli/campaign/merge.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/campaign/file.h"

namespace lockstep::cli {
namespace {

using Problems = std::vector<std::string>;

struct ShardFile {
  std::string path;
  ShardResult result;
};

// Returns the result files in `path` if it is a directory, and otherwise `path` itself.
std::vector<std::string> ResultFilesAt(const std::string& path, Problems& problems) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) return {path};
  std::vector<std::string> files;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    if (entry->path().extension() == kResultExtension) files.push_back(entry->path());
  }
  if (std::erase_if(files, [](const std::string& file) { return file.contains('\n'); }) != 0) {
    problems.push_back(path + " has a file with a newline in its name; rename that file");
  } else if (error) {
    problems.push_back(absl::StrCat("cannot list ", path, ": ", error.message()));
  } else if (files.empty()) {
    problems.push_back(absl::StrCat(path, " contains no *", kResultExtension, " file; `fuzz --shard=I/N` writes them"));
  }
  std::ranges::sort(files);
  return files;
}

// Groups `files` so that the files in a group have the same build and campaign options, and returns the first file
// of the largest group. `files` must not be empty.
const ShardFile& ReferenceFile(const std::vector<ShardFile>& files) {
  std::vector<std::pair<const ShardFile*, size_t>> campaigns;
  for (const ShardFile& file : files) {
    const auto campaign = std::ranges::find_if(campaigns, [&file](const auto& candidate) {
      return PlanDifferences(file.result.plan, candidate.first->result.plan).empty();
    });
    ++(campaign == campaigns.end() ? campaigns.emplace_back(&file, 0) : *campaign).second;
  }
  return *std::ranges::max_element(campaigns, {}, [](const auto& campaign) { return campaign.second; })->first;
}

// Returns the result file of each shard, by shard index, with null for a shard that has no file.
std::vector<const ShardFile*> FilesByShard(const std::vector<ShardFile>& files, Problems& problems) {
  const ShardFile& reference = ReferenceFile(files);
  std::vector<const ShardFile*> shards(reference.result.plan.shards);
  for (const ShardFile& file : files) {
    std::vector<std::string> differences = PlanDifferences(file.result.plan, reference.result.plan);
    if (differences.empty() && !file.result.tally.HasRowsOf(reference.result.tally)) {
      differences.push_back("other coverage rows");
    }
    if (!differences.empty()) {
      problems.push_back(absl::StrCat(file.path, " does not match ", reference.path, ": it has ",
                                      absl::StrJoin(differences, ", and ")));
    } else if (const ShardFile*& first = shards[file.result.index]; first != nullptr) {
      problems.push_back(
          absl::StrCat("shard ", file.result.index, " is duplicated: it is in ", first->path, " and in ", file.path));
    } else {
      first = &file;
    }
  }
  return shards;
}

// Adds a shard's result to `summary`. Shards must be added in the order of their indexes.
void AddShard(const ShardResult& result, CampaignSummary& summary) {
  const CampaignSummary part = SummaryOf(result);
  summary.unfinished.insert(summary.unfinished.end(), part.unfinished.begin(), part.unfinished.end());
  summary.stopped.insert(summary.stopped.end(), part.stopped.begin(), part.stopped.end());
  if (summary.tally.seeds == 0) {
    summary.range = part.range;
  } else if (summary.range && part.range && summary.range->first + summary.range->count == part.range->first) {
    summary.range->count += part.range->count;
  } else if (part.range) {
    summary.range.reset();
  }
  if (summary.missing.size() == result.index) {  // This is the first shard that has a file.
    summary.plan = part.plan;
    summary.tally = part.tally;
  } else {
    summary.tally.Add(part.tally);
  }
}

}  // namespace

absl::StatusOr<CampaignSummary> MergeResults(const std::vector<std::string>& paths) {
  Problems problems;
  std::vector<ShardFile> files;
  for (const std::string& argument : paths) {
    for (const std::string& path : ResultFilesAt(argument, problems)) {
      absl::StatusOr<ShardResult> result = LoadResult(path);
      if (result.ok()) {
        files.push_back({path, *std::move(result)});
      } else {
        problems.emplace_back(result.status().message());
      }
    }
  }
  if (files.empty()) {
    return absl::InvalidArgumentError(problems.empty() ? "no result file was given" : absl::StrJoin(problems, "\n"));
  }
  CampaignSummary summary;
  const std::vector<const ShardFile*> shards = FilesByShard(files, problems);
  for (uint32_t index = 0; index < shards.size(); ++index) {
    if (shards[index] == nullptr) {
      summary.missing.push_back(index);
    } else {
      AddShard(shards[index]->result, summary);
    }
  }
  if (problems.empty()) return summary;
  if (!summary.missing.empty()) problems.push_back("shards without a usable result: " + IndexList(summary.missing));
  problems.push_back("nothing was merged; remove the files that do not belong, and run their shards again");
  return absl::InvalidArgumentError(absl::StrJoin(problems, "\n"));
}

}  // namespace lockstep::cli
