#include "server/zookeeper/overview.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/version.h"

namespace lockstep::zookeeper {

std::string Version() { return absl::StrCat("3.9.0-lockstep-", runtime::kVersion, ", built on 01/01/1970 00:00 UTC"); }

const char* NameOf(Mode mode) {
  switch (mode) {
    case Mode::kStandalone:
      return "standalone";
    case Mode::kLeader:
      return "leader";
    case Mode::kObserver:
      return "observer";
    case Mode::kFollower:
      break;
  }
  return "follower";
}

const char* AbbreviationOf(std::optional<znodes::OpCode> op) {
  using enum znodes::OpCode;
  static constexpr std::pair<znodes::OpCode, const char*> kNames[] = {{kPing, "PING"},
                                                                      {kMulti, "MULT"},
                                                                      {kMultiRead, "MLTR"},
                                                                      {kDelete, "DELE"},
                                                                      {kSetData, "SETD"},
                                                                      {kSetAcl, "SETA"},
                                                                      {kSync, "SYNC"},
                                                                      {kCheck, "CHEC"},
                                                                      {kExists, "EXIS"},
                                                                      {kGetData, "GETD"},
                                                                      {kGetAcl, "GETA"},
                                                                      {kAddWatch, "ADDW"},
                                                                      {kGetChildren, "GETC"},
                                                                      {kGetChildren2, "GETC"},
                                                                      {kSetWatches, "SETW"},
                                                                      {kSetWatches2, "SETW"},
                                                                      {kWhoAmI, "HOMI"},
                                                                      {kGetEphemerals, "GETE"},
                                                                      {kGetAllChildrenNumber, "GETACN"},
                                                                      {kReconfig, "RECO"},
                                                                      {kCheckWatches, "CHKW"},
                                                                      {kRemoveWatches, "REMW"}};
  if (!op.has_value()) return "SESS";
  if (znodes::IsCreate(*op)) return "CREA";
  const auto named = std::ranges::find_if(kNames, [op](const auto& name) { return name.first == *op; });
  return named == std::end(kNames) ? "NA" : named->second;
}

void Overview::VisitMetrics(absl::FunctionRef<void(const char* name, const Metric& value)> visit) const {
  const Traffic& traffic = context.traffic;
  visit("version", Version());
  visit("server_state", NameOf(context.replica.status().mode));
  visit("avg_latency", traffic.latency_millis_mean());
  visit("max_latency", traffic.latency_millis_max);
  visit("min_latency", traffic.latency_millis_min);
  visit("packets_received", traffic.packets_received);
  visit("packets_sent", traffic.packets_sent);
  visit("num_alive_connections", connections.size());
  visit("outstanding_requests", requests_in_flight());
  visit("znode_count", node_count());
  visit("watch_count", context.watches.watch_count());
  visit("ephemerals_count", statistics.ephemerals);
  visit("approximate_data_size", statistics.bytes);
  visit("global_sessions", statistics.sessions);
  visit("uptime", uptime_millis);
  const ReplicaHealth health = context.replica.health();
  if (health.open_files.has_value()) visit("open_file_descriptor_count", *health.open_files);
  if (health.open_files_max.has_value()) visit("max_file_descriptor_count", *health.open_files_max);
  visit("lockstep_store_full", health.is_full ? 1 : 0);
  visit("lockstep_store_bytes", health.store_bytes);
  visit("lockstep_quota_bytes", health.quota_bytes);
  const Mode mode = context.replica.status().mode;
  if (mode == Mode::kStandalone) return;
  visit("quorum_size", health.voters);
  if (mode != Mode::kLeader)
    return visit("peer_state", mode == Mode::kFollower ? "following - broadcast" : "observing - broadcast");
  visit("peer_state", "leading - broadcast");
  // ZooKeeper 3.6 renamed "followers" to "learners", and tools read either.
  visit("followers", health.active_peers);
  visit("learners", health.active_peers);
  visit("synced_followers", health.synced_voters);
  visit("synced_observers", health.synced_learners);
  // A member without a vote is always an observer, and a sync waits on the client's member instead of the leader.
  visit("synced_non_voting_followers", 0);
  visit("pending_syncs", 0);
}

znodes::SessionId Overview::SessionOf(ConnectionId id) const {
  const auto found = std::ranges::lower_bound(connections, id, {}, &ConnectionSummary::id);
  return found == connections.end() || found->id != id ? 0 : found->session;
}

size_t Overview::requests_in_flight() const {
  size_t count = 0;
  for (const ConnectionSummary& connection : connections) count += connection.requests_in_flight;
  return count;
}

}  // namespace lockstep::zookeeper
