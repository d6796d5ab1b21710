// StoredObjects reads the objects of one replica from the files of a stopped process. It changes no file, and blocks.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_STORED_OBJECTS_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_STORED_OBJECTS_H_

#include <cstdint>
#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/process_directory.h"
#include "extras/groups/objects/log_replay.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/group/read_only_files.h"

namespace lockstep::runtime::objects {

class StoredObjects {
 public:
  // `own` and `bulk` are the process's directory and the one that contains `data`, and outlive this object.
  StoredObjects(Files& own, Files& bulk, const ReplicaName& name);

  // Reads the replica's snapshot, and applies all later entries of `log`, committed or not. `log` is null if it is
  // damaged. Returns false if the replica is not that of an object group.
  absl::StatusOr<bool> Open(ClusterId cluster, SharedLog* log);

  const ObjectTable& objects() const { return replay_.objects(); }
  // Returns an error if Open could not read some log entries. The objects that those wrote may be missing or outdated.
  absl::Status gaps() const;
  // Passes the verified bytes of `object` to `sink`, a chunk at a time.
  absl::Status Read(const Object& object, const std::function<absl::Status(std::string_view)>& sink);

 private:
  absl::StatusOr<bool> Replay(SharedLog& log, LogPosition after);

  const GroupId group_;
  ReadOnlyFiles files_;
  ReadOnlyFiles data_files_;
  PackStore packs_{data_files_, {}};
  LogReplay replay_;
  uint64_t unread_entries_ = 0;
  absl::Status first_error_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_STORED_OBJECTS_H_
