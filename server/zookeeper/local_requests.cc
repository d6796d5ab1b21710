#include "server/zookeeper/local_requests.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/znodes/jute.h"
#include "server/zookeeper/credentials.h"
#include "server/zookeeper/frames.h"

namespace lockstep::zookeeper {
namespace {

using znodes::Error;
using znodes::EventType;
using znodes::JuteWriter;
using znodes::OpCode;

// Converts ZooKeeper's watcher type to watch modes. Returns 0 for an unknown type.
WatchModes ModesOfWatcherType(int32_t type) {
  switch (static_cast<znodes::WatcherType>(type)) {
    case znodes::WatcherType::kChildren:
      return kWatchChildren;
    case znodes::WatcherType::kData:
      return kWatchData;
    case znodes::WatcherType::kAny:
      return kWatchAny;
    case znodes::WatcherType::kPersistent:
      return kWatchPersistent;
    case znodes::WatcherType::kPersistentRecursive:
      return kWatchRecursive;
  }
  return 0;
}

// Execution holds the arguments of one call of ExecuteLocally.
class Execution {
 public:
  Execution(const Requester& requester, const znodes::State& state, WatchTable& watches, OutputQueue& out)
      : requester_(requester), state_(state), watches_(watches), queue_(out), out_(out.tail()) {}

  LocalResult Run(int32_t xid, const znodes::Request& request) {
    RestoreWatches(request.watches);
    const size_t response = BeginResponse(xid, state_.zxid(), out_);
    const Error error = AppendBody(request);
    if (error != Error::kOk) rest_.clear();
    size_t rest_bytes = 0;
    for (const std::string& block : rest_) rest_bytes += block.size();
    EndResponse(response, error, out_, rest_bytes);
    for (std::string& block : rest_) queue_.Append(std::move(block));
    return {error, exceeded_};
  }

 private:
  Error AppendBody(const znodes::Request& request) {
    switch (request.op) {
      case OpCode::kSetWatches:
      case OpCode::kSetWatches2:
        return Error::kOk;
      case OpCode::kSync:
        JuteWriter(out_).String(request.path);
        return Error::kOk;
      case OpCode::kAddWatch:
        return AddWatch(request);
      case OpCode::kCheckWatches:
      case OpCode::kRemoveWatches:
        return CheckOrRemoveWatches(request);
      case OpCode::kWhoAmI:
        return WhoAmI();
      case OpCode::kMultiRead:
        return NoteSize(MultiRead(request));
      default:
        return NoteSize(Read(request));
    }
  }

  // Returns the `error` of a read, for which kMarshallingError means that the response is too large.
  Error NoteSize(Error error) {
    if (error == Error::kMarshallingError) exceeded_ = ExceededLimit::kResponse;
    return error;
  }

  void Watch(std::string_view path, WatchModes mode) {
    if (exceeded_ == ExceededLimit::kNone && !watches_.Add(requester_.connection, path, mode))
      exceeded_ = ExceededLimit::kWatches;
  }

  Error Read(const znodes::Operation& read) {
    const Error error =
        state_.Read(read, requester_.session, requester_.identities, requester_.response_bytes_max, out_);
    // Only an exists request can set a watch on a missing node.
    if (read.watch && (error == Error::kOk || (error == Error::kNoNode && read.op == OpCode::kExists))) {
      Watch(read.path, read.op == OpCode::kExists || read.op == OpCode::kGetData ? kWatchData : kWatchChildren);
    }
    return error;
  }

  // Appends a part of a response that may be long. One large string could not reuse scattered memory.
  void AppendInBlocks(std::string_view bytes) {
    constexpr size_t kBlockBytes = OutputQueue::kOwnBlockBytes;
    if (rest_.empty() && out_.size() + bytes.size() <= kBlockBytes) out_.append(std::exchange(bytes, {}));
    while (!bytes.empty()) {
      if (rest_.empty() || rest_.back().size() == kBlockBytes) rest_.emplace_back().reserve(kBlockBytes);
      const std::string_view part = bytes.substr(0, kBlockBytes - rest_.back().size());
      rest_.back().append(part);
      bytes.remove_prefix(part.size());
    }
  }

  // Each read of a multiRead succeeds or fails independently. As in ZooKeeper, these reads set no watches.
  Error MultiRead(const znodes::Request& request) {
    size_t room = requester_.response_bytes_max;
    std::string result;
    for (const znodes::Operation& step : request.steps) {
      if (room == 0) return Error::kMarshallingError;
      JuteWriter(result).Int(static_cast<int32_t>(step.op)).Bool(false).Int(0);
      const Error error = state_.Read(step, requester_.session, requester_.identities, room, result);
      if (error == Error::kMarshallingError) return error;
      if (error != Error::kOk) {
        result.clear();
        const auto code = static_cast<int32_t>(error);
        JuteWriter(result).Int(static_cast<int32_t>(OpCode::kError)).Bool(false).Int(code).Int(code);
      }
      room -= std::min(room, result.size());
      AppendInBlocks(result);
      result.clear();
    }
    JuteWriter(result).Int(-1).Bool(true).Int(-1);
    AppendInBlocks(result);
    if (!rest_.empty()) rest_.back().shrink_to_fit();
    return Error::kOk;
  }

