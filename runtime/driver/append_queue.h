// AppendQueue reads the payloads of a leader's AppendEntries messages in the background if they have left its cache,
// because a read that hangs on the event loop would stop the heartbeats.
//
// Later AppendEntries messages to the same peer wait behind such a message, since the peer would reject them. No other
// message waits. A message that finds the peer's queue full is dropped. So is one that begins with the same entry as a
// waiting one, because the core repeats its probe after each heartbeat, with all the entries that it has by then.
#ifndef LOCKSTEP_RUNTIME_DRIVER_APPEND_QUEUE_H_
#define LOCKSTEP_RUNTIME_DRIVER_APPEND_QUEUE_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/log_store.h"
#include "runtime/payload.h"

namespace lockstep::runtime {

// This class is not thread-safe.
class AppendQueue {
 public:
  struct Callbacks {
    std::function<void(Envelope)> send;
    // The payloads of `append` could not be read, so the message has been dropped.
    std::function<void(const AppendEntries& append, const absl::Status& why)> failed;
  };

  // `log` outlives this object. At most `waiting_max` messages wait for each peer.
  AppendQueue(LogStore& log, size_t waiting_max, Callbacks callbacks)
      : log_(log), waiting_max_(waiting_max), callbacks_(std::move(callbacks)) {}

  // Returns true if a message to `peer` waits.
  bool has_waiting(NodeId peer) const { return queues_.contains(peer); }
  // Adds the AppendEntries message in `envelope`, which lacks the payloads of its entries up to `missing`, or none if
  // that is 0. Requires: those entries are durable, and the message lacks some or `has_waiting` holds for its peer.
  void Add(Envelope envelope, Index missing);
  // Drops all messages. No callback follows for them.
  void Clear() { queues_.clear(); }

 private:
  struct Waiting {
    Envelope envelope;
    bool is_read = false;
    absl::Status status;
  };

  void OnRead(Waiting& waiting, absl::StatusOr<std::vector<Payload>> read);

  LogStore& log_;
  const size_t waiting_max_;
  const Callbacks callbacks_;
  // No queue is empty, and the first message of each is being read.
  std::map<NodeId, std::deque<std::shared_ptr<Waiting>>> queues_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_APPEND_QUEUE_H_
