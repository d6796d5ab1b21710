// WatchTable is the model of one connection's watches. It says which events the connection must receive.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_WATCH_TABLE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_WATCH_TABLE_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/request.h"
#include "server/zookeeper/sim/wire.h"

namespace lockstep::sim::zk {

class WatchTable {
 public:
  // kExists is a data watch on a missing node. Only setWatches distinguishes it from kData.
  enum class Kind : uint8_t { kData, kExists, kChildren, kPersistent, kRecursive };

  // Triggered says which kinds of watches an event has triggered.
  struct Triggered {
    bool one_shot = false;
    bool persistent = false;
    bool recursive = false;
  };

  void Add(std::string_view path, Kind kind) { watches_.emplace(path, kind); }
  // Adds the watch, if any, that the request `read` sets when its response has the error code `error`.
  void AddFor(const znodes::Operation& read, znodes::Error error);
  // Executes addWatch, checkWatches or removeWatches, and returns the response's error.
  znodes::Error Change(const znodes::Operation& request);
  // Executes setWatches on `tree`, and returns the watch events that the client has missed. These events are not
  // subject to ACL checks.
  std::vector<Event> Restore(const znodes::WatchSet& watches, const znodes::model::Model& tree);
  // Removes the one-shot watches that `event` triggers.
  Triggered Trigger(const znodes::model::Event& event);

  bool empty() const { return watches_.empty(); }
  // Returns the setWatches request for these watches. Its strings point into this object.
  znodes::Request ToRequest(znodes::Zxid relative_zxid) const;

 private:
  bool Has(std::string_view path, Kind kind) const { return watches_.contains({std::string(path), kind}); }
  bool Take(std::string_view path, Kind kind) { return watches_.erase({std::string(path), kind}) != 0; }

  std::set<std::pair<std::string, Kind>> watches_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_WATCH_TABLE_H_
