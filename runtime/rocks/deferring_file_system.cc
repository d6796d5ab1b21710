#include "runtime/rocks/deferring_file_system.h"

#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

namespace lockstep::runtime {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

constexpr int64_t kRetryMicros = 100'000;

std::string_view BaseName(std::string_view path) { return path.substr(path.rfind('/') + 1); }

bool IsMetadata(std::string_view name) {
  return name.starts_with("MANIFEST-") || name.ends_with(".dbtmp") || name.ends_with(".log");
}

// Returns the error with which an aborted write fails. If a flush fails with any other error, RocksDB 7.8 rolls back
// all column families, and fails an assertion if one of them had nothing to flush.
IOStatus Aborted() {
  return rocksdb::status_to_io_status(rocksdb::Status::ShutdownInProgress("the database is closing"));
}

}  // namespace

bool IsDiskFull(const rocksdb::Status& status) {
  if (!status.IsIOError()) return false;
  // RocksDB has no status code for EDQUOT (disk quota exceeded), so compare the message text.
  return status.IsNoSpace() || status.ToString().ends_with(std::generic_category().message(EDQUOT));
}

class DeferringFileSystem::Directory final : public rocksdb::FSDirectory {
 public:
  Directory(DeferringFileSystem& files, std::shared_ptr<FSDirectory> base) : files_(files), base_(std::move(base)) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return FsyncWithDirOptions(options, debug, rocksdb::DirFsyncOptions());
  }
  IOStatus FsyncWithDirOptions(const IOOptions&, IODebugContext*, const rocksdb::DirFsyncOptions& how) override {
    return files_.Submit([base = base_, how] { return base->FsyncWithDirOptions({}, nullptr, how); });
  }
  // Close does nothing, because queued operations may still need the file descriptor. The descriptor is closed when the
  // last of those operations releases it.
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }

 private:
  DeferringFileSystem& files_;
  const std::shared_ptr<FSDirectory> base_;
};

// MetadataFile writes a small file such as the MANIFEST. Each sync writes the bytes appended since the previous sync at
// an explicit offset, so a sync that fails on a full disk can be repeated as a whole.
class DeferringFileSystem::MetadataFile final : public rocksdb::FSWritableFile {
 public:
  explicit MetadataFile(DeferringFileSystem& files) : files_(files) {}

  IOStatus Create(const std::string& path, const rocksdb::FileOptions& options) {
    return files_.Submit([disk = files_.target(), path, options, base = base_] {
      std::unique_ptr<FSWritableFile> created;
      IOStatus status = disk->NewWritableFile(path, options, &created, nullptr);
      if (status.ok()) status = created->Close({}, nullptr);
      return status.ok() ? disk->NewRandomRWFile(path, options, base.get(), nullptr) : status;
    });
  }

  using FSWritableFile::Append;
  IOStatus Append(const Slice& data, const IOOptions&, IODebugContext*) override {
    unsynced_.append(data.data(), data.size());
    return IOStatus::OK();
  }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Sync(const IOOptions&, IODebugContext*) override {
    const uint64_t offset = std::exchange(synced_, synced_ + unsynced_.size());
    return files_.Submit([base = base_, offset, bytes = std::exchange(unsynced_, {})] {
      const IOStatus status = (*base)->Write(offset, bytes, {}, nullptr);
      return status.ok() ? (*base)->Sync({}, nullptr) : status;
    });
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return unsynced_.empty() ? IOStatus::OK() : Sync(options, debug);
  }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return synced_ + unsynced_.size(); }

 private:
  using Base = std::unique_ptr<rocksdb::FSRandomRWFile>;

  DeferringFileSystem& files_;
  const std::shared_ptr<Base> base_ = std::make_shared<Base>();  // The first queued operation opens the file.
  uint64_t synced_ = 0;
  std::string unsynced_;
};

// FlushedTable writes the table file of a memtable flush, and waits for space if the disk is full. An append that fails
// on a full disk may have written some of its bytes, so from then on the file is written at explicit offsets.
class DeferringFileSystem::FlushedTable final : public rocksdb::FSWritableFile {
 public:
  FlushedTable(DeferringFileSystem& files, std::string path, std::unique_ptr<FSWritableFile> base)
      : files_(files), path_(std::move(path)), appended_(std::move(base)) {}

