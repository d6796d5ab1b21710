#include "server/zookeeper/watch_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::zookeeper {
namespace {

using znodes::EventType;

// A watch takes two map nodes, and a watched path a third.
constexpr size_t kBytesPerWatch = 96;
constexpr size_t kBytesPerPath = 144;

size_t PathBytes(std::string_view path) { return kBytesPerPath + path.size(); }

// The table's own limits count each watch as if its path had no other, so that they do not depend on other clients.
size_t BytesOf(std::string_view path) { return kBytesPerWatch + PathBytes(path); }

WatchModes ModesFiredBy(EventType type) {
  if (type == EventType::kDeleted) return kWatchAny;
  if (type == EventType::kChildrenChanged) return kWatchChildren | kWatchPersistent;
  return kWatchData | kWatchPersistent | kWatchRecursive;
}

}  // namespace

bool WatchTable::Add(ConnectionId connection, std::string_view path, WatchModes mode) {
  if (!Contains(connection, path, kWatchAny)) {
    const auto [at, is_new] = watchers_.try_emplace(connection);
    Watcher& watcher = at->second;
    if (is_new) {
      const auto holder = std::make_shared<runtime::MemoryHolder>(memory_, [this, connection] { evict_(connection); });
      watcher.charge = runtime::MemoryCharge(holder, runtime::Account::kWatches);
    }
    const size_t path_bytes = paths_.contains(path) ? 0 : PathBytes(path);
    if (watcher.bytes + BytesOf(path) > connection_bytes_max_ || bytes_ + BytesOf(path) > bytes_max_ ||
        !watcher.charge.Admits(kBytesPerWatch + path_bytes)) {
      if (is_new) watchers_.erase(at);
      return false;
    }
    watcher.paths.insert(paths_.try_emplace(std::string(path)).first->first);
    watcher.charge.Set(watcher.paths.size() * kBytesPerWatch);
    paths_charge_.Set(paths_charge_.bytes() + path_bytes);
    watcher.bytes += BytesOf(path);
    bytes_ += BytesOf(path);
    ++watch_count_;
  }
  WatchModes& modes = paths_.find(path)->second[connection];
  if ((mode & ~modes & kWatchRecursive) != 0) ++recursive_lengths_[path.size()];
  ancestors_.clear();
  modes |= mode;
  return true;
}

bool WatchTable::Contains(ConnectionId connection, std::string_view path, WatchModes modes) const {
  const auto watched = paths_.find(path);
  if (watched == paths_.end()) return false;
  const auto watch = watched->second.find(connection);
  return watch != watched->second.end() && (watch->second & modes) != 0;
}

void WatchTable::Remove(ConnectionId connection, std::string_view path, WatchModes modes) {
  const auto watched = paths_.find(path);
  if (watched == paths_.end()) return;
  const auto watch = watched->second.find(connection);
  if (watch == watched->second.end()) return;
  if ((watch->second & modes & kWatchRecursive) != 0) {
    if (--recursive_lengths_[path.size()] == 0) recursive_lengths_.erase(path.size());
    ancestors_.clear();
  }
  watch->second &= static_cast<WatchModes>(~modes);
  if (watch->second != 0) return;

  const auto watcher = watchers_.find(connection);
  watcher->second.paths.erase(path);
  watcher->second.charge.Set(watcher->second.paths.size() * kBytesPerWatch);
  watcher->second.bytes -= BytesOf(path);
  if (watcher->second.paths.empty()) watchers_.erase(watcher);
  bytes_ -= BytesOf(path);
  --watch_count_;
  // The entries of `paths_` are erased last, because `path` may point into their key.
  watched->second.erase(watch);
  if (!watched->second.empty()) return;
  if (std::ranges::contains(ancestors_, &*watched)) ancestors_.clear();
  paths_charge_.Set(paths_charge_.bytes() - PathBytes(path));
  paths_.erase(watched);
}

void WatchTable::RemoveAll(ConnectionId connection) {
  for (auto watcher = watchers_.find(connection); watcher != watchers_.end(); watcher = watchers_.find(connection)) {
    Remove(connection, *watcher->second.paths.begin(), kWatchAny);
  }
}

std::vector<ConnectionId> WatchTable::Trigger(EventType type, std::string_view path) {
  std::vector<ConnectionId> connections;
  if (paths_.empty()) return connections;
  const WatchModes fired = ModesFiredBy(type);
  if (const auto watched = paths_.find(path); watched != paths_.end()) {
    for (const auto& [connection, modes] : watched->second) {
      if ((modes & fired) != 0) connections.push_back(connection);
    }
  }
  for (const ConnectionId connection : connections) Remove(connection, path, fired & (kWatchData | kWatchChildren));
  if (type == EventType::kChildrenChanged || recursive_lengths_.empty()) return connections;

  const std::vector<ConnectionId>& above = WatchersAbove(path);
  if (connections.empty()) return above;
  std::vector<ConnectionId> all;
  std::ranges::set_union(connections, above, std::back_inserter(all));
  return all;
}

const std::vector<ConnectionId>& WatchTable::WatchersAbove(std::string_view path) {
  std::vector<const Paths::value_type*> ancestors;
  for (const auto& [length, count] : recursive_lengths_) {
    if (length >= path.size()) break;
    if (length != 1 && (length == 0 || path[length] != '/')) continue;
    if (const auto watched = paths_.find(path.substr(0, length)); watched != paths_.end())
      ancestors.push_back(&*watched);
  }
  if (!ancestors.empty() && ancestors == ancestors_) return watchers_above_;
  ancestors_ = std::move(ancestors);
  watchers_above_.clear();
  for (const Paths::value_type* const ancestor : ancestors_) {
    for (const auto& [connection, modes] : ancestor->second) {
      if ((modes & kWatchRecursive) != 0) watchers_above_.push_back(connection);
    }
  }
  std::ranges::sort(watchers_above_);
  watchers_above_.erase(std::unique(watchers_above_.begin(), watchers_above_.end()), watchers_above_.end());
  return watchers_above_;
}

void WatchTable::Visit(absl::FunctionRef<void(std::string_view path, ConnectionId connection)> visitor) const {
  for (const auto& [path, watches] : paths_) {
    for (const auto& [connection, modes] : watches) visitor(path, connection);
  }
}

}  // namespace lockstep::zookeeper
