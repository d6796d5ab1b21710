// ObjectReader answers Read queries in the background. It verifies every chunk that it touches, and repairs a damaged
// one from a peer before it answers. All methods and callbacks run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_READER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_READER_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "extras/groups/objects/chunk_fetcher.h"
#include "extras/groups/objects/object_table.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime::objects {

class ObjectReader {
 public:
  ObjectReader(const ReplicaHost& host, ChunkFetcher& fetcher) : host_(host), fetcher_(fetcher) {}

  // Reads [offset, offset + length), which must lie within `object`. The object's chunks must be pinned at the time
  // of the call, and the reader keeps them pinned until `done` runs. `done` never runs within this call. It gets
  // Unavailable if the query should be repeated, and otherwise a reply (object_format.h).
  void Start(ObjectTable::Row object, uint64_t offset, uint64_t length, StateMachine::LookupDone done);
  // Answers the pending and all later reads with `why`, which sends clients to another replica. OK ends that.
  void Divert(const absl::Status& why);

 private:
  struct Read;

  void StartWaiting();
  void Continue(const std::shared_ptr<Read>& read);
  void OnUnreadable(const std::shared_ptr<Read>& read);
  void Finish(Read& read, absl::StatusOr<std::string> reply);

  const ReplicaHost& host_;
  ChunkFetcher& fetcher_;
  std::deque<std::shared_ptr<Read>> waiting_;
  uint64_t running_bytes_ = 0;
  std::vector<Read*> running_;
  absl::Status diverted_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_READER_H_
