#include "client/admin/plans.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::client {
namespace {

using runtime::AdminRequest;
using runtime::AdminVerb;
using runtime::ProcessReport;
using runtime::Remedy;
using runtime::ReplicaReport;
using runtime::WithRemedy;

Decision Succeed() { return {absl::OkStatus()}; }
Decision Refuse(const std::string& why, Remedy remedy = {Remedy::Action::kChangeRequest}) {
  return {WithRemedy(absl::FailedPreconditionError(why), remedy)};
}
Decision Wait(std::string activity, Remedy remedy = {}) { return {.activity = std::move(activity), .remedy = remedy}; }

// Requires: `process` has answered.
Decision Step(const Survey& survey, uint32_t process, std::string activity, AdminRequest request) {
  request.process = survey.FindProcess(process)->id;
  return {.activity = std::move(activity), .step = std::move(request)};
}

Decision Last(Decision decision) {
  decision.is_last = true;
  return decision;
}

Decision Unreachable(const Survey& survey, uint32_t process) {
  return {absl::UnavailableError(absl::StrCat(
      "process ", process, " does not respond: start it, or give the client its address", survey.DescribeSilence()))};
}

// Returns the failure of a call that names `process`, which has not reported a replica.
Decision NoReplicaOn(const Survey& survey, uint32_t process) {
  if (survey.FindProcess(process) == nullptr) return Unreachable(survey, process);
  return Refuse(absl::StrCat("it has no replica on process ", process));
}

bool IsDestroyed(const Survey& survey) { return std::ranges::any_of(survey.processes, &ProcessReport::has_destroyed); }
Decision RefuseDestroyed() {
  return Refuse("it has been destroyed, and its id cannot be used again", {Remedy::Action::kRestore});
}

Decision NoSuchGroup(const Survey& survey) {
  return {WithRemedy(absl::NotFoundError("no process that responds has a replica of it" + survey.DescribeSilence()),
                     {Remedy::Action::kRestore})};
}

// Two groups with one id would both accept writes.
Decision MayExist(const Survey& survey) {
  return {
      absl::UnavailableError("it may exist already on a process that does not respond: start that process, or, "
                             "if it is gone for good, `forget` it and leave its address out" +
                             survey.DescribeSilence())};
}

// Only an operator can choose between two copies. The reports are not simultaneous, so another survey may differ.
std::optional<Decision> RefuseIfSplit(const Survey& survey) {
  const std::string split = survey.DescribeSplit();
  if (split.empty()) return std::nullopt;
  return Decision{WithRemedy(absl::UnavailableError(split),
                             {Remedy::Action::kRemoveReplica, survey.FindRivals().second->id.number})};
}

// Describes the voters of `newest` that have failed. Their files may hold later entries, and may be repairable.
std::string DescribeFailedVoters(const Survey& survey, const ReplicaReport* newest) {
  std::string text;
  for (const ReplicaReport* replica : survey.ListReplicas()) {
    if (newest == nullptr || replica->is_working || replica->is_changing || !IsVoter(*newest, replica->id)) continue;
    absl::StrAppend(&text, "; the replica on process ", replica->id.number,
                    " may be the newest, but has failed: ", replica->trouble);
  }
  return text;
}

Decision AwaitLeader(const Survey& survey) {
  if (IsDestroyed(survey)) return RefuseDestroyed();
  if (survey.ListReplicas().empty()) return NoSuchGroup(survey);
  const ReplicaReport* const newest = survey.FindNewest();
  if (newest != nullptr && newest->last_term == 0 && survey.HasMajority(*newest)) {
    const char* const first = survey.DescribeSilence().empty()
                                  ? ""
                                  : "start the processes that do not respond, which may have its data, and ";
    return Wait(
        absl::StrCat("waiting for its founders; ", first, "repeat `create`, or destroy it and choose another id"),
        {Remedy::Action::kRestore});
  }
  if (newest != nullptr && survey.HasMajority(*newest)) {
    if (survey.IsStuckOnUnreadableEntries(*newest)) {
      return Wait(absl::StrCat("waiting for a chunk that the log of process ", newest->id.number,
                               " needs; start the other voters, or put its pack file back. If both are lost, stop that "
                               "process and force a restart"),
                  {Remedy::Action::kRepairFiles, newest->id.number});
    }
    if (!survey.IsStuckOnLostObjects(*newest)) return Wait("waiting for a leader");
    return Wait("waiting for a voter that lacks lost objects; start the other voters, or force a restart",
                {Remedy::Action::kForceRestart});
  }
  return {
      WithRemedy(absl::UnavailableError(
                     "a majority of its voters do not work: start them, or force a restart if they are lost for good" +
                     DescribeFailedVoters(survey, newest) + survey.DescribeSilence()),
                 {Remedy::Action::kForceRestart})};
}

Decision AwaitReplica(uint32_t process) { return Wait(absl::StrCat("waiting for the replica on process ", process)); }

Decision Delete(const Survey& survey, const ReplicaReport& replica) {
  if (replica.is_changing) return AwaitReplica(replica.id.number);
  return Step(survey, replica.id.number, absl::StrCat("deleting the old replica on process ", replica.id.number),
              {.verb = AdminVerb::kDelete, .replica = replica.id});
}

std::set<uint32_t> ProcessesOf(const std::vector<NodeId>& replicas) {
  std::set<uint32_t> processes;
  for (const NodeId replica : replicas) processes.insert(replica.number);
  return processes;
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

// Returns true if `replica` is what a failed `create` leaves: a founder that has stored nothing, and has no majority.
bool IsStrandedFounder(const Survey& survey, const ReplicaReport& replica) {
  return replica.is_working && replica.term == 0 && replica.last_index == 0 && IsVoter(replica, replica.id) &&
         survey.LacksMajority();
}

// Says how to restore a group of which `replica` exists.
std::string AdviseOnObstacle(const Survey& survey, const ReplicaReport& replica) {
  if (IsStrandedFounder(survey, replica)) {
    return absl::StrCat("`remove ", replica.group, " ", replica.id.number,
                        " --voters=1` deletes that empty replica; then restore on another process");
  }
  return "restore under another group id or cluster id; `destroy` would not free this id";
}

Decision RefuseTooFew(size_t remaining, uint32_t wanted, const std::string& advice) {
  return Refuse(absl::StrCat("the number of voters would be ", remaining, " instead of ", wanted, ": ", advice,
                             ", or ask for fewer voters"));
}

std::string Copied(const ReplicaReport* replica) {
  return replica == nullptr || replica->copied_bytes == 0 ? "" : absl::StrCat(", ", replica->copied_bytes, " bytes");
}

// Advises on a replica that a refused move may have created on `process`.
std::string DescribeUnused(const Survey& survey, const ReplicaReport& leader, uint32_t process) {
  const ReplicaReport* const replica = survey.FindReplica(process);
  if (replica == nullptr || IsMember(leader, replica->id)) return "";
  return absl::StrCat("; `remove ", leader.group, " ", process, "` deletes the unused replica on process ", process);
}

// Returns true if the replicas are those of founders that have not started, and wait for different processes.
bool HasRivalFounders(const Survey& survey) {
  const std::vector<const ReplicaReport*> replicas = survey.ListReplicas();
  std::set<std::set<uint32_t>> founders;
  for (const ReplicaReport* replica : replicas) {
    if (!replica->is_working || replica->last_term != 0) return false;
    if (!replica->voters.empty()) founders.insert(ProcessesOf(replica->voters));
  }
  return founders.size() > 1;
}

// Ends a forced restart from `survivor`, which may be 0 for any, once a majority works.
Decision ConcludeRestart(const Survey& survey, uint32_t survivor) {
  std::set<uint32_t> forced;
  for (const ReplicaReport* replica : survey.ListReplicas()) {
    if (replica->was_forced) forced.insert(replica->id.number);
  }
  if (forced.empty()) return Refuse("a majority of its voters work, so it needs no forced restart");
  if (survivor != 0 && !forced.contains(survivor)) {
    if (survey.FindReplica(survivor) == nullptr) return NoReplicaOn(survey, survivor);
    return Refuse(absl::StrCat("it has been restarted from process ", *forced.begin(),
                               ", and works: to continue from process ", survivor,
                               " instead, first stop the processes of its present members"));
  }
  return survey.FindLeader() != nullptr ? Succeed() : Wait("waiting for a leader");
}

// Advises a forced restart from a stopped replica on a process above `after`, and otherwise a restore.
Remedy LastResort(const Survey& survey, uint32_t after) {
  for (const ReplicaReport* replica : survey.ListReplicas()) {
    if (!replica->is_working && replica->id.number > after) return {Remedy::Action::kForceRestart, replica->id.number};
  }
  return {Remedy::Action::kRestore};
}

Decision NoSurvivor(const Survey& survey) {
  std::string why =
      "there is no working replica with data to restart it from; a former member must be named, or an older copy, with "
      "--on. Without either, restore a backup; `lockstep objects export` saves what is intact of a group's objects";
  for (const ReplicaReport* replica : survey.ListReplicas()) {
    if (!replica->is_working) absl::StrAppend(&why, "; process ", replica->id.number, " reports: ", replica->trouble);
  }
  return Refuse(why + survey.DescribeSilence(), LastResort(survey, 0));
}

std::string DescribeLogs(const ReplicaReport& chosen, const ReplicaReport* newest) {
  if (!chosen.is_working) return ", which has stopped: " + chosen.trouble;
  const std::string own = absl::StrCat(", whose log ends at entry ", chosen.last_index);
  if (newest == nullptr ||
      std::tie(newest->last_term, newest->last_index) <= std::tie(chosen.last_term, chosen.last_index))
    return own;
  return absl::StrCat(own, ", although process ", newest->id.number, " has a newer one, up to entry ",
                      newest->last_index);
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
  return [process, voters, may_discard = voters == 1, was_split = false, was_stranded = false,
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
    const ReplicaReport* const replica = survey.FindReplica(process);
    if (leader == nullptr) {
      if (replica == nullptr)
        return was_stranded && survey.FindProcess(process) != nullptr ? Succeed() : AwaitLeader(survey);
      if (!replica->is_changing) was_stranded = may_discard && IsStrandedFounder(survey, *replica);
      return was_stranded ? Delete(survey, *replica) : AwaitLeader(survey);
    }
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

Plan PlanCreate(std::string kind, std::vector<uint32_t> processes) {
  return [kind = std::move(kind), processes = std::move(processes), turn = size_t{0}](const Survey& survey) mutable {
    const std::set<uint32_t> wanted(processes.begin(), processes.end());
    if (wanted.empty() || wanted.size() != processes.size()) {
      return Decision{absl::InvalidArgumentError("name at least one process, and none twice")};
    }
    if (IsDestroyed(survey)) return RefuseDestroyed();
    if (HasRivalFounders(survey)) {
      return Decision{absl::AlreadyExistsError(
          "two calls have begun to create it on different processes, and may block each other: unless it gets a leader "
          "soon, destroy it, and choose another id")};
    }
    const ReplicaReport* const leader = survey.FindLeader();
    for (const ReplicaReport* replica : leader != nullptr ? std::vector{leader} : survey.ListReplicas()) {
      const std::set<uint32_t> voters =
          replica->voters.empty() ? std::set{replica->id.number} : ProcessesOf(replica->voters);
      if (replica->kind == kind && (replica->voters.empty() ? wanted.contains(replica->id.number) : voters == wanted))
        continue;
      return Decision{
          absl::AlreadyExistsError(absl::StrCat("it exists already, with the kind '", absl::CHexEscape(replica->kind),
                                                "' on the processes ", absl::StrJoin(voters, ",")))};
    }
    if (leader != nullptr) {
      if (leader->has_addresses) return Succeed();
      // The founders need each other's addresses after a restart, and may not have them among their options.
      const ProcessReport& host = *survey.FindProcess(leader->id.number);
      return Step(survey, host.id.number, "storing the addresses",
                  {.verb = AdminVerb::kJoin, .peers = {{leader->id, host.peer_address}}});
    }
    if (std::ranges::any_of(survey.ListReplicas(), &ReplicaReport::has_addresses)) return AwaitLeader(survey);
    AdminRequest request{.verb = AdminVerb::kCreate, .kind = kind};
    for (const uint32_t number : processes) {
      const ProcessReport* const process = survey.FindProcess(number);
      if (process == nullptr) return Unreachable(survey, number);
      request.peers.emplace_back(process->id, process->peer_address);
    }
    if (survey.ListReplicas().empty() && !survey.DescribeSilence().empty()) return MayExist(survey);
    for (const uint32_t number : processes) {
      if (survey.FindReplica(number) != nullptr) continue;
      // A group starts only with all of its founders, so one that is missing after that has lost its disk.
      if (std::ranges::any_of(survey.ListReplicas(), [](const auto* each) { return each->last_index != 0; }))
        return AwaitLeader(survey);
      return Step(survey, number, absl::StrCat("creating a replica on process ", number), request);
    }
    // A founder that has restarted meanwhile needs the addresses again.
    constexpr size_t kTurnsPerReminder = 10;
    if (++turn % kTurnsPerReminder != 0) return Wait("waiting for a leader");
    return Step(survey, processes[turn / kTurnsPerReminder % processes.size()], "waiting for a leader", request);
  };
}

Plan PlanDestroy() {
  return [members = std::set<uint32_t>(), knows_all = false](const Survey& survey) mutable {
    if (survey.ListReplicas().empty() && !IsDestroyed(survey)) return NoSuchGroup(survey);
    knows_all = knows_all || survey.FindLeader() != nullptr;
    for (const ReplicaReport* replica : survey.ListReplicas()) {
      members.merge(ProcessesOf(replica->voters));
      members.merge(ProcessesOf(replica->learners));
    }
    for (const ProcessReport& process : survey.processes) {
      if (!process.status.ok() || (process.has_destroyed && process.replicas.empty())) continue;
      return Step(survey, process.id.number, absl::StrCat("destroying it on process ", process.id.number),
                  {.verb = AdminVerb::kDestroy});
    }
    const auto responds = [&survey](uint32_t number) { return survey.FindProcess(number) != nullptr; };
    if ((knows_all || survey.DescribeSilence().empty()) && std::ranges::all_of(members, responds)) return Succeed();
    return Decision{absl::UnavailableError(
        "it is destroyed on the processes that respond: repeat the call when the others are back" +
        survey.DescribeSilence())};
  };
}

Plan PlanForceRestart(uint32_t survivor) {
  return [survivor](const Survey& survey) {
    if (auto refusal = RefuseIfSplit(survey)) return *refusal;

    if (IsDestroyed(survey)) return RefuseDestroyed();
    const std::vector<const ReplicaReport*> replicas = survey.ListReplicas();
    if (replicas.empty()) return NoSuchGroup(survey);
    for (const ReplicaReport* replica : replicas) {
      if (replica->is_changing) return AwaitReplica(replica->id.number);
    }
    const ReplicaReport* const newest = survey.FindNewest();
    const bool is_stuck =
        newest != nullptr && (survivor == 0 || survivor == newest->id.number) && survey.IsStuckOnLostObjects(*newest);
    if (survey.FindLeader() != nullptr ||
        (newest != nullptr && newest->last_index != 0 && survey.HasMajority(*newest) && !is_stuck)) {
      return ConcludeRestart(survey, survivor);
    }
    const ReplicaReport* const chosen = survivor != 0 ? survey.FindReplica(survivor) : newest;
    if (chosen == nullptr && survivor != 0) return NoReplicaOn(survey, survivor);
    if (chosen == nullptr || (survivor == 0 && chosen->last_index == 0)) return NoSurvivor(survey);
    if (const std::string failed = DescribeFailedVoters(survey, newest); survivor == 0 && !failed.empty()) {
      return Refuse(absl::StrCat("first repair the files of a failed voter, or give up its writes with --on=",
                                 chosen->id.number, failed),
                    {Remedy::Action::kForceRestart, chosen->id.number});
    }
    Decision step = Step(survey, chosen->id.number,
                         absl::StrCat("restarting it from process ", chosen->id.number, DescribeLogs(*chosen, newest)),
                         {.verb = AdminVerb::kForceRestart});
    if (!chosen->is_working || chosen->last_index == 0) step.remedy = LastResort(survey, survivor);
    return step;
  };
}

Plan PlanBackup(std::string name, uint32_t process, bool is_stale) {
  return [name = std::move(name), process, is_stale, before = std::optional<uint64_t>()](const Survey& survey) mutable {
    if (!before.has_value()) {
      if (const ReplicaReport* const named = survey.FindReplica(process);
          named != nullptr && !named->is_working && !named->is_changing) {
        return Refuse(
            absl::StrCat("only a replica that runs can be backed up (docs/groups.md, \"A lost majority\", says "
                         "how to run a former member), and the one on process ",
                         process, " has stopped: ", named->trouble));
      }
      if (auto refusal = RefuseIfSplit(survey); refusal.has_value() && process == 0) return *refusal;
      const ReplicaReport* const best = is_stale ? survey.FindNewest() : survey.FindLeader();
      if (best == nullptr) return AwaitLeader(survey);
      if (process == 0) process = best->id.number;
    }
    const ReplicaReport* const replica = survey.FindReplica(process);
    if (replica == nullptr) return NoReplicaOn(survey, process);
    before = std::min(before.value_or(UINT64_MAX), replica->copied_bytes);
    return Last(
        Step(survey, process,
             absl::StrCat("writing the backup on process ", process, ", ", replica->copied_bytes - *before, " bytes"),
             {.verb = AdminVerb::kBackup, .name = name, .is_stale = is_stale}));
  };
}

Plan PlanRestore(std::string kind, std::string name, uint64_t source, uint32_t process) {
  const AdminRequest request{
      .verb = AdminVerb::kRestore, .kind = std::move(kind), .name = std::move(name), .source = source};
  return [request, process, has_begun = false](const Survey& survey) mutable {
    if (IsDestroyed(survey)) return RefuseDestroyed();
    if (survey.FindProcess(process) == nullptr) return Unreachable(survey, process);
    for (const ReplicaReport* replica : survey.ListReplicas()) {
      if (replica->id.number == process && (has_begun || !replica->is_working)) continue;
      return Decision{absl::AlreadyExistsError(absl::StrCat(
          "it exists already on process ", replica->id.number,
          has_begun ? ", where another call has restored it meanwhile: `list` shows whether there are two copies now, "
                      "and how to remove one"
                    : ", and has not been changed: " + AdviseOnObstacle(survey, *replica)))};
    }
    if (!has_begun && !survey.DescribeSilence().empty()) return MayExist(survey);
    has_begun = true;
    const ReplicaReport* const replica = survey.FindReplica(process);
    if (replica != nullptr && replica->is_working)
      return survey.FindLeader() != nullptr ? Succeed() : Wait("waiting for a leader");
    return Step(survey, process, absl::StrCat("restoring it on process ", process, Copied(replica)), request);
  };
}

}  // namespace lockstep::client
