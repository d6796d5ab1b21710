#include "server/member/restore/restored_member.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/storage/stamp/stamp.h"
#include "server/etcd/restore/staging.h"
#include "server/member/stale_files.h"

namespace lockstep::server {
namespace {

std::string PackedPath(const std::string& name) { return absl::StrCat(kPackedDirectory, "/", name); }

absl::Status MoveDurably(runtime::Files& files, const std::string& from, const std::string& to) {
  absl::Status status = files.Rename(from, to);
  if (status.ok()) status = files.SyncDirectory(kPackedDirectory);
  return status.ok() ? files.SyncDirectory("") : status;
}

}  // namespace

// The one file in the packed directory enters it last, and leaves it first. While it is there, everything beside
// `member/` is therefore stale.
absl::Status PackRestoredMember(runtime::Files& files, bool is_installed) {
  absl::Status status = files.MakeDirectory(kPackedDirectory);
  if (!status.ok()) return status;
  if (is_installed) return MoveDurably(files, "member.json", PackedPath("member.json"));
  // Without this file, release 0.3.0 would create an empty member here. The installation replaces it.
  status = runtime::ReplaceFile(files, "member", "identity", "lockstep restore, format 2\n");
  if (status.ok()) status = MoveDurably(files, kRestoreDirectory, PackedPath(kRestoreDirectory));
  return status.ok() ? MoveDurably(files, kRestoreStateFile, PackedPath(kRestoreStateFile)) : status;
}

absl::Status CheckNoMemberHasRun(runtime::Files& files, const std::string& data_dir) {
  const auto stamps = runtime::ReadStamps(files, "member");
  if (!stamps.ok() || stamps->empty()) return stamps.status();
  return absl::FailedPreconditionError(
      absl::StrCat(data_dir, " holds an unfinished restore, but its member/ is that of a member that has run. No file ",
                   "has been changed. To use the restore, move member/ away. To start that member, delete ",
                   kRestoreStateFile, " and ", kRestoreDirectory));
}

absl::Status CheckRestoredAlone(runtime::Files& files, const std::string& data_dir) {
  const auto stamps = runtime::ReadStamps(files, "member");
  if (!stamps.ok()) return stamps.status();
  const auto log = files.List("member/log");
  if (!log.ok() && !absl::IsNotFound(log.status())) return log.status();
  const bool would_replace_log =
      log.ok() && !log->empty() &&
      !absl::IsNotFound(files.Open(PackedPath(kRestoreStateFile), runtime::OpenMode::kRead).status());
  if (stamps->empty() && !would_replace_log) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      data_dir,
      "/member has the files of both a restore and a member that has run. No file has been changed. To use "
      "the restore, move member/ away, and put only the restored one in its place. If the member's files were copied "
      "last, delete ",
      kPackedDirectory, " instead"));
}

absl::Status UnpackRestoredMember(MemberEnvironment& env, const std::string& data_dir, const LogLines& log) {
  const std::string packed = absl::StrCat(data_dir, "/", kPackedDirectory);
  const auto is_packed = env.HasContent(packed);
  if (!is_packed.ok() || !*is_packed) return is_packed.status();
  const auto lock = env.LockDirectory(data_dir);
  if (!lock.ok()) return lock.status();
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  runtime::Files& files = **opened;
  absl::Status status = CheckRestoredAlone(files, data_dir);
  // An earlier process may have died before it synced a move.
  for (const char* directory : {kPackedDirectory, ""}) {
    if (status.ok()) status = files.SyncDirectory(directory);
  }
  for (const std::string name : {"member.json", kRestoreStateFile, kRestoreDirectory}) {
    if (!status.ok()) return status;
    const auto exists = env.Exists(absl::StrCat(packed, "/", name));
    if (!exists.ok()) return exists.status();
    if (!*exists) continue;
    if (name != kRestoreDirectory) status = MoveStaleFilesAside(env, data_dir, log);
    if (status.ok()) status = MoveDurably(files, PackedPath(name), name);
  }
  if (status.ok()) env.RemoveIfEmpty(packed);
  return status;
}

}  // namespace lockstep::server
