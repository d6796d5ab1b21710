#include "runtime/driver/silence.h"

#include <utility>
#include <variant>

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutsPerPeriod = 32;
constexpr int64_t kTimeoutsPerOutage = 10;
constexpr int64_t kGapGrowthMax = 3;

// Returns true if `source` ends a silence of `leader`. A former leader waits for any of its followers.
bool SpeaksFor(NodeId source, NodeId leader, const State& state) {
  return source != kNoNode && (source == leader || (leader == state.id && state.configuration().IsVoter(source)));
}

// Returns true if the message says that its sender does not lead, as after a restart.
bool DeniesLeading(const Message& message) {
  const auto* const reply = std::get_if<ReadReply>(&message.body);
  return (reply != nullptr && !reply->accepted) || std::holds_alternative<RequestVote>(message.body);
}

// Returns true if the message belongs to an election that the leader has asked for.
bool ShowsTransfer(const Message& message) {
  const auto* const request = std::get_if<RequestVote>(&message.body);
  return (request != nullptr && request->leader_transfer) || std::holds_alternative<TimeoutNow>(message.body);
}

}  // namespace

void Silence::OnStep(const Input& input, const State& state) {
  const int64_t now = input.now.micros;
  // A time without a leader is not quiet, so nothing is forgotten then.
  if (state.leader == kNoNode || now < period_micros_) period_micros_ = now;
  if (now - period_micros_ >= kTimeoutsPerPeriod * floor_micros_) {
    earlier_worst_micros_ = std::exchange(worst_micros_, 0);
    period_micros_ = now;
  }
  // A node that runs notices a silence: a leader by its heartbeats, and a follower by giving up.
  const bool has_paused = now - std::exchange(step_micros_, now) > floor_micros_;
  if (state.role == Role::kLeader && has_paused) gap_.since_micros = now;
  if (const auto* const lost = std::get_if<input::PeerUnreachable>(&input.event)) {
    if (SpeaksFor(lost->peer, gap_.leader, state)) gap_.has_broken_connection = true;
  }
  const auto* const receive = std::get_if<input::Receive>(&input.event);
  const NodeId source = receive != nullptr ? receive->message.source : kNoNode;
  if (receive != nullptr && ShowsTransfer(receive->message)) gap_.is_leader_gone = true;
  const uint64_t round = state.leading.confirmed_round;
  const bool is_confirmed = std::exchange(confirmed_round_, round) < round;
  if (state.leader != kNoNode && state.leader != gap_.leader) {
    former_gap_ = std::exchange(gap_, {state.leader, now});
    has_given_up_ = false;
  } else if (state.role == Role::kLeader ? is_confirmed : SpeaksFor(source, gap_.leader, state)) {
    // A former leader that leads no more has had no reason to talk, and has none to keep talking.
    const bool denies = source == gap_.leader && receive != nullptr && DeniesLeading(receive->message);
    gap_.is_leader_gone |= denies;
    Count(gap_, now, /*may_be_long=*/std::exchange(has_given_up_, false) || state.role == Role::kLeader);
    gap_ = {.leader = state.leader, .since_micros = now, .is_leader_gone = denies};
  } else if (source != kNoNode && source == former_gap_.leader) {
    Count(std::exchange(former_gap_, {}), now, /*may_be_long=*/false);
  }
  if (state.leader == kNoNode) has_given_up_ = true;
}

void Silence::Count(const Gap& gap, int64_t now_micros, bool may_be_long) {
  const int64_t micros = now_micros - gap.since_micros;
  if (gap.is_leader_gone || micros > kTimeoutsPerOutage * floor_micros_) return;
  if (!may_be_long && micros > 2 * timeout_micros()) return;
  const int64_t grown = gap.has_broken_connection ? 0 : kGapGrowthMax * worst_micros();
  worst_micros_ = std::max(worst_micros_, std::min(micros, std::max(floor_micros_, grown)));
}

}  // namespace lockstep::runtime
