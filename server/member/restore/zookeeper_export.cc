#include "server/member/restore/zookeeper_export.h"

#include <array>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "kvsm/image.h"
#include "server/etcd/restore/staging.h"
#include "server/zookeeper/files/snapshot_writer.h"

namespace lockstep::server {
namespace {

using zookeeper::files::SnapshotWriter;

constexpr const char* kZooKeeperDirectory = "version-2";
// All files are made below this directory, and then its own kZooKeeperDirectory is moved out.
constexpr const char* kExportDirectory = "export.staging";
constexpr size_t kExportPieceBytes = 1 << 20;

// An AppendedFile keeps its first error.
struct AppendedFile {
  AppendedFile(runtime::Files& files, const std::string& path) : file(files.Open(path, runtime::OpenMode::kCreate)) {}

  void Append(std::string_view bytes) {
    if (status.ok()) status = (*file)->Write(std::exchange(size, size + bytes.size()), bytes);
  }

  const absl::StatusOr<std::unique_ptr<runtime::File>> file;
  absl::Status status = file.status();
  uint64_t size = 0;
};

class Export final : private kvsm::ImageParser::Handler {
 public:
  explicit Export(runtime::Files& files)
      : files_(files), sections_{{{files, "sessions"}, {files, "acls"}, {files, "nodes"}, {files, "ephemerals"}}} {}

