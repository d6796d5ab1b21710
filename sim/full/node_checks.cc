// What a node's driver tells and asks, checked on the spot.
#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "core/start.h"
#include "sim/full/node.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {

// ---- Starts --------------------------------------------------------------------------------------------

// The log goes on in the segments that it has found, and the last process may have died before it synced a name.
void StackNode::CheckNamesDurable() {
  if (!world_.checks.properties || !begun_ || !intact_) return;
  for (const std::string& path : disk_.SyncedFilesWithUnsyncedNames()) {
    if (!path.starts_with("log/log-")) continue;
    return world_.Fail("NamesDurable", id_, "started with " + path + ", whose name a power loss may undo");
  }
}

// Only a durable state machine may read its own files on the event loop.
void StackNode::CheckLoopMayWait(const std::string& path) {
  if (!world_.checks.properties || !in_task_ || !is_serving_task_ || muted()) return;
  // A node that has diverged records that and stops, so it has no heartbeat left to send.
  if (path.starts_with("diverged")) is_serving_task_ = false;
  if (!is_serving_task_) return;
  if (durable_ != nullptr && !path.starts_with("log") && !path.starts_with("snapshots")) return;
  world_.Fail("LoopNeverWaitsProp", id_,
              "the event loop waits for " + path + ", so a hung disk would stop its heartbeats");
}

void StackNode::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  formed_ = true;
  if (muted()) return;
  begun_ = true;
  checks_.removals.OnState(state);
  if (durable_ != nullptr) crash_points_.emplace(application_, disk_, world_.step);
  if (stalls_machines()) stall_check_.emplace(world_, group_->options().driver, state);
  ++world_.counters.transitions[static_cast<size_t>(Transition::kRestarted)];
  counted_role_ = state.role;
  counted_configuration_ = state.log.configuration();
  world_.digest.Add(uint64_t{0xb0} << 56 | uint64_t{number_} << 48 | state.current_term);
  if (world_.observer != nullptr) world_.observer->OnStart({world_.now, id_, durable, state, effects});
  const spec::DiskView view{durable.term, durable.voted_for, durable.snapshot, durable.log};
  NoteTimers(effects);
  refusals_at_contact_ = host_->refusals();
  if (!world_.Check(world_.monitor.Started(world_.step, view, state, effects))) return;
  world_.Refined(id_, world_.refinement.Started(state));
  world_.CheckPortably(state, /*starts=*/true);
  CheckRestart(durable, state);
  std::string problem = audit_.Begin();
  if (!intact_) {
    problem.clear();  // Of a damaged file that has been removed, the loss of power would give back the damage.
  } else if (problem.empty() && state.snapshot.last_included.index > 0) {
    // What a node has found it builds on: no loss of power may take that away again.
    problem = CheckSnapshot(state.snapshot, /*begins=*/true);
  }
  if (!problem.empty()) {
    world_.monitor.Fail(spec::Property::kDiskMatchesState, id_, world_.step, std::move(problem));
  }
  SetMemberAddresses(state.configuration());
}

// An operator who reads that this node is refused gives it a new disk and a new name.
void StackNode::OnFounding(const absl::Status& news) {
  refused_ = absl::IsFailedPrecondition(news) && !intact_ && !formed_;
}

// A state on disk is its own snapshot; one that was restored is there beside the image. A node that begins with an
// image may not have restored it yet: until it has, the next start does the same.
std::string StackNode::CheckSnapshot(const Snapshot& snapshot, bool begins) {
  std::string problem;
  const bool is_restored = !begins || snapshot.bytes == 0;
  if (durable_ != nullptr && is_restored) {
    problem = CheckStoredState(application_, disk_, snapshot.last_included);
    if (problem.empty() && intact_) problem = crash_points_->OnDurable(snapshot.last_included);
  }
  const bool is_state = snapshot.bytes == 0 || snapshots_->IsOffered(snapshot.last_included);
  if (!problem.empty() || (durable_ != nullptr && is_state)) return problem;
  return CheckDurableSnapshot(disk_, identity_, snapshot.last_included);
}

