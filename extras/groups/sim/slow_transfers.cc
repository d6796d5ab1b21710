// This file implements the phase of Recovery in which every transfer takes longer than its timeout.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/sim/recovery.h"

namespace lockstep::sim::multi {
namespace {

constexpr char kSlowProperty[] = "SlowLinksProgress";
constexpr char kLargeKey[] = "large";
constexpr size_t kSlowGroupsMax = 3;
// A link needs this many election timeouts for a large object, which is more than a move may stall.
constexpr int64_t kObjectTimeouts = 12;

}  // namespace

// Puts large objects while a server is down, lets that server catch up, gets the objects and moves a replica.
bool Recovery::TransferOverSlowLinks() {
  const size_t link_bytes = context_.tuning.link_bytes;
  if (link_bytes == 0) return true;
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  std::vector<GroupRecord*> groups = context_.OpenGroups();
  std::erase_if(groups, [&](const GroupRecord* group) {
    const NodeId voter = group->VoterOn(host.number());
    return !group->stores_objects() || (voter != kNoNode && !operator_.CanLose(*group, voter));
  });
  if (groups.empty()) return true;
  groups.resize(std::min(groups.size(), kSlowGroupsMax));

  context_.Log(host.number(), "stays down during large puts");
  host.SetHeldDown(true);
  host.Stop();
  // A client cannot see an election, so the groups get time for one.
  steps_.Sleep(kObjectTimeouts * context_.pace_micros());
  for (GroupRecord* group : groups) PlanWriteAndRead(*group);
  if (!Finish("Liveness")) return false;

  size_t pending = 0;
  const auto end = [this, &pending](const GroupRecord& group, const char* what, const absl::Status& status) {
    --pending;
    if (status.ok() || absl::IsCancelled(status) || !world_.checks.liveness) return;
    context_.Fail(kSlowProperty, group, kNoNode, absl::StrCat("without faults, ", what, " fails: ", status.ToString()));
  };
  const auto finish = [this, &pending](const char* what) {
    steps_.Await(what, [&pending] { return pending == 0; });
    return Finish(kSlowProperty);
  };
  ClientProcess process(context_, context_.tuning.caller);
  const client::ObjectCaller writer(process.caller(), {.chunk_bytes = link_bytes / 2, .window_chunks = 16});
  const std::string large(kObjectTimeouts * link_bytes, 'x');
  context_.object_values[{large.size(), Crc32c(large)}] = 0;  // A later backup may contain the object.
  for (const GroupRecord* group : groups) {
    ++pending;
    writer.Put(group->id, kLargeKey, large, nullptr,
               [&end, group](const ObjectWriteResult& result) { end(*group, "a put", result.status); });
    if (!finish("a large put ends")) return false;
  }

  // The server gets entries or snapshots, depending on how long it stays away. It may need thrice the link's time.
  steps_.Sleep(world_.choices.Between(0, kObjectTimeouts * context_.pace_micros()));
  steps_.Do([&host] { host.SetHeldDown(false); });
  Await("all replicas catch up over slow links", [this] { return FindUnsettled(); });
  if (!Finish(kSlowProperty, 3 * (std::ssize(groups) + 1) * kObjectTimeouts * context_.pace_micros())) return false;
  if (!Settle()) return false;

  const client::ObjectCaller reader(process.caller(), {.chunk_bytes = link_bytes << world_.choices.Below(4)});
  for (const GroupRecord* group : groups) {
    ++pending;
    reader.Get(
        group->id, kLargeKey, {}, [](std::string_view, const auto& consumed) { consumed(absl::OkStatus()); }, nullptr,
        [&end, group](const absl::StatusOr<ObjectInfo>& info) { end(*group, "a get", info.status()); });
  }
  if (!finish("the large gets end")) return false;

  context_.is_calm = true;
  operator_.MoveReplica();
  Await("a replica moves over slow links", [this] { return FindUnsettled(); });
  if (!Finish(kSlowProperty)) return false;
  context_.is_calm = false;
  context_.Reach(Goal::kSlowLinksServed);
  return true;
}

}  // namespace lockstep::sim::multi
