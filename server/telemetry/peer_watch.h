// PeerWatch: which of the other members this one reaches, for the log and the metrics.
#ifndef LOCKSTEP_SERVER_TELEMETRY_PEER_WATCH_H_
#define LOCKSTEP_SERVER_TELEMETRY_PEER_WATCH_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "core/configuration.h"
#include "runtime/peers/peers.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/metrics.h"

namespace lockstep::runtime {

class PeerWatch {
 public:
  // How operators call a member.
  using NameOf = std::function<std::string(NodeId)>;

  // Everything outlives this object.
  PeerWatch(const LogLines& log, SeldomLines& seldom, NameOf name_of)
      : log_(log), seldom_(seldom), name_of_(std::move(name_of)) {}

  void OnConnected(NodeId peer);
  // `was_up`: there was a connection; otherwise none could be made.
  void OnDisconnected(NodeId peer, const absl::Status& why, bool was_up);
  void Forget(NodeId peer) { peers_.erase(peer); }

  // To be called while no leader is known: says for whom the cluster waits.
  void TellWhatIsMissing(const Configuration& configuration, NodeId self);

  // Under etcd's names, with what goes to each member and comes from it.
  void AddMetrics(MetricsText& metrics, NodeId self, const std::map<NodeId, PeerTraffic>& traffic,
                  const std::map<NodeId, Durations>& round_trips) const;

 private:
  // Nobody calls a member to whom there is nothing to say: of one that was lost it is not known then whether it is
  // back.
  enum class Reach : uint8_t { kUnknown, kUp, kDown };
  struct Peer {
    Reach reach = Reach::kUnknown;
    bool told_up = false;  // What the log said last: each loss that it tells is followed by the return.
    uint64_t losses = 0;
    uint64_t failures = 0;  // And attempts to connect in vain.
  };

  const LogLines& log_;
  SeldomLines& seldom_;
  const NameOf name_of_;
  std::map<NodeId, Peer> peers_;  // Those that were ever called.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_TELEMETRY_PEER_WATCH_H_
