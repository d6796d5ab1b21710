// EventBatcher passes watch events to the connections. A transaction may change many nodes that many clients watch, so
// an event is encoded once, into a block that the connections share, and consecutive events for the same clients are
// passed on together.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_EVENT_BATCHER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_EVENT_BATCHER_H_

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "kvsm/znodes/observer.h"
#include "runtime/clock.h"
#include "server/zookeeper/output_queue.h"
#include "server/zookeeper/watch_table.h"

namespace lockstep::zookeeper {

class EventBatcher {
 public:
  // A Receiver's methods must not call the batcher.
  class Receiver {
   public:
    virtual ~Receiver() = default;
    virtual bool MayRead(std::span<const znodes::Acl> acl) const = 0;
    // `events` holds `count` frames. It goes to `receivers` connections in all.
    virtual void OnEvents(const SharedSpan& events, size_t count, size_t receivers) = 0;
  };
  // Returns null if the connection has been destroyed.
  using Find = std::function<Receiver*(ConnectionId)>;

  EventBatcher(runtime::Scheduler& scheduler, Find find) : find_(std::move(find)), flush_timer_(scheduler) {}

  // Queues the event of `change` for those of `watchers` that may read the node.
  void Add(const znodes::Change& change, const std::vector<ConnectionId>& watchers);
  // Passes the queued events on. A connection must call this before it answers a request, because a client sees an
  // event before the change. Otherwise it happens in a later task.
  void Flush();

 private:
  void BeginBatch(const znodes::Change& change, const std::vector<ConnectionId>& watchers, std::string acl);

  const Find find_;
  // Events about children go into the second block, so that those of a recursive watch are adjacent in the first.
  std::array<std::shared_ptr<std::string>, 2> blocks_;
  SharedSpan batch_;
  size_t count_ = 0;
  // All events of the batch have these watchers and this ACL, and thus these readers.
  std::vector<ConnectionId> watchers_;
  std::string acl_;
  std::vector<ConnectionId> readers_;
  runtime::Timer flush_timer_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_EVENT_BATCHER_H_
