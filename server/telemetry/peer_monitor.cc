#include "server/telemetry/peer_monitor.h"

#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "server/telemetry/hex_id.h"

namespace lockstep::server {

void PeerMonitor::OnConnected(NodeId peer) {
  Peer& state = peers_[peer];
  state.reach = Reach::kUp;
  state.conflict.clear();
  if (!std::exchange(state.logged_up, true)) log_.Info("connected", {{"member", name_of_(peer)}});
}

void PeerMonitor::OnDisconnected(NodeId peer, const absl::Status& why, bool was_up) {
  Peer& state = peers_[peer];
  state.reach = was_up ? Reach::kUnknown : Reach::kDown;
  if (was_up) ++state.losses;
  ++state.failures;
  // The refusal travels as text, which this same program has written (runtime/codec/hello.cc, runtime/peers).
  state.conflict = absl::StrContains(why.message(), "has reached itself") ? std::string(why.message()) : "";
  if (absl::StrContains(why.message(), "etcdctl member update")) {
    seldom_.Warn("another member does not reach this one at its registered peer URL",
                 {{"member", name_of_(peer)}, {"why", std::string(why.message())}});
    return;
  }
  const bool logged = seldom_.Info(was_up ? "lost the connection to a member" : "a member cannot be reached",
                                   {{"member", name_of_(peer)}, {"why", std::string(why.message())}});
  if (logged) state.logged_up = false;
}

std::string PeerMonitor::AddressConflict(const Configuration& configuration) const {
  const NodeSet members = configuration.Members();
  for (const auto& [id, peer] : peers_) {
    // A member that has taken over the address of a removed one finds its predecessor in old entries.
    if (!peer.conflict.empty() && (members.empty() || members.contains(id))) return peer.conflict;
  }
  return "";
}

void PeerMonitor::LogUnreachableVoters(const Configuration& configuration, NodeId self) {
  const auto is_missing = [&](NodeId id) {
    const auto at = peers_.find(id);
    return id != self && at != peers_.end() && at->second.reach == Reach::kDown;
  };
  const VoteResult quorum =
      configuration.QuorumVote([&](NodeId id) { return is_missing(id) ? VoteResult::kLost : VoteResult::kWon; });
  if (quorum != VoteResult::kLost) return;
  std::vector<std::string> missing;
  for (const NodeId id : configuration.Members()) {
    if (configuration.IsVoter(id) && is_missing(id)) missing.push_back(name_of_(id));
  }
  seldom_.Warn("waiting for a quorum", {{"missing", absl::StrJoin(missing, ", ")}});
}

void PeerMonitor::AddMetrics(MetricsText& metrics, NodeId self, const std::map<NodeId, runtime::PeerTraffic>& traffic,
                             const std::map<NodeId, runtime::Durations>& round_trips) const {
  metrics.Gauge("etcd_network_active_peers", "Whether there is a connection to a member.");
  for (const auto& [id, peer] : peers_) {
    if (peer.reach == Reach::kUnknown) continue;
    metrics.Value(peer.reach == Reach::kUp, {{"Local", HexId(self)}, {"Remote", HexId(id)}});
  }
  metrics.Counter("etcd_network_disconnected_peers_total", "Connections to a member that were lost.");
  for (const auto& [id, peer] : peers_) {
    metrics.Value(static_cast<double>(peer.losses), {{"Local", HexId(self)}, {"Remote", HexId(id)}});
  }
  metrics.Counter("etcd_network_peer_sent_failures_total", "Failed and lost connections to a member.");
  for (const auto& [id, peer] : peers_) metrics.Value(static_cast<double>(peer.failures), {{"To", HexId(id)}});
  metrics.Counter("etcd_network_peer_sent_bytes_total", "Bytes sent to a member.");
  for (const auto& [id, counts] : traffic) metrics.Value(static_cast<double>(counts.sent_bytes), {{"To", HexId(id)}});
  metrics.Counter("etcd_network_peer_received_bytes_total", "Bytes received from a member.");
  for (const auto& [id, counts] : traffic)
    metrics.Value(static_cast<double>(counts.received_bytes), {{"From", HexId(id)}});
  metrics.Histogram("etcd_network_peer_round_trip_time_seconds",
                    "Round-trip time of heartbeats to a member, measured while this member leads.");
  for (const auto& [id, durations] : round_trips) metrics.Value(durations, {{"To", HexId(id)}});
}

}  // namespace lockstep::server
