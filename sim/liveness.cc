// The liveness phase of a run.
#include <algorithm>
#include <optional>
#include <string>

#include "core/message.h"
#include "sim/disk_stall.h"
#include "sim/excuses.h"
#include "sim/membership.h"
#include "sim/simulation.h"

namespace lockstep::sim {
namespace {

// Of a healthy cluster that nobody disturbs, within its calm.
constexpr Term kElectionsMax = 1;

// With PreVote, only the target of a handover becomes a candidate at once.
uint64_t HandoversBegun(const Counters& counters) {
  return counters.transitions[static_cast<size_t>(Transition::kFollowerToCandidate)];
}

uint64_t ElectionsBegun(const Counters& counters) {
  return HandoversBegun(counters) + counters.transitions[static_cast<size_t>(Transition::kPreCandidateToCandidate)];
}

// Makes the disk unable to write for the rest of the run. It is full in runs that have that fault, and else stalls.
void BreakDisk(const Scenario& scenario, Server& node) {
  if (scenario.fault_ppm[Fault::kDiskFull] != 0) {
    node.FillDisk(DiskStall::kForGood);
  } else {
    node.StallDisk(DiskStall::kForGood);
  }
}

// Returns the links between `node` and a random part of `healthy`.
LinkSet LinksToSome(const Server& node, ServerSet healthy, Choices& choices) {
  return LinkSet::Both(Only(node.id().number), static_cast<ServerSet>(choices.Below(healthy + 1)) & healthy);
}

// Returns true if `leader` and another of its voters are both outside `healthy`.
bool LeadsBrokenVoter(const Server* leader, ServerSet healthy) {
  if (leader == nullptr || Has(healthy, leader->id().number)) return false;
  const NodeSet& voters = leader->state().configuration().voters;
  return std::any_of(voters.begin(), voters.end(),
                     [&](NodeId id) { return id != leader->id() && !Has(healthy, id.number); });
}

// Returns how long the simulated disks take to feed the backlog of the slowest healthy server, and `more` entries, to a
// disk engine without a cache. It reads twice for each slice, so with tiny slices it is slower than the clients.
int64_t BacklogMicros(const Scenario& scenario, const Servers& servers, ServerSet healthy, const Server* leader,
                      Index more) {
  if (!scenario.disk_engine || leader == nullptr) return 0;
  Index applied = leader->state().commit_index;
  for (const Server& node : servers) {
    if (Has(healthy, node.id().number)) applied = std::min(applied, node.applied());
  }
  const auto slices =
      static_cast<int64_t>((leader->state().commit_index - applied + more) / scenario.apply_commands_max);
  return slices * (scenario.disk_delay_min_micros + scenario.disk_delay_max_micros);
}

}  // namespace

void Simulation::HealIfElectionIsBlocked() {
  if (phase_ != Phase::kSafety || election_was_blocked_ || !world_.checks.heals || world_.failed()) return;
  const ServerSet healthy = FindBlockedElection(servers_, world_.committed_configuration_index());
  election_was_blocked_ = healthy != 0;
  if (!election_was_blocked_ || world_.choices.Below(2) != 0) return;
  Heal(healthy);
  // Entries that are still on their way from the other servers would unblock the election.
  wires_.Cut(wires_.cut() | LinkSet::Both(healthy_, ~healthy_), 0, 0);
}

void Simulation::Heal(ServerSet healthy) {
  cluster_.EndFaults();
  if (world_.failed()) return;
  const Index committed = world_.committed_configuration_index();
  healthy_ = healthy;
  const Options& options = world_.scenario.options;
  if (!options.pre_vote || !options.check_quorum) healthy_ = WithoutOutsiders(servers_, healthy_, committed);
  Take(world_, Excuse::kOutsiderNotHealed, healthy_ != healthy);
  world_.faults_on = false;
  nemesis_.Stop();
  healed_at_ = world_.now;
  phase_ = Phase::kRecover;
  if (world_.observer != nullptr) world_.observer->OnHealed(world_.now);
  LinkSet broken;
  // Independent draws would rarely give a leader that reaches a quorum only with followers that cannot write.
  const Server* leader = Leader();
  const bool starves_leader =
      options.pre_vote && options.check_quorum && LeadsBrokenVoter(leader, healthy_) && world_.choices.Below(2) == 0;
  for (Server& node : servers_) {
    if (world_.failed()) return;
    node.Repair();
    if (Has(healthy_, node.id().number)) {
      if (!node.up()) node.Start();
      if (node.paused()) node.Resume();
    } else if (!starves_leader) {
      broken = broken | Break(node, healthy_);
    } else if (&node == leader) {
      broken = broken | LinksToSome(node, healthy_, world_.choices);
    } else {
      BreakDisk(world_.scenario, node);
    }
  }
  wires_.Cut(broken, 0, 0);
  clients_.WriteTo(healthy_);
  deadline_ = world_.now + world_.scenario.liveness_bound_micros;
  ScheduleProgressCheck();
}

LinkSet Simulation::Break(Server& node, ServerSet healthy) {
  const ServerSet one = Only(node.id().number);
  // Who can be heard but hears nobody may unseat leaders for ever, unless the options that forbid it are on.
  const Options& options = world_.scenario.options;
  const uint64_t ways = options.pre_vote && options.check_quorum ? 7 : 5;
  switch (world_.choices.Below(ways)) {
    case 0:
      if (node.up()) node.Crash();
      return {};
    case 1:
      if (node.running()) node.Pause();
      return {};
    case 2:
      return LinkSet::Both(one, healthy);
    case 3:
      return LinkSet::Between(one, healthy);
    case 4:
      // Who has been asked to write and cannot must neither lead nor keep the others from it.
      BreakDisk(world_.scenario, node);
      return {};
    case 5:
      return LinkSet::Between(healthy, one);
    default:
      return LinksToSome(node, healthy, world_.choices);
  }
}

void Simulation::ScheduleProgressCheck() {
  QueuedEvent event;
  event.kind = EventKind::kCheckProgress;
  world_.After(world_.scenario.election_timeout_micros, event);
}

void Simulation::UpgradeOutdatedServers() {
  for (Server& node : servers_) {
    if (world_.failed() || !Has(healthy_, node.id().number) || !node.up() || !node.is_outdated()) continue;
    Take(world_, Excuse::kOutdatedRelease);
    world_.Inject(Fault::kVersionChange, FaultPhase::kOnce, node.id());
    node.Crash();
    node.Start();
  }
}

// A leader waits for a peer that installs a snapshot for a number of quorum checks (core/stalled_peers.h). Their
// interval follows its last commit, which a fault may have slowed. The election that follows gets half of the bound.
void Simulation::AllowForInstallation() {
  const Server* const leader = Leader();
  if (leader == nullptr || Has(healthy_, leader->id().number)) return;
  const uint64_t checks_max = uint64_t{10} * world_.scenario.options.stalled_checks_max;
  for (const Peer& peer : leader->state().leading.peers) {
    const uint64_t checks = peer.progress.stalled_checks;
    const OutgoingSnapshot& outgoing = peer.progress.snapshot;
    const bool installs = peer.progress.mode == ProgressMode::kSnapshot &&
                          outgoing.snapshot.bytes - outgoing.offset <= leader->state().options.snapshot_chunk_bytes;
    if (!installs || checks <= installation_checks_ || checks > checks_max) continue;
    installation_checks_ = checks;
    Take(world_, Excuse::kInstallation);
    deadline_ = std::max(deadline_, world_.now + world_.scenario.liveness_bound_micros / 2);
  }
}

void Simulation::CheckProgress() {
  UpgradeOutdatedServers();
  if (world_.failed()) return;
  if (phase_ == Phase::kRecover) AllowForInstallation();
  const std::optional<int64_t> recovered_at = clients_.first_write_at();
  if (phase_ == Phase::kRecover && recovered_at.has_value() && *recovered_at <= deadline_) {
    phase_ = Phase::kCatchUp;
    // A server reports its progress only at the end of a batch.
    deadline_ = world_.now + world_.scenario.liveness_bound_micros +
                BacklogMicros(world_.scenario, servers_, healthy_, Leader(), world_.scenario.options.apply_entries_max);
  }
  if (phase_ == Phase::kCatchUp && FindLaggard() == nullptr) {
    phase_ = Phase::kSettle;
    clients_.Stop();
    deadline_ = world_.now + world_.scenario.liveness_bound_micros +
                BacklogMicros(world_.scenario, servers_, healthy_, Leader(), 0);
  }
  std::string missing = Missing();
  if (missing.empty()) {
    if (phase_ == Phase::kSettle && world_.scenario.calm_timeouts != 0) {
      BeginCalm();
    } else if (phase_ == Phase::kCalm) {
      if (world_.now < deadline_) return ScheduleProgressCheck();
      const Server* const leader = Leader();
      const bool compares = world_.scenario.steady_load && world_.scenario.clients != 0;
      if (compares && leader != nullptr && Has(healthy_, leader->id().number)) load_.MeasureAfter();
      BeginHandOver();
    } else {
      phase_ = Phase::kOver;
    }
    if (phase_ != Phase::kOver) ScheduleProgressCheck();
    return;
  }
  if (phase_ != Phase::kCalm && world_.now < deadline_) return ScheduleProgressCheck();
  phase_ = Phase::kOver;
  if (HasLostQuorum()) {
    missing = lost_voters_.FindWrongChange();
    if (Take(world_, Excuse::kNoQuorumLeft, missing.empty())) return;
  }
  if (!world_.checks.liveness) return;
  std::string healthy;
  for (const Server& node : servers_) {
    if (Has(healthy_, node.id().number)) healthy += " " + ToString(node.id());
  }
  world_.monitor.Fail(spec::Property::kLiveness, kNoNode, world_.step,
                      std::to_string((world_.now - healed_at_) / 1000) + " ms after nodes" + healthy +
                          " were healed for good: " + missing);
}

std::string Simulation::Missing() {
  switch (phase_) {
    case Phase::kRecover:
      return "no write invoked since has been answered in time";
    case Phase::kCatchUp:
      return "node " + ToString(FindLaggard()->id()) + " does not catch up while clients write";
    case Phase::kCalm:
      return Unrest();
    case Phase::kHandOver:
      return NotHandedOver();
    default:
      return Unsettled();
  }
}

// ---- What a healthy cluster does not do by itself, and what it does when asked.

// A change of the members can be accepted before the loss of a disk shows, and then leave no majority.
bool Simulation::HasLostQuorum() const {
  const bool changes_freely = world_.scenario.by_members || servers_.plans() != nullptr;
  return changes_freely && !HasQuorumInLogs(servers_, healthy_, world_.committed_configuration_index());
}

void Simulation::BeginCalm() {
  phase_ = Phase::kCalm;
  calm_term_ = Leader()->state().current_term;
  for (const Server& node : servers_) calm_highest_term_ = std::max(calm_highest_term_, node.state().current_term);
  calm_elections_ = ElectionsBegun(world_.counters);
  calm_handovers_ = HandoversBegun(world_.counters);
  deadline_ = world_.now + world_.scenario.calm_timeouts * world_.scenario.pace_micros();
}

// Nothing has happened to anybody since all was settled.
std::string Simulation::Unrest() const {
  const Server* leader = Leader();
  const Term term = leader == nullptr ? 0 : leader->state().current_term;
  // Without these, one that has been left out may rightly unseat every leader.
  const Options& options = world_.scenario.options;
  if (term <= calm_term_ || Take(world_, Excuse::kElectionsWithoutPreVote, !options.pre_vote || !options.check_quorum))
    return "";
  // The term of an election from before the calm may arrive within it, in a message that a fault has delayed. So
  // may the TimeoutNow of an abandoned handover, whose target then unseats the leader and lacks the entries to win.
  const Term elections_max = kElectionsMax + (HandoversBegun(world_.counters) == calm_handovers_ + 1 ? 1 : 0);
  const bool is_old_news =
      term <= calm_highest_term_ + elections_max && ElectionsBegun(world_.counters) <= calm_elections_ + elections_max;
  if (Take(world_, Excuse::kDelayedElection, term <= calm_term_ + kElectionsMax || is_old_news)) return "";
  return std::to_string(term - calm_term_) + " elections without a reason, up to term " + std::to_string(term);
}

void Simulation::BeginHandOver() {
  const Server* leader = Leader();
  phase_ = Phase::kOver;
  if (Take(world_, Excuse::kNoHandover, leader == nullptr || !Has(healthy_, leader->id().number))) return;
  for (const Server& node : servers_) {
    const bool votes = leader->state().configuration().IsVoter(node.id());
    if (&node == leader || !Has(healthy_, node.id().number) || !votes) continue;
    // A target that reaches a quorum only through slow hardware rightly loses to a server with a fast quorum.
    bool has_all_links = true;
    for (const Server& other : servers_) {
      const uint32_t a = node.id().number;
      const uint32_t b = other.id().number;
      has_all_links = has_all_links && !wires_.cut().contains(a, b) && !wires_.cut().contains(b, a);
    }
    if (Take(world_, Excuse::kNoHandover, world_.scenario.round_micros() != 0 && !has_all_links)) continue;
    target_ = node.id().number;
    phase_ = Phase::kHandOver;
    deadline_ = world_.now + world_.scenario.liveness_bound_micros;
    return;
  }
}

// An operator asks until it is so.
std::string Simulation::NotHandedOver() {
  const Server* leader = Leader();
  const NodeId target = servers_[target_ - 1].id();
  if (leader != nullptr && leader->id() == target) return "";
  // A leader that has lost its lease hands over by itself, perhaps to a server that is cut off from the target.
  if (leader != nullptr && Take(world_, Excuse::kNoHandover, wires_.cut().contains(leader->id().number, target_)))
    return "";
  if (leader != nullptr && Take(world_, Excuse::kNoHandover, wires_.cut().contains(target_, leader->id().number)))
    return "";
  if (leader != nullptr) servers_[leader->id().number - 1].Operate(input::TransferLeadership{0, target});
  return "leadership has not been handed to node " + ToString(target) + ", a healthy voter";
}

std::string Simulation::Unsettled() const {
  if (std::string waits = clients_.Waits(); !waits.empty()) return waits;
  for (const Server& node : servers_) {
    if (!Has(healthy_, node.id().number) || node.open_requests() == 0) continue;
    return std::to_string(node.open_requests()) + " requests at node " + ToString(node.id()) + " have no outcome";
  }
  // After a failed transfer, a whole node owes another one, because it gets no lease in this term.
  const Server* leader = world_.scenario.has_whole_nodes() ? Leader() : nullptr;
  if (leader != nullptr && leader->state().options.lease_micros > 0 && leader->state().leading.lease_revoked) {
    for (const NodeId voter : leader->state().configuration().voters) {
      if (voter != leader->id() && Has(healthy_, voter.number)) return "the leader stays without a lease";
    }
  }
  return Disagreement();
}

// Usually a healthy node; one that is cut off from some of them may lead the others.
const Server* Simulation::Leader() const {
  const Server* leader = nullptr;
  for (const Server& node : servers_) {
    if (!node.leads()) continue;
    if (leader == nullptr || node.state().current_term > leader->state().current_term) leader = &node;
  }
  return leader;
}

bool Simulation::MustFollow(const Server& leader, const Server& node) const {
  const uint32_t from = leader.id().number;
  const uint32_t to = node.id().number;
  return Has(healthy_, to) && leader.state().configuration().IsMember(node.id()) &&
         !Take(world_, Excuse::kUnreachedMember, wires_.cut().contains(from, to) || wires_.cut().contains(to, from));
}

const Server* Simulation::FindLaggard() {
  const Server* const leader = Leader();
  if (leader == nullptr) return nullptr;
  if (!recovered_index_.has_value()) recovered_index_ = leader->applied();
  for (const Server& node : servers_) {
    if (node.applied() < *recovered_index_ && MustFollow(*leader, node)) return &node;
  }
  return nullptr;
}

std::string Simulation::Disagreement() const {
  const Server* leader = Leader();
  if (leader == nullptr) return "no leader";
  const State& first = leader->state();
  if (first.configuration().joint() && first.configuration().auto_leave) {
    return "node " + ToString(leader->id()) + " leads on in the joint configuration " +
           ToString(first.configuration()) + ", which it is to leave by itself";
  }
  for (const Server& node : servers_) {
    const State& state = node.state();
    if (!MustFollow(*leader, node)) continue;
    // Raft does not require a new leader to append an entry, and without one the logs' ends may differ for ever.
    if (world_.scenario.stack == Stack::kAdapter) {
      if (node.applied() >= leader->applied()) continue;
      return "node " + ToString(node.id()) + " has applied the commands up to index " + std::to_string(node.applied()) +
             ", and the leader those up to " + std::to_string(leader->applied());
    }
    if (state.last_log() != first.last_log()) {
      return "the log of node " + ToString(node.id()) + " ends at " + std::to_string(state.log.last_index()) +
             ", the leader's at " + std::to_string(first.log.last_index());
    }
    if (state.commit_index != first.log.last_index() || node.applied() != state.commit_index) {
      return "node " + ToString(node.id()) + " has committed " + std::to_string(state.commit_index) + " and applied " +
             std::to_string(node.applied()) + " of " + std::to_string(first.log.last_index());
    }
    if (node.machine_hash() != leader->machine_hash()) {
      return "node " + ToString(node.id()) + " and the leader applied the same entries to different states";
    }
  }
  return "";
}

}  // namespace lockstep::sim
