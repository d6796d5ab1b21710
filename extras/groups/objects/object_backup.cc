#include "extras/groups/objects/object_backup.h"

#include <optional>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "extras/groups/objects/chunk_pins.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/object_machine.h"
#include "runtime/group/backup.h"
#include "runtime/machine/rest_of_source.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime::objects {
namespace {

constexpr const char* kStateName = "backup";
constexpr const char* kChunksName = "chunks";
constexpr const char* kPartialChunksName = "chunks.part";

// Reads the header of the state in a backup, and the entries that this state refers to.
absl::Status ListBackup(Files& backup, ImageHeader& header, std::vector<DataReference>& entries) {
  auto opened = OpenBackup(backup, MachineKind::kSessions);
  if (!opened.ok()) return opened.status();
  header = opened->reader->header();
  RestOfSource source(std::move(opened->first_piece), *opened->reader);
  auto listed = ListSnapshotEntries(source);
  if (listed.ok()) entries = std::move(*listed);
  return listed.status();
}

}  // namespace

// ---- Saving --------------------------------------------------------------------------------------------

// The methods of Saving block. One step at a time uses it, on any thread.
struct ObjectBackup::Saving {
  explicit Saving(Files& destination) : files(destination) {}

  // The partial file exists before the state does, so it identifies the remains of an interrupted backup.
  absl::Status Begin() {
    if (files.Open(kStateName, OpenMode::kRead).ok()) {
      if (!files.Open(kPartialChunksName, OpenMode::kRead).ok()) {
        return absl::AlreadyExistsError("the directory holds a backup already: choose another one");
      }
      if (absl::Status status = files.Remove(kStateName); !status.ok()) return status;
    }
    return files.Open(kPartialChunksName, OpenMode::kCreate).status();
  }

  absl::Status Open() {
    auto file = files.Open(kPartialChunksName, OpenMode::kCreate);
    if (!file.ok()) return file.status();
    ImageHeader header;
    if (absl::Status status = ListBackup(files, header, entries); !status.ok()) return status;
    writer.emplace(*std::move(file), header);
    return absl::OkStatus();
  }

  absl::Status Load(PackStore& packs, uint64_t bytes_max) {
    for (uint64_t bytes = 0; next < entries.size() && bytes < bytes_max; bytes += entries[next++].bytes) {
      auto data = packs.Load(entries[next]);
      if (!data.ok()) return data.status();
      batch.push_back(*std::move(data));
    }
    return absl::OkStatus();
  }

  absl::Status Write() {
    for (const SharedBytes& data : std::exchange(batch, {})) {
      if (absl::Status status = writer->Append(data.view()); !status.ok()) return status;
    }
    if (next < entries.size()) return absl::OkStatus();
    absl::Status status = writer->Finish().status();
    if (status.ok()) status = files.Rename(kPartialChunksName, kChunksName);
    return status.ok() ? files.SyncDirectory("") : status;
  }

  Files& files;
  std::vector<DataReference> entries;
  size_t next = 0;  // The entries before this one are in `batch` or in the file.
  std::vector<SharedBytes> batch;
  std::optional<ImageWriter> writer;
};

void ObjectBackup::Save(Files& destination, std::function<void(Completion)> save_state, Completion done) {
  if (saving_ != nullptr) {
    host_.scheduler.RunAfter(0, [done] { done(absl::UnavailableError("another backup of this replica is running")); });
    return;
  }
  saving_ = std::make_shared<Saving>(destination);
  saved_ = std::move(done);
  host_.packs.PauseCollection(true);
  destination.RunInBackground([job = saving_] { return job->Begin(); },
                              Then([this, save_state] { save_state(Then([this] { ListChunks(); })); }));
}

Completion ObjectBackup::Then(std::function<void()> next) {
  return host_.lifetime.Guard(
      [this, next = std::move(next)](const absl::Status& status) { status.ok() ? next() : End(status); });
}

