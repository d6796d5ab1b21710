#include "server/member/ties.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kTiePrefix = "tie-";

std::vector<std::string> TiedParts(bool has_keys) {
  std::vector<std::string> parts = {"member/log", "member/snapshots"};
  if (has_keys) parts.emplace_back("keys");
  return parts;
}

absl::StatusOr<std::vector<std::string>> ListTies(Files& files, const std::string& directory) {
  auto names = files.List(directory);
  if (absl::IsNotFound(names.status())) return std::vector<std::string>();
  if (names.ok()) std::erase_if(*names, [](const std::string& name) { return !name.starts_with(kTiePrefix); });
  return names;
}

absl::Status RemoveOtherTies(Files& files, const std::string& directory, const std::string& kept) {
  const auto ties = ListTies(files, directory);
  absl::Status status = ties.status();
  for (const std::string& name : ties.value_or(std::vector<std::string>())) {
    if (name != kept) status.Update(files.Remove(absl::StrCat(directory, "/", name)));
  }
  return status;
}

}  // namespace

absl::Status CheckTies(MemberEnvironment& env, const std::string& data_dir) {
  const auto files = env.OpenDirectory(data_dir);
  if (!files.ok()) return files.status();
  for (const std::string& part : TiedParts(/*has_keys=*/true)) {
    const auto ties = ListTies(**files, part);
    if (!ties.ok()) return ties.status();
    const auto own = ListTies(**files, "member");
    if (!own.ok()) return own.status();
    const auto foreign =
        std::ranges::find_if(*ties, [&own](const std::string& tie) { return std::ranges::count(*own, tie) == 0; });
    if (foreign == ties->end()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        data_dir, "/", part, " was last used with another copy of member/, or in another cluster, because member/",
        *foreign,
        " is missing. No file has been changed. Put back all directories of one copy, or replace this member as if it "
        "had lost its disk. ",
        part == "keys" ? "If member/ is right, you can also move keys/ away: the start then rebuilds it if the log "
                         "reaches back far enough"
                       : "If no other copy survives and you accept the loss of writes, create that empty file"));
  }
  return absl::OkStatus();
}

absl::Status RenewTies(MemberEnvironment& env, const std::string& data_dir, bool has_keys) {
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  Files& files = **opened;
  const std::string name = absl::StrCat(kTiePrefix, absl::Hex(env.entropy().Draw(), absl::kZeroPad16));
  absl::Status status = files.Open("member/" + name, OpenMode::kCreate).status();
  if (status.ok()) status = files.SyncDirectory("member");
  for (const std::string& part : TiedParts(has_keys)) {
    if (status.ok()) status = files.Open(absl::StrCat(part, "/", name), OpenMode::kCreate).status();
    if (status.ok()) status = RemoveOtherTies(files, part, name);
    if (status.ok()) status = files.SyncDirectory(part);
  }
  return status.ok() ? RemoveOtherTies(files, "member", name) : status;
}

absl::Status RemoveTie(MemberEnvironment& env, const std::string& data_dir, const char* directory) {
  const auto files = env.OpenDirectory(data_dir);
  return files.ok() ? RemoveOtherTies(**files, directory, "") : files.status();
}

}  // namespace lockstep::runtime
