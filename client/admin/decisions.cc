#include "client/admin/decisions.h"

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

Decision Unreachable(const Survey& survey, uint32_t process) {
  return {absl::UnavailableError(absl::StrCat(
      "process ", process, " does not respond: start it, or give the client its address", survey.DescribeSilence()))};
}

bool IsDestroyed(const Survey& survey) { return std::ranges::any_of(survey.processes, &ProcessReport::has_destroyed); }

Decision RefuseDestroyed() {
  return Refuse("it has been destroyed, and its id cannot be used again", {Remedy::Action::kRestore});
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
  const ReplicaReport* const newest = survey.FindNewest();
  if (newest != nullptr && newest->last_term == 0 && survey.HasMajority(*newest)) {
    const char* const first = survey.DescribeSilence().empty()
                                  ? ""
                                  : "start the processes that do not respond, which may have its data, and ";
    return Wait(absl::StrCat("waiting for its founders; ", first,
                             "repeat `create`, or destroy it and choose another id. To restore it instead, `remove` "
                             "each replica with --voters=1"),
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

std::set<uint32_t> ProcessesOf(const std::vector<NodeId>& replicas) {
  std::set<uint32_t> processes;
  for (const NodeId replica : replicas) processes.insert(replica.number);
  return processes;
}

bool IsStrandedFounder(const Survey& survey, const ReplicaReport& replica) {
  if (!replica.is_working || replica.term != 0 || replica.last_index != 0 || !IsVoter(replica, replica.id))
    return false;
  // A new group needs all of its founders.
  const auto is_missing = [&survey](NodeId founder) { return survey.FindReplica(founder.number) == nullptr; };
  return survey.LacksMajority() ||
         (survey.FindNewest()->last_term == 0 && std::ranges::any_of(replica.voters, is_missing));
}

std::string Copied(const ReplicaReport* replica) {
  return replica == nullptr || replica->copied_bytes == 0 ? "" : absl::StrCat(", ", replica->copied_bytes, " bytes");
}

}  // namespace lockstep::client::planning
