#include "runtime/rocks/state_copy.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/options.h>

#include <cstring>
#include <string_view>
#include <utility>

#include "base/big_endian.h"
#include "base/crc32c.h"
#include "runtime/rocks/rocksdb_versions.h"
#include "runtime/rocks/state_folders.h"

namespace lockstep::runtime {
namespace {

// RocksDB records this big-endian checksum while it writes a file. Older files may lack it.
constexpr std::string_view kChecksum = "FileChecksumCrc32c";

}  // namespace

StateCopy::StateCopy(std::shared_ptr<StorageEnvironment> environment, bool is_linkable, std::string folder,
                     std::string form)
    : environment_(std::move(environment)),
      env_(&environment_->env()),
      is_linkable_(is_linkable),
      folder_(std::move(folder)),
      form_(std::move(form)) {}

StateCopy::~StateCopy() { RemoveDirectory(*env_, folder_).PermitUncheckedError(); }

rocksdb::Status StateCopy::Take(rocksdb::DB& db) {
  rocksdb::Status status = env_->CreateDirIfMissing(folder_);
  if (status.ok()) status = db.DisableFileDeletions();
  if (!status.ok()) return status;
  rocksdb::LiveFilesStorageInfoOptions options;
  options.include_checksum_info = true;
  // This value stops RocksDB from flushing the memtables first, which would block on a full disk.
  options.wal_size_for_flush = UINT64_MAX;
  std::vector<rocksdb::LiveFileStorageInfo> files;
  status = db.GetLiveFilesStorageInfo(options, &files);
  for (const rocksdb::LiveFileStorageInfo& file : files) {
    if (status.ok() && file.file_type != rocksdb::kOptionsFile) status = Add(file);
  }
  const rocksdb::Status enabled = ResumeFileDeletions(db);
  return status.ok() ? enabled : status;
}

rocksdb::Status StateCopy::Add(const rocksdb::LiveFileStorageInfo& file) {
  const std::string from = file.directory + "/" + file.relative_filename;
  const std::string to = folder_ + "/" + file.relative_filename;
  Part part{file.relative_filename, file.size, 0};
  rocksdb::Status status;
  if (!file.replacement_contents.empty()) {
    status = rocksdb::WriteStringToFile(env_, file.replacement_contents, to, /*should_sync=*/false);
  } else {
    status = file.trim_to_size ? CopyFile(*env_, from, to, file.size) : LinkFile(*env_, from, to, file.size);
  }
  if (!status.ok()) return status;
  if (file.file_checksum_func_name == kChecksum && file.file_checksum.size() == 4) {
    part.crc32c = LoadBig<uint32_t>(file.file_checksum);
  } else {
    std::string content;
    status = rocksdb::ReadFileToString(env_, to, &content);
    part.crc32c = Crc32c(content);
  }
  parts_.push_back(std::move(part));
  return status;
}

absl::StatusOr<size_t> StateCopy::Read(size_t part, uint64_t offset, std::span<char> out) const {
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  rocksdb::Slice bytes;
  rocksdb::Status status = env_->NewRandomAccessFile(PathOf(part), &file, rocksdb::EnvOptions());
  if (status.ok()) status = file->Read(offset, out.size(), &bytes, out.data());
  if (!status.ok()) return absl::UnavailableError(PathOf(part) + ": " + status.ToString());
  if (bytes.data() != out.data()) std::memcpy(out.data(), bytes.data(), bytes.size());
  return bytes.size();
}

std::string StateCopy::PlaceOf(size_t part) const { return is_linkable_ ? PathOf(part) : std::string(); }

}  // namespace lockstep::runtime
