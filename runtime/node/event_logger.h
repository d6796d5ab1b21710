// EventLogger turns a node's events into log lines.
#ifndef LOCKSTEP_RUNTIME_NODE_EVENT_LOGGER_H_
#define LOCKSTEP_RUNTIME_NODE_EVENT_LOGGER_H_

#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/node/node_options.h"

namespace lockstep::runtime {

// EventLogger logs a node's events and forwards them to the next observer. If a peer has the same problem
// several times in a row, the problem is logged only once.
class EventLogger final : public ForwardingObserver {
 public:
  // `next` may be null.
  EventLogger(NodeId self, LogFunction log, NodeObserver* next)
      : ForwardingObserver(next), self_(self), log_(std::move(log)) {}

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;
  void OnStorage(const absl::Status& status) override;
  void OnMachineStalled(const absl::Status& status) override;
  void OnSlowingFor(NodeId member) override;
  void OnStopped(const absl::Status& why) override;
  void OnConnected(NodeId peer, Channel channel) override;
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override;
  void OnTrouble(const std::string& whom, const absl::Status& why) override;
  void OnFounding(const absl::Status& status) override;
  void OnTornWrite(const std::string& message) override;
  void OnRemoved(const absl::Status& why) override;
  void OnDiverged(NodeId node, const absl::Status& why) override;

 private:
  void Log(LogSeverity severity, const std::string& message) const;
  // Logs `status` as an error, or `recovered` if it is OK.
  void LogStatus(const absl::Status& status, const std::string& recovered) const;
  void LogProblem(const std::string& whom, const absl::Status& why);

  const NodeId self_;
  const LogFunction log_;
  NodeId leader_;
  std::map<std::string, absl::Status> problems_;  // Maps each peer to the last problem that was logged for it.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_EVENT_LOGGER_H_
