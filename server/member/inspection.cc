#include "server/member/inspection.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/driver/cluster_note.h"
#include "runtime/driver/state_at_start.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/machine_kind.h"
#include "runtime/group/new_cluster.h"
#include "runtime/group/read_only_files.h"
#include "runtime/group/save_snapshot.h"
#include "server/etcd/restore/staging.h"
#include "server/member/keys_on_disk.h"
#include "server/member/member_data.h"
#include "server/member/restore/etcd_advice.h"
#include "server/member/restore/restore_finish.h"
#include "server/member/restore/restored_member.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {
namespace {

class Inspector {
 public:
  Inspector(MemberEnvironment& env, const LogLines& log, Inspection& result, bool has_database)
      : env_(env), log_(log), result_(result) {
    settings_.data_dir = result.directory;
    settings_.keeps_on_disk = has_database;
  }

  // Returns the refusal.
  absl::Status Run() {
    const auto is_used = env_.HasContent(result_.directory);
    if (!is_used.ok()) return is_used.status();
    if (!*is_used) return Reach(Inspection::Stage::kUnused);
    const auto files = env_.OpenDirectory(result_.directory);
    if (!files.ok()) return files.status();
    result_.record = ReadMemberFile(env_, result_.directory).value_or(std::nullopt);
    const auto lock = env_.LockDirectory(result_.directory);
    if (!lock.ok()) return absl::IsUnavailable(lock.status()) ? Reach(Inspection::Stage::kRunning) : lock.status();
    if (Has(kPackedDirectory) || Has(kRestoreStateFile)) return ReadRestore(**files);
    if (!result_.record.has_value() && env_.Exists(EtcdDatabasePath(result_.directory)).value_or(false)) {
      return absl::FailedPreconditionError("these are etcd's files: import them with 'lockstepd restore'");
    }
    if (absl::Status status = CheckMemberFiles(env_, settings_); !status.ok()) return status;
    runtime::ReadOnlyFiles node(**files, "member/");
    const auto identity = runtime::FindUsedIdentity(node);
    if (!identity.ok()) return identity.status();
    return identity->has_value() && result_.record.has_value() ? ReadNode(node, *result_.record)
                                                               : Reach(Inspection::Stage::kUnused);
  }

 private:
  bool Has(const char* path) const {
    return env_.HasContent(absl::StrCat(result_.directory, "/", path)).value_or(false);
  }
  absl::Status Reach(Inspection::Stage stage) {
    result_.stage = stage;
    return absl::OkStatus();
  }

  absl::Status ReadRestore(runtime::Files& files) {
    result_.stage = Inspection::Stage::kRestored;
    result_.record.reset();
    const bool is_packed = Has(kPackedDirectory);
    runtime::ReadOnlyFiles restore(files, is_packed ? absl::StrCat(kPackedDirectory, "/") : "");
    absl::Status plan = ReadPlan(restore).status();
    if (absl::IsAborted(plan) || absl::IsDataLoss(plan))
      return UnfinishedRestoreError(env_, result_.directory, std::string(plan.message()));
    if (!plan.ok() && !absl::IsNotFound(plan)) return plan;
    return is_packed ? CheckRestoredAlone(files, result_.directory) : absl::OkStatus();
  }

  absl::Status ReadNode(runtime::Files& node, const MemberRecord& record) {
    if (record.next_cluster_id != 0 && runtime::FindCluster(node).value_or(0) == record.next_cluster_id) {
      return absl::AbortedError("--force-new-cluster was interrupted: start this member again, which completes it");
    }
    const auto data = runtime::OpenDataDirectory(
        node, env_.entropy(), {.identity = {record.cluster_id, 0, record.self}, .may_be_refused = true});
    if (!data.ok()) return data.status();
    if (absl::Status status = runtime::CheckRecordedKind(node, runtime::MachineKind::kPlain); !status.ok())
      return status;
    const auto state = ReadKeys(record.cluster_id);
    if (!state.ok()) return state.status();
    const Log& log = data->stored.log;
    const auto goes_on = runtime::GoesOnFrom(*state, data->snapshots->current(), log);
    if (!goes_on.ok() && !runtime::IsAheadOfLog(*state, data->stored)) return goes_on.status();
    if (!goes_on.value_or(true) && data->snapshots->checkpoint_form().empty()) {
      if (absl::Status status = runtime::VerifyCurrentSnapshot(*data->snapshots); !status.ok()) return status;
    }
    const Snapshot snapshot = data->snapshots->current().value_or(Snapshot());
    if (snapshot.last_included.term > data->stored.term)
      return absl::DataLossError("the log is an older copy: the snapshot is of a later term");
    const bool replaces_log = snapshot.last_included.index > log.base_index() && !log.Matches(snapshot.last_included);
    result_.has_data = true;
    result_.log = log;
    result_.term = data->stored.term;
    result_.last = replaces_log ? snapshot.last_included : LogPosition{log.last_index(), log.last_term()};
    if (!goes_on.ok()) result_.last = *state;
    result_.members = (replaces_log ? snapshot.configuration : log.configuration()).configuration;
    const absl::Status remembered = ReadRoster(record.self);
    return goes_on.ok() ? remembered : goes_on.status();
  }

  // Returns the last entry that the disk engine has applied.
  absl::StatusOr<LogPosition> ReadKeys(uint64_t cluster) const {
    if (!settings_.keeps_on_disk) return LogPosition();
    auto database = OpenKeys(env_, settings_, log_);
    if (!database.ok()) return database.status();
    KvMachine machine(*std::move(database));
    std::vector<runtime::Note> notes;
    auto state = machine.durable()->Open(notes);
    if (absl::Status status = runtime::CheckClusterNote(notes, cluster); !status.ok()) return status;
    return state;
  }

  // Returns an error if the directory itself knows that it has lost entries.
  absl::Status ReadRoster(NodeId self) {
    const std::string node = result_.directory + "/member/";
    result_.roster =
        runtime::roster::Decode(env_.ReadFile(node + "testimonies").value_or("")).value_or(runtime::roster::Roster());
    if (result_.roster.owner == self) result_.committed = result_.roster.Find(self).heard.committed;
    if (const auto why = env_.ReadFile(node + "refused"); why.ok()) return absl::DataLossError(*why);
    if (result_.last.index >= result_.committed)
      return result_.roster.owner == self ? runtime::roster::CheckFloor(result_.roster, result_.last)
                                          : absl::OkStatus();
    return absl::DataLossError(
        absl::StrCat("the log is an older copy: this member had committed entry ", result_.committed));
  }

  MemberEnvironment& env_;
  const LogLines& log_;
  Inspection& result_;
  Settings settings_;
};

}  // namespace

bool ShowsDatabase(const std::string& name) {
  return name == "CURRENT" || name.starts_with("state-") || name.ends_with(".sst") || name.ends_with(".log") ||
         (name.starts_with("MANIFEST-") && name != "MANIFEST-000001");
}

Inspection InspectDirectory(MemberEnvironment& env, const std::string& directory, bool has_database,
                            const LogLines& log) {
  Inspection result{.directory = directory};
  result.refusal = Inspector(env, log, result, has_database).Run();
  return result;
}

}  // namespace lockstep::server
