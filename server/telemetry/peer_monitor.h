// PeerMonitor tracks which peers this member can reach, for the log and the metrics.
#ifndef LOCKSTEP_SERVER_TELEMETRY_PEER_MONITOR_H_
#define LOCKSTEP_SERVER_TELEMETRY_PEER_MONITOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "core/configuration.h"
#include "runtime/peers/peers.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {

class PeerMonitor {
 public:
  // Returns the name by which operators know a member.
  using NameOf = std::function<std::string(NodeId)>;

  // `log` and `seldom` must outlive this object.
  PeerMonitor(const LogLines& log, SeldomLines& seldom, NameOf name_of)
      : log_(log), seldom_(seldom), name_of_(std::move(name_of)) {}

  void OnConnected(NodeId peer);
  // `was_up` is true if a connection was lost, and false if an attempt to connect failed.
  void OnDisconnected(NodeId peer, const absl::Status& why, bool was_up);

  // Logs the unreachable voters if they prevent a quorum. Call it while no leader is known.
  void LogUnreachableVoters(const Configuration& configuration, NodeId self);

  // Returns the error of an attempt to call a peer that has reached this member itself, or the empty string. The error
  // stays until the next attempt has another result. Only the peers in `configuration` count, unless that is empty.
  std::string AddressConflict(const Configuration& configuration = {}) const;

  // Adds the connection, traffic and round-trip metrics of each peer, under etcd's names.
  void AddMetrics(MetricsText& metrics, NodeId self, const std::map<NodeId, runtime::PeerTraffic>& traffic,
                  const std::map<NodeId, runtime::Durations>& round_trips) const;

 private:
  // Reach says whether a peer is reachable. After a lost connection this is unknown, because a member reconnects only
  // when it has something to send.
  enum class Reach : uint8_t { kUnknown, kUp, kDown };
  struct Peer {
    Reach reach = Reach::kUnknown;
    // This flag is true if the last log line about the peer said "connected". It ensures that a reconnection is
    // logged after each logged disconnection.
    bool logged_up = false;
    std::string conflict;
    uint64_t losses = 0;
    uint64_t failures = 0;  // Counts lost connections and failed attempts to connect.
  };

  const LogLines& log_;
  SeldomLines& seldom_;
  const NameOf name_of_;
  std::map<NodeId, Peer> peers_;  // Holds every peer for which a connection was ever attempted.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_PEER_MONITOR_H_
