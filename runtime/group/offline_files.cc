#include "runtime/group/offline_files.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {

class OfflineFiles::OfflineFile final : public File {
 public:
  OfflineFile(OfflineFiles& files, std::shared_ptr<File> below) : files_(files), below_(std::move(below)) {}

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override { return below_->Read(offset, out); }
  absl::Status Write(uint64_t offset, std::string_view bytes) override { return below_->Write(offset, bytes); }
  absl::Status Preallocate(uint64_t bytes) override { return below_->Preallocate(bytes); }
  absl::Status Sync() override { return below_->Sync(); }
  void LeaveCache() override { below_->LeaveCache(); }
  absl::StatusOr<uint64_t> Size() const override { return below_->Size(); }

  void WriteAndSync(uint64_t offset, std::vector<SharedBytes> parts, Completion done) override {
    files_.pending_.emplace_back([file = below_, offset, parts = std::move(parts), done = std::move(done)]() mutable {
      absl::Status status;
      for (const SharedBytes& part : parts) {
        if (status.ok()) status = file->Write(offset, part.view());
        offset += part.size();
      }
      if (status.ok()) status = file->Sync();
      done(status);
    });
  }

 private:
  OfflineFiles& files_;
  const std::shared_ptr<File> below_;
};

void OfflineFiles::Settle() {
  while (!pending_.empty()) {
    const auto work = std::move(pending_.front());
    pending_.pop_front();
    work();
  }
}

std::string OfflineFiles::PathOf(const std::string& path) const {
  if (root_.empty()) return path;
  return path.empty() ? root_ : absl::StrCat(root_, "/", path);
}

absl::StatusOr<std::unique_ptr<File>> OfflineFiles::Open(const std::string& path, OpenMode mode) {
  auto file = below_.Open(PathOf(path), mode);
  if (!file.ok()) return file.status();
  return std::make_unique<OfflineFile>(*this, *std::move(file));
}

absl::Status OfflineFiles::Rename(const std::string& from, const std::string& to) {
  return below_.Rename(PathOf(from), PathOf(to));
}

absl::StatusOr<std::vector<std::string>> OfflineFiles::List(const std::string& directory) {
  return below_.List(PathOf(directory));
}

absl::Status OfflineFiles::MakeDirectory(const std::string& directory) {
  return below_.MakeDirectory(PathOf(directory));
}

absl::Status OfflineFiles::SyncDirectory(const std::string& directory) {
  return below_.SyncDirectory(PathOf(directory));
}

void OfflineFiles::RunInBackground(std::function<absl::Status()> work, Completion done) {
  pending_.emplace_back([this, work = std::move(work), done = std::move(done)] {
    const absl::Status status = work();
    if (!absl::IsNotFound(status)) background_error_.Update(status);
    done(status);
  });
}

}  // namespace lockstep::runtime
