#include "server/member/keys_tie.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kTiePrefix = "tie-";

absl::StatusOr<std::vector<std::string>> ListTies(Files& files, const char* directory) {
  auto names = files.List(directory);
  if (absl::IsNotFound(names.status())) return std::vector<std::string>();
  if (names.ok()) std::erase_if(*names, [](const std::string& name) { return !name.starts_with(kTiePrefix); });
  return names;
}

absl::Status RemoveOtherTies(Files& files, const char* directory, const std::string& kept) {
  const auto ties = ListTies(files, directory);
  absl::Status status = ties.status();
  for (const std::string& name : ties.value_or(std::vector<std::string>())) {
    if (name != kept) status.Update(files.Remove(absl::StrCat(directory, "/", name)));
  }
  return status;
}

}  // namespace

absl::Status CheckKeysTie(MemberEnvironment& env, const std::string& data_dir) {
  const auto files = env.OpenDirectory(data_dir);
  if (!files.ok()) return files.status();
  const auto of_keys = ListTies(**files, "keys");
  if (!of_keys.ok()) return of_keys.status();
  const auto of_log = ListTies(**files, "member");
  if (!of_log.ok()) return of_log.status();
  if (of_keys->empty() || std::ranges::find_first_of(*of_keys, *of_log) != of_keys->end()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      data_dir, "/keys was last used with another copy of member/, or in another cluster, because member/",
      of_keys->front(),
      " is missing. No file has been changed. Put back the keys/ and the member/ of one copy, or replace this "
      "member as if it had lost its disk. If member/ is right, you can also move keys/ away: the start then rebuilds "
      "it if the log reaches back far enough"));
}

absl::Status RenewKeysTie(MemberEnvironment& env, const std::string& data_dir) {
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  Files& files = **opened;
  const std::string name = absl::StrCat(kTiePrefix, absl::Hex(env.entropy().Draw(), absl::kZeroPad16));
  absl::Status status = files.Open("member/" + name, OpenMode::kCreate).status();
  if (status.ok()) status = files.SyncDirectory("member");
  if (status.ok()) status = files.Open("keys/" + name, OpenMode::kCreate).status();
  if (status.ok()) status = RemoveOtherTies(files, "keys", name);
  if (status.ok()) status = files.SyncDirectory("keys");
  return status.ok() ? RemoveOtherTies(files, "member", name) : status;
}

absl::Status RemoveKeysTie(MemberEnvironment& env, const std::string& data_dir, const char* directory) {
  const auto files = env.OpenDirectory(data_dir);
  return files.ok() ? RemoveOtherTies(**files, directory, "") : files.status();
}

}  // namespace lockstep::runtime
