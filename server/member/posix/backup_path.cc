#include "server/member/posix/backup_path.h"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/disk/database.h"
#include "server/etcd/files/etcd_state.h"
#include "server/etcd/restore/staging.h"
#include "server/member/restore/etcd_advice.h"
#include "server/member/restore/etcd_replay.h"
#include "server/member/restore/zookeeper_import.h"
#include "server/zookeeper/files/snapshot_reader.h"

namespace lockstep::server {
namespace {

constexpr size_t kPieceBytes = 1 << 20;
constexpr uint64_t kScratchCacheBytes = 64 << 20;

// Copies a pipe to an unlinked temporary file, because a backup is read more than once.
absl::StatusOr<FileInput> Spool(const runtime::Descriptor& pipe, const std::string& path,
                                const RestoreContext& context) {
  const std::string name = absl::StrCat(kRestoreDirectory, "/input");
  const std::string place = context.files.PlaceOf(name);
  auto copy = runtime::OpenDescriptor(runtime::SystemCalls::Kernel(), place, O_RDWR | O_CREAT | O_TRUNC);
  if (!copy.ok()) return copy.status();
  if (absl::Status status = context.files.Remove(name); !status.ok()) return status;
  std::string piece(kPieceBytes, '\0');
  for (uint64_t offset = 0;;) {
    context.progress.Report("receiving the backup", offset);
    const ssize_t count = pipe.calls().Read(pipe.fd(), piece.data(), piece.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return runtime::ErrnoStatus(errno, path, "read");
    if (count == 0) return InputOfFile(*std::move(copy), place);
    const std::string_view bytes(piece.data(), static_cast<size_t>(count));
    if (absl::Status status = runtime::WriteAll(**copy, place, offset, bytes); !status.ok()) return status;
    offset += bytes.size();
  }
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenFile(const std::string& path, bool is_regular,
                                                                  bool skip_hash_check, const RestoreContext& context) {
  auto file = runtime::OpenDescriptor(runtime::SystemCalls::Kernel(), path, O_RDONLY);
  if (!file.ok()) return file.status();
  auto input = is_regular ? InputOfFile(*std::move(file), path) : Spool(**file, path, context);
  if (!input.ok()) return input.status();
  if (zookeeper::files::IsSnapshot(*input)) return ReadZooKeeperSnapshot(path, *std::move(input), context);
  return ReadBackup(path, *std::move(input), skip_hash_check, context);
}

// Opens a temporary database for replaying etcd's WAL. RestoreBackup removes it after reading the backup.
absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenScratchEngine(const RestoreContext& context) {
  kvsm::DiskOptions options;
  options.folder = context.files.PlaceOf(absl::StrCat(kRestoreDirectory, "/keys"));
  options.cache_bytes = kScratchCacheBytes;
  options.is_persistent = false;
  options.failed = [&log = context.log](const absl::Status& why) {
    log.Error("the restore failed: run it again", {{"why", std::string(why.message())}});
    std::_Exit(2);
  };
  return kvsm::DiskDatabase::Open(options);
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenEtcdDirectory(const std::string& directory,
                                                                           const RestoreContext& context) {
  const std::string path = EtcdDatabasePath(directory);
  auto file = runtime::OpenDescriptor(runtime::SystemCalls::Kernel(), path, O_RDONLY);
  if (!file.ok()) return file.status();
  // The lock is held until the database and the WAL have been read, because `input` keeps the file open.
  if (flock((*file)->fd(), LOCK_SH | LOCK_NB) != 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        directory, ": an etcd is running there. Stop it first, or restore a backup of it (etcdctl snapshot save)"));
  }
  auto input = InputOfFile(*std::move(file), path);
  if (!input.ok()) return input.status();
  const auto database = ReadEtcdDatabase(path, *std::move(input), context);
  if (!database.ok()) return database.status();
  auto scratch = OpenScratchEngine(context);
  if (!scratch.ok()) return scratch.status();
  EtcdReplay replay{
      .wal_directory = directory + "/member/wal",
      .read_file = [](const std::string& file) { return runtime::ReadWhole(runtime::SystemCalls::Kernel(), file); },
      .scratch = *std::move(scratch),
      .back_off = [] { std::this_thread::sleep_for(std::chrono::milliseconds(100)); }};
  // A listing error is ignored here. It leaves the list empty, which ReplayEtcdWal reports as a missing WAL.
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(replay.wal_directory, error)) {
    replay.file_names.push_back(entry.path().filename());
  }
  return ReplayEtcdWal(**database, replay, context.log);
}

absl::StatusOr<std::vector<std::string>> ListDirectory(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    names.push_back(entry->path().filename());
  }
  if (error) return runtime::ErrnoStatus(error.value(), directory, "list");
  return names;
}

absl::StatusOr<FileInput> OpenForReading(const std::string& path) {
  std::error_code error;
  if (const auto status = std::filesystem::status(path, error); !error && !is_regular_file(status)) {
    return absl::DataLossError(path + ": this is not a regular file");
  }
  auto file = runtime::OpenDescriptor(runtime::SystemCalls::Kernel(), path, O_RDONLY);
  if (!file.ok()) return file.status();
  return InputOfFile(*std::move(file), path);
}

absl::StatusOr<zookeeper::files::Recovered> RecoverLive(const std::string& path, const RestoreOptions& options) {
  const zookeeper::files::FileSystem file_system{ListDirectory, OpenForReading};
  std::error_code error;
  if (std::filesystem::is_regular_file(path, error)) {
    auto input = OpenForReading(path);
    if (!input.ok()) return input.status();
    if (zookeeper::files::IsSnapshot(*input)) return zookeeper::files::RecoverSnapshot(path, *std::move(input));
  } else if (zookeeper::files::IsDataDirectory(file_system, path)) {
    return zookeeper::files::RecoverDirectory(
        file_system, {path, options.zookeeper_data_log_dir, options.skip_hash_check, /*is_live=*/true});
  }
  return absl::FailedPreconditionError(
      absl::StrCat(path, ": --dry-run needs ZooKeeper's dataDir or one of its snapshot files"));
}

}  // namespace

