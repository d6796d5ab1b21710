#include "server/member/ties.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kTiePrefix = "tie-";
constexpr const char* kTop = "";  // This path names the data directory itself.
constexpr const char* kFormerTiesPath = "member/former-ties";
constexpr size_t kFormerTiesBytesMax = 16 << 10;  // This holds the ties of 780 starts.

std::vector<std::string> TiedParts(bool has_keys) {
  std::vector<std::string> parts = {"member/log", "member/snapshots"};
  if (has_keys) parts.emplace_back("keys");
  parts.emplace_back(kTop);
  return parts;
}

std::string PathOfTie(const std::string& part, const std::string& name) {
  return part == kTop ? name : absl::StrCat(part, "/", name);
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
    if (name != kept) status.Update(files.Remove(PathOfTie(directory, name)));
  }
  return status;
}

// The data directory's ties outlast a `member/` that was deleted, and would not match the first tie of the next one.
absl::Status RemoveOrphanedTies(Files& files) {
  const auto own = ListTies(files, "member");
  if (!own.ok() || !own->empty()) return own.status();
  const auto orphans = ListTies(files, kTop);
  if (!orphans.ok() || orphans->empty()) return orphans.status();
  const absl::Status status = RemoveOtherTies(files, kTop, "");
  return status.ok() ? files.SyncDirectory(kTop) : status;
}

// Puts `ties` first in the list, which needs no sync: without it, a mix of two copies is merely refused.
absl::Status RecordFormerTies(Files& files, const std::vector<std::string>& ties) {
  const absl::StatusOr<std::string> older = ReadWholeFile(files, kFormerTiesPath, kFormerTiesBytesMax);
  const auto file = files.Open(kFormerTiesPath, older.ok() ? OpenMode::kReadWrite : OpenMode::kCreate);
  // A copy from before the list existed would not overwrite it, so its tie must stay unlisted.
  if (!file.ok() || !older.ok()) return file.status();
  std::string text;
  for (const std::string& tie : ties) absl::StrAppend(&text, tie, "\n");
  return (*file)->Write(0, (text + *older).substr(0, kFormerTiesBytesMax));
}

absl::Status UnfinishedCopyError(const std::string& data_dir, const std::string& part) {
  return absl::FailedPreconditionError(absl::StrCat(
      data_dir, "/", part, " is older than member/, as after a copy that was interrupted. No file has been changed. ",
      part == "keys" ? "If the member has since switched to the memory engine, move keys/ away. Otherwise put" : "Put",
      " one whole copy in place, or replace this member as if it had lost its disk. If you accept the loss of writes, "
      "delete ",
      kFormerTiesPath, " instead"));
}

absl::Status OtherCopyError(const std::string& data_dir, const std::string& part, const std::string& tie) {
  std::string remedy =
      "If no other copy survives and you accept the loss of writes, create that empty file, and move keys/ away if it "
      "is newer";
  if (part == "keys") {
    remedy =
        "If member/ is right, you can also move keys/ away: the start then rebuilds it if the log reaches back "
        "far enough";
  } else if (part == kTop) {
    remedy =
        absl::StrCat("If member/ is the newest copy, or you accept the loss of writes, delete ", data_dir, "/", tie);
  }
  return absl::FailedPreconditionError(absl::StrCat(
      data_dir, "/", part, " was last used with another copy of member/, or in another cluster, because member/", tie,
      " is missing. No file has been changed. Put back all directories of one copy, or replace this member as if it "
      "had lost its disk. ",
      remedy));
}

// `member/` may be deleted as long as the node has not taken part. Only the member file records whether it has.
absl::Status CheckMemberFileKept(MemberEnvironment& env, const std::string& data_dir, const std::string& tie) {
  const auto exists = env.Exists(data_dir + "/member.json");
  if (!exists.ok() || *exists) return exists.status();
  return absl::FailedPreconditionError(
      absl::StrCat(data_dir, "/", tie,
                   " shows that a member has used this directory, but member.json and member/ are missing. No file has "
                   "been changed. Put them back, or empty the directory to start without any data"));
}