// Of the log a start needs no more than what is behind the snapshot: without the rest it would begin the same.
void StackNode::CheckRestart(const DurableState& durable, const State& state) {
  const LogPosition snapshot = durable.snapshot.last_included;
  if (!durable.log.Matches(snapshot) || snapshot.index == durable.log.base_index()) return;
  DurableState least = durable;
  least.log.CompactTo(snapshot.index);
  EffectSink ignored;
  const auto again = lockstep::Start(id_, state.options, state.start, least, ignored);
  State expected = state;
  expected.log.CompactTo(snapshot.index);
  if (again.ok() && *again == expected) return;
  world_.Fail("RestartFromSnapshotProp", id_,
              "a start from the snapshot at " + std::to_string(snapshot.index) +
                  " and the log behind it differs from one with the whole log");
}

// ---- Steps ---------------------------------------------------------------------------------------------

void StackNode::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  if (muted()) return;
  const bool was_paused = std::exchange(stands_still_, false);
  if (was_paused) CheckActsAlone();
  if (state.role == Role::kLeader) CheckNoLeaseIsOpen(state);
  has_known_leader_ = has_known_leader_ || state.leader != kNoNode;
  ++world_.step;
  ++world_.events;
  // A read whose lease ran out is asked again under the same number.
  if (const auto* read = std::get_if<input::Read>(&input.event)) {
    world_.monitor.ReadDropped(world_.step, id_, read->request_id);
  }
  const auto* receive = std::get_if<input::Receive>(&input.event);
  if (receive != nullptr && !wires_.WasSent(receive->message)) {
    return world_.Fail("DeliveredWasSentProp", id_,
                       "a message of " + ToString(receive->message.source) + " that it did not send so");
  }
  CheckTimers(input, state);
  NoteTimers(effects);
  faults_.SetVoteWithEntries(state.storage.pending_vote_write != 0 && !state.storage.pending_log_writes.empty());
  world_.monitor.Stepped(world_.step, input, state, effects);
  world_.Refined(id_, world_.refinement.Stepped(input, effects, state));
  world_.CheckPortably(state, /*starts=*/false);
  checks_.removals.OnState(state);
  operator_->OnStep(input, state);
  resend_check_.OnStep(world_, input, state, effects);
  if (stall_check_.has_value()) {
    const bool is_held = is_machine_held_ && machine_stall_.active();
    stall_check_->OnStep(input, state, {is_held, stall_.active(), was_paused});
  }
  Book(input, state, effects);
  if (world_.observer != nullptr) {
    world_.observer->OnStep({world_.step, world_.now, id_, input, effects, effects.size(), state});
  }
  if (!world_.failed()) CheckDisk(input, state, effects);
}

// Who sets a timer anew has heard a leader, or promised a vote: nothing that it was set to before may end that sooner.
// Only a node without lease reads may ask for pre-votes earlier, if since the last heartbeat a port has refused it, or
// its leader has taken part in the next election. A node that has just started, and can have promised no lease, waits
// for `first_election_micros`.
void StackNode::CheckTimers(const Input& input, const State& state) {
  const bool may_hurry = world_.scenario.options.lease_micros == 0 && state.options.pre_vote &&
                         (host_->refusals() != refusals_at_contact_ || has_leader_resigned_);
  const Term term_before = state.current_term - (state.role == Role::kCandidate ? 1 : 0);
  const int64_t first_micros = group_->options().driver.first_election_micros;
  const bool is_first =
      first_micros != 0 && !has_known_leader_ && (state.options.lease_micros == 0 || term_before == 0);
  const auto check = [&](effect::Timer timer) {
    const int64_t waited = world_.now - timers_set_at_[static_cast<size_t>(timer)];
    if (waited >= clock_.TrueDuration(is_first ? first_micros : world_.scenario.election_timeout_micros)) return;
    world_.Fail("TimersNotEarlyProp", id_,
                std::string("timer ") + lockstep::ToString(timer) + " ends " + std::to_string(waited) +
                    " us after it was last set, before an election timeout");
  };
  if (std::holds_alternative<input::ElectionTimeout>(input.event) && !may_hurry && !has_resigned_)
    check(effect::Timer::kElection);
  if (std::holds_alternative<input::QuorumCheckTimeout>(input.event)) check(effect::Timer::kQuorumCheck);
  // A leader has promised nothing, so it may hurry even with lease reads.
  has_resigned_ = state.leader == kNoNode && state.options.pre_vote &&
                  (has_resigned_ || std::holds_alternative<input::QuorumCheckTimeout>(input.event));
  const auto* const receive = std::get_if<input::Receive>(&input.event);
  if (receive != nullptr && std::holds_alternative<Heartbeat>(receive->message.body) &&
      receive->message.term == state.current_term) {
    refusals_at_contact_ = host_->refusals();
    has_leader_resigned_ = false;
  }
  if (receive == nullptr || receive->message.source != state.leader) return;
  const auto* const request = std::get_if<RequestVote>(&receive->message.body);
  const auto* const reply = std::get_if<RequestVoteReply>(&receive->message.body);
  has_leader_resigned_ |= (request != nullptr && request->election_term > state.current_term) ||
                          (reply != nullptr && reply->granted && reply->election_term > state.current_term);
}

