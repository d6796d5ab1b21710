// ReadOnlyFiles lets the ordinary recovery code read a directory without changing it. It discards the writes with which
// that code tidies up, and runs no background work. It has no room for new files, like a full disk, on which that code
// must work too.
#ifndef LOCKSTEP_RUNTIME_GROUP_READ_ONLY_FILES_H_
#define LOCKSTEP_RUNTIME_GROUP_READ_ONLY_FILES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"

namespace lockstep::runtime {

class ReadOnlyFiles final : public Files {
 public:
  // Exposes the files of `below`, which outlives this object, whose paths begin with `prefix`.
  ReadOnlyFiles(Files& below, std::string prefix) : below_(below), prefix_(std::move(prefix)) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (mode == OpenMode::kCreate)
      return absl::ResourceExhaustedError(path + ": the directory is open only for reading");
    auto file = below_.Open(prefix_ + path, OpenMode::kRead);
    if (!file.ok()) return file;
    return std::make_unique<ReadOnlyFile>(*std::move(file));
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override {
    auto names = below_.List(prefix_ + directory);
    if (absl::IsNotFound(names.status()) && made_.contains(directory)) return std::vector<std::string>();
    return names;
  }

  absl::Status Rename(const std::string& /*from*/, const std::string& /*to*/) override { return absl::OkStatus(); }
  absl::Status Remove(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::Status MakeDirectory(const std::string& directory) override {
    made_.insert(directory);
    return absl::OkStatus();
  }
  absl::Status SyncDirectory(const std::string& /*directory*/) override { return absl::OkStatus(); }
  void RunInBackground(std::function<absl::Status()> /*work*/, Completion /*done*/) override {}

 private:
  class ReadOnlyFile final : public File {
   public:
    explicit ReadOnlyFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

    absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override {
      return file_->Read(offset, out);
    }
    absl::StatusOr<uint64_t> Size() const override { return file_->Size(); }

    absl::Status Write(uint64_t /*offset*/, std::string_view /*bytes*/) override { return absl::OkStatus(); }
    absl::Status Preallocate(uint64_t /*bytes*/) override { return absl::OkStatus(); }
    absl::Status Sync() override { return absl::OkStatus(); }
    void WriteAndSync(uint64_t /*offset*/, std::vector<SharedBytes> /*parts*/, Completion /*done*/) override {}

   private:
    const std::unique_ptr<File> file_;
  };

  Files& below_;
  const std::string prefix_;
  std::set<std::string> made_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_READ_ONLY_FILES_H_
