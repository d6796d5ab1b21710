// These plans create, destroy, back up and recover a group.
#include "extras/groups/client/admin/plans.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "extras/groups/client/admin/decisions.h"

namespace lockstep::client {
namespace {

using planning::AwaitLeader;
using planning::AwaitReplica;
using planning::Copied;
using planning::DescribeFailedVoters;
using planning::IsDestroyed;
using planning::Last;
using planning::NoSuchGroup;
using planning::ProcessesOf;
using planning::Refuse;
using planning::RefuseDestroyed;
using planning::RefuseIfRestoreFailed;
using planning::RefuseIfSplit;
using planning::Step;
using planning::Succeed;
using planning::Unreachable;
using planning::Wait;
using runtime::AdminRequest;
using runtime::AdminVerb;
using runtime::ProcessReport;
using runtime::Remedy;
using runtime::ReplicaReport;

// Returns the failure of a call that names `process`, which has not reported a replica.
Decision NoReplicaOn(const Survey& survey, uint32_t process) {
  if (survey.FindProcess(process) == nullptr) return Unreachable(survey, process);
  return Refuse(absl::StrCat("it has no replica on process ", process));
}

// Two groups with one id would both accept writes.
Decision MayExist(const Survey& survey) {
  return {
      absl::UnavailableError("it may exist already on a process that does not respond: start that process, or, "
                             "if it is gone for good, `forget` it and leave its address out" +
                             survey.DescribeSilence())};
}

// Refuses a restore because `replica` exists, and says how to get rid of it.
Decision RefuseRestore(const Survey& survey, const ReplicaReport& replica) {
  const ReplicaReport* const data = survey.FindData();
  const uint32_t process = (data != nullptr ? data : &replica)->id.number;
  const auto refuse = [process](const std::string& advice, Remedy remedy) {
    const std::string why = absl::StrCat("it exists already on process ", process, ", and has not been changed: ");
    return Decision{WithRemedy(absl::AlreadyExistsError(why + advice), remedy)};
  };
  if (data != nullptr) {
    return refuse(absl::StrCat("to give up all that it holds for the backup, `verify` the backup, run `destroy ",
                               replica.group, " --yes`, and repeat the call"),
                  {Remedy::Action::kRemoveReplica});
  }
  if (replica.is_changing)
    return refuse(
        "another call is at work on that replica. If a disk holds it up for good, restart that process, or treat its "
        "disk as lost",
        {});
  return refuse(absl::StrCat("`remove ", replica.group, " ", process, " --voters=1` deletes that empty replica"),
                {Remedy::Action::kRemoveReplica, process});
}

// Returns true if a restore as `kind` may continue with `replica`.
bool MayContinueRestore(const ReplicaReport& replica, const std::string& kind) {
  return replica.kind == kind && (replica.is_restoring || replica.is_changing);
}

// Until the group has stored its members' addresses, a founder that has restarted needs them again. Returns `wait`, in
// some turns with a step that repeats the creation of a founder.
Decision RemindFounders(const Survey& survey, Decision wait, size_t turn) {
  constexpr size_t kTurnsPerReminder = 10;
  if (wait.result.has_value() || turn % kTurnsPerReminder != 0) return wait;
  const std::vector<const ReplicaReport*> replicas = survey.ListReplicas();
  const ReplicaReport& founder = *replicas[turn / kTurnsPerReminder % replicas.size()];
  if (founder.configuration_index != 0 || !IsVoter(founder, founder.id)) return wait;
  AdminRequest request{.verb = AdminVerb::kCreate, .kind = founder.kind};
  for (const NodeId voter : founder.voters) {
    const ProcessReport* const process = survey.FindProcess(voter.number);
    if (process == nullptr) return wait;
    request.peers.emplace_back(process->id, process->peer_address);
  }
  wait.step = Step(survey, founder.id.number, "", request).step;
  return wait;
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

}  // namespace

Plan PlanCreate(std::string kind, std::vector<uint32_t> processes) {
  return [kind = std::move(kind), processes = std::move(processes), turn = size_t{0}](const Survey& survey) mutable {
    const std::set<uint32_t> wanted(processes.begin(), processes.end());
    if (wanted.empty() || wanted.size() != processes.size()) {
      return Decision{absl::InvalidArgumentError("name at least one process, and none twice")};
    }
    if (IsDestroyed(survey)) return RefuseDestroyed();
    if (auto refusal = RefuseIfRestoreFailed(survey)) return *refusal;
    if (HasRivalFounders(survey)) {
      return Decision{absl::AlreadyExistsError(
          "two calls have begun to create it on different processes, and may block each other: unless it gets a leader "
          "soon, `remove` each replica of one call with --voters=1, and repeat the other")};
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
    // A group starts only with all of its founders, so one that is missing after that has lost its disk.
    if (survey.FindData() != nullptr) return RemindFounders(survey, AwaitLeader(survey), ++turn);
    AdminRequest request{.verb = AdminVerb::kCreate, .kind = kind};
    for (const uint32_t number : processes) {
      const ProcessReport* const process = survey.FindProcess(number);
      if (process == nullptr) return Unreachable(survey, number);
      request.peers.emplace_back(process->id, process->peer_address);
    }
    if (survey.ListReplicas().empty() && !survey.DescribeSilence().empty()) return MayExist(survey);
    for (const uint32_t number : processes) {
      if (survey.FindReplica(number) == nullptr)
        return Step(survey, number, absl::StrCat("creating a replica on process ", number), request);
    }
    return RemindFounders(survey, Wait("waiting for a leader"), ++turn);
  };
}

Plan PlanDestroy() {
  return [members = std::set<uint32_t>(), knows_all = false](const Survey& survey) mutable {
    if (survey.ListReplicas().empty() && !IsDestroyed(survey) && !survey.HasExisted()) return NoSuchGroup(survey);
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
    if (auto refusal = RefuseIfRestoreFailed(survey)) return *refusal;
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
      .verb = AdminVerb::kRestore, .kind = std::move(kind), .voters = 1, .name = std::move(name), .source = source};
  return [request, process, has_begun = false](const Survey& survey) mutable {
    if (survey.FindProcess(process) == nullptr) return Unreachable(survey, process);
    for (const ReplicaReport* replica : survey.ListReplicas()) {
      if (replica->id.number == process && (has_begun || MayContinueRestore(*replica, request.kind))) continue;
      if (!has_begun) return RefuseRestore(survey, *replica);
      return Decision{absl::AlreadyExistsError(
          absl::StrCat("it exists already on process ", replica->id.number,
                       ", where another call has restored it meanwhile: `list` shows whether there are two copies now, "
                       "and how to remove one"))};
    }
    if (!has_begun && !survey.DescribeSilence().empty()) return MayExist(survey);
    for (const ProcessReport& each : survey.processes) {
      if (!each.has_destroyed) continue;
      if (has_begun) return Refuse("another call has destroyed it meanwhile");
      return Step(survey, each.id.number, absl::StrCat("releasing its id on process ", each.id.number),
                  {.verb = AdminVerb::kReleaseId});
    }
    has_begun = true;
    const ReplicaReport* const replica = survey.FindReplica(process);
    if (replica != nullptr && replica->is_working)
      return survey.FindLeader() != nullptr ? Succeed() : Wait("waiting for a leader");
    return Step(survey, process, absl::StrCat("restoring it on process ", process, Copied(replica)), request);
  };
}

}  // namespace lockstep::client
