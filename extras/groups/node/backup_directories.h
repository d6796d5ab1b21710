// BackupDirectories opens the directories that backups are written to and restored from.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_BACKUP_DIRECTORIES_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_BACKUP_DIRECTORIES_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/groups/host/admin/admin_service.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/worker.h"

namespace lockstep::runtime {

class BackupDirectories {
 public:
  // `loop` outlives this object, and this object outlives the GroupSet.
  explicit BackupDirectories(EventLoop& loop) : loop_(loop) {}

  // Opens a backup, or creates and locks a directory for one if `writes`. Any thread may call it, but only the loop's
  // may close the result. Errors: NotFound; AlreadyExists unless a directory to write is empty or has an interrupted
  // backup; Unavailable if it is locked.
  absl::StatusOr<AdminService::BackupPlace> Open(const std::string& path, bool writes);
  // Runs `work` on this object's thread, and then `done` on the loop's.
  void RunAside(std::function<void()> work, std::function<void()> done);

 private:
  EventLoop& loop_;
  // These directories stay open, because the background work of a replica that has stopped may still use them.
  std::vector<std::shared_ptr<Files>> interrupted_;
  Worker worker_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_BACKUP_DIRECTORIES_H_
