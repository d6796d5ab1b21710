#include "server/member/restore/restore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "server/etcd/restore/raised_image.h"
#include "server/etcd/restore/restored_image.h"
#include "server/etcd/restore/staging.h"
#include "server/member/restore/etcd_advice.h"
#include "server/member/restore/restore_finish.h"
#include "server/member/restore/restored_member.h"
#include "server/member/service_options.h"
#include "server/member/stale_files.h"

namespace lockstep::server {
namespace {

constexpr const char* kMemberFile = "member.json";

// Returns true if the directory holds a restore that may be replaced, and false if it is unused.
// Errors: FailedPrecondition if it holds anything that a restore would destroy.
absl::StatusOr<bool> CheckDirectory(MemberEnvironment& env, runtime::Files& files, const std::string& directory) {
  const auto plan = ReadPlan(files);
  if (plan.ok() && plan->members.size() > 1) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " holds a restored member: start it, or remove the directory and restore again"));
  }
  // The command was interrupted while it installed a single member, which has never run.
  if (plan.ok()) {
    if (absl::Status status = CheckNoMemberHasRun(files, directory); !status.ok()) return status;
    return true;
  }
  const bool is_interrupted = absl::IsAborted(plan.status()) || absl::IsDataLoss(plan.status());
  if (!is_interrupted && !absl::IsNotFound(plan.status())) return plan.status();
  // A restore without a plan has written no log, so an operator has put that member back.
  const std::vector<const char*> names = is_interrupted
                                             ? std::vector{kMemberFile, "keys", "member/log", "member/snapshots"}
                                             : std::vector{kMemberFile, "keys", "member", kRestoreDirectory};
  for (const char* name : names) {
    const auto is_used = env.HasContent(absl::StrCat(directory, "/", name));
    if (!is_used.ok()) return is_used.status();
    if (*is_used) {
      return absl::FailedPreconditionError(absl::StrCat(directory, " holds a member's files (", name,
                                                        "): restore elsewhere, or move the directory away first"));
    }
  }
  return is_interrupted;
}

// Makes room for a restore in a directory whose `member/` an operator has deleted.
absl::Status MoveFormerMemberAside(MemberEnvironment& env, const std::string& directory, const LogLines& log) {
  const auto has_node = env.HasContent(directory + "/member");
  if (!has_node.ok() || *has_node) return has_node.status();
  const auto was_member = env.Exists(absl::StrCat(directory, "/", kMemberFile));
  return was_member.ok() && *was_member ? MoveStaleFilesAside(env, directory, log) : was_member.status();
}

// Removes what an interrupted restore has installed. This must precede BeginRestore, because only the plan shows that
// those files are not a member's.
absl::Status UndoInstallation(runtime::Files& files) {
  const absl::Status plan = ReadPlan(files).status();
  if (!plan.ok()) return absl::IsAborted(plan) || absl::IsDataLoss(plan) ? absl::OkStatus() : plan;
  absl::Status status = files.Remove(kMemberFile);
  if (status.ok() || absl::IsNotFound(status)) status = files.SyncDirectory("");
  return status.ok() ? RemoveInstalledFiles(files) : status;
}

RestorePlan PlanOf(const Settings& settings, const RestoreOptions& options) {
  RestorePlan plan{.token = settings.token, .bump_revision = options.bump_revision};
  for (const auto& [name, urls] : settings.initial_cluster) {
    plan.members.push_back({name, urls});
    if (name == settings.name) plan.self = {static_cast<uint32_t>(plan.members.size()), 0};
  }
  return plan;
}

// Removes the temporary database of an import from etcd. A later attempt removes whatever stays.
void RemoveScratchKeys(MemberEnvironment& env, const Settings& settings) {
  env.RemoveTree(absl::StrCat(settings.data_dir, "/", kRestoreDirectory, "/keys")).IgnoreError();
}

absl::StatusOr<RestorePlan> Stage(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                                  const Settings& settings, const RestoreOptions& options,
                                  const RestoreContext& context, bool& is_complete) {
  if (absl::Status status = BeginRestore(context.files); !status.ok()) return status;
  RemoveScratchKeys(env, settings);
  const auto backup = open(path, options.skip_hash_check, context);
  if (!backup.ok()) return backup.status();
  const auto* const foreign = dynamic_cast<const ForeignImage*>(backup->get());
  is_complete = foreign != nullptr && foreign->is_complete();
  RestorePlan draft = PlanOf(settings, options);
  if (options.bump_revision <= 0 && !options.keep_revision && !is_complete) {
    draft.recovery_millis = std::max<int64_t>(1, env.clock().ReadWallMillis());
  }
  uint64_t written_bytes = 0;
  auto plan = StageRestore(context.files, env.entropy(), **backup, std::move(draft), [&](uint64_t bytes) {
    context.progress.Report("writing the snapshot", written_bytes = bytes);
  });
  const int64_t quota = settings.quota_bytes;
  if (QuotaFollowsMemory(settings) && !settings.keeps_on_disk && std::cmp_greater(written_bytes, quota)) {
    context.log.Warn(kStoreTooLarge,
                     {{"fitting-bytes", absl::StrCat(quota)}, {"remedy", RemedyForLargeStore(settings)}});
  }
  if (!absl::IsDataLoss(plan.status())) return plan;
  return absl::DataLossError(absl::StrCat(path, ": ", std::string(plan.status().message())));
}

}  // namespace

