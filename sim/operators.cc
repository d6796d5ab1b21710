// What operators ask of the cluster while the nemesis is at work.
#include <algorithm>
#include <optional>

#include "sim/nemesis.h"

namespace lockstep::sim {
namespace {

// Returns a fault of `scenario` that may cut a leader off from all other servers.
std::optional<Fault> IsolatingFault(const Scenario& scenario) {
  for (const Fault fault : {Fault::kIsolateLeader, Fault::kPartition, Fault::kFewFollowers}) {
    if (scenario.fault_ppm[fault] != 0 && !scenario.has_disturbances()) return fault;
  }
  return std::nullopt;
}

}  // namespace

void Nemesis::Operators() {
  if (Begins(Fault::kMembership)) {
    Server* node = world_.choices.Below(8) == 0 ? AnyRunning() : AnyLeader();
    if (node != nullptr) ChangeMembership(*node);
  }
  if (Begins(Fault::kTransfer)) {
    Server* node = world_.choices.Below(8) == 0 ? AnyRunning() : AnyLeader();
    if (node != nullptr) Transfer(*node);
  }
  // A lost identity is replaced sooner or later, or the cluster would shrink for ever.
  const bool may_be_lost = world_.scenario.fault_ppm[Fault::kWipe] != 0 || world_.scenario.has_whole_nodes();
  if (!may_be_lost || world_.choices.Below(4) != 0) return;
  Server* leader = AnyLeader();
  if (leader == nullptr) return;
  const NodeSet members = leader->state().configuration().Members();
  const bool lost =
      std::any_of(members.begin(), members.end(), [this](NodeId id) { return servers_[id.number - 1].id() != id; });
  if (lost) ChangeMembership(*leader);
}

void Nemesis::ChangeMembership(Server& node) {
  if (!node.running() || servers_.plans() != nullptr) return;
  const Configuration& from = node.state().configuration();
  input::ProposeConfiguration request;
  request.change = DrawChange(servers_, from, world_.choices);
  // Some promotions reach only the leader's own log, so that the next leader and the learner do not know of them.
  const std::optional<Fault> isolating = IsolatingFault(world_.scenario);
  const bool isolates = isolating.has_value() && node.leads() && !from.learners.empty() && !from.joint() &&
                        from.voters.size() >= 3 && world_.choices.Below(2) == 0;
  if (isolates) request.change.members = {{ChangeKind::kAddVoter, *from.learners.begin()}};
  const absl::StatusOr<Configuration> to = NextConfiguration(from, request.change);
  const ServerSet all = FirstServers(static_cast<uint32_t>(servers_.size()));
  if (to.ok()) {
    // The core has no refusal to test: it cannot know which servers are lost.
    if (!world_.scenario.by_members && !HasQuorum(servers_, all, *to)) return;
  } else if (world_.choices.Below(4) != 0) {
    return;  // Few that are refused are enough.
  }
  world_.Inject(Fault::kMembership, FaultPhase::kOnce, node.id(), kNoNode,
                static_cast<int64_t>(request.change.members.size()));
  if (isolates) {
    Cut(*isolating, LinkSet::Both(Only(node.id().number), ~Only(node.id().number)), &node);
    cuts_.back().until += 3 * world_.scenario.election_timeout_micros;  // The others need time for an election.
    ApplyCuts();
  }
  for (const MemberChange& member : request.change.members)
    world_.change_asked_micros.try_emplace(member.node.number, world_.now);
  node.Operate(std::move(request));
}

void Nemesis::Transfer(Server& node) {
  if (!node.running()) return;
  const NodeId target = AnyServer().id();
  world_.Inject(Fault::kTransfer, FaultPhase::kOnce, node.id(), target);
  node.Operate(input::TransferLeadership{0, target});
}

void Nemesis::MaybeWipe() {
  Server& node = AnyServer();
  const ServerSet rest = FirstServers(static_cast<uint32_t>(servers_.size())) & ~Only(node.id().number);
  if (!HasQuorumEverywhere(servers_, rest, world_.committed_configuration_index())) return;
  world_.Inject(Fault::kWipe, FaultPhase::kOnce, node.id());
  if (node.up()) node.Crash();
  node.Wipe();
  RestartLater(node, Duration());
}

}  // namespace lockstep::sim
