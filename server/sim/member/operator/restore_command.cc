#include "server/sim/member/operator/restore_command.h"

#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "server/common/sha256.h"
#include "server/member/restore/etcd_replay.h"
#include "server/member/restore/restore.h"
#include "server/sim/member/operator/etcd_wal.h"
#include "server/sim/member/operator/zookeeper_import.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

enum class Mistake : uint8_t { kNone, kDamagedBackup, kMissingBackup, kWrongName };

// Opens `backup` as if it were an etcd data directory. A backup is an etcd database file followed by a SHA-256
// hash, so this function strips the hash and reads the rest as the database.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenEtcdDirectory(const Backup& backup,
                                                                           const server::RestoreContext& context) {
  const std::string_view bytes(backup.bytes.data(), backup.bytes.size() - server::Sha256::kBytes);
  const auto database = server::ReadEtcdDatabase("db", server::FileInput::Of(bytes), context);
  if (!database.ok()) return database.status();
  server::EtcdReplay replay{.wal_directory = "wal"};
  for (const auto& [name, content] : backup.etcd_wal) replay.file_names.push_back(name);
  replay.read_file = [&backup](const std::string& path) { return backup.etcd_wal.at(path.substr(path.find('/') + 1)); };
  return server::ReplayEtcdWal(**database, replay, context.log);
}

// Returns a damaged copy of `backup`. The copy has one flipped bit in a place that a checksum covers, or, for a
// ZooKeeper import, may lack the transaction log instead.
Backup WithDamage(Backup backup, Choices& choices) {
  backup.options.skip_hash_check = false;
  if (backup.zookeeper.has_value()) {
    // A log with a gap needs no further damage.
    if (!backup.zookeeper->lacks_writes) DamageZooKeeperFiles(choices, *backup.zookeeper);
  } else if (backup.etcd_wal.empty()) {
    backup.bytes[choices.Below(backup.bytes.size())] ^= 1;
  } else {
    std::string& file = backup.etcd_wal.rbegin()->second;
    file[file.find(kEtcdWalMetadata)] ^= 1;
  }
  return backup;
}

}  // namespace

void RestoreCommand::DrawRepetition(const runtime::MemoryDisk& disk) {
  // A server that starts after an interrupted restore may either finish the restore or refuse to run. If the directory
  // is still empty, however, the server would start as a new member. In that case the restore is always repeated.
  if (stage_ == Stage::kInterrupted && (disk.Paths().empty() || context_.world.choices.Below(3) == 0)) Repeat();
}

void RestoreCommand::Run(Process& process, const runtime::MemoryDisk& disk, const server::Settings& settings,
                         const server::LogLines& log) {
  const auto restore = [&](const Backup& backup, Mistake mistake = Mistake::kNone) {
    const auto open =
        [&](const std::string& path, bool skip_hash_check,
            const server::RestoreContext& context) -> absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> {
      if (mistake == Mistake::kMissingBackup) return absl::NotFoundError(path + ": No such file or directory");
      if (backup.zookeeper.has_value()) {
        return OpenZooKeeperFiles(context_, server_, *backup.zookeeper, skip_hash_check, context);
      }
      if (!backup.etcd_wal.empty()) return OpenEtcdDirectory(backup, context);
      return server::ReadBackup(path, server::FileInput::Of(backup.bytes), skip_hash_check, context);
    };
    server::Settings flags = settings;
    if (mistake == Mistake::kWrongName) flags.name += "x";
    return server::RestoreBackup(process, "backup", open, flags, log, backup.options);
  };
  World& world = context_.world;
  context_.Log(server_, "lockstepd restore");
  const bool is_repeated = !disk.Paths().empty();
  if (!is_repeated && world.faults_on && world.choices.Below(3) == 2) {
    const auto mistake =
        context_.Pick<Mistake>({Mistake::kDamagedBackup, Mistake::kMissingBackup, Mistake::kWrongName});
    const bool is_damaged = mistake == Mistake::kDamagedBackup;
    if (restore(is_damaged ? WithDamage(backup_, world.choices) : backup_, mistake).ok()) {
      return world.Fail("WrongBackupRefused", {server_, 0}, "a restore with a wrong backup or name succeeds");
    }
    if (is_damaged) context_.Reach(Goal::kDamagedBackupRefused);
    // A script starts the member without a look at the exit status. A failing disk may have kept no trace of the
    // command.
    const bool has_met_fault =
        process.is_dead() || process.has_failed_stat() || process.has_had_io_error() || process.has_had_full_disk();
    if (!has_met_fault && world.choices.Below(2) != 0) {
      stage_ = Stage::kFailed;
      return;
    }
  }
  const absl::Status status = restore(backup_);
  if (process.is_dead()) {
    stage_ = Stage::kInterrupted;
    context_.Reach(Goal::kRestoreInterrupted);
  } else if (status.ok() || (is_repeated && absl::IsFailedPrecondition(status))) {
    // The restore is finished. A repeated restore that is refused with FailedPrecondition also counts as finished: the
    // refusal means that the interrupted attempt had already written enough for the server to start.
    End();
    has_succeeded_ = !is_repeated;
  } else if (!process.has_failed_stat() && !process.IsInjectedIoError(status) &&
             !(process.has_had_full_disk() && absl::IsResourceExhausted(status))) {
    world.Fail("UnexpectedExit", {server_, 0}, "the restore failed: " + status.ToString());
  } else {
    // A step has met a fault. The operator may start the member all the same.
    stage_ = Stage::kInterrupted;
  }
}

}  // namespace lockstep::sim::member
