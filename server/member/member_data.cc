#include "server/member/member_data.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/group/data_directory.h"
#include "runtime/remedy.h"
#include "runtime/storage/stamp/stamp.h"
#include "server/member/forced_revision.h"
#include "server/member/join.h"
#include "server/member/keys_on_disk.h"
#include "server/member/member_stamps.h"
#include "server/member/stale_files.h"
#include "server/member/survivor.h"

namespace lockstep::server {
namespace {

// Returns the node identity stored in `member/`, or nullopt if that node has certainly never voted or stored
// log entries.
absl::StatusOr<std::optional<runtime::LogIdentity>> FindUsedNode(MemberEnvironment& env, const Settings& settings) {
  const std::string directory = settings.data_dir + "/member";
  const auto exists = env.Exists(directory);
  if (!exists.ok()) return exists.status();
  if (!*exists) return std::optional<runtime::LogIdentity>();
  const auto files = env.OpenDirectory(directory);
  if (!files.ok()) return files.status();
  auto identity = runtime::FindUsedIdentity(**files);
  if (identity.ok()) return identity;
  return absl::Status(identity.status().code(),
                      absl::StrCat(directory, ": ", std::string(identity.status().message())));
}

// Syncs the data directory, because an earlier process may have died between renaming a file and syncing the
// directory. This process must not rely on a rename that a power loss could still undo.
absl::Status SyncDataDirectory(MemberEnvironment& env, const Settings& settings) {
  const auto files = env.OpenDirectory(settings.data_dir);
  return files.ok() ? (*files)->SyncDirectory("") : files.status();
}

// Returns DataLoss if the data directory has lost member.json or `member/`. It would otherwise be mistaken for
// the directory of a new member.
absl::Status CheckComplete(MemberEnvironment& env, const Settings& settings) {
  const auto record = ReadMemberFile(env, settings.data_dir);
  if (!record.ok()) return record.status();
  const auto node = FindUsedNode(env, settings);
  if (!node.ok()) return node.status();
  if (node->has_value()) {
    const runtime::LogIdentity& identity = **node;
    if (!record->has_value() || (*record)->cluster_id != identity.cluster || (*record)->self != identity.node) {
      if (absl::Status status = CheckNotMovedAside(env, settings.data_dir, identity); !status.ok()) return status;
    }
    if (record->has_value()) return absl::OkStatus();
    return absl::DataLossError(absl::StrFormat(
        "%s/member.json is missing, but the directory holds a member's log. No file has been changed. Put the file "
        "back, or replace this member as if it had lost its disk. If it is the cluster's only member, or you will "
        "force a new cluster from it, create the file "
        R"(with the content {"cluster_id":%d,"member":[%d,%d],"name":"","founder":false,)"
        R"("has_users":true,"addresses":[]})",
        settings.data_dir, identity.cluster, identity.node.number, identity.node.incarnation));
  }
  if (record->has_value() && (*record)->has_log) {
    return absl::DataLossError(absl::StrCat(
        settings.data_dir,
        "/member.json says that this member has a log, but member/ or member/identity is missing. No file has been "
        "changed. Put it back, or replace this member as if it had lost its disk. To create a new, empty store, empty "
        "the whole directory"));
  }
  return absl::OkStatus();
}

// Writes the member file for a forced start on a copy of `member/` alone, as etcd's users take it. A directory with a
// stamp has lost that file instead, and its flag may be left over from an earlier recovery.
absl::Status CompleteCopyOfNode(MemberEnvironment& env, const Settings& settings) {
  const auto files = env.OpenDirectory(settings.data_dir);
  if (!files.ok()) return files.status();
  const auto stamps = runtime::ReadStamps(**files, "");
  const auto own_stamps = runtime::ReadStamps(**files, "member");
  const std::optional<runtime::LogIdentity> node = FindUsedNode(env, settings).value_or(std::nullopt);
  const bool is_copy = stamps.ok() && stamps->empty() && own_stamps.ok() && !own_stamps->empty() && node.has_value() &&
                       !env.Exists(settings.data_dir + "/member.json").value_or(true);
  if (!is_copy || !CheckNotMovedAside(env, settings.data_dir, *node).ok()) return absl::OkStatus();
  return WriteMemberFile(env, settings.data_dir,
                         {.cluster_id = node->cluster, .self = node->node, .name = settings.name, .has_users = true});
}

// Returns an error if `record` may be the member that has used the data directory, and has forgotten its votes.
absl::Status CheckIsNewMember(MemberEnvironment& env, const Settings& settings, const MemberRecord& record) {
  const auto former = ReadMemberFile(env, settings.data_dir);
  if (!former.ok()) return absl::IsDataLoss(former.status()) ? absl::OkStatus() : former.status();
  if (!former->has_value() || (*former)->cluster_id != record.cluster_id || (*former)->self < record.self)
    return absl::OkStatus();
  return runtime::WithRemedy(
      absl::FailedPreconditionError("the cluster still lists the former member: remove it, and add it again"),
      {runtime::Remedy::Action::kRepairFiles});
}

// Returns DataLoss if `keys/` has outlasted `member/`, and the member file does not show that.
absl::Status CheckKeysHaveNode(MemberEnvironment& env, const Settings& settings, const LogLines& log) {
  const auto node = FindUsedNode(env, settings);
  if (!node.ok() || node->has_value()) return node.status();
  const auto has_keys = HasKeys(env, settings, log);
  if (!has_keys.ok() || !*has_keys) return has_keys.status();
  return absl::DataLossError(absl::StrCat(
      settings.data_dir,
      "/keys holds data, but member/ or member/identity is missing. No file has been changed. Put it back, or replace "
      "this member as if it had lost its disk, starting with an empty data directory"));
}

absl::Status CannotJoinError(const absl::Status& refusal, const absl::Status& why) {
  return runtime::WithRemedy(
      {why.code(), absl::StrCat(refusal.message(), ". It cannot join as a new member either: ", why.message())},
      runtime::RemedyOf(why));
}

}  // namespace

absl::Status CheckMemberFiles(MemberEnvironment& env, const Settings& settings) {
  absl::Status status = CheckComplete(env, settings);
  if (status.ok()) status = CheckMemberStamps(env, settings.data_dir);
  if (!status.ok()) return status;
  const auto record = ReadMemberFile(env, settings.data_dir);
  return record.ok() && record->has_value() ? CheckNotRemoved(env, settings.data_dir, **record) : record.status();
}

absl::StatusOr<std::unique_ptr<MemberData>> MemberData::Open(MemberEnvironment& env, const Settings& settings,
                                                             const LogLines& log) {
  std::unique_ptr<MemberData> data(new MemberData(env, settings, log));
  auto lock = env.LockDirectory(settings.data_dir);
  if (!lock.ok()) return lock.status();
  data->lock_ = *std::move(lock);
  absl::Status status = SyncDataDirectory(env, settings);
  if (status.ok() && settings.forces_new_cluster) status = CompleteCopyOfNode(env, settings);
  if (status.ok()) status = CheckMemberFiles(env, settings);
  if (status.ok()) status = CheckKeysHaveNode(env, settings, log);
  const bool is_refused = absl::IsDataLoss(status) || absl::IsFailedPrecondition(status) || absl::IsCancelled(status);
  if (is_refused && settings.joins && !settings.forces_new_cluster) {
    const auto has_node = env.HasContent(settings.data_dir + "/member");
    if (!has_node.ok()) return has_node.status();
    if (!*has_node) {
      if (const absl::Status flags = CheckInitialCluster(settings); !flags.ok()) return CannotJoinError(status, flags);
      data->unless_new_ = status;
      return data;
    }
  }
  if (status.ok()) status = data->LoadIdentity();
  if (!status.ok()) return status;
  return data;
}

MemberData::~MemberData() {
  storage_.reset();
  // If the startup failed, remove the `keys/` that it created. This loses nothing: the event loop has not run, so
  // the Raft log and the snapshot still hold all the data.
  if (has_created_keys_) RemoveKeys(env_, settings_).IgnoreError();
}

absl::Status MemberData::SetIdentity(const absl::StatusOr<MemberRecord>& record) {
  if (!unless_new_.ok()) {
    absl::Status status = record.ok() ? CheckIsNewMember(env_, settings_, *record) : record.status();
    if (!status.ok()) return CannotJoinError(unless_new_, status);
    if (status = MoveStaleFilesAside(env_, settings_.data_dir, log_); !status.ok()) return status;
  }
  if (!record.ok()) return record.status();
  record_ = *record;
  has_identity_ = true;
  return WriteMemberFile(env_, settings_.data_dir, record_);
}

absl::Status MemberData::LoadIdentity() {
  const auto remembered = RememberMember(env_, settings_);
  if (!remembered.ok()) return remembered.status();
  if (!remembered->has_value()) return ForceNewCluster(env_, settings_, log_, /*has_started=*/false, record_);
  record_ = **remembered;
  has_identity_ = true;
  if (absl::Status status = CheckOwnDirectory(settings_, record_); !status.ok()) return status;
  // A member file that an operator has written has no name, and a forced start may choose another.
  if (record_.name.empty() || (settings_.forces_new_cluster && !record_.was_forced)) record_.name = settings_.name;
  if (record_.is_founder && !settings_.joins && settings_.names_cluster &&
      record_.cluster_id != FoundedClusterId(settings_)) {
    log_.Info(
        "--initial-cluster applies only to the first start: this member stays in its cluster. Members are added "
        "with 'etcdctl member add'");
  }
  settings_ = WithRecord(settings_, record_);
  // The database in `keys/` contains the old cluster's identity, so it cannot be reused after --force-new-cluster.
  // Its state is saved as a Raft snapshot, and `keys/` is then removed.
  const bool changes_cluster = (settings_.forces_new_cluster && !record_.was_forced) || record_.next_cluster_id != 0;
  // A flag that has stayed does not change the cluster again. But these files may be an older copy, which only another
  // voter would refuse or bring up to date.
  const runtime::LogIdentity identity{record_.cluster_id, 0, record_.self};
  const bool is_repeated = settings_.forces_new_cluster && !changes_cluster;
  const auto raises_again = is_repeated ? IsStoredAsOnlyVoter(env_, settings_, identity) : false;
  if (!raises_again.ok()) return raises_again.status();
  const bool replaces_keys = changes_cluster || *raises_again;
  const auto has_keys = env_.Exists(KeysDirectory(settings_));
  if (!has_keys.ok()) return has_keys.status();
  if (*has_keys && (replaces_keys || !settings_.keeps_on_disk)) {
    // Save a snapshot only if the Raft node has ever voted or stored entries. If it has not, CheckKeysHaveNode has
    // verified that `keys/` is empty, and `member/` may not exist yet.
    const auto node = FindUsedNode(env_, settings_);
    absl::Status status =
        node.ok() && node->has_value() ? SaveKeysAsSnapshot(env_, settings_, record_, log_) : node.status();
    if (status.ok() && replaces_keys) status = RemoveKeys(env_, settings_);
    if (!status.ok()) return status;
    has_saved_keys_ = !replaces_keys;
  }
  if (*raises_again) {
    const absl::Status status = RaiseStoredRevision(env_, settings_, identity, log_);
    if (absl::IsResourceExhausted(status)) {
      return absl::ResourceExhaustedError(
          absl::StrCat(status.message(),
                       ". --force-new-cluster needs space at each start of an only voter: free some, or remove the "
                       "flag if these files are not an older copy"));
    }
    if (!status.ok()) return status;
  }
  return ForceNewCluster(env_, settings_, log_, /*has_started=*/true, record_);
}

absl::Status MemberData::OpenEngine() {
  if (!settings_.keeps_on_disk) return absl::OkStatus();
  const auto existed = env_.Exists(KeysDirectory(settings_));
  if (!existed.ok()) return existed.status();
  auto disk = OpenKeys(env_, settings_, log_);
  if (!disk.ok()) return disk.status();
  // After a failed startup the destructor deletes a newly created `keys/`. So that one faulty check cannot cause
  // existing data to be deleted, two checks must agree: the directory did not exist before, and the database
  // reports that it is new.
  has_created_keys_ = !*existed && (*disk)->is_new();
  storage_ = *std::move(disk);
  return absl::OkStatus();
}

absl::Status MemberData::FinishStart() {
  has_created_keys_ = false;
  absl::Status removed = has_saved_keys_ ? RemoveKeys(env_, settings_) : RemoveRetiredKeys(env_, settings_);
  if (!removed.ok()) return removed;
  // A member must start on a full disk too, so it goes on with the previous stamps.
  const absl::Status stamped = RenewMemberStamps(env_, settings_.data_dir, settings_.keeps_on_disk);
  if (!stamped.ok()) log_.Warn("cannot stamp the directories", {{"why", std::string(stamped.message())}});
  return absl::OkStatus();
}

}  // namespace lockstep::server
