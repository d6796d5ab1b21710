#include "runtime/rocks/table_scrub.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/big_endian.h"
#include "base/crc32c.h"
#include "runtime/rocks/background_work.h"

namespace lockstep::runtime {
namespace {

uint64_t MonotonicMicros(StorageEnvironment& environment) { return environment.env().NowNanos() / 1000; }

}  // namespace

TableScrub::TableScrub(std::shared_ptr<StorageEnvironment> environment, rocksdb::DB& db, uint64_t rest_micros)
    : environment_(std::move(environment)),
      db_(db),
      rest_micros_(rest_micros),
      due_micros_(MonotonicMicros(*environment_) + rest_micros) {}

TableScrub::~TableScrub() {
  is_ending_ = true;
  pass_.reset();
}

rocksdb::Status TableScrub::Poll() {
  const std::lock_guard lock(mutex_);
  if (pass_ != nullptr && !pass_->is_done()) return rocksdb::Status::OK();
  if (pass_ != nullptr && !pass_->status().ok()) return pass_->status();
  if (MonotonicMicros(*environment_) >= due_micros_)
    pass_ = std::make_unique<BackgroundCall>(environment_, [this] { return RunPass(); });
  return rocksdb::Status::OK();
}

// DB::VerifyFileChecksums cannot be cancelled, so a shutdown would wait until it has read the whole database.
rocksdb::Status TableScrub::RunPass() {
  constexpr uint64_t kRestsPerPass = 100;
  const uint64_t begin = MonotonicMicros(*environment_);
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (is_ending_ || !IsDamaged(table)) continue;
    return rocksdb::Status::Corruption(
        table.relative_filename +
        " is unreadable or does not match its checksum: replace this node as if it had lost its disk");
  }
  const uint64_t end = MonotonicMicros(*environment_);
  due_micros_ = end + std::max(rest_micros_, kRestsPerPass * (end - begin));
  ++passes_;
  return rocksdb::Status::OK();
}

// A compaction may delete the file at any time, and the process may be short of descriptors.
bool TableScrub::IsDamaged(const rocksdb::LiveFileMetaData& table) const {
  constexpr size_t kPieceBytes = 256 << 10;
  if (table.file_checksum_func_name != "FileChecksumCrc32c" || table.file_checksum.size() != 4) return false;
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  const std::string path = table.directory + "/" + table.relative_filename;
  if (!environment_->env().NewRandomAccessFile(path, &file, rocksdb::EnvOptions()).ok()) return false;
  std::string buffer(std::min<uint64_t>(kPieceBytes, table.size), '\0');
  uint32_t crc = 0;
  rocksdb::Slice piece;
  for (uint64_t offset = 0; offset < table.size; offset += piece.size()) {
    if (is_ending_) return false;
    if (!file->Read(offset, buffer.size(), &piece, buffer.data()).ok() || piece.empty())
      return environment_->env().FileExists(path).ok();
    crc = ExtendCrc32c(crc, {piece.data(), piece.size()});
  }
  return crc != LoadBig<uint32_t>(table.file_checksum);
}

}  // namespace lockstep::runtime
