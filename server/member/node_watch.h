// NodeWatch: what the node tells of itself, for the log and the metrics. Whoever must act on it is told, too.
#ifndef LOCKSTEP_SERVER_MEMBER_NODE_WATCH_H_
#define LOCKSTEP_SERVER_MEMBER_NODE_WATCH_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/observer.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/services.h"
#include "server/member/environment.h"
#include "server/member/founding_watch.h"
#include "server/member/member_book.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/peer_watch.h"
#include "server/telemetry/round_trips.h"
#include "server/telemetry/snapshot_watch.h"
#include "server/telemetry/write_times.h"

namespace lockstep::runtime {

class NodeWatch final : public NodeObserver {
 public:
  // `stopped` hears, later, why the node has stopped for good. Everything outlives this object.
  NodeWatch(MemberEnvironment& env, const LogLines& log, SeldomLines& seldom, const MemberBook& book,
            Services& services, FoundingWatch& founding, std::function<void(const absl::Status&)> stopped);

  // None of these may call the node.
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;
  void OnStorage(const absl::Status& status) override;
  void OnFounding(const absl::Status& status) override { founding_.OnFounding(status); }
  void OnStopped(const absl::Status& status) override;
  void OnConnected(NodeId peer, Channel channel) override;
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override;
  void OnTrouble(const std::string& whom, const absl::Status& why) override;

  PeerWatch& peers() { return peers_; }
  const PeerWatch& peers() const { return peers_; }
  const WriteTimes& write_times() const { return write_times_; }
  const RoundTrips& round_trips() const { return round_trips_; }
  uint64_t leader_changes() const { return leader_changes_; }
  // Calls at the members' port of whom no certificate was accepted.
  uint64_t refused() const { return refused_; }

 private:
  MemberEnvironment& env_;
  const LogLines& log_;
  SeldomLines& seldom_;
  Services& services_;
  FoundingWatch& founding_;
  const std::function<void(const absl::Status&)> stopped_;
  Lifetime lifetime_;
  PeerWatch peers_;
  WriteTimes write_times_;
  RoundTrips round_trips_;
  SnapshotWatch snapshots_;
  NodeId leader_;  // The last that was known.
  uint64_t leader_changes_ = 0;
  uint64_t refused_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_NODE_WATCH_H_
