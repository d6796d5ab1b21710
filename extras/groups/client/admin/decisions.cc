#include "extras/groups/client/admin/decisions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::client::planning {

using runtime::AdminRequest;
using runtime::ProcessReport;
using runtime::Remedy;
using runtime::ReplicaReport;
using runtime::WithRemedy;

Decision Succeed() { return {absl::OkStatus()}; }

Decision Refuse(const std::string& why, Remedy remedy) {
  return {WithRemedy(absl::FailedPreconditionError(why), remedy)};
}

Decision Wait(std::string activity, Remedy remedy) { return {.activity = std::move(activity), .remedy = remedy}; }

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

bool IsDestroyed(const Survey& survey) { return std::ranges::any_of(survey.processes, &ProcessReport::has_destroyed); }

Decision RefuseDestroyed() {
  return Refuse("it has been destroyed, and only `restore` can use its id again", {Remedy::Action::kRestore});
}

Decision NoSuchGroup(const Survey& survey) {
  return {WithRemedy(absl::NotFoundError("no process that responds has a replica of it" + survey.DescribeSilence()),
                     {Remedy::Action::kRestore})};
}

std::optional<Decision> RefuseIfSplit(const Survey& survey) {
  const std::string split = survey.DescribeSplit();
  if (split.empty()) return std::nullopt;
  return Decision{WithRemedy(absl::UnavailableError(split),
                             {Remedy::Action::kRemoveReplica, survey.FindRivals().second->id.number})};
}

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
  if (auto refusal = RefuseIfRestoreFailed(survey)) return *refusal;
  const ReplicaReport* const newest = survey.FindNewest();
  if (newest != nullptr && survey.FindData() == nullptr) {
    const char* const first = survey.DescribeSilence().empty()
                                  ? ""
                                  : "start the processes that do not respond, which may have its data, and ";
    const std::string advice =
        absl::StrCat(first, "repeat `create`. To restore it instead, `remove` each replica with --voters=1");
    if (survey.HasMajority(*newest)) return Wait("waiting for its founders; " + advice, {Remedy::Action::kRestore});
    return {WithRemedy(absl::UnavailableError("it lacks founders: " + advice + survey.DescribeSilence()),
                       {Remedy::Action::kRestore})};
  }
  if (newest != nullptr && survey.HasMajority(*newest)) {
    if (survey.IsStuckOnUnreadableEntries(*newest)) {
      return Wait(
          absl::StrCat("waiting for a chunk that the log of process ", newest->id.number,
                       " needs; start the other voters, or put its pack file back. If both are lost, force a restart"),
          {Remedy::Action::kForceRestart});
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

std::set<uint32_t> ProcessesOf(const std::vector<NodeId>& replicas) {
  std::set<uint32_t> processes;
  for (const NodeId replica : replicas) processes.insert(replica.number);
  return processes;
}

std::optional<Decision> RefuseIfRestoreFailed(const Survey& survey) {
  if (survey.FindData() != nullptr) return std::nullopt;
  for (const ReplicaReport* replica : survey.ListReplicas()) {
    if (replica->is_restoring && !replica->is_changing)
      return Refuse(AdviseOnFailedRestore(*replica) + survey.DescribeSilence(), {Remedy::Action::kRestore});
  }
  return std::nullopt;
}

std::string Copied(const ReplicaReport* replica) {
  return replica == nullptr || replica->copied_bytes == 0 ? "" : absl::StrCat(", ", replica->copied_bytes, " bytes");
}

}  // namespace lockstep::client::planning
