#include "sim/incident/reenactment.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "sim/invariant.h"
#include "sim/script/setup.h"
#include "sim/script/stage.h"

namespace lockstep::sim {
namespace {

// Replication to one server is abandoned after this many round trips that add nothing to its log.
constexpr int kIdleRoundsMax = 8;
// A duplicate of a message is looked for among this many of the following events.
constexpr size_t kDuplicateCuesMax = 256;

using Wanted = std::function<bool(const Message&)>;

// Returns true if the simulated message `a` has the effect of the recorded message `b`, as far as elections go.
bool StandsFor(const Message& a, const Message& b) {
  if (a.body.index() != b.body.index()) return false;
  if (const auto* request = std::get_if<RequestVote>(&a.body)) {
    const auto& other = std::get<RequestVote>(b.body);
    return request->pre_vote == other.pre_vote && request->election_term == other.election_term;
  }
  if (const auto* vote = std::get_if<RequestVoteReply>(&a.body)) {
    return *vote == std::get<RequestVoteReply>(b.body) && (vote->granted ? a.term <= b.term : a.term == b.term);
  }
  if (a.term != b.term) return false;
  if (const auto* append = std::get_if<AppendEntries>(&a.body)) {
    const auto& other = std::get<AppendEntries>(b.body);
    return append->previous.index == other.previous.index && append->last_index() == other.last_index();
  }
  if (const auto* reply = std::get_if<AppendEntriesReply>(&a.body)) {
    const auto& other = std::get<AppendEntriesReply>(b.body);
    return reply->accepted == other.accepted && reply->match_index == other.match_index;
  }
  return true;
}

// Returns true if a server has kept its term after a request for its vote. It does so for a while after a restart,
// which takes no time in a scenario.
bool WasIgnored(const Message& message, const Standing& after) {
  const auto* request = std::get_if<RequestVote>(&message.body);
  return request != nullptr && !request->pre_vote && message.term > after.term;
}

template <typename Body>
Wanted OfTerm(Term term) {
  return [term](const Message& message) { return message.term == term && std::holds_alternative<Body>(message.body); };
}

Wanted VoteRequest(Term term, bool pre_vote) {
  return [=](const Message& message) {
    const auto* request = std::get_if<RequestVote>(&message.body);
    return request != nullptr && request->election_term == term && request->pre_vote == pre_vote;
  };
}

Wanted GrantedVote(Term term, bool pre_vote) {
  return [=](const Message& message) {
    const auto* reply = std::get_if<RequestVoteReply>(&message.body);
    return reply != nullptr && *reply == RequestVoteReply{term, pre_vote, true};
  };
}

class Reenactment {
 public:
  Reenactment(const Setup& setup, const Cast& cast) : stage_(setup, nullptr), cast_(cast), recorded_(cast.running) {}

  std::vector<Directive> Run() {
    // The shrinker expects this line first, and removes it if no write has to wait.
    Do(ScenarioLine(Verb::kDisk, 0, 0, "manual"));
    Open();
    while (next_cue_ < cast_.cues.size() && !HasFailed()) Follow(cast_.cues[next_cue_++]);
    return std::move(lines_);
  }

 private:
  const State& state(uint32_t node) const { return stage_.node(node).state(); }
  bool Leads(uint32_t node, Term term) const {
    return state(node).role == Role::kLeader && state(node).current_term == term;
  }
  bool Holds(uint32_t node, LogPosition position) const {
    return position.index == 0 || state(node).log.Matches(position);
  }

  bool HasFailed() const { return has_aborted_ || stage_.violation().has_value(); }

  // Runs the line, and adds it to the scenario. Returns false if it is impossible.
  bool Do(const Directive& line) {
    if (HasFailed()) return false;
    try {
      const InvariantScope scope;
      absl::StatusOr<Directive> done = stage_.Do(line);
      if (!done.ok()) return false;
      lines_.push_back(*std::move(done));
    } catch (const InvariantError&) {
      lines_.push_back(line);
      has_aborted_ = true;
    }
    return true;
  }
  bool Do(Verb verb, uint32_t node) { return Do(ScenarioLine(verb, node)); }

