// This file has the methods of Operator that restart a member on an older copy of its data directory.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/sim/member/operator/operator.h"
#include "sim/process/directories.h"

namespace lockstep::sim::member {
namespace {

// The members report their log positions to each other several times during this wait.
constexpr int64_t kPositionSampleMicros = 1'200'000;

// The latest configuration may not have reached the disk yet.
bool MayStartAsSoleVoter(const State& state) {
  const Index stored = std::max(state.storage.durable_index, state.log.base_index());
  return state.configuration().voters.size() == 1 || state.log.ConfigurationAt(stored).configuration.voters.size() == 1;
}

// A sole voter knows no other member, so it can only wait for an election timeout to be reached (docs/limits.md).
bool ReachesSoleVoterInTime(const Scenario& scenario) {
  return 8 * scenario.steady_link_micros <= scenario.election_timeout_micros;
}

}  // namespace

bool Operator::HasCopy(const Host& host) {
  const auto copy = copies_.find(host.number());
  return fleet_.IsMember(host) && copy != copies_.end() && copy->second.generation == host.generation();
}

void Operator::CopyDirectory() {
  Host* const host = fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.is_ready(); });
  if (host == nullptr || HasCopy(*host)) return;
  copies_[host->number()] = {host, host->generation(), host->state()->log.last_index(),
                             MayStartAsSoleVoter(*host->state()),
                             std::make_shared<runtime::MemoryDisk>(host->disk().Clone())};
  context_.Log(host->number(), "the directory is copied");
  // A restart gives the directory other stamps than the copy has.
  if (world_.faults_on && world_.choices.Below(2) != 0) host->Stop();
}

void Operator::RollBackPart() {
  Host* const host = fleet_.Pick([this](const Host& any) { return HasCopy(any) && any.is_ready(); });
  if (host == nullptr) return;
  const std::shared_ptr<runtime::MemoryDisk> older = copies_[host->number()].disk;
  // The whole directory and the roster are drawn more often, because only a peer can tell that they are older.
  const std::string any = DrawPath(context_, FilesAt(*older, kDataDirectory), 1);
  const auto path = context_.Pick<std::string>({any, any, kDataDirectory, kRosterPath});
  const auto roll_back = [this, path, older, host](runtime::MemoryDisk& disk) -> std::optional<Damage> {
    if (world_.choices.Below(3) == 2 && CopyOntoOlder(disk, *older)) {
      context_.Log(host->number(), "the directory is copied onto its older copy, which takes its place");
      // The copy may be interrupted before it reaches the log.
      if (world_.choices.Below(4) == 3) return Damage(Fault::kOlderCopy, kLogPath, disk, *older);
      context_.Reach(Goal::kCopiedOntoOlder);
      return std::nullopt;
    }
    return Damage::CopyFrom(context_, Fault::kOlderCopy, path, disk, *older);
  };
  host->mistakes().Plan(roll_back, /*must_be_refused=*/false);
  host->Stop();
}

bool Operator::LeaderKnowsNewerState(const OlderCopy& copy) {
  if (!HasCopy(*copy.host)) return false;
  const auto knows_more = [&copy](const Host* leader) {
    const State* const state = leader->state();
    if (!leader->is_listening() || state->role != Role::kLeader || state->commit_index <= copy.last_index) return false;
    // A leader's followers know its position from its reports.
    const auto has_more = [&copy, leader](const Peer& peer) {
      return (leader == copy.host || peer.id == copy.host->node_id()) && peer.progress.match_index > copy.last_index;
    };
    return state->storage.durable_index > copy.last_index && std::ranges::any_of(state->leading.peers, has_more);
  };
  return copy.host->can_be_stopped() && std::ranges::any_of(fleet_.Members(), knows_more);
}

void Operator::TryOlderCopy() {
  const Host* const chosen = fleet_.Pick([this](const Host& any) { return HasCopy(any); });
  if (chosen == nullptr) return;
  const OlderCopy& copy = copies_[chosen->number()];
  if (!LeaderKnowsNewerState(copy) || (copy.has_one_voter && !ReachesSoleVoterInTime(world_.scenario))) return;
  const Term term = chosen->state() == nullptr ? 0 : chosen->state()->current_term;
  procedure_.Sleep(kPositionSampleMicros);
  procedure_.Do([this, &copy, term] {
    Host& host = *copy.host;
    if (!LeaderKnowsNewerState(copy) || host.state() == nullptr || host.state()->current_term != term) return;
    // Any one member that has seen the newer state, and has run since, must be enough.
    const Host* const witness =
        fleet_.Pick([&](const Host& any) { return fleet_.IsMember(any) && &any != &host && any.is_ready(); });
    if (witness == nullptr) return;
    world_.Inject(Fault::kOlderCopy, FaultPhase::kOnce, {host.number(), 0});
    for (Host* other : fleet_.Members()) {
      if (other == &host || other == witness || world_.choices.Below(2) == 0) continue;
      other->SetHeldDown(true);
      other->Stop();
    }
    ExpectRefusal(host, copy.disk, Goal::kOlderCopyRefused);
    procedure_.Do([this] {
      for (Host& other : fleet_.all()) other.SetHeldDown(false);
    });
    AwaitRestarts();
  });
}

void Operator::EmptySoleFounder() {
  Host* const founder = fleet_.Pick([this](const Host& host) {
    return fleet_.IsMember(host) && host.cluster()->parent == nullptr &&
           host.command_line().initial_cluster.size() == 1;
  });
  if (founder == nullptr || fleet_.Members().size() == 1) return;
  if (!ReachesSoleVoterInTime(world_.scenario)) return;
  procedure_.Sleep(kPositionSampleMicros);
  procedure_.Do([this, founder] {
    context_.Log(founder->number(), "the directory is emptied");
    ExpectRefusal(*founder, std::make_shared<runtime::MemoryDisk>(), Goal::kEmptyFounderKeptOut);
    AwaitRestarts();
  });
}

void Operator::ExpectRefusal(Host& host, std::shared_ptr<runtime::MemoryDisk> disk, Goal goal) {
  const std::shared_ptr<runtime::MemoryDisk> newest = host.SwapDisk(std::move(disk));
  host.Expect(Host::Expectation::kRefusal);
  procedure_.Await("the member that has forgotten stops", [&host] { return host.has_exited_as_expected(); });
  procedure_.Do([this, &host, newest, goal] {
    context_.Reach(goal);
    host.Expect(Host::Expectation::kNone);
    host.SwapDisk(newest);
  });
}

}  // namespace lockstep::sim::member