void StackNode::NoteTimers(const EffectSink& effects) {
  for (const Effect& effect : effects) {
    const auto* timer = std::get_if<effect::SetTimer>(&effect);
    if (timer != nullptr) timers_set_at_[static_cast<size_t>(timer->timer)] = world_.now;
  }
}

void StackNode::CheckDisk(const Input& input, const State& state, const EffectSink& effects) {
  for (const Effect& effect : effects) {
    if (const auto* vote = std::get_if<effect::SaveVote>(&effect)) audit_.Ask(*vote);
  }
  std::string problem;
  if (std::holds_alternative<input::WriteDone>(input.event)) {
    problem = audit_.Check(state);
  } else if (const auto* taken = std::get_if<input::SnapshotTaken>(&input.event)) {
    if (taken->ok) problem = CheckSnapshot(state.snapshot);
  } else if (const auto* installed = std::get_if<input::SnapshotInstalled>(&input.event)) {
    if (installed->ok) problem = CheckSnapshot(state.snapshot);
  }
  if (problem.empty() || !intact_) return;
  world_.monitor.Fail(spec::Property::kDiskMatchesState, id_, world_.step, std::move(problem));
}

void StackNode::Book(const Input& input, const State& state, const EffectSink& effects) {
  Counters& counters = world_.counters;
  const size_t action = ActionOf(input.event);
  ++counters.actions[action];
  for (const Effect& effect : effects) ++counters.effects[effect.index()];
  CountTransitions(input, effects);
  MaybeTakeSnapshot(effects);
  const LogPosition last = state.last_log();
  Fingerprinter& digest = world_.digest;
  digest.Add(uint64_t{number_} << 56 | uint64_t{action} << 48 | static_cast<uint64_t>(world_.now));
  digest.Add(uint64_t{effects.size()} << 56 | static_cast<uint64_t>(state.role) << 48 | state.current_term << 24 |
             last.term);
  digest.Add(state.commit_index << 40 ^ last.index << 20 ^ state.storage.durable_index);
}

// A snapshot of its own, while it is sent another one.
void StackNode::MaybeTakeSnapshot(const EffectSink& effects) {
  for (const Effect& effect : effects) {
    const bool receives = std::holds_alternative<effect::StoreSnapshotChunk>(effect) ||
                          std::holds_alternative<effect::InstallSnapshot>(effect);
    const bool takes = world_.MayStrike(Fault::kSnapshot);
    if (!receives || !takes || world_.choices.Below(2) != 0) continue;
    const int64_t delay = world_.choices.Between(0, 2 * world_.scenario.disk_delay_max_micros);
    lanes_[static_cast<size_t>(Lane::kTimers)].RunAfter(delay, [this] {
      world_.Inject(Fault::kSnapshot, FaultPhase::kOnce, id_, kNoNode, static_cast<int64_t>(state().applied_index));
      group_->TakeSnapshot();
    });
  }
}