  void Flush(uint32_t node) {
    while (Do(Verb::kWrite, node)) {
    }
  }

  // Delivers the oldest wanted message on the link. Returns false if there is none. With `keeps`, a copy stays.
  bool Deliver(uint32_t from, uint32_t to, const Wanted& wanted, bool keeps = false) {
    const std::vector<const Message*> link = stage_.OnTheirWay(from, to, "");
    const auto found = std::ranges::find_if(link, [&](const Message* message) { return wanted(*message); });
    if (found == link.end()) return false;
    const Message& message = **found;
    const auto rank = std::count_if(link.begin(), found + 1,
                                    [&](const Message* other) { return other->body.index() == message.body.index(); });
    Directive line = ScenarioLine(Verb::kDeliver, from, static_cast<uint64_t>(rank), KindName(message.body));
    line.nodes.push_back(to);
    if (keeps) line.settings["keep"] = "";
    line.like = std::make_shared<const Message>(message);
    return Do(line);
  }

  bool DeliverFromAny(uint32_t to, const Wanted& wanted) {
    for (uint32_t from = 1; from <= stage_.servers(); ++from) {
      if (Deliver(from, to, wanted)) return true;
    }
    return false;
  }

  // Elects the first leader, and gives each server the entries of that leader's term that it had.
  void Open() {
    if (cast_.leader != 0) {
      const Term term = cast_.standing.at(cast_.leader).term;
      // Lets the leader exchange messages with every server that had the entry at `index`, or may have had it.
      const auto settle = [&](Index index) {
        Directive line = ScenarioLine(Verb::kSettle);
        for (uint32_t node = 1; node <= stage_.servers(); ++node) {
          const auto known = cast_.standing.find(node);
          if (node == cast_.leader || known == cast_.standing.end() ||
              (known->second.last.term == term && known->second.last.index >= index)) {
            line.nodes.push_back(node);
          }
        }
        Do(line);
      };
      Do(Verb::kTimeout, cast_.leader);
      settle(0);
      Index last = 0;
      for (const auto& [node, standing] : cast_.standing) {
        if (standing.last.term == term) last = std::max(last, standing.last.index);
      }
      for (Index index = state(cast_.leader).log.last_index() + 1; index <= last; ++index) {
        Propose(cast_.leader, {index, term});
        settle(index);
      }
    }
    for (const auto& [node, standing] : cast_.standing) Match(node, standing);
  }

  void Follow(const Cue& cue) {
    const uint32_t node = cue.node.number;
    if (cue.kind == Cue::Kind::kRestart) Restart(cue);
    recorded_.insert(node);
    if (cue.message.has_value() && !WasIgnored(*cue.message, cue.standing)) Receive(*cue.message);
    for (const Directive& line : cue.lines) Do(line);
    Match(node, cue.standing);
    if (cue.is_last) recorded_.erase(node);
  }

  // Crashes and restarts the server, with the writes on its disk that the recorded one had at its restart.
  void Restart(const Cue& cue) {
    const uint32_t node = cue.node.number;
    const bool is_wiped = cue.node.incarnation > stage_.node(node).id().incarnation;
    if (!is_wiped) {
      const Standing& durable = cue.standing;
      Learn(node, durable);
      if (state(node).role == Role::kLeader) ReplicateToUnrecorded(state(node).current_term);
      while ((state(node).storage.durable_term < durable.term ||
              state(node).storage.durable_vote.number != durable.voted_for ||
              state(node).storage.durable_index < durable.last.index) &&
             Do(Verb::kWrite, node)) {
      }
    }
    Directive crash = ScenarioLine(Verb::kCrash, node);
    crash.settings["keep"] = "0";
    Do(crash);
    while (cue.node.incarnation > stage_.node(node).id().incarnation && Do(Verb::kWipe, node)) {
    }
    Do(Verb::kRestart, node);
  }

