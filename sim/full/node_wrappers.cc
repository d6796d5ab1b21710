#include "sim/full/node_wrappers.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "base/crc32c.h"
#include "runtime/machine/sessions.h"
#include "sim/full/goals.h"
#include "sim/request_note.h"

namespace lockstep::sim {
namespace {

bool EndsSession(std::string_view command) {
  return runtime::SessionOfCommand(command) != 0 && command.front() == runtime::EncodeEndSession(0, 1).front();
}

// Notes what a client has sent through the client port, if its bytes show that.
void NoteClientCommand(World& world, OperationCodec& codec, NodeId node, RequestId id, std::string_view command) {
  constexpr size_t kRecentCommands = 256;
  if (runtime::RegistersSession(command)) return NoteRequest(world, node, id, "a command that opens a session");
  if (EndsSession(command)) return NoteRequest(world, node, id, "a command that ends a session");
  if (runtime::SessionOfCommand(command) == 0) return;
  command.remove_prefix(std::min(command.size(), runtime::EncodeSessionCommand(0, 1, 1, 1, "").size()));
  const size_t count = world.commands.size();
  for (auto payload = static_cast<Payload>(count); payload > 0 && count - payload < kRecentCommands; --payload) {
    if (codec.EncodePlain(payload) != command) continue;
    return NoteRequest(world, node, id, world.commands[payload].client, world.commands[payload].sequence);
  }
}

}  // namespace

// ---- The state machine ---------------------------------------------------------------------------------

// Checks that the state machine is not called while a restore may be replacing its state. For a state machine with its
// own thread, it checks instead that every call is made on that thread.
void StackNode::Machine::CheckAlone(const char* call) {
  if (node_.muted()) return;
  if (takes_long()) {
    if (node_.files_->is_in_background() || node_.machine_thread_->is_in_background()) return;
    return node_.world_.Fail("MachineThreadProp", node_.id_,
                             std::string(call) + " on the node's thread, not on the machine's own");
  }
  if (!node_.snapshots_->restoring()) return;
  node_.world_.Fail("RestoredAloneProp", node_.id_, std::string(call) + " while the state machine is being restored");
}

bool StackNode::Machine::Throws() {
  if (node_.muted() || !node_.world_.Strikes(Fault::kMachineException)) return false;
  node_.world_.Inject(Fault::kMachineException, FaultPhase::kOnce, node_.id_);
  return true;
}

void StackNode::Machine::CheckLogTime(LogPosition last) {
  if (timed() != nullptr && !node_.muted()) node_.checks_.log_time.OnApplied(node_.id_, last, log_millis());
}

std::string StackNode::Machine::ProposedAt(int64_t millis, std::string_view command) const {
  node_.checks_.log_time.OnStamped(millis);
  if (node_.has_driver() && !node_.muted()) node_.checks_.versions.OnProposed(node_.state(), command);
  return inner_.timed()->ProposedAt(millis, command);
}

absl::StatusOr<std::string> StackNode::Machine::Lookup(std::string_view query) {
  CheckAlone("Lookup");
  node_.MayStandStill(32);
  if (Throws()) throw std::runtime_error("an injected exception");
  absl::StatusOr<std::string> reply = inner_.Lookup(query);
  node_.MayStandStill(32);
  node_.looked_up_at_ = node_.clock_.Read(node_.world_.now);
  return reply;
}

std::unique_ptr<runtime::SnapshotSource> StackNode::Machine::Freeze() {
  CheckAlone("Freeze");
  return node_.checks_.divergence.Wrap(node_.id_, inner_.Freeze(),
                                       [&node = node_] { return node.is_backing_up_ || node.snapshots_->taking(); });
}

absl::Status StackNode::Machine::Restore(runtime::SnapshotSource& source) {
  absl::Status status = inner_.Restore(source);
  node_.snapshots_->Restored();
  return status;
}

void StackNode::Machine::OnRestored() {
  inner_.OnRestored();
  const std::optional<Snapshot>& current = node_.snapshots_->current();
  if (!current.has_value()) return node_.world_.Fail("StatesAgreeProp", node_.id_, "was restored without a snapshot");
  CheckLogTime(current->last_included);
  node_.CheckState(current->last_included.index, ", restored from a snapshot,");
}

std::function<void()> StackNode::Machine::Prefetch(std::span<const runtime::Command> commands) {
  CheckAlone("Prefetch");
  std::function<void()> work = inner_.Prefetch(commands);
  // A durable state machine that loads its whole state at startup has nothing to prefetch. To exercise the node's
  // prefetching code anyway, this wrapper sometimes adds a dummy prefetch.
  const bool pretends = work == nullptr && durable() != nullptr && commands.front().index % 4 == 0;
  return pretends ? [] {} : std::move(work);
}

void StackNode::Machine::Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  for (size_t applied = 0; applied < commands.size();) applied += ApplySome(commands.subspan(applied), replies);
}

