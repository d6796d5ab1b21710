// WatchTable records which connections watch which paths on this server. Watches are not replicated: a client restores
// them with setWatches after it has reconnected.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_WATCH_TABLE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_WATCH_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kvsm/znodes/protocol.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::zookeeper {

using ConnectionId = int64_t;

// A connection can have any combination of these modes on one path.
using WatchModes = uint8_t;
inline constexpr WatchModes kWatchData = 1;  // The watch fires once, when the node is created, changed or deleted.
// The watch fires once, when the node's children change or the node is deleted.
inline constexpr WatchModes kWatchChildren = 2;
inline constexpr WatchModes kWatchPersistent = 4;
inline constexpr WatchModes kWatchRecursive = 8;
inline constexpr WatchModes kWatchAny = 15;

class WatchTable {
 public:
  // The arguments limit the estimated memory, in bytes, of one connection's watches and of all watches.
  // `evict` must close a connection whose watches' memory the budget needs.
  WatchTable(size_t connection_bytes_max, size_t bytes_max, std::shared_ptr<runtime::MemoryBudget> memory,
             std::function<void(ConnectionId)> evict)
      : connection_bytes_max_(connection_bytes_max),
        bytes_max_(bytes_max),
        memory_(std::move(memory)),
        evict_(std::move(evict)) {}

  // Returns false, and adds nothing, if the watch would exceed a limit.
  bool Add(ConnectionId connection, std::string_view path, WatchModes mode);
  // Returns true if the connection watches `path` in one of the `modes`.
  bool Contains(ConnectionId connection, std::string_view path, WatchModes modes) const;
  void Remove(ConnectionId connection, std::string_view path, WatchModes modes);
  void RemoveAll(ConnectionId connection);

  // Returns the connections that an event must be sent to, each once, and removes the one-shot watches that it fires.
  std::vector<ConnectionId> Trigger(znodes::EventType type, std::string_view path);

  // Visits each watched path with each of its watchers, in the order of the paths.
  void Visit(absl::FunctionRef<void(std::string_view path, ConnectionId connection)> visitor) const;
  size_t path_count() const { return paths_.size(); }
  size_t connection_count() const { return watchers_.size(); }
  // Returns the number of watches. All modes in which one connection watches one path count as one watch.
  size_t watch_count() const { return watch_count_; }

 private:
  using Paths = std::map<std::string, std::map<ConnectionId, WatchModes>, std::less<>>;
  struct Watcher {
    std::set<std::string_view> paths;  // The views point into the keys of `paths_`.
    runtime::MemoryCharge charge;
    size_t bytes = 0;  // This much counts against the limit of the connection.
  };

  // Returns, in order, the connections that have a recursive watch on an ancestor of `path`.
  const std::vector<ConnectionId>& WatchersAbove(std::string_view path);

  const size_t connection_bytes_max_;
  const size_t bytes_max_;
  const std::shared_ptr<runtime::MemoryBudget> memory_;
  const std::function<void(ConnectionId)> evict_;
  Paths paths_;
  runtime::MemoryCharge paths_charge_{memory_, runtime::Account::kWatches};
  std::map<ConnectionId, Watcher> watchers_;
  size_t bytes_ = 0;
  size_t watch_count_ = 0;
  // Counts the recursive watches by the length of their path, so that an event needs to look up only a few ancestors of
  // its path.
  std::map<size_t, size_t> recursive_lengths_;
  // Holds the last result of WatchersAbove, and the watched ancestors that it came from. Most changes of a large
  // transaction have the same ones.
  std::vector<ConnectionId> watchers_above_;
  std::vector<const Paths::value_type*> ancestors_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_WATCH_TABLE_H_
