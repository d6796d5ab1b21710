// This file checks how a Raft node handles its timers in one step: when it may reset them, and what it must do when
// they expire.
#include "absl/strings/str_cat.h"
#include "spec/properties/step_laws.h"

namespace lockstep::spec {

namespace {

// Describes what the step did, for the report of an unjustified reset of the election timer.
std::string DescribeTimerReset(const StepView& view) {
  const State& state = view.state;
  if (state.role == Role::kPreCandidate && view.before.role != Role::kPreCandidate) {
    return "it begins a pre-vote, which no timer asked for";
  }
  const auto* request = view.body<RequestVote>();
  if (request == nullptr) return "no leader was heard, no vote given, and no campaign begun";
  for (const Effect& effect : view.effects) {
    const auto* send = std::get_if<effect::Send>(&effect);
    const auto* reply = send == nullptr ? nullptr : std::get_if<RequestVoteReply>(&send->message.body);
    if (reply == nullptr || !reply->granted) continue;
    return absl::StrCat(reply->pre_vote ? "a pre-vote" : "a vote", " is granted to ", ToString(send->message.dest),
                        reply->pre_vote ? ", which promises nothing"
                                        : absl::StrCat(", but the vote on record is ", ToString(state.voted_for)));
  }
  return absl::StrCat("the vote that ", ToString(view.message->source), " asks for is refused");
}

}  // namespace

bool CheckElectionTimer(StepView& view) {
  const State& state = view.state;
  const NodeShadow& before = view.before;
  const bool campaigns = state.current_term > before.term && state.voted_for == state.id;
  const bool lost = before.role == Role::kLeader && state.role != Role::kLeader;
  if (campaigns || lost || view.event<input::ElectionTimeout>() != nullptr) return true;
  if (view.message != nullptr) {
    const auto* request = view.body<RequestVote>();
    const bool granted = request != nullptr && !request->pre_vote && state.voted_for == view.message->source;
    const bool of_leader = view.body<AppendEntries>() != nullptr || view.body<Heartbeat>() != nullptr ||
                           view.body<InstallSnapshot>() != nullptr;
    if (granted || (of_leader && state.leader == view.message->source)) return true;
  }
  return view.Fail(
      Property::kElectionTimerProp,
      absl::StrCat("the election timer restarts for a ", ToString(state.role), " of term ", state.current_term, " on ",
                   lockstep::ToString(view.input.event), ": ", DescribeTimerReset(view)));
}

bool CheckStalledDisk(StepView& view) {
  const State& state = view.state;
  NodeShadow& node = view.before;
  const auto& storage = state.storage;
  bool begins = false, hands_over = false;
  for (const Effect& effect : view.effects) {
    const auto* timer = std::get_if<effect::SetTimer>(&effect);
    begins = begins || (timer != nullptr && timer->timer != effect::Timer::kHeartbeat);
    const auto* send = std::get_if<effect::Send>(&effect);
    hands_over = hands_over || (send != nullptr && std::holds_alternative<TimeoutNow>(send->message.body));
  }
  const bool timed_out = view.event<input::ElectionTimeout>() != nullptr && node.role != Role::kLeader;
  if (timed_out && node.waiting && state.role != Role::kFollower) {
    return view.Fail(Property::kStalledDiskProp, "campaigns though its disk did no write for an election timeout");
  }
  if (view.event<input::QuorumCheckTimeout>() != nullptr && node.role == Role::kLeader) {
    if (node.waiting && state.role == Role::kLeader && node.electorate.IsQuorum(~MaskOf(view.slot))) {
      return view.Fail(Property::kStalledDiskProp,
                       "keeps leading though its disk did no write for an election timeout");
    }
    if (!node.waiting && hands_over) {
      return view.Fail(Property::kStalledDiskProp, "hands over in a quorum check though its disk works");
    }
  }
  const auto* done = view.event<input::WriteDone>();
  if (done != nullptr && done->write_id != 0 && done->write_id < storage.next_write_id) node.waiting = false;
  const bool under_way = !storage.pending_log_writes.empty() || storage.pending_vote_write != 0;
  if (view.event<input::QuorumCheckTimeout>() != nullptr && !under_way && !storage.failing) {
    if (state.role == Role::kLeader && state.applied_index < state.apply_index) {
      return view.Fail(Property::kStalledDiskProp,
                       "applies commands and writes nothing, so that it would not notice a disk that stalls");
    }
    for (const Peer& peer : state.leading.peers) {
      if (peer.progress.loading_first == 0 && !peer.progress.snapshot.waiting) continue;
      return view.Fail(Property::kStalledDiskProp, absl::StrCat("has to read for node ", ToString(peer.id),
                                                                " and writes nothing, so that it would "
                                                                "not notice a disk that stalls"));
    }
  }
  node.waiting = (node.waiting || begins) && under_way;
  return true;
}

}  // namespace lockstep::spec