  Error AddWatch(const znodes::Operation& request) {
    const auto mode = static_cast<znodes::AddWatchMode>(request.mode);
    if (mode != znodes::AddWatchMode::kPersistent && mode != znodes::AddWatchMode::kPersistentRecursive) {
      return Error::kMarshallingError;
    }
    Watch(request.path, mode == znodes::AddWatchMode::kPersistent ? kWatchPersistent : kWatchRecursive);
    JuteWriter(out_).Int(0);
    return Error::kOk;
  }

  Error CheckOrRemoveWatches(const znodes::Operation& request) {
    const WatchModes modes = ModesOfWatcherType(request.mode);
    if (modes == 0) return Error::kMarshallingError;
    if (!watches_.Contains(requester_.connection, request.path, modes)) return Error::kNoWatcher;
    if (request.op == OpCode::kRemoveWatches) watches_.Remove(requester_.connection, request.path, modes);
    return Error::kOk;
  }

  Error WhoAmI() {
    JuteWriter writer(out_);
    writer.Int(static_cast<int32_t>(std::ssize(requester_.identities) -
                                    std::ranges::count(requester_.identities, kAclsSkipped)));
    for (const znodes::Id& id : requester_.identities) {
      if (id == kAclsSkipped) continue;
      writer.String(id.scheme).String(id.scheme == "digest" ? id.id.substr(0, id.id.find(':')) : id.id);
    }
    return Error::kOk;
  }

  // Restores a reconnected client's watches. A one-shot watch fires at once if the client has missed its event.
  // Missed events of persistent watches are not sent.
  void RestoreWatches(const znodes::WatchSet& set) {
    for (const std::string_view path : set.data) {
      const std::optional<znodes::NodeInfo> node = state_.Find(path);
      if (node.has_value() && node->stat.mzxid <= set.relative_zxid) {
        Watch(path, kWatchData);
      } else {
        FireMissed(EventType::kDataChanged, path, node);
      }
    }
    for (const std::string_view path : set.exists) {
      const std::optional<znodes::NodeInfo> node = state_.Find(path);
      if (node.has_value()) {
        FireMissed(EventType::kCreated, path, node);
      } else {
        Watch(path, kWatchData);
      }
    }
    for (const std::string_view path : set.children) {
      const std::optional<znodes::NodeInfo> node = state_.Find(path);
      if (node.has_value() && node->stat.pzxid <= set.relative_zxid) {
        Watch(path, kWatchChildren);
      } else {
        FireMissed(EventType::kChildrenChanged, path, node);
      }
    }
    for (const std::string_view path : set.persistent) Watch(path, kWatchPersistent);
    for (const std::string_view path : set.recursive) Watch(path, kWatchRecursive);
  }

  // Sends an event of `type` if the node exists, and a deletion if it does not. As in ZooKeeper, this needs no
  // permission, because a client may log in after it has restored its watches.
  void FireMissed(EventType type, std::string_view path, const std::optional<znodes::NodeInfo>& node) {
    AppendEvent(node.has_value() ? type : EventType::kDeleted, path, kUnknownZxid, out_);
  }

  const Requester& requester_;
  const znodes::State& state_;
  WatchTable& watches_;
  OutputQueue& queue_;
  std::string& out_;
  std::vector<std::string> rest_;  // These blocks of the response follow `out_`.
  ExceededLimit exceeded_ = ExceededLimit::kNone;
};

}  // namespace

LocalResult ExecuteLocally(int32_t xid, const znodes::Request& request, const Requester& requester,
                           const znodes::State& state, WatchTable& watches, OutputQueue& out) {
  return Execution(requester, state, watches, out).Run(xid, request);
}

size_t EstimateResponse(const znodes::Request& request, const Requester& requester, const znodes::State& state,
                        size_t bytes_max) {
  const auto estimate = [&](const znodes::Operation& read) -> size_t {
    if (read.op == OpCode::kGetData) return state.Find(read.path).value_or(znodes::NodeInfo()).stat.data_length;
    if (read.op != OpCode::kGetChildren && read.op != OpCode::kGetChildren2 && read.op != OpCode::kGetEphemerals &&
        read.op != OpCode::kGetAcl)
      return 0;
    // Names can have any length, so only a trial shows the size of a list.
    std::string list;
    const Error error = state.Read(read, requester.session, requester.identities, bytes_max, list);
    return error == Error::kMarshallingError ? bytes_max + 1 : list.size();
  };
  size_t bytes = estimate(request);
  for (const znodes::Operation& step : request.steps) {
    if (bytes <= bytes_max) bytes += estimate(step);
  }
  return bytes;
}

}  // namespace lockstep::zookeeper
