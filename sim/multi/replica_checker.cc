#include "sim/multi/replica_checker.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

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

void ReplicaChecker::Log(const std::string& text) const {
  if (!process_.is_dead()) context_.Log(id_.number, absl::StrCat("group ", group_.id, ": ", ToString(id_), " ", text));
}

void ReplicaChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  Log(absl::StrCat("starts in term ", state.current_term, " with entries ", state.log.first_index(), "..",
                   state.log.last_index(), " and a snapshot up to ", state.snapshot.last_included.index));
  if (is_checking() && !group_.first_last_index.has_value()) {
    group_.first_snapshot_index = state.snapshot.last_included.index;
    group_.first_last_index = state.log.last_index();
  }
  StepChecker::OnStarted(durable, state, effects);
}

void ReplicaChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  if (const auto* installed = std::get_if<input::SnapshotInstalled>(&input.event)) {
    Log(absl::StrCat(installed->ok ? "has installed" : "has failed to install", " the snapshot up to ",
                     installed->last_included.index));
  }
  for (const Effect& effect : effects) {
    const auto* chunk = std::get_if<effect::StoreSnapshotChunk>(&effect);
    if (chunk != nullptr)
      Log(absl::StrCat("stores the snapshot up to ", chunk->last_included.index, " at ", chunk->offset));
  }
  StepChecker::OnStep(input, state, effects);
  if (is_checking()) events_.stepped(input, effects);
}

void ReplicaChecker::OnRoleChanged(const effect::RoleChanged& changed) {
  if (changed.role == Role::kLeader) Log(absl::StrCat("leads term ", changed.term));
}

void ReplicaChecker::OnConfigurationChanged(const ConfigurationEntry& entry) {
  if (world_.observer != nullptr) Log(absl::StrCat("has ", ToString(entry.configuration), " at ", entry.index));
}

void ReplicaChecker::OnStopped(const absl::Status& why) {
  if (!process_.is_dead()) events_.stopped(why);
}

void ReplicaChecker::OnDiverged(NodeId node, const absl::Status& why) {
  if (is_checking()) context_.Fail("StatesAgree", group_, node, why.ToString());
}

}  // namespace lockstep::sim::multi