  using FSWritableFile::Append;
  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    const uint64_t offset = std::exchange(size_, size_ + data.size());
    if (appended_ != nullptr) {
      IOStatus status = appended_->Append(data, options, debug);
      if (!IsDiskFull(status)) return status;
      appended_.reset();
    }
    return files_.RunWhenPossible([&] {
      const IOStatus status =
          reopened_ != nullptr ? IOStatus::OK() : files_.target()->NewRandomRWFile(path_, {}, &reopened_, debug);
      return status.ok() ? reopened_->Write(offset, data, options, debug) : status;
    });
  }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus RangeSync(uint64_t offset, uint64_t bytes, const IOOptions& options, IODebugContext* debug) override {
    return appended_ != nullptr ? appended_->RangeSync(offset, bytes, options, debug) : IOStatus::OK();
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    if (appended_ != nullptr) return appended_->Sync(options, debug);
    return reopened_ != nullptr ? reopened_->Sync(options, debug) : Aborted();
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    if (appended_ != nullptr) return appended_->Close(options, debug);
    return reopened_ != nullptr ? reopened_->Close(options, debug) : IOStatus::OK();
  }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return size_; }

 private:
  DeferringFileSystem& files_;
  const std::string path_;
  // This is the append-only handle of the SST file that is being flushed. It is null once an append has failed
  // on a full disk, and `reopened_` then writes the rest of the file at explicit offsets.
  std::unique_ptr<FSWritableFile> appended_;
  std::unique_ptr<rocksdb::FSRandomRWFile> reopened_;
  uint64_t size_ = 0;
};

// OtherTable writes a table file for a compaction or an ingestion. If a write fails, it adds the file to
// `failed_tables_`. Deleting a failed table bypasses the queued operations, because they may be waiting for the space
// that it takes. That is safe, because no MANIFEST ever lists such a table.
//
// A compaction that drops all of its rows writes an empty table and deletes it again. If that write fails, an assertion
// in RocksDB 7.8 aborts the process. So a table that may be empty reports its write error only when it is opened. A
// compaction opens every table that it keeps before it commits, so no error is missed.
class DeferringFileSystem::OtherTable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  OtherTable(DeferringFileSystem& files, std::string path, std::unique_ptr<FSWritableFile> base)
      : FSWritableFileOwnerWrapper(std::move(base)), files_(files), path_(std::move(path)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    size_ += data.size();
    return Report(error_.ok() ? target()->Append(data, options, debug) : error_);
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return Report(error_.ok() ? target()->Sync(options, debug) : error_);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    return Report(target()->Close(options, debug));
  }

 private:
  static constexpr uint64_t kEmptyTableBytesMax = 4096;

  IOStatus Report(const IOStatus& status) {
    if (status.ok()) return status;
    if (error_.ok()) error_ = status;
    const std::lock_guard lock(files_.tables_mutex_);
    files_.failed_tables_.emplace(path_, error_);
    return path_.ends_with(".sst") && size_ <= kEmptyTableBytesMax ? IOStatus::OK() : error_;
  }

  DeferringFileSystem& files_;
  const std::string path_;
  uint64_t size_ = 0;
  IOStatus error_;
};

// ---- The queue of postponed file operations.

void DeferringFileSystem::Hold() { mode_ = Mode::kHeld; }

void DeferringFileSystem::Release() {
  const std::lock_guard lock(mutex_);
  mode_ = Mode::kDeferring;
  Drain();
  WakeUp();
}

IOStatus DeferringFileSystem::Retry() {
  const std::lock_guard lock(mutex_);
  Drain();
  WakeUp();
  return error_.ok() && is_queue_stuck_ ? IOStatus::NoSpace() : error_;
}

void DeferringFileSystem::Abort() {
  is_aborted_ = true;
  WakeUp();
}

void DeferringFileSystem::CountRefusal() {
  ++refusals_;
  environment_->NotifyAll();
}

void DeferringFileSystem::WakeUp() {
  ++wake_ups_;
  environment_->NotifyAll();
}

void DeferringFileSystem::AwaitWakeUp(uint64_t seen) {
  environment_->WaitUntil([&] { return is_aborted_ || wake_ups_ != seen; }, kRetryMicros);
}

IOStatus DeferringFileSystem::Submit(Operation operation) {
  const std::lock_guard lock(mutex_);
  if (mode_ == Mode::kDirect) return operation();
  if (error_.ok()) queue_.push_back(std::move(operation));
  Drain();
  return error_;
}

