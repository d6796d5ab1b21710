// PackLabel ties a directory of packs to one replica, and to a log that is at least as new as the packs. With any other
// log, garbage collection would delete chunks that this log does not know.
//
// The label is a stamp (storage/stamp) beside the packs. It is never synced: a label that is lost or old makes the
// check weaker, but never wrong.
//
// All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_PACK_LABEL_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_PACK_LABEL_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

class PackLabel {
 public:
  // The arguments outlive this object.
  PackLabel(const ReplicaHost& host, const ReplicaContext::Stored& replica)
      : host_(host), replica_(replica), pause_(host.scheduler) {}

  // Blocks, and changes no file. Errors: FailedPrecondition if the packs are another replica's, or newer than the log.
  absl::Status Check();
  // Returns true if Check has found this replica's label.
  bool was_found() const { return was_found_; }

  // Records in the background that the replica's log has durably committed `index`. A failure is repaired by the next
  // call.
  void Raise(Index index);

 private:
  void WriteSoon();
  absl::Status Write(Index index);

  const ReplicaHost& host_;
  const ReplicaContext::Stored& replica_;
  bool was_found_ = false;
  bool is_writing_ = false;
  Index wanted_ = 0;
  Index written_ = 0;
  Timer pause_;
  std::string path_;  // Only Write uses this path of the label. It is empty if the directory must be searched.
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_PACK_LABEL_H_
