#include "cli/group_recordings.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "traces/shared_recording.h"

namespace lockstep::cli {
namespace {

// Returns a text such as "1-4, 7".
std::string GroupRanges(const std::set<uint64_t>& groups) {
  constexpr size_t kTextBytesMax = 400;
  std::string text;
  for (const uint64_t group : groups) {
    if (groups.contains(group - 1)) {
      if (!groups.contains(group + 1)) absl::StrAppend(&text, "-", group);
    } else if (text.size() < kTextBytesMax) {
      absl::StrAppend(&text, text.empty() ? "" : ", ", group);
    } else {
      return text + " and more";
    }
  }
  return text.empty() ? "none" : text;
}

}  // namespace

GroupRecordings::~GroupRecordings() {
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

absl::Status GroupRecordings::Extract(const std::vector<std::string>& paths, uint64_t group) {
  if (std::ranges::none_of(paths, traces::IsSharedRecording)) {
    paths_ = paths;
    if (group == 0) return absl::OkStatus();
    return absl::InvalidArgumentError("--group needs the recording of a process with many groups, and none was given");
  }
  std::error_code error;
  std::string directory = (std::filesystem::temp_directory_path(error) / "lockstep-replay-XXXXXX").string();
  if (error || mkdtemp(directory.data()) == nullptr) {
    const std::string why = error ? error.message() : std::generic_category().message(errno);
    return absl::UnavailableError(absl::StrCat("cannot create a temporary directory (set TMPDIR): ", why));
  }
  directory_ = directory;
  std::set<uint64_t> groups;
  for (size_t i = 0; i < paths.size(); ++i) {
    if (!traces::IsSharedRecording(paths[i])) {
      paths_.push_back(paths[i]);
      continue;
    }
    const std::string file = absl::StrCat(directory_, "/argument-", i + 1, "-group-", group, ".recording");
    std::ofstream out(file, std::ios::binary);
    const auto extracted = traces::ExtractGroup(paths[i], group, out);
    if (!extracted.ok()) return extracted.status();
    for (const std::string& damage : extracted->damage) std::fprintf(stderr, "Note: %s\n", damage.c_str());
    is_corrupt_ = is_corrupt_ || extracted->is_corrupt;
    groups.insert(extracted->groups.begin(), extracted->groups.end());
    if (extracted->groups.contains(group)) {
      paths_.push_back(file);
    } else if (group != 0) {
      std::fprintf(stderr, "Note: %s has no records of this group.\n", paths[i].c_str());
    }
  }
  if (group == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("choose a group with --group; recorded groups: ", GroupRanges(groups)));
  }
  if (groups.contains(group)) return absl::OkStatus();
  return absl::NotFoundError(
      absl::StrCat("group ", group, " was not recorded; recorded groups: ", GroupRanges(groups)));
}

}  // namespace lockstep::cli
