#include "sim/multi/replica_checker.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "core/fingerprint.h"

namespace lockstep::sim::multi {

void ReportMonitor(Context& context, const GroupRecord& group) {
  const std::optional<spec::Violation>& violation = group.monitor.violation();
  if (violation.has_value()) context.Fail(Name(violation->property), group, violation->node, violation->evidence);
}

ReplicaChecker::ReplicaChecker(Context& context, const Process& process, GroupRecord& group, NodeId id, Events events)
    : context_(context), world_(context.world), process_(process), group_(group), id_(id), events_(std::move(events)) {
  if (!is_checking()) return;
  ReplicaRecord& record = group.replicas[id];
  record.has_started = true;
  if (record.is_removed) context.Fail("RemovedStaysRemoved", group, id, "the replica runs again after its removal");
}

ReplicaChecker::~ReplicaChecker() { group_.monitor.Crashed(world_.step, id_); }

runtime::GroupHooks ReplicaChecker::MakeHooks() {
  runtime::GroupHooks hooks;
  hooks.wrap_sender = [this](runtime::MessageSender& sender) -> runtime::MessageSender& {
    sender_ = &sender;
    return *this;
  };
  return hooks;
}

void ReplicaChecker::Report(const std::optional<spec::Mismatch>& mismatch) {
  ReportMonitor(context_, group_);
  if (mismatch.has_value() && world_.checks.refinement) {
    context_.Fail("Refinement", group_, id_, spec::ToString(*mismatch));
  }
}

void ReplicaChecker::Log(const std::string& text) const {
  if (!process_.is_dead()) context_.Log(id_.number, absl::StrCat("group ", group_.id, ": ", ToString(id_), " ", text));
}

void ReplicaChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  Log(absl::StrCat("starts in term ", state.current_term, " with entries ", state.log.first_index(), "..",
                   state.log.last_index(), " and a snapshot up to ", state.snapshot.last_included.index));
  if (!is_checking()) return;
  group_.monitor.Started(world_.step, {durable.term, durable.voted_for, durable.snapshot, durable.log}, state, effects);
  Report(group_.refinement.Started(state));
}

void ReplicaChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  if (process_.is_dead() || world_.over) return;
  const size_t action = ActionOf(input.event);
  ++world_.step;
  ++world_.counters.actions[action];
  world_.digest.Add(static_cast<uint64_t>(world_.now) << 16 | action << 8 | id_.number);
  world_.digest.Add(group_.id ^ state.current_term << 40 ^ state.log.last_index() << 16);
  if (const auto* installed = std::get_if<input::SnapshotInstalled>(&input.event)) {
    Log(absl::StrCat(installed->ok ? "has installed" : "has failed to install", " the snapshot up to ",
                     installed->last_included.index));
  }
  for (const Effect& effect : effects) {
    const auto* chunk = std::get_if<effect::StoreSnapshotChunk>(&effect);
    if (chunk != nullptr)
      Log(absl::StrCat("stores the snapshot up to ", chunk->last_included.index, " at ", chunk->offset));
  }
  if (!is_checking()) return;
  if (const auto* receive = std::get_if<input::Receive>(&input.event)) {
    const Message& message = receive->message;
    if (message.dest != id_ || !group_.sent.contains(FingerprintOf(message).high)) {
      return context_.Fail("GroupIsolation", group_, id_,
                           "received a message that no replica of the group has sent to it: " + ToString(message));
    }
  }
  // Report every read to the Raft property monitor as dropped, so that the monitor does not wait for a lease read to
  // be served. The linearizability check of the clients' history verifies the results of reads instead.
  if (const auto* read = std::get_if<input::Read>(&input.event)) {
    group_.monitor.ReadDropped(world_.step, id_, read->request_id);
  }
  group_.monitor.Stepped(world_.step, input, state, effects);
  Report(group_.refinement.Stepped(input, effects, state));
  events_.stepped(input, effects);
}

void ReplicaChecker::Send(runtime::Envelope envelope) {
  if (is_checking()) {
    group_.monitor.Sent(world_.step, envelope.message);
    ReportMonitor(context_, group_);
    group_.sent.insert(FingerprintOf(envelope.message).high);
  }
  sender_->Send(std::move(envelope));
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
