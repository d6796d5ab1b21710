#include "server/member/stale_files.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/storage/stamp/stamp.h"
#include "server/etcd/restore/staging.h"
#include "server/member/member_file.h"

namespace lockstep::server {
namespace {

// The member file, with its markers, keeps a start from using the files before it, and the stamp does so for the rest.
constexpr const char* kStaleNames[] = {"keys",      "keys.gone",   kRestoreDirectory, kRestoreStateFile,
                                       "has-users", "member.json", "has-log",         "has-sessions-to-end",
                                       "removed"};
constexpr int kStaleDirectoriesMax = 1000;

// Returns the first unused name. It syncs the used directories, because a crash may have interrupted a move into one.
absl::StatusOr<std::string> ChooseStaleDirectory(MemberEnvironment& env, runtime::Files& files,
                                                 const std::string& data_dir) {
  for (int number = 1; number <= kStaleDirectoriesMax; ++number) {
    std::string name = absl::StrCat("stale-", number);
    const auto is_used = env.HasContent(absl::StrCat(data_dir, "/", name));
    if (!is_used.ok()) return is_used.status();
    if (!*is_used) return name;
    if (absl::Status status = files.SyncDirectory(name); !status.ok()) return status;
  }
  return absl::FailedPreconditionError(data_dir + " has too many directories stale-*: delete some");
}

}  // namespace

absl::Status MoveStaleFilesAside(MemberEnvironment& env, const std::string& data_dir, const LogLines& log) {
  std::vector<std::string> names;
  for (const char* name : kStaleNames) {
    const auto exists = env.HasContent(absl::StrCat(data_dir, "/", name));
    if (!exists.ok()) return exists.status();
    if (*exists) names.emplace_back(name);
  }
  const auto opened = env.OpenDirectory(data_dir);
  if (!opened.ok()) return opened.status();
  runtime::Files& files = **opened;
  const auto aside = ChooseStaleDirectory(env, files, data_dir);
  if (!aside.ok()) return aside.status();
  if (!names.empty()) {
    log.Warn(
        "member/ was deleted or replaced, so the former member's other files are moved aside: keep them as long as you "
        "keep that member/",
        {{"directory", absl::StrCat(data_dir, "/", *aside)}});
    absl::Status status = files.MakeDirectory(*aside);
    for (const std::string& name : names) {
      if (status.ok()) status = files.Rename(name, absl::StrCat(*aside, "/", name));
      if (status.ok()) status = files.SyncDirectory(*aside);
    }
    if (!status.ok()) return status;
  }
  const absl::Status status = runtime::RemoveStamps(files, "");
  return status.ok() ? files.SyncDirectory("") : status;
}

absl::Status CheckNotMovedAside(MemberEnvironment& env, const std::string& data_dir,
                                const runtime::LogIdentity& identity) {
  for (int number = kStaleDirectoriesMax; number > 0; --number) {
    const std::string aside = absl::StrCat(data_dir, "/stale-", number);
    const std::optional<MemberRecord> record = ReadMemberFile(env, aside).value_or(std::nullopt);
    if (!record.has_value() || record->cluster_id != identity.cluster || record->self != identity.node) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(data_dir, "/member is that of a former member, whose other files are in ", aside,
                     ". No file has been changed. To go back to that member, move member.json, keys/, has-* and tie-* "
                     "out of the data directory, and move the contents of ",
                     aside, " into it"));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::server