void StackNode::CountTransitions(const Input& input, const EffectSink& effects) {
  const auto count = [this](Transition transition) { ++world_.counters.transitions[static_cast<size_t>(transition)]; };
  if (const auto* taken = std::get_if<input::SnapshotTaken>(&input.event); taken != nullptr && taken->ok) {
    count(Transition::kSnapshotTaken);
  }
  const auto* installed = std::get_if<input::SnapshotInstalled>(&input.event);
  if (installed != nullptr && installed->ok) count(Transition::kSnapshotInstalled);
  for (const Effect& effect : effects) {
    if (std::holds_alternative<effect::TruncateLog>(effect)) count(Transition::kLogTruncated);
    if (std::holds_alternative<effect::CompactLog>(effect)) count(Transition::kLogCompacted);
    if (const auto* role = std::get_if<effect::RoleChanged>(&effect)) {
      if (const auto transition = RoleTransition(counted_role_, role->role)) count(*transition);
      if (role->role == Role::kLeader && counted_role_ != Role::kLeader) world_.new_leader = {number_, role->term};
      counted_role_ = role->role;
    }
    if (const auto* changed = std::get_if<effect::ConfigurationChanged>(&effect)) {
      if (const auto transition = ConfigurationTransition(counted_configuration_, changed->configuration)) {
        count(*transition);
      }
      counted_configuration_ = changed->configuration;
    }
    if (const auto* halt = std::get_if<effect::Halt>(&effect)) {
      world_.Fail("HaltOnlyOnLossProp", id_,
                  std::string("halted: ") + lockstep::ToString(halt->reason) + ", shown by " + ToString(halt->peer));
    }
  }
}

// ---- Roles, members, states ----------------------------------------------------------------------------

void StackNode::OnRoleChanged(const effect::RoleChanged&) { replica_->OnRoleChanged(); }

void StackNode::OnConfigurationChanged(const ConfigurationEntry& configuration) {
  SetMemberAddresses(configuration.configuration);
}

// A program that changes the configuration itself also sets the addresses itself. AddMember replicates them.
void StackNode::SetMemberAddresses(const Configuration& configuration) {
  if (world_.scenario.by_members) return;
  for (NodeId member : configuration.Members()) {
    if (member != id_) group_->SetAddress(member, StackWires::Address(member.number));
  }
}

void StackNode::OnRemoved(const absl::Status&) {
  if (!muted()) checks_.removals.OnRemoved(id_);
}

void StackNode::OnLeading(Term term) {
  if (muted()) return;
  world_.acting[number_] = {term, &stands_still_};
  CheckActsAlone();
}

void StackNode::OnSteppingDown(Term) { world_.acting.erase(number_); }

// Who acts as the leader does so alone, but for those that stand still: these hear of their end before they go on.
void StackNode::CheckActsAlone() {
  if (!world_.acting.contains(number_)) return;
  for (const auto& [other, acting] : world_.acting) {
    if (other == number_ || *acting.stands_still) continue;
    world_.Fail("OneActsAsLeaderProp", id_,
                "acts as the leader of term " + std::to_string(world_.acting[number_].term) + " while " +
                    std::to_string(other) + " does so of term " + std::to_string(acting.term));
  }
}

// Nobody is elected while the leader of an earlier term runs between OnLeading and OnSteppingDown.
void StackNode::CheckNoLeaseIsOpen(const State& leader) {
  for (const auto& [other, acting] : world_.acting) {
    if (acting.term >= leader.current_term || *acting.stands_still) continue;
    world_.Fail("NoElectionWithinLeaseProp", id_,
                "leads term " + std::to_string(leader.current_term) + " while " + std::to_string(other) +
                    " acts as the leader of term " + std::to_string(acting.term));
  }
}

void StackNode::OnStopped(const absl::Status& why) {
  if (muted()) return;
  if (!begun_) {
    begun_late_ = why;
    return;
  }
  stopped_ = true;
  if (!open_.empty())
    return world_.Fail("StopEndsRequestsProp", id_, "has stopped, and leaves requests without an outcome");
  if (IsExpectedStop(why) || faults_.has_had_io_error() || !intact_) return;
  world_.Fail("StopsOnlyOnDamage", id_, std::string(why.message()));
}

// The state machine has the state as of `index`: what it has there on every node, whether it got there by commands or
// by a snapshot.
void StackNode::CheckState(Index index, const char* how) {
  if (muted()) return;
  // Reading a state on disk may end the process.
  const uint64_t hash = replica_->Hash();
  if (muted() || application_.Agrees(index, hash)) return;
  world_.Fail("StatesAgreeProp", id_,
              "has a different state at " + std::to_string(index) + how + " than another node had there" +
                  application_.DescribeDisagreement(index, hash));
}

void StackNode::CheckStateAfterBatch(Index index) {
  if (application_.ComparesStateAt(index)) CheckState(index);
}

}  // namespace lockstep::sim
