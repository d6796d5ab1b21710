#include "server/member/member_stamps.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/remedy.h"
#include "runtime/storage/stamp/stamp.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kTop = "";  // This path names the data directory itself.
constexpr const char* kFormerStampsPath = "member/former-ties";
constexpr size_t kFormerStampsBytesMax = 16 << 10;  // This holds the stamps of 780 starts.

std::vector<std::string> StampedParts(bool has_keys) {
  std::vector<std::string> parts = {"member/log", "member/snapshots"};
  if (has_keys) parts.emplace_back("keys");
  parts.emplace_back(kTop);
  return parts;
}

absl::Status RefuseFiles(const std::string& why) {
  return WithRemedy(absl::FailedPreconditionError(why), {Remedy::Action::kRepairFiles});
}

// The data directory's stamps outlast a `member/` that was deleted, and would not match those of the next one.
absl::Status RemoveOrphanedStamps(Files& files) {
  const auto orphans = ReadStamps(files, kTop);
  if (!orphans.ok() || orphans->empty()) return orphans.status();
  const absl::Status status = RemoveStamps(files, kTop);
  return status.ok() ? files.SyncDirectory(kTop) : status;
}

bool IsListed(const std::string& list, const Stamp& stamp) {
  return absl::StrContains(list, StampPath("", stamp) + "\n");
}

// Puts `stamps` first in the list, which needs no sync: without it, a mix of two copies is merely refused.
absl::Status RecordFormerStamps(Files& files, const Stamps& stamps) {
  const absl::StatusOr<std::string> older = ReadWholeFile(files, kFormerStampsPath, kFormerStampsBytesMax);
  const auto file = files.Open(kFormerStampsPath, older.ok() ? OpenMode::kReadWrite : OpenMode::kCreate);
  // A copy from before the list existed would not overwrite it, so its stamp must stay unlisted.
  if (!file.ok() || !older.ok()) return file.status();
  std::string text;
  for (const Stamp& stamp : stamps) absl::StrAppend(&text, StampPath("", stamp), "\n");
  return (*file)->Write(0, (text + *older).substr(0, kFormerStampsBytesMax));
}

absl::Status UnfinishedCopyError(const std::string& data_dir, const std::string& part) {
  return RefuseFiles(absl::StrCat(
      data_dir, "/", part, " is older than member/, as after a copy that was interrupted. No file has been changed. ",
      part == "keys" ? "If the member has since switched to the memory engine, move keys/ away. Otherwise put" : "Put",
      " one whole copy in place, or replace this member as if it had lost its disk. If you accept the loss of writes, "
      "delete ",
      kFormerStampsPath, " instead"));
}

absl::Status OtherCopyError(const std::string& data_dir, const std::string& part, const Stamp& stamp) {
  std::string remedy =
      "If no other copy survives and you accept the loss of writes, create that empty file, and move keys/ away if it "
      "is newer";
  if (part == "keys") {
    remedy =
        "If member/ is right, you can also move keys/ away: the start then rebuilds it if the log reaches back "
        "far enough";
  } else if (part == kTop) {
    remedy = absl::StrCat("If member/ is the newest copy, or you accept the loss of writes, delete ", data_dir, "/",
                          stamp.path);
  }
  return RefuseFiles(absl::StrCat(
      data_dir, "/", part, " was last used with another copy of member/, or in another cluster, because ",
      StampPath("member", stamp),
      " is missing. No file has been changed. Put back all directories of one copy, or replace this member as if it "
      "had lost its disk. ",
      remedy));
}

// `member/` may be deleted as long as the node has not taken part. Only the member file records whether it has.
absl::Status CheckMemberFileKept(MemberEnvironment& env, const std::string& data_dir, const Stamp& stamp) {
  const auto exists = env.Exists(data_dir + "/member.json");
  if (!exists.ok() || *exists) return exists.status();
  return RefuseFiles(
      absl::StrCat(data_dir, "/", stamp.path,
                   " shows that a member has used this directory, but member.json and member/ are missing. No file has "
                   "been changed. Put them back, or empty the directory to start without any data"));
}

// A start leaves one stamp in the log before it gives the snapshots a new one, so no crash leaves two in both.
absl::Status CheckOneCopy(Files& files, const std::string& data_dir, const std::string& former) {
  auto shared = ReadStamps(files, "member/log");
  const auto of_snapshots = ReadStamps(files, "member/snapshots");
  if (!shared.ok() || !of_snapshots.ok()) return shared.ok() ? of_snapshots.status() : shared.status();
  std::erase_if(*shared, [&](const Stamp& stamp) {
    return FindForeignStamp({stamp}, *of_snapshots) != nullptr || IsListed(former, stamp);
  });
  if (shared->size() < 2) return absl::OkStatus();
  return RefuseFiles(absl::StrCat(
      data_dir, "/member has the files of two copies, because it has both ", (*shared)[0].path, " and ",
      (*shared)[1].path,
      ". No file has been changed. Move the data directory away, and put one whole copy in its place, or replace this "
      "member as if it had lost its disk. Only if the newest copy has overwritten every file that both have, you can "
      "delete those two files instead"));
}

}  // namespace

absl::Status CheckMemberStamps(MemberEnvironment& env, const std::string& data_dir) {
  const auto files = env.OpenDirectory(data_dir);
  if (!files.ok()) return files.status();
  const auto own = ReadStamps(**files, "member");
  if (!own.ok()) return own.status();
  const auto list = ReadWholeFile(**files, kFormerStampsPath, kFormerStampsBytesMax);
  if (!list.ok() && !absl::IsNotFound(list.status())) return list.status();
  const std::string former = list.value_or("");
  const auto is_older = [&former](const Stamp& stamp) { return IsListed(former, stamp); };
  for (const std::string& part : StampedParts(/*has_keys=*/true)) {
    const auto stamps = ReadStamps(**files, part);
    if (!stamps.ok()) return stamps.status();
    if (stamps->empty()) continue;
    if (part == kTop && own->empty()) return CheckMemberFileKept(env, data_dir, stamps->front());
    if (const Stamp* const foreign = FindForeignStamp(*stamps, *own)) return OtherCopyError(data_dir, part, *foreign);
    if (part != kTop && std::ranges::all_of(*stamps, is_older)) return UnfinishedCopyError(data_dir, part);
  }
  return CheckOneCopy(**files, data_dir, former);
}

absl::Status RenewMemberStamps(MemberEnvironment& env, const std::string& data_dir, bool has_keys) {
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  Files& files = **opened;
  const auto former = ReadStamps(files, "member");
  if (!former.ok()) return former.status();
  const Stamp stamp{env.entropy().Draw()};
  absl::Status status = former->empty() ? RemoveOrphanedStamps(files) : absl::OkStatus();
  if (status.ok()) status = files.Open(StampPath("member", stamp), OpenMode::kCreate).status();
  if (status.ok()) status = files.SyncDirectory("member");
  for (const std::string& part : StampedParts(has_keys)) {
    // A renamed stamp would keep its permissions, and nothing else restricts those of this one.
    if (status.ok() && part == kTop) status = files.Open(StampPath(part, stamp), OpenMode::kCreate).status();
    if (status.ok()) status = SetStamp(files, part, stamp);
    if (status.ok()) status = files.SyncDirectory(part);
  }
  if (!status.ok()) return status;
  status = RecordFormerStamps(files, *former);
  // A full disk has no room for the list, but its stamps are renewed.
  if (absl::IsResourceExhausted(status)) status = absl::OkStatus();
  status.Update(SetStamp(files, "member", stamp));
  return status;
}

}  // namespace lockstep::runtime
