#include "extras/groups/host/placement/replica_mover.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport_of.h"
#include "runtime/driver/driver.h"
#include "runtime/group/promotion.h"

namespace lockstep::runtime {
namespace {

std::string DescribeMove(const ReplicaMove& move) {
  return absl::StrCat("the move of group ", move.group, " from replica ", ToString(move.from), " to ",
                      ToString(move.to));
}

// Returns true if the leader hears from a majority of the voters that there would be with `to` in place of `from`.
bool RespondsAfterSwap(const Group& leader, NodeId from, NodeId to) {
  const NodeSet& voters = leader.state().configuration().voters;
  const auto responds = [&](NodeId voter) {
    return voter == leader.state().id || leader.driver()->peer_activity().IsResponsive(voter);
  };
  const auto count = std::ranges::count_if(voters, [&](NodeId voter) { return responds(voter == from ? to : voter); });
  return 2 * count > std::ssize(voters);
}

}  // namespace

ReplicaMover::ReplicaMover(Scheduler& scheduler, GroupSet& groups, const PlacementOptions& options)
    : scheduler_(scheduler), groups_(groups), options_(options) {}

ReplicaMover::~ReplicaMover() {
  lifetime_.End();
  while (!moves_.empty()) {
    Finish(moves_.begin()->first, {.status = absl::CancelledError("this process is stopping: repeat the move"),
                                   .reason = effect::Reason::kHalted});
  }
}

void ReplicaMover::Start(const ReplicaMove& request, AnswerDone done) {
  const uint64_t id = ++last_id_;
  Move& move = moves_.try_emplace(id, scheduler_).first->second;
  move.request = request;
  move.done = std::move(done);
  if (request.from.number == 0 || request.to.number == 0 || request.from == request.to || request.address.empty()) {
    move.refusal = absl::InvalidArgumentError(
        absl::StrCat(DescribeMove(request), " needs two different replicas and the destination's address"));
  } else if (!moving_.try_emplace(request.group, id).second) {
    move.refusal = absl::UnavailableError(absl::StrCat(DescribeMove(moves_.at(moving_.at(request.group)).request),
                                                       " is pending: try again later, or `remove` its new replica"));
  }
  move.timer.Set(0, [this, id] { Poll(id); });
}

void ReplicaMover::Poll(uint64_t id) {
  Move& move = moves_.at(id);
  if (!move.refusal.ok()) return Finish(id, {.status = move.refusal});
  Group* const group = groups_.Find(move.request.group);
  if (group == nullptr) return Finish(id, {.status = groups_.CheckRunning(move.request.group)});
  if (move.stalled_micros > options_.move_stall_micros) {
    const absl::Status why = absl::DeadlineExceededError(
        absl::StrCat(DescribeMove(move.request), " makes no progress, and can be repeated: ", move.obstacle));
    return Finish(id, {.status = why, .reason = effect::Reason::kTimedOut, .leader = group->state().leader});
  }
  move.stalled_micros += options_.move_poll_micros;
  move.timer.Set(options_.move_poll_micros, [this, id] { Poll(id); });
  if (!move.is_changing) Advance(id, *group);
}

void ReplicaMover::Advance(uint64_t id, Group& group) {
  Move& move = moves_.at(id);
  const NodeId from = move.request.from;
  const NodeId to = move.request.to;
  const State& state = group.state();
  if (state.role != Role::kLeader || !group.has_driver()) {
    const absl::Status why = StatusOf({0, effect::OutcomeKind::kRejected, effect::Reason::kNotLeader, state.leader});
    return Finish(id, {.status = why, .reason = effect::Reason::kNotLeader, .leader = state.leader});
  }
  const Index index = state.log.configuration().index;
  const Configuration& members = state.configuration();
  if (state.commit_index < std::max(index, state.leading.term_start_index) || members.joint()) {
    move.obstacle = "the group's configuration is joint or not known to be committed";
    return;
  }
  if (!members.IsMember(from)) {
    if (members.IsMember(to)) return Finish(id, {.leader = state.leader, .index = index});
    const std::string why = absl::StrCat(DescribeMove(move.request), " names no member of ", ToString(members));
    return Finish(id, {.status = absl::FailedPreconditionError(why), .leader = state.leader});
  }
  const size_t voters = members.voters.size() - (members.IsVoter(from) && members.IsVoter(to) ? 1 : 0);
  if (voters < move.request.voters_min) {
    const std::string why = absl::StrCat(DescribeMove(move.request), " would leave ", voters, " voters instead of ",
                                         move.request.voters_min);
    return Finish(id, {.status = absl::FailedPreconditionError(why), .leader = state.leader});
  }
  if (!members.IsMember(to)) {
    if (move.catch_up_index == 0) return Take(id, group, Step::kAdd);
    const std::string why =
        absl::StrCat(DescribeMove(move.request), " was aborted because the new replica was removed");
    return Finish(id, {.status = absl::AbortedError(why), .leader = state.leader});
  }

  if (move.catch_up_index == 0) move.catch_up_index = state.commit_index;
  Index lag = 0;
  // If the new replica is itself the leader, it is not in the leader's list of peers and needs no catch-up.
  if (const auto peer = std::ranges::find(state.leading.peers, to, &Peer::id); peer != state.leading.peers.end()) {
    lag = state.log.last_index() - peer->progress.match_index;
    const Index has = std::min(peer->progress.match_index, move.catch_up_index);
    const std::tuple progress(index, has, has < move.catch_up_index ? peer->progress.snapshot.offset : 0);
    if (progress > move.progress) {
      move.progress = progress;
      move.stalled_micros = 0;
    }
    const uint64_t copied = TransportOf(group).CountCopyProgress(to);
    if (std::exchange(move.copy_progress, copied) != copied) move.stalled_micros = 0;
    const bool responds = group.driver()->peer_activity().IsResponsive(to);
    if (has < move.catch_up_index) {
      // The time that the new replica waits for its turn behind other groups does not count.
      if (responds && group.transport().DefersCatchUp(to)) {
        move.stalled_micros = std::max<int64_t>(0, move.stalled_micros - options_.move_poll_micros);
      }
      move.obstacle = absl::StrCat("the new replica has ", has, " of ", move.catch_up_index, " entries");
      return;
    }
    if (!responds) {
      move.obstacle = "the new replica does not respond";
      return;
    }
  }
  if (!members.IsVoter(from) || members.IsVoter(to)) return Take(id, group, Step::kRemove);
  if (!HasCaughtUp(state, to) || lag > kPromotionLagMax) {
    // The group has moved on during the copy. The new replica has more to catch up with, and that is progress too.
    move.catch_up_index = state.commit_index;
    move.obstacle = "the new replica lags behind the leader";
    return;
  }
  if (!RespondsAfterSwap(group, from, to)) {
    move.obstacle = "a majority of the new voters do not respond";
    return;
  }
  Take(id, group, Step::kSwap);
}

void ReplicaMover::Take(uint64_t id, Group& group, Step step) {
  Move& move = moves_.at(id);
  move.is_changing = true;
  if (move.stalled_micros <= options_.move_poll_micros) move.obstacle = "a membership change is pending";
  const AnswerDone done = lifetime_.Guard([this, id, step](const Answer& answer) { OnAnswer(id, step, answer); });
  switch (step) {
    case Step::kAdd:
      return group.AddMember(move.request.to, move.request.address, done);
    case Step::kSwap: {
      const ConfigurationChange swap{
          {{ChangeKind::kAddVoter, move.request.to}, {ChangeKind::kRemove, move.request.from}}, Transition::kAuto, {}};
      if (const auto asked = group.ChangeConfiguration(swap, done); !asked.ok()) done({.status = asked.status()});
      return;
    }
    case Step::kRemove:
      // If the leader is removing itself, it hands over leadership once the removal is committed.
      return group.Remove(move.request.from, done);
  }
}

void ReplicaMover::OnAnswer(uint64_t id, Step step, const Answer& answer) {
  const auto found = moves_.find(id);
  if (found == moves_.end()) return;
  Move& move = found->second;
  move.is_changing = false;
  if (answer.status.ok()) {
    if (step != Step::kAdd) return Finish(id, answer);
    move.stalled_micros = 0;
    return move.timer.Set(0, [this, id] { Poll(id); });
  }
  // Only two errors end the move: the new replica is unreachable when it is added, or the Raft core rejects the
  // membership change as invalid. All other errors are transient, so the step is retried.
  const bool is_unreachable = step == Step::kAdd && answer.reason == effect::Reason::kNone;
  if (is_unreachable || answer.reason == effect::Reason::kInvalidChange) return Finish(id, answer);
  move.obstacle = std::string(answer.status.message());
}

void ReplicaMover::Finish(uint64_t id, const Answer& answer) {
  Move& move = moves_.at(id);
  const AnswerDone done = std::move(move.done);
  if (move.refusal.ok()) moving_.erase(move.request.group);
  moves_.erase(id);
  if (answer.status.ok()) ++completed_;
  done(answer);
}

}  // namespace lockstep::runtime
