// ForwardingObserver forwards all events of a node to another observer. Subclasses override the events that they
// intercept.
#ifndef LOCKSTEP_RUNTIME_GROUP_FORWARDING_OBSERVER_H_
#define LOCKSTEP_RUNTIME_GROUP_FORWARDING_OBSERVER_H_

#include <string>

#include "absl/status/status.h"
#include "runtime/group/observer.h"

namespace lockstep::runtime {

class ForwardingObserver : public NodeObserver {
 public:
  // `next` may be null.
  explicit ForwardingObserver(NodeObserver* next) : next_(next != nullptr ? *next : nobody_) {}

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override {
    next_.OnStarted(durable, state, effects);
  }
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override {
    next_.OnStep(input, state, effects);
  }
  void OnRoleChanged(const effect::RoleChanged& changed) override { next_.OnRoleChanged(changed); }
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override {
    next_.OnConfigurationChanged(configuration);
  }
  void OnLeading(Term term) override { next_.OnLeading(term); }
  void OnSteppingDown(Term term) override { next_.OnSteppingDown(term); }
  void OnStorage(const absl::Status& status) override { next_.OnStorage(status); }
  void OnMachineStalled(const absl::Status& status) override { next_.OnMachineStalled(status); }
  void OnSlowingFor(NodeId member) override { next_.OnSlowingFor(member); }
  void OnStopped(const absl::Status& why) override { next_.OnStopped(why); }
  void OnConnected(NodeId peer, Channel channel) override { next_.OnConnected(peer, channel); }
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override {
    next_.OnDisconnected(peer, channel, why, was_up);
  }
  void OnTrouble(const std::string& whom, const absl::Status& why) override { next_.OnTrouble(whom, why); }
  void OnFounding(const absl::Status& status) override { next_.OnFounding(status); }
  void OnTornWrite(const std::string& message) override { next_.OnTornWrite(message); }
  void OnRemoved(const absl::Status& why) override { next_.OnRemoved(why); }
  void OnDiverged(NodeId node, const absl::Status& why) override { next_.OnDiverged(node, why); }

 protected:
  NodeObserver& next_observer() const { return next_; }

 private:
  NodeObserver nobody_;
  NodeObserver& next_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_FORWARDING_OBSERVER_H_
