#include "spec/properties/followed_node.h"

#include <algorithm>
#include <limits>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "spec/properties/durability.h"
#include "spec/properties/membership.h"
#include "spec/properties/paper.h"
#include "spec/properties/reads.h"
#include "spec/properties/step_laws.h"

namespace lockstep::spec {
namespace {

// A recording can mention at most this many nodes.
constexpr size_t kSlots = 64;

// Calls `visit` for each request of the node's own clients that has no outcome yet.
template <typename Visit>
void VisitOpen(const State& state, const Visit& visit) {
  for (const PendingProposal& proposal : state.leading.proposals) visit(proposal.request_id);
  if (state.leading.change.has_value()) visit(state.leading.change->request_id);
  for (const PendingRead& read : state.leading.reads) {
    if (read.origin == state.id) visit(read.request_id);
  }
  for (const ConfirmedRead& read : state.confirmed_reads) visit(read.request_id);
  for (const ForwardedRead& read : state.following.reads) visit(read.request_id);
  if (state.transfer.has_value()) visit(state.transfer->request_id);
}

// Applies a log change to `runs`, the run-length encoded terms of the log. Returns false if those terms decrease.
bool FollowLog(const LogChange& change, const Log& log, TermRuns& runs) {
  if (!change.any) return true;
  if (change.replaced) {
    runs.Reset(log.base());
  } else if (change.truncated()) {
    runs.TruncateAfter(change.kept);
  }
  for (Index index = change.kept + 1; index <= log.last_index(); ++index) {
    const Term term = log.At(index).term;
    if (term < runs.last_term()) return false;
    runs.Append(term, index);
  }
  if (log.base_index() > runs.base().index) runs.CompactTo(log.base_index());
  return true;
}

}  // namespace

FollowedNode::FollowedNode(const State& state) {
  // The checks expect a whole cluster, but only this node's state is known. The other nodes get placeholder states that
  // satisfy every check.
  watch_.nodes.resize(kSlots);
  for (size_t i = 1; i < kSlots; ++i) {
    watch_.nodes[i].started = true;
    watch_.nodes[i].term = std::numeric_limits<Term>::max();
  }
  watch_.history.SlotOf(state.id);
  node().id = state.id;
  node().started = node().alive = true;
  ResetTo(state);
}

void FollowedNode::ResetTo(const State& state) {
  NodeShadow& shadow = node();
  shadow.CopyFrom(state, watch_.history);
  shadow.waiting = state.storage.waiting;
  shadow.halted = state.halted;
  shadow.round = state.leading.round;
  shadow.round_began_micros = state.leading.round_began_micros;
  shadow.lease_until_micros = state.leading.lease_until_micros;
  shadow.chunks = {};
  if (const auto& incoming = state.incoming; incoming.has_value()) {
    shadow.chunks = {incoming->last_included, std::max(incoming->next_offset, incoming->storing_end),
                     incoming->total_bytes};
  }
  ResetDiskTo(state);
  open_.clear();
  VisitOpen(state, [this](RequestId id) { open_.insert(id); });
}

// Initializes the disk model from the node's durable state and its pending writes.
void FollowedNode::ResetDiskTo(const State& state) {
  const Storage& storage = state.storage;
  Log durable = state.log;
  durable.TruncateAfter(std::max(storage.durable_index, durable.base_index()));
  DiskModel& disk = node().disk;
  disk = DiskModel();
  disk.Reset({storage.durable_term, storage.durable_vote, state.snapshot, durable});
  if (storage.pending_vote_write != 0) {
    disk.Ask(effect::SaveVote{storage.pending_vote_write, state.current_term, state.voted_for});
  }
  Index last = durable.last_index();
  for (const PendingLogWrite& write : storage.pending_log_writes) {
    if (write.last <= last) {
      disk.Ask(effect::TruncateLog{write.write_id, write.last});
    } else {
      effect::AppendLog append{write.write_id, last + 1, {}, {}};
      for (Index i = last + 1; i <= write.last; ++i) append.entries.push_back(state.log.At(i));
      disk.Ask(append);
    }
    last = write.last;
  }
}

std::optional<Violation> FollowedNode::Restarted(const State& state, bool is_whole) {
  ++watch_.event;
  NodeShadow& shadow = node();
  const DiskView disk{state.current_term, state.voted_for, state.snapshot, state.log};
  const DurableVote vote = shadow.disk.vote();
  // A committed entry that was on the node's disk must survive the restart, whatever the node wrote after its last
  // recorded step.
  const Index kept = std::min(shadow.commit_index, shadow.disk.log().last_index());
  const Term term = shadow.log.TermAt(kept);
  if (is_whole) {
    CheckStartDisk(watch_, shadow, disk, state, 0);
  } else if (disk.term < vote.term ||
             (disk.term == vote.term && vote.voted_for != kNoNode && disk.voted_for != vote.voted_for)) {
    watch_.Fail(Property::kVoteOncePerTermInv, state.id, 0,
                absl::StrCat("starts in term ", disk.term, " with a vote for ", ToString(disk.voted_for),
                             "; its disk had term ", vote.term, " and a vote for ", ToString(vote.voted_for)));
  } else if (term != kNoTerm && kept > state.log.base_index() && state.log.TermAt(kept) != term) {
    watch_.Fail(Property::kDiskMatchesState, state.id, 0,
                absl::StrCat("starts with a log up to ", state.log.last_index(), ":", state.log.last_term(),
                             ", without ", kept, ":", term, ", which was committed and on its disk"));
  }
  ResetTo(state);
  return watch_.violation;
}

std::optional<Violation> FollowedNode::Stepped(uint64_t step, const Input& input, const EffectSink& effects,
                                               const State& after) {
  ++watch_.event;
  StepView view{watch_, node(), 0, step, input, after, effects, nullptr, {}};
  if (const auto* receive = std::get_if<input::Receive>(&input.event)) {
    view.message = &receive->message;
    watch_.history.SlotOf(receive->message.source);
  }
  // The state of a halted node is not checked.
  if ((after.halted ? TakeCompletions(view) : Check(view)) && CheckRequests(view)) {
    NodeShadow& shadow = node();
    shadow.role = after.role;
    shadow.leader = after.leader;
    shadow.term = after.current_term;
    shadow.voted_for = after.voted_for;
    shadow.commit_index = after.commit_index;
    shadow.apply_index = after.apply_index;
    shadow.applied_index = after.applied_index;
    shadow.snapshot = after.snapshot.last_included;
    shadow.failing = after.storage.failing;
    shadow.halted = after.halted;
  }
  return watch_.violation;
}

bool FollowedNode::Check(StepView& view) {
  NodeShadow& shadow = node();
  const State& state = view.state;
  if (!TakeCompletions(view)) return false;
  view.log = FindLogChange(shadow, state);
  if (!CheckTermAndRole(view) || !CheckVote(view) || !CheckLogChange(view)) return false;
  if (!FollowLog(view.log, state.log, shadow.log)) return view.Fail(Property::kMonoLogInv, "the log's terms decrease");
  if (state.role == Role::kLeader) {
    watch_.history.Record(state.current_term).first = state.leading.term_start_index;
  }
  shadow.verified_index = VerifiedIndex(view);
  if (!CheckIndexes(view)) return false;
  const bool led = shadow.role == Role::kLeader && shadow.term == state.current_term;
  if (led && state.commit_index > shadow.commit_index && shadow.log.TermAt(state.commit_index) != shadow.term) {
    return view.Fail(Property::kCommitOnlyCurrentTermProp,
                     absl::StrCat("leader of term ", shadow.term, " commits up to ", state.commit_index,
                                  ", an entry of term ", shadow.log.TermAt(state.commit_index)));
  }
  return CheckConfiguration(view) && CheckMembers(view) && CheckPeers(view) && CheckWellFormed(view) &&
         CheckEffects(view);
}

bool FollowedNode::CheckEffects(StepView& view) {
  // Writes are checked first, because a message may depend on a write that comes later in the same step's effects.
  for (const Effect& effect : view.effects) {
    if (!std::holds_alternative<effect::Send>(effect) && !CheckWrite(view, effect)) return false;
  }
  if (!CheckDurableIndex(view) || !CheckStalledDisk(view) || !CheckLease(view)) return false;
  Index apply_index = node().apply_index;
  const effect::RoleChanged* role_changed = nullptr;
  for (const Effect& effect : view.effects) {
    bool holds = true;
    if (const auto* send = std::get_if<effect::Send>(&effect)) {
      holds = CheckSend(view, *send) && CheckPromise(view, *send);
    } else if (const auto* apply = std::get_if<effect::Apply>(&effect)) {
      holds = CheckApply(view, *apply, &apply_index);
    } else if (const auto* role = std::get_if<effect::RoleChanged>(&effect)) {
      role_changed = role;
    } else if (const auto* timer = std::get_if<effect::SetTimer>(&effect)) {
      holds = timer->timer != effect::Timer::kElection || CheckElectionTimer(view);
    } else if (const auto* chunk = std::get_if<effect::StoreSnapshotChunk>(&effect)) {
      holds = CheckChunk(view, *chunk);
    } else if (const auto* install = std::get_if<effect::InstallSnapshot>(&effect)) {
      holds = CheckInstall(view, *install);
    }
    if (!holds) return false;
  }
  return CheckRoleTold(view, role_changed);
}

bool FollowedNode::CheckRequests(StepView& view) {
  if (const auto* propose = view.event<input::Propose>()) {
    for (const input::Proposal& proposal : propose->proposals) open_.insert(proposal.request_id);
  } else if (const auto* change = view.event<input::ProposeConfiguration>()) {
    open_.insert(change->request_id);
  } else if (const auto* read = view.event<input::Read>()) {
    open_.insert(read->request_id);
  } else if (const auto* transfer = view.event<input::TransferLeadership>()) {
    open_.insert(transfer->request_id);
  }
  for (const Effect& effect : view.effects) {
    const auto* outcome = std::get_if<effect::Outcome>(&effect);
    if (outcome == nullptr) continue;
    if (open_.erase(outcome->request_id) == 0) {
      return view.Fail(Property::kRequestEndsOnce,
                       absl::StrCat("an outcome for request ", outcome->request_id, ", which is not open"));
    }
    const bool is_entry = outcome->kind == effect::OutcomeKind::kDone && outcome->term != 0;
    if (is_entry &&
        (outcome->index > view.state.commit_index ||
         (outcome->index >= view.state.log.base_index() && view.state.log.TermAt(outcome->index) != outcome->term))) {
      return view.Fail(Property::kAckedNeverLost,
                       absl::StrCat("request ", outcome->request_id, " is done at ", outcome->index, ":", outcome->term,
                                    "; committed is ", view.state.commit_index));
    }
  }
  return true;
}

}  // namespace lockstep::spec
