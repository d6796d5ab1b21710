// ReplicaChecker passes the steps and messages of one replica to the Raft monitors of its group.
#ifndef LOCKSTEP_SIM_MULTI_REPLICA_CHECKER_H_
#define LOCKSTEP_SIM_MULTI_REPLICA_CHECKER_H_

#include <functional>
#include <optional>

#include "runtime/group/group.h"
#include "runtime/group/observer.h"
#include "runtime/message_sender.h"
#include "sim/multi/context.h"
#include "sim/multi/process.h"

namespace lockstep::sim::multi {

class ReplicaChecker final : public runtime::NodeObserver, private runtime::MessageSender {
 public:
  // These callbacks notify the Host when the replica takes a step or stops, so that the Host can run its own checks.
  struct Events {
    std::function<void(const Input&, const EffectSink&)> stepped;
    std::function<void(const absl::Status&)> stopped;
  };

  // The references outlive this object. Nothing is checked once `process` has died.
  ReplicaChecker(Context& context, const Process& process, GroupRecord& group, NodeId id, Events events);
  // Notifies the monitors that the replica is no longer running.
  ~ReplicaChecker() override;

  // Returns hooks that refer to this object.
  runtime::GroupHooks MakeHooks();

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& entry) override;
  void OnStopped(const absl::Status& why) override;
  void OnDiverged(NodeId node, const absl::Status& why) override;

 private:
  void Send(runtime::Envelope envelope) override;
  bool DefersCatchUp(NodeId peer) override { return sender_->DefersCatchUp(peer); }

  bool is_checking() const { return !process_.is_dead() && context_.checks_steps && !world_.over; }
  void Report(const std::optional<spec::Mismatch>& mismatch);
  void Log(const std::string& text) const;

  Context& context_;
  World& world_;
  const Process& process_;
  GroupRecord& group_;
  const NodeId id_;
  const Events events_;
  runtime::MessageSender* sender_ = nullptr;
};

// Fails the run with the first violation that the monitor of `group` has found, if there is one.
void ReportMonitor(Context& context, const GroupRecord& group);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_REPLICA_CHECKER_H_
