// These plans change a group's members.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/client/admin/decisions.h"
#include "extras/groups/client/admin/plans.h"

namespace lockstep::client {
namespace {

using planning::AwaitLeader;
using planning::AwaitReplica;
using planning::Copied;
using planning::Last;
using planning::ProcessesOf;
using planning::Refuse;
using planning::RefuseIfSplit;
using planning::Step;
using planning::Succeed;
using planning::Unreachable;
using planning::Wait;
using runtime::AdminVerb;
using runtime::Remedy;
using runtime::ReplicaReport;

Decision Delete(const Survey& survey, const ReplicaReport& replica) {
  if (replica.is_changing) return AwaitReplica(replica.id.number);
  return Step(survey, replica.id.number, absl::StrCat("deleting the old replica on process ", replica.id.number),
              {.verb = AdminVerb::kDelete, .replica = replica.id});
}

// Returns a member on `process` other than `except`, and prefers a voter. Returns kNoNode if there is none.
NodeId FindMember(const ReplicaReport& view, uint32_t process, NodeId except = kNoNode) {
  for (const std::vector<NodeId>* members : {&view.voters, &view.learners}) {
    for (const NodeId member : *members) {
      if (member.number == process && member != except) return member;
    }
  }
  return kNoNode;
}

// Returns true if `replica` can never again be a member. One that another call is just adding does not qualify.
bool IsLeftOver(const ReplicaReport& leader, const ReplicaReport& replica) {
  if (IsMember(leader, replica.id)) return false;
  return !replica.is_working ||
         (IsMember(replica, replica.id) && replica.configuration_index < leader.configuration_index);
}

Decision RefuseTooFew(size_t remaining, uint32_t wanted, const std::string& advice) {
  return Refuse(absl::StrCat("the number of voters would be ", remaining, " instead of ", wanted, ": ", advice,
                             ", or ask for fewer voters"));
}

// Advises on a replica that a refused move may have created on `process`.
std::string DescribeUnused(const Survey& survey, const ReplicaReport& leader, uint32_t process) {
  const ReplicaReport* const replica = survey.FindReplica(process);
  if (replica == nullptr || IsMember(leader, replica->id)) return "";
  return absl::StrCat("; `remove ", leader.group, " ", process, "` deletes the unused replica on process ", process);
}

// Only a leader can remove a member. But an empty replica, which a failed call has left, can go without one. Unless
// `may_discard`, it must not be a voter.
Decision RemoveWithoutLeader(const Survey& survey, uint32_t process, bool may_discard) {
  // A group that has never run has no members to change.
  const bool may_run =
      survey.FindData() != nullptr || (!survey.DescribeSilence().empty() && (!may_discard || survey.HasExisted()));
  const ReplicaReport* const replica = survey.FindReplica(process);
  if (replica == nullptr) {
    const runtime::ProcessReport* const host = survey.FindProcess(process);
    return host != nullptr && host->has_removed && !may_run ? Succeed() : AwaitLeader(survey);
  }
  if (replica->is_changing) return AwaitReplica(process);
  if (!replica->is_empty() || (!may_discard && IsVoter(*replica, replica->id))) return AwaitLeader(survey);
  const Decision step = Step(survey, process, absl::StrCat("deleting the empty replica on process ", process),
                             {.verb = AdminVerb::kDelete, .replica = replica->id, .voters = 1});
  return may_run && !replica->is_restoring ? step : Last(step);
}

// DiscardedCopy tracks the side of a split brain that the operator has given up. All of its replicas must go, because
// the others would rebuild a single one.
class DiscardedCopy {
 public:
  // Chooses the copy of which `replica` is a member, if there is exactly one. Requires: `survey` shows a split brain.
  void Choose(const Survey& survey, NodeId replica) {
    const auto [one, other] = survey.FindRivals();
    if (IsMember(*one, replica) == IsMember(*other, replica)) return;
    view_ = IsMember(*one, replica) ? *one : *other;
    kept_ = IsMember(*one, replica) ? *other : *one;
  }

