#include "server/zookeeper/sim/watch_table.h"

#include <algorithm>

namespace lockstep::sim::zk {
namespace {

using znodes::Error;
using znodes::EventType;
using znodes::OpCode;
using znodes::WatcherType;
using Kind = WatchTable::Kind;

std::vector<Kind> KindsOf(WatcherType type) {
  switch (type) {
    case WatcherType::kChildren:
      return {Kind::kChildren};
    case WatcherType::kData:
      return {Kind::kData, Kind::kExists};
    case WatcherType::kPersistent:
      return {Kind::kPersistent};
    case WatcherType::kPersistentRecursive:
      return {Kind::kRecursive};
    case WatcherType::kAny:
      break;
  }
  return {Kind::kData, Kind::kExists, Kind::kChildren, Kind::kPersistent, Kind::kRecursive};
}

bool IsWithin(std::string_view path, const std::string& root) {
  return root == "/" || path == root || path.starts_with(root + "/");
}

}  // namespace

void WatchTable::AddFor(const znodes::Operation& read, Error error) {
  if (!read.watch) return;
  const bool lists = read.op == OpCode::kGetChildren || read.op == OpCode::kGetChildren2;
  if (error == Error::kOk) Add(read.path, lists ? Kind::kChildren : Kind::kData);
  if (error == Error::kNoNode && read.op == OpCode::kExists) Add(read.path, Kind::kExists);
}

Error WatchTable::Change(const znodes::Operation& request) {
  if (request.op == OpCode::kAddWatch) {
    const bool is_recursive = request.mode == static_cast<int32_t>(znodes::AddWatchMode::kPersistentRecursive);
    Add(request.path, is_recursive ? Kind::kRecursive : Kind::kPersistent);
    return Error::kOk;
  }
  bool is_found = false;
  for (const Kind kind : KindsOf(static_cast<WatcherType>(request.mode))) {
    is_found |= request.op == OpCode::kRemoveWatches ? Take(request.path, kind) : Has(request.path, kind);
  }
  return is_found ? Error::kOk : Error::kNoWatcher;
}

std::vector<Event> WatchTable::Restore(const znodes::WatchSet& watches, const znodes::model::Model& tree) {
  std::vector<Event> missed;
  const auto restore = [&](std::string_view path, Kind kind) {
    const auto found = tree.nodes().find(std::string(path));
    if (found == tree.nodes().end()) {
      return kind == Kind::kExists ? Add(path, kind) : missed.push_back({EventType::kDeleted, std::string(path)});
    }
    const znodes::model::Node& node = found->second;
    const znodes::Zxid changed = kind == Kind::kChildren ? node.stat.pzxid : node.stat.mzxid;
    if (kind != Kind::kExists && changed <= watches.relative_zxid) return Add(path, kind);
    const EventType type = kind == Kind::kExists ? EventType::kCreated
                           : kind == Kind::kData ? EventType::kDataChanged
                                                 : EventType::kChildrenChanged;
    missed.push_back({type, std::string(path)});
  };
  for (const std::string_view path : watches.data) restore(path, Kind::kData);
  for (const std::string_view path : watches.exists) restore(path, Kind::kExists);
  for (const std::string_view path : watches.children) restore(path, Kind::kChildren);
  for (const std::string_view path : watches.persistent) Add(path, Kind::kPersistent);
  for (const std::string_view path : watches.recursive) Add(path, Kind::kRecursive);
  return missed;
}

WatchTable::Triggered WatchTable::Trigger(const znodes::model::Event& event) {
  Triggered triggered{.persistent = Has(event.path, Kind::kPersistent)};
  if (event.type == EventType::kChildrenChanged || event.type == EventType::kDeleted) {
    triggered.one_shot |= Take(event.path, Kind::kChildren);
  }
  if (event.type == EventType::kChildrenChanged) return triggered;
  triggered.one_shot |= Take(event.path, Kind::kData);
  triggered.one_shot |= Take(event.path, Kind::kExists);
  triggered.recursive = std::ranges::any_of(watches_, [&event](const auto& watch) {
    return watch.second == Kind::kRecursive && IsWithin(event.path, watch.first);
  });
  return triggered;
}

znodes::Request WatchTable::ToRequest(znodes::Zxid relative_zxid) const {
  znodes::Request request;
  znodes::WatchSet& set = request.watches;
  set.relative_zxid = relative_zxid;
  std::vector<std::string_view>* const lists[] = {&set.data, &set.exists, &set.children, &set.persistent,
                                                  &set.recursive};
  for (const auto& [path, kind] : watches_) lists[static_cast<size_t>(kind)]->push_back(path);
  request.op = set.persistent.empty() && set.recursive.empty() ? OpCode::kSetWatches : OpCode::kSetWatches2;
  return request;
}

}  // namespace lockstep::sim::zk