void DeferringFileSystem::Drain() {
  if (is_held()) return;
  while (!queue_.empty() && error_.ok()) {
    IOStatus status = queue_.front()();
    if (IsDiskFull(status)) {
      is_queue_stuck_ = true;
      return CountRefusal();
    }
    error_ = std::move(status);
    queue_.pop_front();
  }
  is_queue_stuck_ = false;
}

IOStatus DeferringFileSystem::AwaitQueue() {
  std::unique_lock lock(mutex_);
  for (Drain(); error_.ok() && (is_held() || !queue_.empty()); Drain()) {
    if (is_aborted_) return Aborted();
    const uint64_t seen = wake_ups_;
    lock.unlock();
    AwaitWakeUp(seen);
    lock.lock();
  }
  return error_;
}

IOStatus DeferringFileSystem::RunWhenPossible(const Operation& operation) {
  IOStatus status = operation();
  if (!IsDiskFull(status)) return status;
  ++waiting_flushes_;
  while (IsDiskFull(status)) {
    const uint64_t seen = wake_ups_;
    CountRefusal();
    AwaitWakeUp(seen);
    status = is_aborted_ ? Aborted() : operation();
  }
  --waiting_flushes_;
  return status;
}

// ---- File system methods that RocksDB calls.

void DeferringFileSystem::ExpectFlush(const std::string& path) {
  const std::lock_guard lock(tables_mutex_);
  expected_flushes_.insert(path);
}

IOStatus DeferringFileSystem::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) {
  const std::string_view name = BaseName(path);
  if (IsMetadata(name)) {
    auto metadata = std::make_unique<MetadataFile>(*this);
    IOStatus status = metadata->Create(path, options);
    if (status.ok()) *file = std::move(metadata);
    return status;
  }
  bool is_flush = false;
  {
    const std::lock_guard lock(tables_mutex_);
    is_flush = expected_flushes_.erase(path) != 0;
  }
  // RocksDB's own threads, which write the .sst files, can wait until the queued operations are done. The thread that
  // restores a snapshot must not wait: it retries the queued operations once, and returns an error if the disk is still
  // full.
  if (IOStatus status = name.ends_with(".sst") ? AwaitQueue() : Retry(); !status.ok()) return status;
  std::unique_ptr<rocksdb::FSWritableFile> base;
  const auto create = [&] { return target()->NewWritableFile(path, options, &base, debug); };
  if (IOStatus status = is_flush ? RunWhenPossible(create) : create(); !status.ok()) return status;
  if (is_flush) {
    *file = std::make_unique<FlushedTable>(*this, path, std::move(base));
  } else {
    *file = std::make_unique<OtherTable>(*this, path, std::move(base));
  }
  return IOStatus::OK();
}

IOStatus DeferringFileSystem::NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                                  std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                                  IODebugContext* debug) {
  {
    const std::lock_guard lock(tables_mutex_);
    if (const auto failed = failed_tables_.find(path); failed != failed_tables_.end()) return failed->second;
  }
  return target()->NewRandomAccessFile(path, options, file, debug);
}

IOStatus DeferringFileSystem::NewDirectory(const std::string& path, const IOOptions& options,
                                           std::unique_ptr<rocksdb::FSDirectory>* directory, IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSDirectory> base;
  IOStatus status = target()->NewDirectory(path, options, &base, debug);
  if (status.ok()) *directory = std::make_unique<Directory>(*this, std::move(base));
  return status;
}

IOStatus DeferringFileSystem::RenameFile(const std::string& from, const std::string& to, const IOOptions&,
                                         IODebugContext*) {
  return Submit([disk = target(), from, to] { return disk->RenameFile(from, to, {}, nullptr); });
}

IOStatus DeferringFileSystem::DeleteFile(const std::string& path, const IOOptions& options, IODebugContext* debug) {
  {
    const std::lock_guard lock(tables_mutex_);
    if (failed_tables_.erase(path) != 0) return target()->DeleteFile(path, options, debug);
  }
  // If a file cannot be deleted, RocksDB finds it again in a later scan.
  return Submit([disk = target(), path] {
    disk->DeleteFile(path, {}, nullptr).PermitUncheckedError();
    return IOStatus::OK();
  });
}

}  // namespace lockstep::runtime