absl::StatusOr<FileInput> InputOfFile(std::shared_ptr<const runtime::Descriptor> file, const std::string& path) {
  const auto size = runtime::SizeOf(*file, path);
  if (!size.ok()) return size.status();
  return FileInput{*size, [file = std::move(file), path](uint64_t offset, std::span<char> out) {
                     const auto read = runtime::ReadAll(*file, path, offset, out);
                     if (!read.ok() || *read == out.size()) return read.status();
                     return absl::UnavailableError(absl::StrCat(path, " shrank while it was being read"));
                   }};
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenBackup(const std::string& path, bool skip_hash_check,
                                                                    const RestoreContext& context) {
  std::error_code error;
  const std::filesystem::file_status status = std::filesystem::status(path, error);
  const bool is_etcd = std::filesystem::exists(EtcdDatabasePath(path), error);
  const zookeeper::files::FileSystem file_system{ListDirectory, OpenForReading};
  if (is_directory(status) && !is_etcd && zookeeper::files::IsDataDirectory(file_system, path)) {
    return ReadZooKeeperDirectory(file_system, path, skip_hash_check, context);
  }
  if (!context.zookeeper_data_log_dir.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        path, ": --zookeeper-data-log-dir needs ZooKeeper's dataDir, and this is not a directory with snapshots"));
  }
  if (!is_directory(status)) return OpenFile(path, is_regular_file(status), skip_hash_check, context);
  if (is_etcd) return OpenEtcdDirectory(path, context);
  return absl::FailedPreconditionError(
      absl::StrCat(path,
                   ": this is not a data directory of etcd, which has the file member/snap/db, or of ZooKeeper, which "
                   "has snapshots or logs in version-2. For one of Lockstep, run 'lockstepd inspect'"));
}

absl::Status RehearseZooKeeperImport(const std::string& path, const RestoreOptions& options, const Settings& settings,
                                     const LogLines& log) {
  return ReportZooKeeperImport([&] { return RecoverLive(path, options); }, settings, log);
}

}  // namespace lockstep::server
