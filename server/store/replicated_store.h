// ReplicatedStore is how a client port reaches its member's Raft log. All calls come from the event loop's thread, and
// no callback runs within the call that passes it.
#ifndef LOCKSTEP_SERVER_STORE_REPLICATED_STORE_H_
#define LOCKSTEP_SERVER_STORE_REPLICATED_STORE_H_

#include <functional>
#include <memory>
#include <string_view>

#include "runtime/limits/admission_queue.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::server {

class ReplicatedStore {
 public:
  virtual ~ReplicatedStore() = default;

  // Brings a batch (kvsm/znodes/batch.h) into the log at most once. `done` receives true if it has taken effect.
  virtual void SubmitZnodes(std::string_view batch, std::function<void(bool is_applied)> done) = 0;
  // Calls `done` with true once the state includes all that was committed before this call, or with false on a timeout.
  virtual void AwaitFresh(std::function<void(bool is_fresh)> done) = 0;
  // Returns true once this member has caught up after its start, and has passed the initial corruption check.
  virtual bool is_open() const = 0;
  // `changed`, which may be null, is called when this member learns of a leader with a new term.
  virtual void SetLeaderChanged(std::function<void()> changed) = 0;
  // Returns the budget that all of the member's ports share.
  virtual const std::shared_ptr<runtime::MemoryBudget>& memory() const = 0;
  // Returns the queue in which the writes of all ports wait. A source is the number of a connection's MemoryHolder.
  virtual runtime::AdmissionQueue& writes() = 0;
  // Returns the quota that is in force.
  virtual int64_t quota_bytes() const = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_STORE_REPLICATED_STORE_H_