void ObjectBackup::ListChunks() {
  const auto pin = [&packs = host_.packs, job = saving_] {
    PinAll(packs, job->entries);
    packs.PauseCollection(false);
    return absl::OkStatus();
  };
  // The destination's queue may outlive the replica, so only the replica's own queue touches the packs.
  saving_->files.RunInBackground([job = saving_] { return job->Open(); }, Then([this, pin] {
                                   host_.reader.RunInBackground(pin, Then([this] { LoadBatch(); }));
                                 }));
}

void ObjectBackup::LoadBatch() {
  const auto repaired = [this](const absl::StatusOr<SharedBytes>& data) {
    if (!data.ok()) return End(data.status());
    saving_->batch.push_back(*data);
    ++saving_->next;
    WriteBatch();
  };
  host_.reader.RunInBackground(
      [&host = host_, job = saving_] { return job->Load(host.packs, host.options.packs.step_bytes); },
      host_.lifetime.Guard([this, repaired](const absl::Status& status) {
        status.ok() ? WriteBatch() : fetcher_.Repair(saving_->entries[saving_->next], repaired);
      }));
}

void ObjectBackup::WriteBatch() {
  for (const SharedBytes& data : saving_->batch) copied_bytes_ += data.size();
  saving_->files.RunInBackground([job = saving_] { return job->Write(); }, Then([this] {
                                   saving_->next < saving_->entries.size() ? LoadBatch() : End(absl::OkStatus());
                                 }));
}

// The caller's callback runs in a task of its own, because it may destroy the destination.
void ObjectBackup::End(const absl::Status& status) {
  host_.packs.PauseCollection(false);
  UnpinLater(host_, std::move(saving_->entries));
  saving_->writer.reset();
  host_.scheduler.RunAfter(0, host_.lifetime.Guard([this, status] {
    saving_.reset();
    std::exchange(saved_, nullptr)(status);
  }));
}

void ObjectBackup::Stop() {
  saving_.reset();
  if (saved_ != nullptr) std::exchange(saved_, nullptr)(absl::UnknownError("the replica stopped during the backup"));
}

// ---- Restoring -----------------------------------------------------------------------------------------

// BackupReader reads the data of a backup in batches: first the state's chunks, and then the log's. All methods block.
struct BackupReader {
  BackupReader(Files& source, uint64_t bytes) : backup(source), batch_bytes(bytes) {}

  absl::Status Open() {
    ImageHeader header;
    if (absl::Status status = ListBackup(backup, header, entries); !status.ok()) return status;
    auto image = ImageReader::Open(backup, kChunksName);
    if (absl::IsNotFound(image.status()))
      return absl::DataLossError("the backup is incomplete: it has no file 'chunks'");
    if (!image.ok()) return image.status();
    reader = *std::move(image);
    if (reader->header() != header) return Mismatch();
    auto opened = OpenBackupEntries(backup, MachineKind::kSessions);
    if (!opened.ok()) return opened.status();
    read_log = *std::move(opened);
    return absl::OkStatus();
  }

  static absl::Status Mismatch() {
    return absl::DataLossError("the files 'backup' and 'chunks' are of different backups");
  }

  absl::Status ReadChunks(std::vector<Datum>& data) {
    for (uint64_t bytes = 0; next < entries.size() && bytes < batch_bytes; bytes += entries[next++].bytes) {
      const size_t size = entries[next].bytes;
      while (buffer.size() - taken < size) {
        const auto piece = reader->Read(kImageBlockBytes);
        if (!piece.ok()) return piece.status();
        if (piece->empty()) return Mismatch();
        buffer.erase(0, std::exchange(taken, 0)).append(*piece);
      }
      data.push_back({entries[next], SharedBytes(buffer.substr(std::exchange(taken, taken + size), size))});
    }
    return absl::OkStatus();
  }

  absl::Status ReadLog(std::vector<Datum>& data) {
    const auto batch = read_log();
    if (!batch.ok()) return batch.status();
    is_complete = batch->write.entries.empty();
    auto payload = batch->payloads.begin();
    for (size_t i = 0; i < batch->write.entries.size(); ++i) {
      const EntryMeta& entry = batch->write.entries[i];
      if (entry.kind != EntryKind::kCommand) continue;
      const DataReference reference{{batch->write.first + i, entry.term}, entry.bytes, payload->crc32c};
      if (CarriesData(payload->bytes.view())) data.push_back({reference, payload->bytes});
      ++payload;
    }
    return is_complete ? reader->Verify() : absl::OkStatus();
  }

