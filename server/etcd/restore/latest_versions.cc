#include "server/etcd/restore/latest_versions.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "kvsm/image.h"
#include "kvsm/varint.h"

namespace lockstep::server {
namespace {

using kvsm::VersionView;

constexpr size_t kReadBytes = 64 << 10;
constexpr size_t kWriteBytes = 1 << 20;

// Orders versions by key, and the versions of one key from newest to oldest.
bool Precedes(const VersionView& a, const VersionView& b) {
  const int order = a.key.compare(b.key);
  return order != 0 ? order < 0 : std::pair(a.mod_revision, a.sub) > std::pair(b.mod_revision, b.sub);
}

constexpr auto kHeapOrder = [](const auto* a, const auto* b) { return Precedes(b->current, a->current); };

VersionView Decode(std::string_view bytes) {
  VersionView version;
  kvsm::TakeVersionFields(bytes, version);
  return version;
}

std::string_view KeyOf(std::string_view bytes) {
  std::string_view key;
  kvsm::TakeSized(bytes, key);
  return key;
}

}  // namespace

absl::Status LatestVersions::Add(const VersionView& version) {
  const size_t bytes = buffer_.size() + static_cast<size_t>(kvsm::BytesOf(version));
  if (options_.files != nullptr && !starts_.empty() && bytes > options_.buffer_bytes) {
    if (absl::Status status = EndRun(/*spills=*/true); !status.ok()) return status;
  }
  if (options_.files != nullptr && starts_.empty()) buffer_.reserve(options_.buffer_bytes);
  starts_.push_back(buffer_.size());
  kvsm::AppendVersionFields(buffer_, version);
  return absl::OkStatus();
}

absl::Status LatestVersions::EndRun(bool spills) {
  if (spills && file_ == nullptr) {
    auto file = options_.files->Open(options_.path, runtime::OpenMode::kCreate);
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    if (absl::Status status = options_.files->Remove(options_.path); !status.ok()) return status;
  }
  const std::string_view buffer = buffer_;
  std::sort(starts_.begin(), starts_.end(), [buffer](size_t a, size_t b) {
    const int order = KeyOf(buffer.substr(a)).compare(KeyOf(buffer.substr(b)));
    return order != 0 ? order < 0 : Precedes(Decode(buffer.substr(a)), Decode(buffer.substr(b)));
  });
  const uint64_t offset = file_bytes_;
  std::string sorted;
  for (size_t i = 0; i < starts_.size(); ++i) {
    const VersionView version = Decode(buffer.substr(starts_[i]));
    if (i == 0 || version.key != KeyOf(buffer.substr(starts_[i - 1]))) kvsm::AppendVersionFields(sorted, version);
    if (!spills || (sorted.size() < kWriteBytes && i + 1 < starts_.size())) continue;
    if (absl::Status status = file_->Write(file_bytes_, sorted); !status.ok()) return status;
    file_bytes_ += sorted.size();
    sorted.clear();
  }
  Run& run = runs_.emplace_back();
  run.offset = offset;
  run.end = file_bytes_;
  if (!spills) run.bytes = std::move(sorted);
  buffer_.clear();
  starts_.clear();
  return absl::OkStatus();
}

absl::Status LatestVersions::Advance(Run& run) {
  while (true) {
    std::string_view rest = std::string_view(run.bytes).substr(run.parsed);
    if (kvsm::TakeVersionFields(rest, run.current)) {
      run.parsed = run.bytes.size() - rest.size();
      heap_.push_back(&run);
      std::push_heap(heap_.begin(), heap_.end(), kHeapOrder);
      return absl::OkStatus();
    }
    run.bytes.erase(0, std::exchange(run.parsed, 0));
    const size_t kept = run.bytes.size();
    const auto wanted = static_cast<size_t>(std::min<uint64_t>(kReadBytes, run.end - run.offset));
    if (kept == 0 && wanted == 0) return absl::OkStatus();
    run.bytes.resize(kept + wanted);
    const auto read = wanted == 0 ? size_t{0} : file_->Read(run.offset, std::span(run.bytes).subspan(kept));
    if (!read.ok()) return read.status();
    if (wanted == 0 || *read != wanted) {
      return absl::DataLossError(absl::StrCat("the temporary file ", options_.path, " is damaged: check the disk"));
    }
    run.offset += wanted;
  }
}

LatestVersions::Run& LatestVersions::PopFirst() {
  std::pop_heap(heap_.begin(), heap_.end(), kHeapOrder);
  Run& run = *heap_.back();
  heap_.pop_back();
  return run;
}

absl::StatusOr<bool> LatestVersions::Next(VersionView& version) {
  if (!std::exchange(is_merging_, true)) {
    if (absl::Status status = EndRun(/*spills=*/file_ != nullptr); !status.ok()) return status;
    std::string().swap(buffer_);
    starts_.shrink_to_fit();
    for (Run& run : runs_) {
      if (absl::Status status = Advance(run); !status.ok()) return status;
    }
  }
  if (returned_ != nullptr) {
    if (absl::Status status = Advance(*std::exchange(returned_, nullptr)); !status.ok()) return status;
  }
  if (heap_.empty()) {
    runs_.clear();
    file_.reset();
    return false;
  }
  returned_ = &PopFirst();
  version = returned_->current;
  // Skip the older versions of this key. Each sorted run holds a key at most once, so those versions are at the front
  // of the other runs.
  while (!heap_.empty() && heap_.front()->current.key == version.key) {
    if (absl::Status status = Advance(PopFirst()); !status.ok()) return status;
  }
  return true;
}

}  // namespace lockstep::server