  // Gives each unrecorded server the entries of `term` that it has when its recording continues.
  void ReplicateToUnrecorded(Term term) {
    std::set<uint32_t> seen = recorded_;
    for (size_t at = next_cue_; at < cast_.cues.size() && seen.size() < stage_.servers(); ++at) {
      const Cue& cue = cast_.cues[at];
      if (seen.insert(cue.node.number).second && cue.standing.last.term == term)
        Replicate(cue.node.number, term, cue.standing.last);
    }
  }

  void Receive(const Message& message) {
    const uint32_t from = message.source.number;
    const uint32_t to = message.dest.number;
    const Wanted wanted = [&message](const Message& other) { return StandsFor(other, message); };
    const bool arrives_again = std::ranges::contains(
        cast_.cues | std::views::drop(next_cue_) | std::views::take(kDuplicateCuesMax), message, &Cue::message);
    if (Deliver(from, to, wanted, arrives_again)) return;
    Prompt(message);
    Deliver(from, to, wanted, arrives_again);
  }

  // Makes the sender of a recorded message send it, if that takes no step that its own recording contradicts.
  void Prompt(const Message& message) {
    const uint32_t from = message.source.number;
    const uint32_t to = message.dest.number;
    const bool is_free = !recorded_.contains(from);
    if (const auto* request = std::get_if<RequestVote>(&message.body)) {
      // The request shows which entries the candidate has received while it was not recorded.
      if (is_free) Replicate(from, request->election_term - 1, request->last_log);
      if (!request->pre_vote) {
        if (is_free && request->leader_transfer) HandOverUnrecorded(from, message.term);
        if (is_free) Campaign(from, message.term);
      } else if (is_free || state(from).role == Role::kPreCandidate) {
        RaiseTerm(from, message.term);
        StepDown(from);
        Do(Verb::kTimeout, from);
      }
    } else if (const auto* vote = std::get_if<RequestVoteReply>(&message.body)) {
      if (is_free && vote->granted) Forget(from);
      if (is_free && !vote->granted) RaiseTerm(from, message.term);
      if (is_free || vote->pre_vote) Deliver(to, from, VoteRequest(vote->election_term, vote->pre_vote));
    } else if (const auto* reply = std::get_if<AppendEntriesReply>(&message.body)) {
      const std::optional<Term> term = state(to).log.TermAt(reply->match_index);
      if (is_free && reply->accepted && term.has_value()) Replicate(from, message.term, {reply->match_index, *term});
    } else if (std::holds_alternative<HeartbeatReply>(message.body)) {
      if (is_free || state(from).leader.number == to) Contact(to, from, message.term);
    } else {
      if (is_free) Elect(from, message.term);
      if (!Leads(from, message.term)) return;
      if (std::holds_alternative<Heartbeat>(message.body)) Do(Verb::kHeartbeat, from);
      if (std::holds_alternative<TimeoutNow>(message.body)) HandOver(from, to);
    }
    if (is_free) Flush(from);
  }

  // Makes the node stop being the leader. The first check clears the marks of the peers that have responded.
  void StepDown(uint32_t node) {
    for (int i = 0; i < 2 && state(node).role == Role::kLeader; ++i) Do(Verb::kCheckQuorum, node);
  }

  // Makes the node forget its leader, so that it can vote.
  void Forget(uint32_t node) {
    StepDown(node);
    if (state(node).leader != kNoNode && state(node).options.check_quorum) Do(Verb::kTimeout, node);
  }

  // Wins the pre-vote or the election in progress, with the votes in flight and those of unrecorded servers.
  void CollectVotes(uint32_t node, Term term, bool pre_vote) {
    const Role role = pre_vote ? Role::kPreCandidate : Role::kCandidate;
    Flush(node);
    while (state(node).role == role && DeliverFromAny(node, GrantedVote(term, pre_vote))) {
    }
    for (uint32_t voter = 1; voter <= stage_.servers() && state(node).role == role; ++voter) {
      if (voter == node || (!pre_vote && recorded_.contains(voter))) continue;
      if (!recorded_.contains(voter)) Forget(voter);
      Deliver(node, voter, VoteRequest(term, pre_vote));
      if (!recorded_.contains(voter)) Flush(voter);
      Deliver(voter, node, GrantedVote(term, pre_vote));
    }
    Flush(node);
  }

