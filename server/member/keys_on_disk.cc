#include "server/member/keys_on_disk.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/group/save_snapshot.h"
#include "runtime/storage/stamp/stamp.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {
namespace {

constexpr const char* kKeysDirectory = "/keys";
// `keys/` is renamed to this name before it is removed, so that a partly removed database is never opened.
constexpr const char* kRetiredKeysDirectory = "/keys.gone";

kvsm::DiskOptions MakeOptions(MemberEnvironment& env, const Settings& settings, const LogLines& log) {
  kvsm::DiskOptions options;
  options.folder = settings.data_dir + kKeysDirectory;
  if (settings.keeps_on_disk) options.cache_bytes = settings.cache_bytes;
  options.failed = [&env, &log](const absl::Status& why) {
    // RocksDB's reports of corruption may quote keys.
    log.Error("storage engine error; shutting down", {LogLines::Private("why", std::string(why.message()))});
    env.Exit();
  };
  return options;
}

absl::Status SaveKeys(MemberEnvironment& env, const Settings& settings, const MemberRecord& record,
                      const LogLines& log) {
  auto database = env.OpenEngine(MakeOptions(env, settings, log));
  if (!database.ok()) return database.status();
  KvMachine machine(*std::move(database));
  const std::string directory = settings.data_dir + "/member";
  auto files = env.OpenDirectory(directory);
  if (!files.ok()) return files.status();
  const auto lock = env.LockDirectory(directory);
  if (!lock.ok()) return lock.status();
  const runtime::DataDirectoryOptions options{
      .identity = {record.cluster_id, 0, record.self},
      .segment_bytes = settings.segment_bytes,
      .may_be_refused = settings.forces_new_cluster && !record.was_forced,
      .on_torn_write = [&log](const std::string& message) { log.Warn(message); }};
  return runtime::SaveSnapshot(**files, env.entropy(), options, machine);
}

}  // namespace

absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenKeys(MemberEnvironment& env, const Settings& settings,
                                                             const LogLines& log) {
  if (!settings.keeps_on_disk) return nullptr;
  kvsm::DiskOptions options = MakeOptions(env, settings, log);
  options.clock_micros = [&clock = env.clock()] { return clock.ReadMonotonic().micros; };
  return env.OpenEngine(std::move(options));
}

absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenScratchKeys(MemberEnvironment& env, const Settings& settings,
                                                                    const LogLines& log) {
  if (!settings.keeps_on_disk) return nullptr;
  if (absl::Status status = RemoveRetiredKeys(env, settings); !status.ok()) return status;
  kvsm::DiskOptions options = MakeOptions(env, settings, log);
  options.folder = settings.data_dir + kRetiredKeysDirectory;
  return env.OpenEngine(std::move(options));
}

std::string KeysDirectory(const Settings& settings) { return settings.data_dir + kKeysDirectory; }

absl::StatusOr<bool> HasKeys(MemberEnvironment& env, const Settings& settings, const LogLines& log) {
  auto exists = env.Exists(KeysDirectory(settings));
  if (!exists.ok() || !*exists) return exists;
  const auto database = env.OpenEngine(MakeOptions(env, settings, log));
  if (!database.ok()) return database.status();
  return (*database)->has_state();
}

absl::Status SaveKeysAsSnapshot(MemberEnvironment& env, const Settings& settings, const MemberRecord& record,
                                const LogLines& log) {
  log.Info("saving the disk engine's state as a snapshot before removing it");
  const absl::Status status = SaveKeys(env, settings, record, log);
  if (status.ok()) return status;
  return absl::Status(status.code(), absl::StrCat(KeysDirectory(settings), ": ", std::string(status.message())));
}

absl::Status RemoveRetiredKeys(MemberEnvironment& env, const Settings& settings) {
  const auto files = env.OpenDirectory(settings.data_dir);
  const absl::Status status = files.ok() ? runtime::RemoveStamps(**files, kRetiredKeysDirectory + 1) : files.status();
  return status.ok() ? env.RemoveEngine(settings.data_dir + kRetiredKeysDirectory) : status;
}

absl::Status RemoveKeys(MemberEnvironment& env, const Settings& settings) {
  absl::Status status = RemoveRetiredKeys(env, settings);
  if (!status.ok()) return status;
  auto files = env.OpenDirectory(settings.data_dir);
  if (!files.ok()) return files.status();
  status = (*files)->Rename(kKeysDirectory + 1, kRetiredKeysDirectory + 1);
  if (status.ok()) status = (*files)->SyncDirectory("");
  return status.ok() ? RemoveRetiredKeys(env, settings) : status;
}

}  // namespace lockstep::server
