// ReplicaFiles wraps the Files object for one of a replica's directories. It adds a Close method, after which newly
// submitted background work no longer runs.
//
// The directory is created only when the first file is created in it, so a replica that has taken no snapshot costs no
// directory and no sync. The blocking methods are as thread-safe as those of the wrapped Files object. All other
// methods must be called on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_FILES_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_FILES_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/files.h"

namespace lockstep::runtime {

class ReplicaFiles final : public Files {
 public:
  // `lazy` names a subdirectory that, like the root, is created only when its first file is created. MakeDirectory
  // does nothing for that subdirectory.
  explicit ReplicaFiles(std::unique_ptr<Files> view, std::string lazy = "")
      : view_(std::move(view)), lazy_(std::move(lazy)) {}

  // Closes the background queue: work that is submitted from now on never runs. It is stored until DropHeldWork, so
  // that the objects it owns are not destroyed while earlier work is running. `drained` runs when the earlier work has
  // ended.
  void Close(std::function<void()> drained);
  // Destroys the work that was submitted after Close, and whatever it owns. No background work may be running.
  void DropHeldWork();

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override { return view_->Rename(from, to); }
  absl::Status Remove(const std::string& path) override { return view_->Remove(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status MakeDirectory(const std::string& directory) override;
  absl::Status SyncDirectory(const std::string& directory) override;
  std::string PlaceOf(const std::string& path) const override { return view_->PlaceOf(path); }
  uint64_t FreeBytes() override { return view_->FreeBytes(); }
  void RunInBackground(std::function<absl::Status()> work, Completion done) override;

 private:
  enum class Queue : uint8_t { kOpen, kHolding, kDropping };

  bool IsLazy(const std::string& directory) const { return directory.empty() || directory == lazy_; }

  const std::unique_ptr<Files> view_;
  const std::string lazy_;
  // These flags record whether the subdirectory `lazy_` and the replica's directory itself have been created on disk.
  // Any thread may set them.
  std::array<std::atomic<bool>, 2> is_made_{};
  Queue queue_ = Queue::kOpen;
  std::vector<std::pair<std::function<absl::Status()>, Completion>> held_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_FILES_H_
