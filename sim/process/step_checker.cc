#include "sim/process/step_checker.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "core/fingerprint.h"
#include "sim/portable_watch.h"
#include "sim/request_note.h"

namespace lockstep::sim {

void GroupChecks::Report(World& world) const {
  const std::optional<spec::Violation>& violation = monitor.violation();
  if (violation.has_value()) Fail(world, Name(violation->property), violation->node, violation->evidence);
}

void GroupChecks::Fail(World& world, std::string property, NodeId node, const std::string& evidence) const {
  world.Fail(std::move(property), node, absl::StrCat("group ", id, ": ", evidence));
}

StepChecker::~StepChecker() {
  if (checks_ == nullptr) return;
  if (process_.assumes_raft()) checks_->monitor.Crashed(world_.step, id_);
  if (world_.observer != nullptr && !world_.over) world_.observer->OnCrash({world_.now, id_, checks_->id});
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
  checks_->Report(world_);
  if (mismatch.has_value() && world_.checks.refinement) {
    checks_->Fail(world_, "Refinement", id_, spec::ToString(*mismatch));
  }
}

void StepChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  if (is_checking()) {
    checks_ = &ChooseChecks(state);
    if (!world_.checks.properties) checks_->monitor.Mute();
    if (world_.observer != nullptr) {
      world_.observer->OnStart({world_.now, id_, durable, state, effects, checks_->id, process_.server()});
    }
    process_.Announce(Moment::kStarted);
  }
  if (is_checking() && process_.assumes_raft()) {
    const spec::DiskView disk{durable.term, durable.voted_for, durable.snapshot, durable.log};
    checks_->monitor.Started(world_.step, disk, state, effects);
    Report(checks_->refinement.Started(state));
    if (checks_->portable == nullptr) {
      checks_->portable =
          std::make_shared<PortableWatch>(world_, checks_->monitor, absl::StrCat("group ", checks_->id, ": "));
    }
    checks_->portable->Check(state, /*starts=*/true);
  }
  ForwardingObserver::OnStarted(durable, state, effects);
}

void StepChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  if (is_checking()) {
    const size_t action = ActionOf(input.event);
    ++world_.step;
    ++world_.counters.actions[action];
    world_.digest.Add(static_cast<uint64_t>(world_.now) << 16 | action << 8 | id_.number);
    world_.digest.Add(state.current_term << 32 | state.log.last_index());
    Check(input, state, effects);
    for (const Effect& effect : effects) {
      if (const std::optional<Moment> moment = MomentOf(effect)) process_.Announce(*moment);
    }
  }
  ForwardingObserver::OnStep(input, state, effects);
}

void StepChecker::Check(const Input& input, const State& state, const EffectSink& effects) {
  if (const auto* receive = std::get_if<input::Receive>(&input.event)) {
    const Message& message = receive->message;
    const auto sent = checks_->sent.find(FingerprintOf(message).high);
    if (message.dest != id_ || sent == checks_->sent.end()) {
      return checks_->Fail(world_, "GroupIsolation", id_,
                           "no member of that group has sent it this message: " + ToString(message));
    }
    if (world_.observer != nullptr) {
      world_.observer->OnMessage({world_.now, MessageFate::kDelivered, sent->second, message, checks_->id});
    }
  }
  if (world_.observer != nullptr) {
    world_.observer->OnStep({world_.step, world_.now, id_, input, effects, effects.size(), state, checks_->id});
  }
  if (!process_.assumes_raft()) return;
  // The monitor must not wait for a lease read to be served. The clients' history checks the results of reads instead.
  if (const auto* read = std::get_if<input::Read>(&input.event)) {
    checks_->monitor.ReadDropped(world_.step, id_, read->request_id);
  }
  checks_->monitor.Stepped(world_.step, input, state, effects);
  Report(checks_->refinement.Stepped(input, effects, state));
  checks_->portable->Check(state, /*starts=*/false);
}

void StepChecker::NoteOwnEntries(const runtime::Envelope& envelope) {
  const auto* const append = std::get_if<AppendEntries>(&envelope.message.body);
  if (append == nullptr) return;
  Index index = append->previous.index;
  auto payload = envelope.payloads.begin();
  for (const EntryMeta& entry : append->entries) {
    ++index;
    if (entry.kind != EntryKind::kCommand || payload == envelope.payloads.end()) continue;
    const std::string_view command = payload++->bytes.view();
    if (entry.term != envelope.message.term || (entry.term == noted_.term && index <= noted_.index)) continue;
    noted_ = {index, entry.term};
    if (const std::string name = NameCommand(command); !name.empty()) NoteEntry(world_, id_, checks_->id, noted_, name);
  }
}

void StepChecker::Send(runtime::Envelope envelope) {
  if (is_checking()) {
    if (process_.assumes_raft()) checks_->monitor.Sent(world_.step, envelope.message);
    checks_->Report(world_);
    checks_->sent[FingerprintOf(envelope.message).high] = ++checks_->messages;
    if (world_.observer != nullptr) {
      world_.observer->OnMessage({world_.now, MessageFate::kSent, checks_->messages, envelope.message, checks_->id});
      NoteOwnEntries(envelope);
    }
  }
  sender_->Send(std::move(envelope));
}

}  // namespace lockstep::sim