  // Makes the node a candidate in `term`.
  void Campaign(uint32_t node, Term term) {
    if (state(node).current_term >= term || DeliverFromAny(node, OfTerm<TimeoutNow>(term - 1))) return;
    RaiseTerm(node, term - 1);
    StepDown(node);
    if (state(node).role != Role::kPreCandidate) Do(Verb::kTimeout, node);
    CollectVotes(node, term, /*pre_vote=*/true);
  }

  void Elect(uint32_t node, Term term) {
    Campaign(node, term);
    if (state(node).role == Role::kCandidate) CollectVotes(node, term, /*pre_vote=*/false);
  }

  // Makes the leader tell `target` to campaign.
  void HandOver(uint32_t leader, uint32_t target) {
    Replicate(target, state(leader).current_term, state(leader).last_log());
    Directive transfer = ScenarioLine(Verb::kTransfer, leader);
    transfer.nodes.push_back(target);
    Do(transfer);
    Flush(target);
    while (Deliver(target, leader, OfTerm<AppendEntriesReply>(state(leader).current_term))) {
    }
  }

  // Lets an unrecorded leader tell `target` to campaign in `term`, whose pre-vote the followers would refuse.
  void HandOverUnrecorded(uint32_t target, Term term) {
    for (uint32_t node = 1; node <= stage_.servers() && state(target).current_term < term; ++node) {
      if (node != target && !recorded_.contains(node) && Leads(node, term - 1)) HandOver(node, target);
    }
  }

  // Delivers a heartbeat of the leader of `term`.
  bool Contact(uint32_t leader, uint32_t node, Term term) {
    if (Leads(leader, term) && Do(Verb::kHeartbeat, leader)) Flush(leader);
    return Deliver(leader, node, OfTerm<Heartbeat>(term));
  }

  // Lets the node learn of `term`: from a message in flight, or from the refusal of a pre-vote.
  void RaiseTerm(uint32_t node, Term term) {
    if (state(node).current_term >= term) return;
    if (DeliverFromAny(node, OfTerm<Heartbeat>(term)) || DeliverFromAny(node, OfTerm<AppendEntries>(term))) return;
    Forget(node);
    if (DeliverFromAny(node, VoteRequest(term, /*pre_vote=*/false))) return;
    for (uint32_t other = 1; other <= stage_.servers(); ++other) {
      if (state(other).current_term != term || state(node).current_term >= term) continue;
      if (state(node).role != Role::kPreCandidate) Do(Verb::kTimeout, node);
      Flush(node);
      Deliver(node, other, VoteRequest(state(node).current_term + 1, /*pre_vote=*/true));
      Flush(other);
      Deliver(other, node, OfTerm<RequestVoteReply>(term));
    }
  }

  // Extends the leader's log to `position`, if that is in its term.
  void Propose(uint32_t leader, LogPosition position) {
    while (Leads(leader, position.term) && state(leader).log.last_index() < position.index) {
      const Index last = state(leader).log.last_index();
      Directive line = ScenarioLine(Verb::kPropose, leader);
      line.assignments.emplace_back("x", ++values_);
      if (!Do(line) || state(leader).log.last_index() == last) return;
    }
  }

  // Gives the node the entries up to `position`, through messages of `term` or of earlier terms.
  void Replicate(uint32_t node, Term term, LogPosition position) {
    uint32_t leader = 0;
    for (uint32_t other = 1; other <= stage_.servers(); ++other) {
      if (Leads(other, term) || (leader == 0 && Leads(other, position.term))) leader = other;
    }
    if (leader != 0) Propose(leader, position);
    const Wanted adds = [&](const Message& message) {
      const auto* append = std::get_if<AppendEntries>(&message.body);
      return append != nullptr && message.term <= term && message.term >= state(node).current_term &&
             !append->entries.empty() && append->previous.index < position.index && Holds(node, append->previous) &&
             !Holds(node, {append->last_index(), append->entries.back().term});
    };
    for (int idle = 0; !Holds(node, position) && idle < kIdleRoundsMax;) {
      if (DeliverFromAny(node, adds)) continue;
      if (leader == 0 || leader == node) return;
      // The leader must find out where the logs agree.
      ++idle;
      const Term led = state(leader).current_term;
      if (!Deliver(leader, node, OfTerm<AppendEntries>(led))) Contact(leader, node, led);
      Flush(node);
      while (Deliver(node, leader, OfTerm<AppendEntriesReply>(led)) ||
             Deliver(node, leader, OfTerm<HeartbeatReply>(led))) {
      }
    }
  }

