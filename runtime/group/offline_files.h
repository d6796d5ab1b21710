// OfflineFiles: a folder of a disk for work that nobody waits for beside: everything happens within Settle.
//
// The stores of a node (log, snapshots) are written for a thread that goes on meanwhile. Work on a folder that no node
// uses has no such thread: it asks, and settles.
#ifndef LOCKSTEP_RUNTIME_GROUP_OFFLINE_FILES_H_
#define LOCKSTEP_RUNTIME_GROUP_OFFLINE_FILES_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/files.h"

namespace lockstep::runtime {

class OfflineFiles final : public Files {
 public:
  // The files of `below` under `folder`; all of them if that is empty.
  OfflineFiles(Files& below, std::string folder) : below_(below), folder_(std::move(folder)) {}

  // Does what has been asked for, and what that asks for, until nothing is left.
  void Settle();

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override { return below_.Remove(PathOf(path)); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status MakeDirectory(const std::string& directory) override;
  absl::Status SyncDirectory(const std::string& directory) override;
  std::string PlaceOf(const std::string& path) const override { return below_.PlaceOf(PathOf(path)); }
  void RunInBackground(std::function<absl::Status()> work, Completion done) override;

 private:
  class OfflineFile;
  std::string PathOf(const std::string& path) const;

  Files& below_;
  const std::string folder_;
  std::deque<std::function<void()>> asked_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_OFFLINE_FILES_H_
