#include "runtime/group/backup.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/group/new_cluster.h"
#include "runtime/machine/rest_of_source.h"
#include "runtime/machine/sessions.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kBackupName = "backup";
constexpr const char* kPartialBackupName = "backup.part";

std::string BackupLine(MachineKind kind) {
  return absl::StrCat("lockstep backup, format 1: ", std::string(ToString(kind)), "\n");
}

class BackupSink final : public StateSink {
 public:
  BackupSink(Files& files, const GroupOptions& options, MachineKind kind)
      : files_(files), cluster_(options.cluster), group_(options.group), kind_(kind) {}

  absl::Status Begin(LogPosition position, const ConfigurationEntry& configuration) override {
    const absl::Status existing = files_.Open(kBackupName, OpenMode::kRead).status();
    if (existing.ok()) return absl::AlreadyExistsError("the directory holds a backup already: choose another one");
    if (!absl::IsNotFound(existing)) return existing;
    auto file = files_.Open(kPartialBackupName, OpenMode::kCreate);
    if (!file.ok()) return file.status();
    writer_.emplace(*std::move(file), ImageHeader{cluster_, group_, position, configuration});
    return writer_->Append(BackupLine(kind_));
  }

  absl::Status Append(std::string_view piece) override { return writer_->Append(piece); }

  absl::Status Finish() override {
    absl::Status status = writer_->Finish().status();
    writer_.reset();
    if (status.ok()) status = files_.Rename(kPartialBackupName, kBackupName);
    return status.ok() ? files_.SyncDirectory("") : status;
  }

 private:
  Files& files_;
  const ClusterId cluster_;
  const uint64_t group_;
  const MachineKind kind_;
  std::optional<ImageWriter> writer_;
};

// Replaces a backup's header line with the prefix that a state machine of `kind` (with or without sessions) expects at
// the start of a snapshot.
absl::Status ConvertFirstPiece(std::string& piece, MachineKind kind) {
  if (const std::string line = BackupLine(MachineKind::kPlain); piece.starts_with(line)) {
    piece.replace(0, line.size(), kind == MachineKind::kSessions ? EmptySessionTable() : "");
    return absl::OkStatus();
  }
  const std::string line = BackupLine(MachineKind::kSessions);
  if (!piece.starts_with(line)) {
    return absl::FailedPreconditionError("the file 'backup' is not a node's backup, or is of a later version");
  }
  if (kind == MachineKind::kPlain) {
    return absl::FailedPreconditionError("the backup was taken with a SessionMachine: restore it with one");
  }
  piece.erase(0, line.size());
  return absl::OkStatus();
}

}  // namespace

std::shared_ptr<StateSink> MakeBackupSink(Files& destination, const GroupOptions& options, MachineKind kind) {
  return std::make_shared<BackupSink>(destination, options, kind);
}

absl::StatusOr<OpenedBackup> OpenBackup(Files& backup, MachineKind kind) {
  auto reader = ImageReader::Open(backup, kBackupName);
  if (!reader.ok()) return reader.status();
  absl::StatusOr<std::string> first = (*reader)->Read(kImageBlockBytes);
  if (!first.ok()) return first.status();
  if (absl::Status status = ConvertFirstPiece(*first, kind); !status.ok()) return status;
  return OpenedBackup{*std::move(reader), *std::move(first)};
}

absl::Status RestoreBackup(Files& backup, Files& directory, Entropy& entropy, const GroupOptions& options,
                           MachineKind kind) {
  if (absl::Status status = ValidateGroupOptions(options); !status.ok()) return status;
  auto opened = OpenBackup(backup, kind);
  if (!opened.ok()) return opened.status();
  const ImageHeader header = opened->reader->header();
  if (header.cluster == options.cluster) {
    return absl::FailedPreconditionError(
        "`cluster` is that of the backup: choose a new id, so that surviving members cannot join the restored cluster");
  }
  return MakeClusterFromSnapshot(
      directory, entropy,
      {.identity = {options.cluster, options.group, options.id}, .segment_bytes = options.segment_bytes},
      header.last_included, std::make_unique<RestOfSource>(std::move(opened->first_piece), *opened->reader),
      [kind](Files& staged) { return RecordMachineKind(staged, kind); });
}

}  // namespace lockstep::runtime