  // Gives the node the log, the term and the vote of `standing`.
  void Learn(uint32_t node, const Standing& standing) {
    if (standing.voted_for == node) Campaign(node, standing.term);
    const bool has_led = standing.voted_for == node && standing.last.term == standing.term &&
                         state(node).log.last_term() < standing.term && standing.leader == 0;
    if (standing.role == Role::kLeader || has_led) Elect(node, standing.term);
    if (!Holds(node, standing.last)) Replicate(node, standing.term, standing.last);
    if (standing.voted_for != 0 && standing.voted_for != node && state(node).current_term < standing.term) {
      Forget(node);
      Deliver(standing.voted_for, node, VoteRequest(standing.term, /*pre_vote=*/false));
    }
    RaiseTerm(node, standing.term);
  }

  // Lets the leader hear from its followers until it has committed `index`.
  void Commit(uint32_t leader, Index index) {
    const std::optional<Term> entry_term = state(leader).log.TermAt(index);
    const Term term = state(leader).current_term;
    for (uint32_t node = 1; node <= stage_.servers() && entry_term.has_value(); ++node) {
      const auto is_behind = [&] { return Leads(leader, term) && state(leader).commit_index < index; };
      if (node == leader || !is_behind()) continue;
      if (!recorded_.contains(node)) Replicate(node, term, {index, *entry_term});
      if (!Holds(node, {index, *entry_term})) continue;
      Flush(node);
      while (is_behind() && Deliver(node, leader, OfTerm<AppendEntriesReply>(term))) {
      }
    }
  }

  // Supplies what the simulated server lacks of the recorded standing.
  void Match(uint32_t node, const Standing& standing) {
    Learn(node, standing);
    const State& now = state(node);
    if (now.current_term == standing.term) {
      if (standing.role != Role::kLeader) StepDown(node);
      if (standing.leader != 0 && now.leader == kNoNode) Contact(standing.leader, node, standing.term);
      if (standing.leader == 0 && now.leader != kNoNode && now.options.pre_vote) Forget(node);
    }
    // A write stays pending only if a recorded one is, because a stalled disk deposes a leader.
    const bool is_idle = !standing.is_saving_vote && standing.durable_index == standing.last.index;
    while ((is_idle || now.storage.durable_index < standing.durable_index ||
            (now.storage.pending_vote_write != 0 && !standing.is_saving_vote)) &&
           Do(Verb::kWrite, node)) {
    }
    if (standing.role == Role::kLeader) Commit(node, standing.commit_index);
    while (Do(Verb::kApply, node) || Do(Verb::kLookUp, node)) {
    }
  }

  Stage stage_;
  const Cast& cast_;
  std::set<uint32_t> recorded_;  // Lists the servers whose recordings cover the present moment.
  size_t next_cue_ = 0;
  std::vector<Directive> lines_;
  uint64_t values_ = 0;
  bool has_aborted_ = false;  // The last line has failed an assertion.
};

}  // namespace

absl::StatusOr<Script> Reenact(const Cast& cast) {
  Script script;
  script.setup = cast.setup;
  absl::StatusOr<Setup> setup = SetupOf(script);
  if (!setup.ok()) return setup.status();
  setup->keys = {"x"};
  setup->scenario.keys = 1;
  setup->scenario.clients = static_cast<uint32_t>(cast.cues.size()) + 1;
  script.directives = Reenactment(*setup, cast).Run();
  return script;
}

}  // namespace lockstep::sim