  absl::Status Read(runtime::SnapshotSource& backup) {
    kvsm::ImageParser parser(*this);
    for (bool has_ended = false; !has_ended;) {
      const auto piece = backup.Read(kExportPieceBytes);
      if (!piece.ok()) return piece.status();
      has_ended = piece->empty();
      absl::Status status = has_ended ? parser.Finish() : parser.Take(*piece);
      if (status.ok() && has_ended) status = writer_.EndRows();
      for (size_t i = 0; i < sections_.size(); ++i) {
        sections_[i].Append(writer_.Take(i));
        status.Update(sections_[i].status);
      }
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status Write() {
    if (absl::Status status = files_.MakeDirectory(kZooKeeperDirectory); !status.ok()) return status;
    AppendedFile snapshot(files_, absl::StrCat(kZooKeeperDirectory, "/snapshot.", absl::Hex(writer_.zxid())));
    std::string piece(kExportPieceBytes, '\0');
    const auto copy = [&](size_t index, SnapshotWriter::Append append) {
      const AppendedFile& section = sections_[index];
      for (uint64_t offset = 0; offset < section.size && snapshot.status.ok(); offset += piece.size()) {
        const auto count = (*section.file)->Read(offset, piece);
        snapshot.status = count.status();
        append({piece.data(), count.value_or(0)});
      }
    };
    writer_.Assemble(copy, [&snapshot](std::string_view bytes) { snapshot.Append(bytes); });
    absl::Status status = snapshot.status.ok() ? (*snapshot.file)->Sync() : snapshot.status;
    const std::string epoch = absl::StrCat(zookeeper::files::EpochOf(writer_.zxid()));
    for (const char* name : {"acceptedEpoch", "currentEpoch"}) {
      if (status.ok()) status = runtime::ReplaceFile(files_, kZooKeeperDirectory, name, epoch);
    }
    return status;
  }

  void AwaitLockHolders(int64_t elapsed_micros, const LogLines& log) const {
    const absl::Duration wait = absl::Milliseconds(writer_.wait_millis() - elapsed_micros / 1000);
    if (wait <= absl::ZeroDuration()) return;
    log.Info("waiting until no client relies on its locks; the members must have stopped",
             {{"wait", absl::FormatDuration(wait)}});
    absl::SleepFor(wait);
  }

  void Report(const std::string& directory, const LogLines& log) const {
    for (const std::string& warning : writer_.Warnings()) log.Warn(warning);
    if (has_keys_) log.Warn("the backup also has keys of etcd's API, which are not exported");
    // The operator compares the number of nodes with that of `srvr`, which counts the root twice.
    log.Info("exported", {{"data-dir", directory},
                          {"last-zxid", zookeeper::files::Hex(writer_.last_zxid())},
                          {"new-zxid", zookeeper::files::Hex(writer_.zxid())},
                          {"nodes", absl::StrCat(writer_.nodes() + 1)},
                          {"sessions", absl::StrCat(writer_.sessions())}});
  }

 private:
  absl::Status OnHead(const kvsm::proto::SnapshotHead& head) override {
    if (head.has_znodes()) return absl::OkStatus();
    return absl::FailedPreconditionError("the backup has no znodes, because no ZooKeeper client has used its cluster");
  }
  absl::Status OnLease(kvsm::LeaseId, int64_t, int64_t) override { return absl::OkStatus(); }
  absl::Status OnZnodeRow(std::string_view name, std::string_view value) override {
    return writer_.AddRow(name, value);
  }
  absl::Status OnVersion(const kvsm::VersionView&, bool) override {
    has_keys_ = true;
    return absl::OkStatus();
  }

  runtime::Files& files_;
  std::array<AppendedFile, SnapshotWriter::kSections> sections_;
  SnapshotWriter writer_;
  bool has_keys_ = false;
};

absl::Status ExportThroughStaging(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                                  const std::string& directory, const LogLines& log) {
  const int64_t started_micros = env.clock().ReadMonotonic().micros;
  // Opening ZooKeeper's own directory would make it private, so it is reached only as the parent of this one.
  const auto staging = env.OpenDirectory(absl::StrCat(directory, "/", kExportDirectory));
  if (!staging.ok()) return staging.status();
  if (absl::Status status = (*staging)->MakeDirectory(kRestoreDirectory); !status.ok()) return status;
  RestoreProgress progress(env.clock(), log);
  const auto backup = open(path, /*skip_hash_check=*/false, {**staging, progress, log});
  if (!backup.ok()) return backup.status();
  Export work(**staging);
  absl::Status status = work.Read(**backup);
  if (status.ok()) status = work.Write();
  if (!status.ok()) return status;
  work.AwaitLockHolders(env.clock().ReadMonotonic().micros - started_micros, log);
  status = (*staging)->Rename(kZooKeeperDirectory, absl::StrCat("../", kZooKeeperDirectory));
  if (status.ok()) status = (*staging)->SyncDirectory("..");
  if (status.ok()) work.Report(directory, log);
  return status;
}

}  // namespace

absl::Status ExportToZooKeeper(MemberEnvironment& env, const std::string& path, const BackupOpener& open,
                               const std::string& directory, const LogLines& log) {
  // ZooKeeper would not find the files, and would start with an empty tree.
  if (const std::string named = absl::StrCat("/", directory);
      named.ends_with("/version-2") || named.ends_with("/version-2/")) {
    return absl::InvalidArgumentError(directory + ": name ZooKeeper's dataDir, which is the directory above version-2");
  }
  const bool existed = env.Exists(directory).value_or(true);
  const auto lock = env.LockDirectory(directory);
  if (!lock.ok()) return lock.status();
  const std::string result = absl::StrCat(directory, "/", kZooKeeperDirectory);
  const auto is_used = env.HasContent(result);
  if (!is_used.ok()) return is_used.status();
  if (*is_used) {
    return absl::FailedPreconditionError(
        result + " has files: stop ZooKeeper, and move that directory away, and the one in its dataLogDir too");
  }
  const std::string staging = absl::StrCat(directory, "/", kExportDirectory);
  absl::Status status = env.RemoveTree(staging);
  if (status.ok()) status = ExportThroughStaging(env, path, open, directory, log);
  status.Update(env.RemoveTree(staging));
  if (!existed) env.RemoveIfEmpty(directory);
  return status;
}

}  // namespace lockstep::server
