// NodeMonitor observes the member's Raft node. It logs the node's events, collects metrics from them, and forwards
// them to the components that must react.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_NODE_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_NODE_MONITOR_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/observer.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/services.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/monitoring/bootstrap_monitor.h"
#include "server/member/monitoring/latency_monitor.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/peer_monitor.h"
#include "server/telemetry/snapshot_monitor.h"

namespace lockstep::server {

class NodeMonitor final : public runtime::NodeObserver {
 public:
  // `stopped` is called from a later task with the reason why the node has stopped permanently, and `removed`
  // when the node has learned of its removal. All references must outlive this object.
  NodeMonitor(MemberEnvironment& env, const Settings& settings, const LogLines& log, SeldomLines& seldom,
              const MemberBook& book, Services& services, BootstrapMonitor& founding,
              std::function<void(const absl::Status&)> stopped, std::function<void()> removed);

  // The Raft node invokes the following callbacks, which must not call back into it.
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;
  void OnStorage(const absl::Status& status) override;
  void OnSlowingFor(NodeId member) override;
  void OnFounding(const absl::Status& status) override;
  void OnStopped(const absl::Status& status) override;
  void OnRemoved(const absl::Status& /*why*/) override { removed_(); }
  void OnConnected(NodeId peer, runtime::Channel channel) override;
  void OnDisconnected(NodeId peer, runtime::Channel channel, const absl::Status& why, bool was_up) override;
  void OnTornWrite(const std::string& message) override;
  void OnTrouble(const std::string& whom, const absl::Status& why) override;

  PeerMonitor& peers() { return peers_; }
  const PeerMonitor& peers() const { return peers_; }
  LatencyMonitor& latency() { return latency_; }
  const LatencyMonitor& latency() const { return latency_; }
  uint64_t leader_changes() const { return leader_changes_; }
  // Returns true while this member slows writes down for one that lags.
  bool slows_writes() const { return slows_writes_; }
  // Returns the number of peer connections whose certificate was refused.
  uint64_t refused() const { return refused_; }

 private:
  MemberEnvironment& env_;
  const LogLines& log_;
  SeldomLines& seldom_;
  const MemberBook& book_;
  Services& services_;
  BootstrapMonitor& founding_;
  const std::function<void(const absl::Status&)> stopped_;
  const std::function<void()> removed_;
  runtime::Lifetime lifetime_;
  PeerMonitor peers_;
  LatencyMonitor latency_;
  SnapshotMonitor snapshots_;
  NodeId leader_;  // Identifies the last known leader.
  Term leader_term_ = 0;
  uint64_t leader_changes_ = 0;
  uint64_t refused_ = 0;
  bool slows_writes_ = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_NODE_MONITOR_H_
