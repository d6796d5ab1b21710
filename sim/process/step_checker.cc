#include "sim/process/step_checker.h"

#include <utility>
#include <variant>

#include "core/fingerprint.h"

namespace lockstep::sim {

void GroupChecks::Report(World& world) const {
  const std::optional<spec::Violation>& violation = monitor.violation();
  if (violation.has_value()) world.Fail(Name(violation->property), violation->node, name + ": " + violation->evidence);
}

StepChecker::StepChecker(World& world, const SimulatedProcess& process, GroupChecks& group, NodeId id,
                         const bool& is_enabled, runtime::NodeObserver* next)
    : ForwardingObserver(next), world_(world), process_(process), id_(id), checks_(group), is_enabled_(is_enabled) {
  if (!world.checks.properties) group.monitor.Mute();
}

StepChecker::~StepChecker() {
  if (has_started_) checks_.monitor.Crashed(world_.step, id_);
}

runtime::GroupHooks StepChecker::MakeHooks() {
  runtime::GroupHooks hooks;
  hooks.wrap_sender = [this](runtime::MessageSender& sender) -> runtime::MessageSender& {
    sender_ = &sender;
    return *this;
  };
  return hooks;
}

void StepChecker::Report(const std::optional<spec::Mismatch>& mismatch) {
  checks_.Report(world_);
  if (mismatch.has_value() && world_.checks.refinement) {
    world_.Fail("Refinement", id_, checks_.name + ": " + spec::ToString(*mismatch));
  }
}

void StepChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  if (is_checking()) {
    has_started_ = true;
    const spec::DiskView disk{durable.term, durable.voted_for, durable.snapshot, durable.log};
    checks_.monitor.Started(world_.step, disk, state, effects);
    Report(checks_.refinement.Started(state));
  }
  ForwardingObserver::OnStarted(durable, state, effects);
}

void StepChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  if (!process_.is_dead() && !world_.over) {
    const size_t action = ActionOf(input.event);
    ++world_.step;
    ++world_.counters.actions[action];
    world_.digest.Add(static_cast<uint64_t>(world_.now) << 16 | action << 8 | id_.number);
    world_.digest.Add(state.current_term << 32 | state.log.last_index());
  }
  if (is_checking()) Check(input, state, effects);
  ForwardingObserver::OnStep(input, state, effects);
}

void StepChecker::Check(const Input& input, const State& state, const EffectSink& effects) {
  if (const auto* receive = std::get_if<input::Receive>(&input.event)) {
    const Message& message = receive->message;
    if (message.dest != id_ || !checks_.sent.contains(FingerprintOf(message).high)) {
      return world_.Fail("GroupIsolation", id_,
                         checks_.name + ": no intact member has sent it this message: " + ToString(message));
    }
  }
  // The monitor must not wait for a lease read to be served. The clients' history checks the results of reads instead.
  if (const auto* read = std::get_if<input::Read>(&input.event)) {
    checks_.monitor.ReadDropped(world_.step, id_, read->request_id);
  }
  checks_.monitor.Stepped(world_.step, input, state, effects);
  Report(checks_.refinement.Stepped(input, effects, state));
}

void StepChecker::Send(runtime::Envelope envelope) {
  if (is_checking()) {
    checks_.monitor.Sent(world_.step, envelope.message);
    checks_.Report(world_);
    checks_.sent.insert(FingerprintOf(envelope.message).high);
  }
  sender_->Send(std::move(envelope));
}

}  // namespace lockstep::sim