  // Returns a replica that is left of the chosen copy, or null.
  const ReplicaReport* FindNext(const Survey& survey) {
    for (const ReplicaReport* replica : survey.ListReplicas()) {
      if (!IsMember(view_, replica->id) || IsMember(kept_, replica->id)) continue;
      if (replica->configuration_index > view_.configuration_index) view_ = *replica;
      return replica;
    }
    return nullptr;
  }

 private:
  ReplicaReport view_;  // This report has the copy's newest known members.
  ReplicaReport kept_;
};

class MovePlan {
 public:
  MovePlan(uint32_t from, uint32_t to, uint32_t voters) : from_(from), to_(to), voters_(voters) {}

  Decision operator()(const Survey& survey) {
    if (auto refusal = RefuseIfSplit(survey)) return *refusal;

    const ReplicaReport* const leader = survey.FindLeader();
    if (leader == nullptr) return AwaitLeader(survey);
    if (survey.FindProcess(to_) == nullptr) return Unreachable(survey, to_);
    if (std::optional<Decision> objection = Check(survey, *leader)) return *objection;
    const ReplicaReport* const target = survey.FindReplica(to_);
    if (std::optional<Decision> refusal = CheckSpace(survey, *leader, target)) return *refusal;
    if (target == nullptr) {
      return Step(survey, to_, absl::StrCat("creating a replica on process ", to_),
                  {.verb = AdminVerb::kAddReplica, .kind = leader->kind});
    }
    if (target->is_changing) return AwaitReplica(to_);
    // The leader may have reported before the replica failed, and have counted on its vote.
    const bool is_spare = survey.HasMajority(*leader) &&
                          (target->configuration_index <= leader->configuration_index || !leader->is_moving);
    if (!target->is_working && !is_spare) return Wait(absl::StrCat("waiting for a majority without process ", to_));
    if (IsLeftOver(*leader, *target) || (!target->is_working && from_ == to_)) return Delete(survey, *target);
    if (!target->is_working) {
      return Refuse(
          absl::StrCat("the replica on process ", to_, " has failed, so first replace or remove it: ", target->trouble),
          {Remedy::Action::kRebuildReplica, to_});
    }
    return Advance(survey, *leader, *target);
  }

 private:
  std::optional<Decision> Check(const Survey& survey, const ReplicaReport& leader) {
    if (from_ == 0) return std::nullopt;
    if (FindMember(leader, from_) == kNoNode) {
      if (FindMember(leader, to_) != kNoNode) return std::nullopt;
      return Refuse(absl::StrCat("it has no member on process ", from_, DescribeUnused(survey, leader, to_)));
    }
    std::set<uint32_t> after = ProcessesOf(leader.voters);
    const auto wanted = voters_ != 0 ? voters_ : static_cast<uint32_t>(after.size());
    if (after.erase(from_) != 0) after.insert(to_);
    if (after.size() < wanted) {
      if (leader.is_moving) return Wait("waiting for an earlier move");
      return RefuseTooFew(after.size(), wanted, "choose a process without a voter");
    }
    voters_ = wanted;
    return std::nullopt;
  }

  // A full disk would stop the writes of all groups on that process. A rebuild takes the place of the old replica.
  std::optional<Decision> CheckSpace(const Survey& survey, const ReplicaReport& leader,
                                     const ReplicaReport* target) const {
    const bool has_begun = target != nullptr && (target->last_index != 0 || IsMember(leader, target->id));
    // The new replica may keep a larger reserve than the leader.
    const uint64_t needed = std::max(leader.needed_bytes, target != nullptr ? target->needed_bytes : 0);
    const uint64_t free = survey.FindProcess(to_)->free_bytes;
    if (has_begun || from_ == to_ || free >= needed) return std::nullopt;
    return Decision{absl::ResourceExhaustedError(absl::StrCat("it needs ", needed, " free bytes, and process ", to_,
                                                              " has ", free, ": choose another process, or add space",
                                                              DescribeUnused(survey, leader, to_)))};
  }