absl::Status MarkFailedRestore(MemberEnvironment& env, const std::string& directory) {
  // Locking would add a file to the directory of another program.
  if (env.HasContent(directory + "/member").value_or(true))
    return absl::FailedPreconditionError(directory + " is in use");
  const auto lock = env.LockDirectory(directory);
  if (!lock.ok()) return lock.status();
  const auto files = env.OpenDirectory(directory);
  if (!files.ok()) return files.status();
  const auto was_interrupted = CheckDirectory(env, **files, directory);
  return !was_interrupted.ok() || *was_interrupted ? was_interrupted.status() : BeginRestore(**files);
}

absl::Status RestoreBackup(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                           const Settings& settings, const LogLines& log, const RestoreOptions& options) {
  const std::string& directory = settings.data_dir;
  if (absl::Status status = CheckInitialCluster(settings); !status.ok()) {
    MarkFailedRestore(env, directory).IgnoreError();
    return status;
  }
  if (env.Exists(EtcdDatabasePath(directory)).value_or(false)) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " holds the files of an etcd member: give another --data-dir to restore into"));
  }
  const auto lock = env.LockDirectory(directory);
  if (!lock.ok()) return lock.status();
  const auto opened = env.OpenDirectory(directory);
  if (!opened.ok()) return opened.status();
  runtime::Files& files = **opened;
  if (absl::Status status = MoveFormerMemberAside(env, directory, log); !status.ok()) return status;
  const auto had_node_directory = env.Exists(directory + "/member");
  if (!had_node_directory.ok()) return had_node_directory.status();
  const auto was_interrupted = CheckDirectory(env, files, directory);
  if (!was_interrupted.ok()) return was_interrupted.status();
  if (*was_interrupted) {
    if (absl::Status status = UndoInstallation(files); !status.ok()) return status;
  }

  RestoreProgress progress(env.clock(), log);
  // A complete import has all writes of a stopped server, so its revision and its zxid may continue.
  bool is_complete = false;
  const auto plan = Stage(env, path, open, settings, options,
                          {files, progress, log, options.zookeeper_data_log_dir, &settings}, is_complete);
  RemoveScratchKeys(env, settings);
  if (!plan.ok()) {
    // The directory keeps refusing to serve, because it would be empty where the operator expects data. BeginRestore
    // frees the space.
    BeginRestore(files).IgnoreError();
    return plan.status();
  }

  // If another member is restored later, the cluster begins with that member's revision.
  const auto revision = plan->recovery_millis == 0
                            ? plan->revision
                            : Raise{.wall_millis = plan->recovery_millis}.From(plan->revision, "revision");
  if (!revision.ok()) return revision.status();
  std::vector<LogLines::Field> fields = {{"backup", path},
                                         {"data-dir", directory},
                                         {"revision", absl::StrCat(*revision)},
                                         {"digest", plan->digest.substr(0, 16)}};
  if (plan->founding.formed) {
    if (absl::Status status = InstallMember(env, files, directory, *plan, progress); !status.ok()) return status;
    fields.emplace_back("cluster", absl::StrFormat("%x", RestoredClusterId(*plan)));
    if (!settings.names_cluster && ReadEtcdMembers(env, path).size() > 1) {
      log.Warn(
          "this member is now a cluster of its own. Add the other members with 'etcdctl member add' and empty "
          "directories. Importing their directories in the same way would create separate clusters");
    }
  } else {
    fields.emplace_back("next", "restore the same backup on the other members, and start all of them");
  }
  if (absl::Status status = PackRestoredMember(files, plan->founding.formed); !status.ok()) {
    // A `member/` that was there before may be on another file system.
    if (!*had_node_directory) return status;
    log.Warn("member/ needs the files beside it: do not move it alone", {{"why", std::string(status.message())}});
  }
  if (plan->recovery_millis == 0 && !is_complete) {
    log.Warn(
        "revisions and fencing tokens go back if the replaced cluster got beyond this revision. To prevent that, "
        "restore again without --keep-revision and --bump-revision",
        {{"revision", absl::StrCat(*revision)}});
  }
  log.Write(LogLevel::kInfo, "restored", fields);
  return absl::OkStatus();
}

}  // namespace lockstep::server
