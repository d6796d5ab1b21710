// ReplicaChecker adds the checks of one replica to those of StepChecker.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_REPLICA_CHECKER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_REPLICA_CHECKER_H_

#include <functional>
#include <string>

#include "extras/groups/sim/context.h"
#include "extras/groups/sim/process.h"
#include "sim/process/step_checker.h"

namespace lockstep::sim::multi {

class ReplicaChecker final : public StepChecker {
 public:
  // These callbacks notify the Host when the replica starts, takes a step or stops.
  struct Events {
    std::function<void(const State&)> started;
    std::function<void(const Input&, const EffectSink&)> stepped;
    std::function<void(const absl::Status&)> stopped;
  };

  // The references outlive this object. Nothing is checked once `process` has died.
  ReplicaChecker(Context& context, const Process& process, GroupRecord& group, NodeId id, Events events);

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnStopped(const absl::Status& why) override;
  void OnDiverged(NodeId node, const absl::Status& why) override;

 private:
  GroupChecks& ChooseChecks(const State& state) override;
  std::string NameCommand(std::string_view command) const override;

  Context& context_;
  GroupRecord& group_;
  const Events events_;
  bool is_first_start_ = false;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_REPLICA_CHECKER_H_
