#include "extras/groups/host/placement/leader_balancer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/little_endian.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/host/transport/replica_id.h"
#include "extras/groups/shared_log/shared_log.h"

namespace lockstep::runtime {
namespace {

constexpr char kNoteVersion = 1;
constexpr size_t kNoteHeaderBytes = 9;
// A peer's report of how many groups it leads stays valid for this many balancing rounds.
constexpr uint64_t kReportRounds = 2;
// This process requests the leadership of a group at most once in this many balancing rounds, so that a transfer
// that fails or is undone is not retried immediately.
constexpr uint64_t kCooldownRounds = 10;
// A replica that lags by more entries than this, in storing or applying them, would pause the group's writes for too
// long if it became leader.
constexpr Index kLagEntriesMax = 1000;

bool IsWorthATransfer(uint64_t giver_leaders, uint64_t taker_leaders) {
  return giver_leaders > taker_leaders && giver_leaders - taker_leaders >= 2;
}

bool IsFitToLead(const Group& group) {
  const NodeStatus status = group.status();
  return status.health().ok() && status.applied_index + kLagEntriesMax >= status.commit_index;
}

// Returns true if the replica is waiting for a disk that would make it give up a leadership.
bool AwaitsSlowDisk(const Group& group) {
  return group.state().storage.durable_index < group.state().log.last_index() &&
         group.headway().latency_micros > group.options().driver.election_timeout_micros;
}

}  // namespace

LeaderBalancer::LeaderBalancer(Scheduler& scheduler, Entropy& entropy, GroupSet& groups, const ReplicaMover& mover,
                               const PlacementOptions& options)
    : entropy_(entropy), groups_(groups), mover_(mover), options_(options), timer_(scheduler) {
  groups_.transport().SetNoteReceiver(Topic::kPlacement,
                                      [this](NodeId process, std::string_view note) { Receive(process, note); });
  ScheduleRound();
}

LeaderBalancer::~LeaderBalancer() { groups_.transport().SetNoteReceiver(Topic::kPlacement, nullptr); }

// Schedules the next balancing round after a randomized delay. The jitter keeps processes from acting
// simultaneously on each other's outdated leader counts.
void LeaderBalancer::ScheduleRound() {
  const int64_t jitter = options_.balance_micros / 4;
  timer_.Set(options_.balance_micros + entropy_.DrawBetween(-jitter, jitter), [this] { Round(); });
}

void LeaderBalancer::Round() {
  ScheduleRound();
  ++round_;
  std::erase_if(reports_, [this](const auto& report) { return report.second.round + kReportRounds < round_; });
  std::erase_if(requested_, [this](const auto& request) { return request.second + kCooldownRounds <= round_; });
  std::set<NodeId> followers;
  Candidates candidates;
  for (const GroupId id : groups_.groups()) {
    const Group* const group = groups_.Find(id);
    if (group == nullptr) continue;
    if (AwaitsSlowDisk(*group)) slow_until_round_ = round_ + kCooldownRounds;
    const State& state = group->state();
    if (state.role == Role::kLeader) {
      for (const Peer& peer : state.leading.peers) followers.insert(ProcessOf(peer.id));
    } else if (reports_.contains(ProcessOf(state.leader)) && state.configuration().voters.contains(state.id) &&
               !requested_.contains(id)) {
      candidates[ProcessOf(state.leader)].push_back(id);
    }
  }
  const uint64_t leaders = CountLeaders();
  for (const NodeId process : followers) Send(process, leaders, {});
  if (round_ >= slow_until_round_ && groups_.log().space(0).ok()) Request(leaders, std::move(candidates));
}

void LeaderBalancer::Request(uint64_t leaders, Candidates candidates) {
  Candidates requests;
  const auto leaders_of = [this](const auto& entry) { return reports_.at(entry.first).leaders; };
  for (uint32_t taken = 0; taken < options_.transfers_max && !candidates.empty();) {
    const auto busiest = std::ranges::max_element(candidates, {}, leaders_of);
    const NodeId process = busiest->first;
    if (!IsWorthATransfer(leaders_of(*busiest), leaders + taken)) break;
    std::vector<GroupId>& ids = busiest->second;
    std::swap(ids[entropy_.Draw() % ids.size()], ids.back());
    const GroupId id = ids.back();
    ids.pop_back();
    if (ids.empty()) candidates.erase(busiest);
    if (!IsFitToLead(*groups_.Find(id)) || !groups_.FindMachine(id)->Report().can_lead) continue;
    requests[process].push_back(id);
    requested_[id] = round_;
    --reports_.at(process).leaders;
    ++taken;
  }
  for (const auto& [process, ids] : requests) Send(process, leaders, ids);
}

void LeaderBalancer::Send(NodeId process, uint64_t leaders, const std::vector<GroupId>& requested) {
  std::string note(1, kNoteVersion);
  AppendLittle(note, leaders);
  for (const GroupId id : requested) AppendLittle(note, id);
  groups_.transport().SendNote(Topic::kPlacement, process, note);
}

void LeaderBalancer::Receive(NodeId process, std::string_view note) {
  if (note.size() < kNoteHeaderBytes || note[0] != kNoteVersion ||
      (note.size() - kNoteHeaderBytes) % sizeof(GroupId) != 0) {
    ++stats_.unknown_notes;
    return;
  }
  auto theirs = LoadLittle<uint64_t>(&note[1]);
  note.remove_prefix(kNoteHeaderBytes);
  if (note.empty()) {
    reports_[process] = {theirs, round_};
    return;
  }
  uint64_t ours = CountLeaders();
  for (; !note.empty(); note.remove_prefix(sizeof(GroupId))) {
    if (giving_.size() >= options_.transfers_max || !IsWorthATransfer(ours, theirs)) return;
    if (!Give(LoadLittle<GroupId>(note.data()), process)) continue;
    --ours;
    ++theirs;
  }
}

uint64_t LeaderBalancer::CountLeaders() {
  uint64_t leaders = 0;
  for (const GroupId id : groups_.groups()) {
    const Group* const group = groups_.Find(id);
    if (group != nullptr && group->state().role == Role::kLeader && !giving_.contains(id)) ++leaders;
  }
  return leaders;
}

bool LeaderBalancer::Give(GroupId id, NodeId process) {
  Group* const group = groups_.Find(id);
  if (group == nullptr || giving_.contains(id) || mover_.IsMoving(id)) return false;
  const State& state = group->state();
  if (state.role != Role::kLeader || state.transfer.has_value() || state.configuration().joint() ||
      state.log.configuration().index > state.commit_index) {
    return false;
  }
  const auto target = std::ranges::find_if(state.leading.peers, [&](const Peer& peer) {
    return ProcessOf(peer.id) == process && state.configuration().IsVoter(peer.id) &&
           peer.progress.mode == ProgressMode::kReplicate &&
           peer.progress.match_index + kLagEntriesMax >= state.log.last_index();
  });
  if (target == state.leading.peers.end()) return false;
  const auto done = [this, id](const Answer& answer) {
    giving_.erase(id);
    ++(answer.status.ok() ? stats_.leaders_given : stats_.transfers_failed);
  };
  if (!group->TransferLeadership(target->id, lifetime_.Guard(done)).ok()) return false;
  giving_.insert(id);
  return true;
}

}  // namespace lockstep::runtime
