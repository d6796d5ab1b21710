#include "runtime/group/backup.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "runtime/driver/log_tail.h"
#include "runtime/group/new_cluster.h"
#include "runtime/group/offline_files.h"
#include "runtime/machine/rest_of_source.h"
#include "runtime/machine/sessions.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kBackupName = "backup";
constexpr const char* kPartialBackupName = "backup.part";

constexpr char kCommandType = 'c';
constexpr char kNoOpType = 'n';
constexpr char kEndOfEntries = '.';
constexpr size_t kEntryHeadBytes = 12;
constexpr size_t kRestoredBatchBytes = 1 << 20;

std::string BackupLine(MachineKind kind, bool has_entries) {
  return absl::StrCat("lockstep backup, format ", has_entries ? 2 : 1, ": ", std::string(ToString(kind)), "\n");
}

class BackupSink : public StateSink {
 public:
  BackupSink(Files& files, const GroupOptions& options, MachineKind kind, std::string group_kind)
      : files_(files),
        cluster_(options.cluster),
        group_(options.group),
        kind_(kind),
        group_kind_(std::move(group_kind)) {}

  absl::Status Begin(LogPosition position, const ConfigurationEntry& configuration) override {
    const absl::Status existing = files_.Open(kBackupName, OpenMode::kRead).status();
    if (existing.ok()) return absl::AlreadyExistsError("the directory holds a backup already: choose another one");
    if (!absl::IsNotFound(existing)) return existing;
    auto file = files_.Open(kPartialBackupName, OpenMode::kCreate);
    if (!file.ok()) return file.status();
    writer_.emplace(*std::move(file), ImageHeader{cluster_, group_, position, configuration});
    before_state_ = BackupLine(kind_, /*has_entries=*/false);
    return absl::OkStatus();
  }

  absl::Status Append(std::string_view piece) override {
    const absl::Status status = writer_->Append(std::exchange(before_state_, {}));
    return status.ok() ? writer_->Append(piece) : status;
  }

  absl::Status Finish() override {
    absl::Status status = Append("");
    if (status.ok()) status = writer_->Finish().status();
    writer_.reset();
    if (status.ok() && !group_kind_.empty()) status = ReplaceFile(files_, "", kBackupKindName, group_kind_);
    if (status.ok()) status = files_.Rename(kPartialBackupName, kBackupName);
    return status.ok() ? files_.SyncDirectory("") : status;
  }

 protected:
  absl::Status WriteEntries(std::string_view encoded) {
    const std::string end(1, kEndOfEntries);
    const bool is_first = std::exchange(before_state_, end) != end;
    const absl::Status status = is_first ? writer_->Append(BackupLine(kind_, /*has_entries=*/true)) : absl::OkStatus();
    return status.ok() ? writer_->Append(encoded) : status;
  }

 private:
  Files& files_;
  const ClusterId cluster_;
  const uint64_t group_;
  const MachineKind kind_;
  const std::string group_kind_;
  std::optional<ImageWriter> writer_;
  std::string before_state_;  // These bytes have yet to be written ahead of the state.
};

class BackupSinkWithLog final : public BackupSink, public LogTailSink {
 public:
  using BackupSink::BackupSink;

  absl::Status AppendEntries(std::span<const EntryMeta> entries, std::span<const Payload> payloads) override {
    std::string encoded;
    auto payload = payloads.begin();
    for (const EntryMeta& entry : entries) {
      const bool is_command = entry.kind == EntryKind::kCommand;
      const std::string_view command = is_command ? (payload++)->bytes.view() : std::string_view();
      encoded += is_command ? kCommandType : kNoOpType;
      AppendLittle<uint64_t>(encoded, entry.term);
      AppendLittle(encoded, static_cast<uint32_t>(command.size()));
      encoded += command;
    }
    return WriteEntries(encoded);
  }
};

// BackupParser reads a backup from front to back, and adapts it to the kind of state machine that is restored.
class BackupParser {
 public:
  absl::Status Open(Files& backup, MachineKind kind) {
    auto reader = ImageReader::Open(backup, kBackupName);
    if (!reader.ok()) return reader.status();
    reader_ = *std::move(reader);
    next_index_ = reader_->header().last_included.index + 1;
    absl::StatusOr<std::string> first = reader_->Read(kImageBlockBytes);
    if (!first.ok()) return first.status();
    buffer_ = *std::move(first);
    for (const MachineKind written : {MachineKind::kPlain, MachineKind::kSessions}) {
      for (const bool has_entries : {false, true}) {
        const std::string line = BackupLine(written, has_entries);
        if (!buffer_.starts_with(line)) continue;
        if (written == MachineKind::kSessions && kind == MachineKind::kPlain) {
          return absl::FailedPreconditionError("the backup was taken with a SessionMachine: restore it with one");
        }
        taken_ = line.size();
        has_entries_ = has_entries;
        adds_sessions_ = written != kind;
        return absl::OkStatus();
      }
    }
    return absl::FailedPreconditionError("the file 'backup' is not a node's backup, or is of a later version");
  }