size_t StackNode::Machine::ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  CheckAlone("Apply");
  if (node_.thrown_at_ != 0 && !node_.muted()) {
    node_.world_.Fail("ExceptionStopsNodeProp", node_.id_, "applies commands after Apply has thrown");
  }
  if (!Throws()) return ApplyAndCheck(commands, replies);
  // The injected exception is thrown after a random prefix of the batch has been applied.
  const size_t wanted = node_.world_.choices.Below(commands.size());
  const size_t applied = wanted == 0 ? 0 : ApplyAndCheck(commands.first(wanted), replies);
  node_.thrown_at_ = commands[applied].index;
  throw std::runtime_error("an injected exception");
}

size_t StackNode::Machine::ApplyAndCheck(std::span<const runtime::Command> commands,
                                         std::vector<std::string>& replies) {
  World& world = node_.world_;
  node_.MayStandStill(8);
  const size_t first = replies.size();
  const size_t applied = inner_.ApplySome(commands, replies);
  if (node_.muted()) return applied;
  if (applied == commands.size() && applied != 0) {
    CheckLogTime({commands.back().index, commands.back().term});
    // The state after each batch is recorded, so that states on disk and in backups can be compared with it later.
    if (world.scenario.durable_every != 0 || world.scenario.fault_ppm[Fault::kBackup] != 0)
      node_.CheckStateAfterBatch(commands.back().index);
  }
  for (size_t i = 0; i < applied && !node_.muted(); ++i) {
    const runtime::Command& command = commands[i];
    const uint64_t payload = uint64_t{1} << 32 | Crc32c(command.bytes);
    const uint64_t operation = node_.replica_->Executed(command, replies[first + i]);
    if (operation != 0 && world.scenario.by_client) node_.checks_.outcomes.OnApplied(operation);
    if (world.scenario.fault_ppm[Fault::kClientRestart] != 0 && EndsSession(command.bytes)) {
      Reach(world, NodeGoal::kSessionClosed);
    }
    world.monitor.AppliedCommand(world.step, node_.id_, command.index, payload, operation);
  }
  if (world.now < node_.slow_apply_until_) {
    node_.busy_until_ =
        std::max(node_.busy_until_, world.now + world.choices.Between(0, world.scenario.election_timeout_micros));
  }
  node_.MayStandStill(8);
  return applied;
}

// ---- Checking the Raft messages that the node sends ----------------------------------------------------

void StackNode::Sender::Send(runtime::Envelope envelope) {
  World& world = node_.world_;
  node_.MayStandStill();
  if (node_.muted()) return;
  const Message& message = envelope.message;
  if (message.dest.number == 0 || message.dest.number > world.scenario.servers || message.dest == node_.id_) {
    return world.Fail("SendToPeer", node_.id_, "a message to " + ToString(message.dest));
  }
  if (!world.Check(world.monitor.Sent(world.step, message))) return;
  if (world.observer != nullptr) world.observer->OnMessage({world.now, MessageFate::kSent, 0, message});
  node_.former_promise_.OnSent(world, node_.clock_, node_.group_->options().driver.election_timeout_micros, message);
  node_.wires_.Note(message);
  inner_.Send(std::move(envelope));
}

// ---- Requests at the client port -----------------------------------------------------------------------

absl::StatusOr<RequestId> StackNode::ClientRequests::Propose(runtime::SharedBytes command, runtime::AnswerDone done) {
  OperationCodec* const codec = node_.world_.observer == nullptr ? nullptr : node_.application_.codec();
  const std::string observed(codec == nullptr ? std::string_view() : command.view());
  auto id = inner_.Propose(std::move(command), [&node = node_, done = std::move(done)](const runtime::Answer& answer) {
    if (!node.muted()) done(answer);
  });
  if (id.ok() && codec != nullptr) NoteClientCommand(node_.world_, *codec, node_.id_, *id, observed);
  return id;
}

absl::StatusOr<RequestId> StackNode::ClientRequests::Read(std::string query, runtime::ReadLevel level,
                                                          runtime::AnswerDone done) {
  return node_.Read(std::move(query), level, std::move(done));
}

absl::StatusOr<RequestId> StackNode::ClientRequests::ChangeConfiguration(const ConfigurationChange& change,
                                                                         runtime::AnswerDone done) {
  return inner_.ChangeConfiguration(change, std::move(done));
}

absl::StatusOr<RequestId> StackNode::ClientRequests::TransferLeadership(NodeId target, runtime::AnswerDone done) {
  return inner_.TransferLeadership(target, std::move(done));
}

}  // namespace lockstep::sim