// RenewTies leaves one tie in the log before it gives the snapshots a new one, so no crash leaves two ties in both.
absl::Status CheckOneCopy(Files& files, const std::string& data_dir, const std::set<std::string>& former) {
  auto shared = ListTies(files, "member/log");
  const auto of_snapshots = ListTies(files, "member/snapshots");
  if (!shared.ok() || !of_snapshots.ok()) return shared.ok() ? of_snapshots.status() : shared.status();
  std::erase_if(*shared, [&](const std::string& tie) {
    return std::ranges::count(*of_snapshots, tie) == 0 || former.contains(tie);
  });
  if (shared->size() < 2) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      data_dir, "/member has the files of two copies, because its log and its snapshots have both ", (*shared)[0],
      " and ", (*shared)[1],
      ". No file has been changed. Move the data directory away, and put one whole copy in its place, or replace this "
      "member as if it had lost its disk. Only if the newest copy has overwritten every file that both have, you can "
      "delete member/log/tie-* instead"));
}

}  // namespace

absl::Status CheckTies(MemberEnvironment& env, const std::string& data_dir) {
  const auto files = env.OpenDirectory(data_dir);
  if (!files.ok()) return files.status();
  const auto own = ListTies(**files, "member");
  if (!own.ok()) return own.status();
  const auto list = ReadWholeFile(**files, kFormerTiesPath, kFormerTiesBytesMax);
  if (!list.ok() && !absl::IsNotFound(list.status())) return list.status();
  const std::set<std::string> former = absl::StrSplit(list.value_or(""), '\n');
  const auto is_former = [&former](const std::string& tie) { return former.contains(tie); };
  for (const std::string& part : TiedParts(/*has_keys=*/true)) {
    const auto ties = ListTies(**files, part);
    if (!ties.ok()) return ties.status();
    if (part == kTop && own->empty() && !ties->empty()) return CheckMemberFileKept(env, data_dir, ties->front());
    const auto foreign =
        std::ranges::find_if(*ties, [&own](const std::string& tie) { return std::ranges::count(*own, tie) == 0; });
    if (foreign != ties->end()) return OtherCopyError(data_dir, part, *foreign);
    if (part != kTop && !ties->empty() && std::ranges::all_of(*ties, is_former))
      return UnfinishedCopyError(data_dir, part);
  }
  return CheckOneCopy(**files, data_dir, former);
}

absl::Status RenewTies(MemberEnvironment& env, const std::string& data_dir, bool has_keys) {
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  Files& files = **opened;
  const std::string name = absl::StrCat(kTiePrefix, absl::Hex(env.entropy().Draw(), absl::kZeroPad16));
  const auto former = ListTies(files, "member");
  absl::Status status = former.ok() ? RemoveOrphanedTies(files) : former.status();
  if (status.ok()) status = files.Open("member/" + name, OpenMode::kCreate).status();
  if (status.ok()) status = files.SyncDirectory("member");
  for (const std::string& part : TiedParts(has_keys)) {
    if (status.ok()) status = files.Open(PathOfTie(part, name), OpenMode::kCreate).status();
    if (status.ok()) status = RemoveOtherTies(files, part, name);
    if (status.ok()) status = files.SyncDirectory(part);
  }
  if (!status.ok()) return status;
  status = RecordFormerTies(files, *former);
  // A full disk has no room for the list, but its ties are renewed.
  if (absl::IsResourceExhausted(status)) status = absl::OkStatus();
  status.Update(RemoveOtherTies(files, "member", name));
  return status;
}

absl::StatusOr<bool> HasTie(Files& data_directory) {
  const auto ties = ListTies(data_directory, "member");
  if (!ties.ok()) return ties.status();
  return !ties->empty();
}

absl::Status RemoveTie(MemberEnvironment& env, const std::string& data_dir, const char* directory) {
  const auto files = env.OpenDirectory(data_dir);
  return files.ok() ? RemoveOtherTies(**files, directory, "") : files.status();
}

}  // namespace lockstep::runtime
