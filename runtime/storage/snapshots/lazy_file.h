// LazyFile is a read-only file of a known size that is opened by its first read, so that the event loop can refer to it
// without waiting for the disk. Only background work may call Read and Open.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_LAZY_FILE_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_LAZY_FILE_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/files.h"

namespace lockstep::runtime {

class LazyFile final : public File {
 public:
  // `files` must outlive this object.
  LazyFile(Files& files, std::string path, uint64_t bytes) : files_(files), path_(std::move(path)), bytes_(bytes) {}

  // Opens the file unless it is open, after which its name may be removed. Errors: NotFound, whatever the cause.
  absl::Status Open() const {
    if (file_ != nullptr) return absl::OkStatus();
    auto file = files_.Open(path_, OpenMode::kRead);
    if (!file.ok()) return absl::NotFoundError(file.status().message());
    file_ = *std::move(file);
    return absl::OkStatus();
  }

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override {
    if (absl::Status status = Open(); !status.ok()) return status;
    return file_->Read(offset, out);
  }
  absl::StatusOr<uint64_t> Size() const override { return bytes_; }

  absl::Status Write(uint64_t, std::string_view) override { return ReadOnly(); }
  absl::Status Preallocate(uint64_t) override { return ReadOnly(); }
  absl::Status Sync() override { return ReadOnly(); }
  void WriteAndSync(uint64_t, std::vector<SharedBytes>, Completion done) override { done(ReadOnly()); }

 private:
  absl::Status ReadOnly() const { return absl::FailedPreconditionError(path_ + " is open only for reading"); }

  Files& files_;
  const std::string path_;
  const uint64_t bytes_;
  mutable std::unique_ptr<File> file_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_LAZY_FILE_H_
