#include "extras/groups/host/replica_files.h"

namespace lockstep::runtime {

void ReplicaFiles::Close(std::function<void()> drained) {
  queue_ = Queue::kHolding;
  view_->RunInBackground([] { return absl::OkStatus(); },
                         [drained = std::move(drained)](const absl::Status&) { drained(); });
}

void ReplicaFiles::DropHeldWork() {
  queue_ = Queue::kDropping;
  held_.clear();
}

void ReplicaFiles::RunInBackground(std::function<absl::Status()> work, Completion done) {
  if (queue_ == Queue::kOpen) return view_->RunInBackground(std::move(work), std::move(done));
  // Background work that is submitted after Close never runs. It is kept until DropHeldWork rather than destroyed
  // now, because its closure may own an object that earlier work is still using.
  if (queue_ == Queue::kHolding) held_.emplace_back(std::move(work), std::move(done));
}

absl::StatusOr<std::unique_ptr<File>> ReplicaFiles::Open(const std::string& path, OpenMode mode) {
  const size_t slash = path.rfind('/');
  const std::string directory = slash == std::string::npos ? "" : path.substr(0, slash);
  // MakeDirectory is called even if the directory exists, because it also syncs the directory entry. An earlier
  // process may have crashed before that sync.
  if (mode == OpenMode::kCreate && IsLazy(directory) && !is_made_[directory.empty()]) {
    if (absl::Status status = view_->MakeDirectory(directory); !status.ok()) return status;
    is_made_[directory.empty()] = true;
  }
  return view_->Open(path, mode);
}

absl::StatusOr<std::vector<std::string>> ReplicaFiles::List(const std::string& directory) {
  auto names = view_->List(directory);
  if (absl::IsNotFound(names.status()) && IsLazy(directory)) return std::vector<std::string>();
  return names;
}

absl::Status ReplicaFiles::MakeDirectory(const std::string& directory) {
  return !lazy_.empty() && directory == lazy_ ? absl::OkStatus() : view_->MakeDirectory(directory);
}

absl::Status ReplicaFiles::SyncDirectory(const std::string& directory) {
  const absl::Status status = view_->SyncDirectory(directory);
  return absl::IsNotFound(status) && IsLazy(directory) && !is_made_[directory.empty()] ? absl::OkStatus() : status;
}

}  // namespace lockstep::runtime