  absl::StatusOr<BackupEntries> ReadEntries() {
    BackupEntries batch;
    batch.write.first = next_index_;
    for (size_t bytes = 0; has_entries_ && bytes < kRestoredBatchBytes; ++next_index_) {
      const auto type = Take(1);
      if (!type.ok()) return type.status();
      has_entries_ = type->front() != kEndOfEntries;
      if (!has_entries_) break;
      if (type->front() != kCommandType && type->front() != kNoOpType) return Malformed();
      const auto head = Take(kEntryHeadBytes);
      if (!head.ok()) return head.status();
      auto command = Take(LoadLittle<uint32_t>(head->data() + sizeof(uint64_t)));
      if (!command.ok()) return command.status();
      EntryMeta entry{LoadLittle<uint64_t>(head->data()), 0, EntryKind::kNoOp};
      if (type->front() == kCommandType) {
        if (adds_sessions_) *command = EncodePlainCommand(0, *command);
        entry = {entry.term, static_cast<uint32_t>(command->size()), EntryKind::kCommand};
        batch.payloads.push_back(MakePayload(SharedBytes(*std::move(command))));
      }
      batch.write.entries.push_back(entry);
      bytes += sizeof(Payload) + entry.bytes;
    }
    return batch;
  }

  absl::StatusOr<OpenedBackup> SkipToState() {
    while (has_entries_) {
      if (const auto skipped = ReadEntries(); !skipped.ok()) return skipped.status();
    }
    return OpenedBackup{std::move(reader_), (adds_sessions_ ? EmptySessionTable() : "") + buffer_.substr(taken_)};
  }

 private:
  static absl::Status Malformed() { return absl::DataLossError("the log entries in the file 'backup' are malformed"); }

  absl::StatusOr<std::string> Take(size_t bytes) {
    while (buffer_.size() - taken_ < bytes) {
      const auto more = reader_->Read(kImageBlockBytes);
      if (!more.ok()) return more.status();
      if (more->empty()) return Malformed();
      buffer_.erase(0, std::exchange(taken_, 0)).append(*more);
    }
    return buffer_.substr(std::exchange(taken_, taken_ + bytes), bytes);
  }

  std::unique_ptr<ImageReader> reader_;
  std::string buffer_;
  size_t taken_ = 0;  // This many leading bytes of `buffer_` have been parsed.
  Index next_index_ = 0;
  bool has_entries_ = false;
  bool adds_sessions_ = false;
};

// Appends the backup's log entries to the log in `staged`. The only member commits them when it starts.
absl::Status RestoreEntries(Files& backup, MachineKind kind, Files& staged, Entropy& entropy,
                            const DataDirectoryOptions& options) {
  const auto read = OpenBackupEntries(backup, kind);
  if (!read.ok()) return read.status();
  auto batch = (*read)();
  if (!batch.ok() || batch->write.entries.empty()) return batch.status();
  OfflineFiles offline(staged, "");
  const auto data = OpenDataDirectory(offline, entropy, options);
  if (!data.ok()) return data.status();
  for (; batch.ok() && !batch->write.entries.empty(); batch = (*read)()) {
    data->log->SaveVote(batch->write.entries.back().term, kNoNode);
    data->log->Append(batch->write, std::move(batch->payloads));
    absl::Status status = absl::InternalError("the log write did not finish");
    data->log->Commit([&status](const absl::Status& result) { status = result; });
    offline.Settle();
    if (!status.ok()) return status;
  }
  return batch.status();
}

}  // namespace

std::shared_ptr<StateSink> MakeBackupSink(Files& destination, const GroupOptions& options, MachineKind kind,
                                          std::string group_kind) {
  return std::make_shared<BackupSink>(destination, options, kind, std::move(group_kind));
}

std::shared_ptr<StateSink> MakeBackupSinkWithLog(Files& destination, const GroupOptions& options, MachineKind kind,
                                                 std::string group_kind) {
  return std::make_shared<BackupSinkWithLog>(destination, options, kind, std::move(group_kind));
}

absl::StatusOr<OpenedBackup> OpenBackup(Files& backup, MachineKind kind) {
  BackupParser parser;
  if (absl::Status status = parser.Open(backup, kind); !status.ok()) return status;
  return parser.SkipToState();
}

absl::StatusOr<ReadBackupEntries> OpenBackupEntries(Files& backup, MachineKind kind) {
  const auto parser = std::make_shared<BackupParser>();
  if (absl::Status status = parser->Open(backup, kind); !status.ok()) return status;
  return ReadBackupEntries([parser] { return parser->ReadEntries(); });
}

absl::Status RestoreBackup(Files& backup, Files& directory, Entropy& entropy, const GroupOptions& options,
                           MachineKind kind, int64_t wall_millis) {
  if (absl::Status status = ValidateGroupOptions(options); !status.ok()) return status;
  auto opened = OpenBackup(backup, kind);
  if (!opened.ok()) return opened.status();
  const ImageHeader header = opened->reader->header();
  if (header.cluster == options.cluster) {
    return absl::FailedPreconditionError(
        "`cluster` is that of the backup: choose a new id, so that surviving members cannot join the restored cluster");
  }
  const DataDirectoryOptions restored{.identity = {options.cluster, options.group, options.id},
                                      .segment_bytes = options.segment_bytes,
                                      .epoch_wall_millis = wall_millis};
  const auto add_files = [&](Files& staged) {
    const absl::Status status = RestoreEntries(backup, kind, staged, entropy, restored);
    return status.ok() ? RecordMachineKind(staged, kind) : status;
  };
  return MakeClusterFromSnapshot(directory, entropy, restored, header.last_included,
                                 std::make_unique<RestOfSource>(std::move(opened->first_piece), *opened->reader),
                                 add_files);
}

}  // namespace lockstep::runtime