  absl::Status ReadBatch(std::vector<Datum>& data) { return next < entries.size() ? ReadChunks(data) : ReadLog(data); }

  Files& backup;
  const uint64_t batch_bytes;
  std::vector<DataReference> entries;
  size_t next = 0;
  std::unique_ptr<ImageReader> reader;
  std::string buffer;
  size_t taken = 0;  // This many leading bytes of `buffer` have been used.
  ReadBackupEntries read_log;
  bool is_complete = false;
};

absl::StatusOr<ImageHeader> VerifyGroupBackup(Files& backup) {
  const auto state = OpenBackup(backup, MachineKind::kSessions);
  if (!state.ok()) return state.status();
  if (absl::Status status = state->reader->Verify(); !status.ok()) return status;
  // The backup of a single node names no kind.
  const absl::StatusOr<std::string> kind = ReadWholeFile(backup, kBackupKindName, kImageBlockBytes);
  if (!kind.ok() && !absl::IsNotFound(kind.status())) return kind.status();
  if (kind.ok() && (kind->empty() || kind->find('\0') != std::string::npos))
    return absl::DataLossError("the file 'kind' is damaged: delete it, and name the right kind when you restore");
  ImageHeader header;
  std::vector<DataReference> entries;
  // The state is intact, so if it lists no chunks, it is not that of an object group.
  const bool has_objects = ListBackup(backup, header, entries).ok();
  if (!has_objects && absl::IsNotFound(backup.Open(kChunksName, OpenMode::kRead).status())) return header;
  BackupReader source(backup, kImageBlockBytes);
  absl::Status status = source.Open();
  while (status.ok() && !source.is_complete) {
    std::vector<Datum> data;
    status = source.ReadBatch(data);
    for (const Datum& datum : data) {
      if (Crc32c(datum.data.view()) != datum.reference.crc32c) return BackupReader::Mismatch();
    }
  }
  if (!status.ok()) return status;
  return header;
}

// The replica's own PackStore is opened only when the replica starts, so a restore has another. All methods block.
struct ObjectBackup::Restoring : BackupReader {
  Restoring(Files& source, Files& data, const PackStoreOptions& options)
      : BackupReader(source, options.step_bytes), packs(data, options) {}

  absl::Status Step() {
    if (reader == nullptr) {
      const absl::Status opened = Open();
      return opened.ok() ? packs.Open({}) : opened;
    }
    std::vector<Datum> data;
    if (absl::Status status = ReadBatch(data); !status.ok()) return status;
    for (const Datum& datum : data) copied_bytes += datum.data.size();
    // An interrupted restore has stored some entries already.
    std::erase_if(data, [this](const Datum& datum) { return packs.Contains(datum.reference); });
    return packs.Put(data);
  }

  PackStore packs;
  uint64_t copied_bytes = 0;
};

void ObjectBackup::Restore(Files& backup, Completion done) {
  RestoreBatch(std::make_shared<Restoring>(backup, host_.writer, pack_options_), done);
}

void ObjectBackup::RestoreBatch(const std::shared_ptr<Restoring>& job, const Completion& done) {
  const auto step = [&host = host_, job] {
    const uint64_t free_bytes = host.disk.free_bytes = host.writer.FreeBytes();
    if (free_bytes >= host.options.free_bytes_min / 2) return job->Step();
    return absl::ResourceExhaustedError("the data disk is too full for the backup: add space, and repeat the restore");
  };
  host_.writer.RunInBackground(step, host_.lifetime.Guard([this, job, done](const absl::Status& status) {
    copied_bytes_ = job->copied_bytes;
    if (status.ok() && !job->is_complete) return RestoreBatch(job, done);
    job->reader.reset();
    job->read_log = nullptr;
    done(status);
  }));
}

}  // namespace lockstep::runtime::objects
