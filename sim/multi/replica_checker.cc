#include "sim/multi/replica_checker.h"

#include <utility>
#include <variant>

namespace lockstep::sim::multi {

ReplicaChecker::ReplicaChecker(Context& context, const Process& process, GroupRecord& group, NodeId id, Events events)
    : StepChecker(context.world, process, group, id, context.checks_steps, nullptr),
      context_(context),
      group_(group),
      events_(std::move(events)) {
  if (!is_checking()) return;
  ReplicaRecord& record = group.replicas[id];
  record.has_started = true;
  if (record.is_removed) context.Fail("RemovedStaysRemoved", group, id, "the replica runs again after its removal");
}

void ReplicaChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  if (is_checking()) events_.started(state);
  if (is_checking() && !group_.first_last_index.has_value()) {
    group_.first_snapshot_index = state.snapshot.last_included.index;
    group_.first_last_index = state.log.last_index();
  }
  StepChecker::OnStarted(durable, state, effects);
}

void ReplicaChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  StepChecker::OnStep(input, state, effects);
  if (is_checking()) events_.stepped(input, effects);
}

void ReplicaChecker::OnStopped(const absl::Status& why) {
  if (!process_.is_dead()) events_.stopped(why);
}

void ReplicaChecker::OnDiverged(NodeId node, const absl::Status& why) {
  if (is_checking()) context_.Fail("StatesAgree", group_, node, why.ToString());
}

}  // namespace lockstep::sim::multi