  Decision Advance(const Survey& survey, const ReplicaReport& leader, const ReplicaReport& target) {
    // A member on the destination that is not the replica there has lost its data, and leaves too.
    NodeId leaving = FindMember(leader, to_, target.id);
    if (leaving == kNoNode) leaving = FindMember(leader, from_, target.id);
    const bool is_voter = IsVoter(leader, target.id);
    if (leaving != kNoNode || (from_ == 0 && !is_voter)) {
      left_ = leaving;
      Decision decision = Step(
          survey, leader.id.number,
          is_voter ? absl::StrCat("removing the old member on process ", leaving.number)
                   : absl::StrCat("copying to process ", to_, ", ", target.applied_index, " entries", Copied(&target)),
          {.verb = leaving != kNoNode ? AdminVerb::kMove : AdminVerb::kJoin,
           .replica = leaving,
           .peers = {{target.id, survey.FindProcess(to_)->peer_address}},
           .voters = voters_});
      // The copy cannot end without the lost objects, so the new objects that it receives are no progress.
      if (!is_voter && !leader.lost_keys.empty()) {
        decision.activity = absl::StrCat("copying to process ", to_, ", but ", leader.trouble);
        decision.remedy = {Remedy::Action::kDeleteObjects, leader.id.number};
      }
      return decision;
    }
    // An empty replica has a member's id if its process has lost its disk but kept its incarnation.
    if (!IsMember(target, target.id) || target.last_index == 0) {
      return Wait(
          absl::StrCat("waiting for the empty replica on process ", to_, "; if that process has lost its disk, ",
                       "start it on empty directories with the next incarnation"),
          {Remedy::Action::kRepairFiles, to_});
    }
    const ReplicaReport* const old = survey.FindReplica(from_);
    if (old != nullptr && (old->id == left_ || IsLeftOver(leader, *old))) return Delete(survey, *old);
    if (from_ == 0 || from_ == to_ || left_ != kNoNode) return Succeed();
    // A mistyped source looks exactly like a move that has been completed.
    return {absl::OkStatus(),
            absl::StrCat("nothing to move: it has a member on process ", to_, ", and none on process ", from_)};
  }

  uint32_t from_;
  uint32_t to_;
  uint32_t voters_;
  NodeId left_;  // This call has asked the leader to remove this member.
};

}  // namespace

Plan PlanMove(uint32_t from, uint32_t to, uint32_t voters) { return MovePlan(from, to, voters); }

Plan PlanRemove(uint32_t process, uint32_t voters) {
  return [process, voters, may_discard = voters == 1, was_split = false,
          copy = DiscardedCopy()](const Survey& survey) mutable {
    if (const ReplicaReport* const next = copy.FindNext(survey)) return Delete(survey, *next);
    const std::optional<Decision> refusal = RefuseIfSplit(survey);
    const bool is_confirmed = std::exchange(was_split, refusal.has_value());
    if (refusal.has_value()) {
      const ReplicaReport* const discarded = survey.FindReplica(process);
      if (!may_discard || discarded == nullptr) return *refusal;
      if (!is_confirmed) return Wait("confirming the split brain");
      copy.Choose(survey, discarded->id);
      return Delete(survey, *discarded);
    }
    const ReplicaReport* const leader = survey.FindLeader();
    if (leader == nullptr) return RemoveWithoutLeader(survey, process, may_discard);
    const ReplicaReport* const replica = survey.FindReplica(process);
    const NodeId member = FindMember(*leader, process);
    if (member == kNoNode) return replica != nullptr ? Delete(survey, *replica) : Succeed();
    std::set<uint32_t> after = ProcessesOf(leader->voters);
    if (voters == 0) voters = static_cast<uint32_t>(after.size());
    if (after.erase(process) != 0 && after.size() < voters)
      return RefuseTooFew(after.size(), voters, "move the member");
    return Step(survey, leader->id.number, absl::StrCat("removing the member on process ", process),
                {.verb = AdminVerb::kLeave, .replica = member, .voters = voters});
  };
}

}  // namespace lockstep::client
