#include "runtime/rocks/verifying_file_system.h"

#include <rocksdb/env.h>
#include <rocksdb/iterator.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "runtime/rocks/cached_only.h"
#include "runtime/rocks/manifest_tail.h"
#include "runtime/rocks/rocksdb_options.h"
#include "runtime/rocks/state_folders.h"
#include "runtime/rocks/table_metadata.h"

namespace lockstep::runtime {
namespace {

using rocksdb::FileOptions;
using rocksdb::FSRandomAccessFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// ReadResults caches the reads of one table file, mapping each (offset, size) to the bytes that were read. It ends up
// holding the table's index, its filter and a few data blocks.
using ReadResults = std::map<std::pair<uint64_t, size_t>, std::string>;

// On a RepeatableFile, a read that has succeeded once always returns the same bytes. The class is not thread-safe.
class RepeatableFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  RepeatableFile(std::unique_ptr<FSRandomAccessFile> base, std::shared_ptr<ReadResults> results)
      : FSRandomAccessFileOwnerWrapper(std::move(base)), results_(std::move(results)) {}

  IOStatus Read(uint64_t offset, size_t size, const IOOptions& options, rocksdb::Slice* result, char* scratch,
                IODebugContext* debug) const override {
    if (const auto known = results_->find({offset, size}); known != results_->end()) {
      *result = rocksdb::Slice(scratch, known->second.copy(scratch, size));
      return metadata_.OnRead(offset, known->second);
    }
    IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
    if (status.ok()) status = metadata_.OnRead(offset, result->ToStringView());
    if (status.ok()) results_->emplace(std::pair(offset, size), result->ToString());
    return status;
  }
  // Prefetch does nothing but reports success. RocksDB then skips its own read-ahead, which it uses for files without
  // Prefetch, and reads each data block with a separate call.
  IOStatus Prefetch(uint64_t, size_t, const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }

 private:
  const std::shared_ptr<ReadResults> results_;
  mutable TableMetadataCheck metadata_;
};

// RepeatableTable is a file system for opening one table file several times. All handles share one cache of
// reads, so a read that has succeeded through any handle returns the same bytes when it is repeated.
class RepeatableTable final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "lockstep.RepeatableTable"; }
  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<FSRandomAccessFile>* file, IODebugContext* debug) override {
    IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<RepeatableFile>(std::move(*file), results_);
    return status;
  }

 private:
  const std::shared_ptr<ReadResults> results_ = std::make_shared<ReadResults>();
};

// GuardedTable verifies a table file if RocksDB reads its footer without having prefetched its tail. RocksDB reads in
// that way only when it fetches the properties of a table that is not open, which it does on a single thread. It then
// parses the metaindex block without checking the checksum, so a damaged block would fail an assertion.
class GuardedTable final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  // An OpenVerified callback verifies the table, and opens it so that later reads return the verified bytes.
  using OpenVerified = std::function<IOStatus(std::unique_ptr<FSRandomAccessFile>*)>;

  GuardedTable(std::unique_ptr<FSRandomAccessFile> base, OpenVerified open_verified)
      : FSRandomAccessFileOwnerWrapper(std::move(base)), open_verified_(std::move(open_verified)) {}

  IOStatus Read(uint64_t offset, size_t size, const IOOptions& options, rocksdb::Slice* result, char* scratch,
                IODebugContext* debug) const override {
    if (CachedOnly::IsInForce()) return IOStatus::Busy("the block is not cached");
    if (open_verified_ != nullptr) {
      const OpenVerified open = std::exchange(open_verified_, nullptr);
      if (IOStatus status = size == kTableFooterBytes ? open(&verified_) : IOStatus::OK(); !status.ok()) return status;
    }
    if (verified_ != nullptr) return verified_->Read(offset, size, options, result, scratch, debug);
    IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
    return status.ok() ? metadata_.OnRead(offset, result->ToStringView()) : status;
  }
  IOStatus Prefetch(uint64_t offset, size_t size, const IOOptions& options, IODebugContext* debug) override {
    if (CachedOnly::IsInForce()) return IOStatus::OK();
    if (open_verified_ != nullptr) open_verified_ = nullptr;
    return target()->Prefetch(offset, size, options, debug);
  }

 private:
  // These members change only at the first accesses, before RocksDB shares the file between threads.
  mutable OpenVerified open_verified_;
  mutable std::unique_ptr<FSRandomAccessFile> verified_;
  mutable TableMetadataCheck metadata_;
};

class VerifyingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  VerifyingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, StorageEnvironment& environment)
      : FileSystemWrapper(base), environment_(environment) {}

  const char* Name() const override { return "lockstep.VerifyingFileSystem"; }
  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file, IODebugContext* debug) override {
    IOStatus status = target()->NewSequentialFile(path, options, file, debug);
    if (status.ok() && path.substr(path.rfind('/') + 1).starts_with("MANIFEST-"))
      *file = HideTornTail(std::move(*file));
    return status;
  }
  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<FSRandomAccessFile>* file, IODebugContext* debug) override {
    if (CachedOnly::IsInForce()) return IOStatus::Busy("the table is not open");
    if (IsUnfinishedPath(path)) return OpenVerified(path, options, file);
    IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (!status.ok()) return status;
    *file = std::make_unique<GuardedTable>(
        std::move(*file), [this, path, options](auto* verified) { return OpenVerified(path, options, verified); });
    return status;
  }

 private:
  IOStatus OpenVerified(const std::string& path, const FileOptions& options,
                        std::unique_ptr<FSRandomAccessFile>* file) const {
    const auto table = std::make_shared<RepeatableTable>(target_);
    IOStatus status = rocksdb::status_to_io_status(Verify(table, path));
    return status.ok() ? table->NewRandomAccessFile(path, options, file, nullptr) : status;
  }

  // Reads the table's metadata. If the table awaits ingestion, also reads its first and last rows.
  rocksdb::Status Verify(const std::shared_ptr<RepeatableTable>& table, const std::string& path) const {
    const std::unique_ptr<rocksdb::Env> env = environment_.MakeEnv(table);
    rocksdb::BlockBasedTableOptions uncached;
    uncached.no_block_cache = true;
    rocksdb::Options options(MakeDatabaseOptions(environment_), {});
    options.env = env.get();
    options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(uncached));
    rocksdb::SstFileReader reader(options);
    if (rocksdb::Status status = reader.Open(path); !status.ok()) return status;
    // Without its properties, RocksDB would go on, and misread the index.
    if (reader.GetTableProperties() == nullptr) return rocksdb::Status::Corruption(path, "the properties are damaged");
    if (!IsUnfinishedPath(path)) return rocksdb::Status::OK();
    const std::unique_ptr<rocksdb::Iterator> rows(reader.NewIterator({}));
    rows->SeekToFirst();
    if (rows->Valid()) rows->SeekToLast();
    if (rows->Valid() || !rows->status().ok()) return rows->status();
    return rocksdb::Status::Corruption(path, "the table has no rows");
  }

  StorageEnvironment& environment_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeVerifyingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                             StorageEnvironment& environment) {
  return std::make_shared<VerifyingFileSystem>(base, environment);
}

}  // namespace lockstep::runtime
