#include "cli/group_reports.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "extras/groups/client/admin/survey.h"

namespace lockstep::cli {
namespace {

using runtime::ProcessReport;
using runtime::ReplicaReport;

std::string JoinProcesses(const std::vector<NodeId>& members) {
  return absl::StrJoin(members, ",", [](std::string* to, NodeId member) { absl::StrAppend(to, member.number); });
}

void PrintReplica(const ReplicaReport& replica, std::ostream& out) {
  out << "process " << replica.id.number << ": term " << replica.term << ", " << replica.applied_index << " of "
      << replica.last_index << " entries applied: " << (replica.trouble.empty() ? "healthy" : replica.trouble) << "\n";
  for (const auto& [name, value] : replica.metrics) out << "  " << name << " " << value << "\n";
  for (const std::string& key : replica.lost_keys) out << "  lost \"" << absl::CHexEscape(key) << "\"\n";
}

// Returns true if the group is healthy. `group` has only the processes with a replica of it.
bool PrintGroup(const client::Survey& group, const std::set<uint32_t>& responding, size_t voters, std::ostream& out) {
  const std::vector<const ReplicaReport*> replicas = group.ListReplicas();
  const ReplicaReport* view = group.FindNewest() != nullptr ? group.FindNewest() : replicas.front();
  for (const ReplicaReport* replica : replicas) {
    if (replica->leads && replica->term >= view->term) view = replica;
  }
  std::vector<std::string> troubles;
  if (std::string split = group.DescribeSplit(); !split.empty()) troubles.push_back(std::move(split));
  const bool has_majority = group.HasMajority(*view);
  if (!has_majority || !view->leads) troubles.emplace_back(has_majority ? "no leader" : "no majority");
  // A group starts only after all of its founders have had a replica.
  const char* const absence =
      group.FindData() != nullptr ? " has lost its replica" : " has no replica, which the group needs to start";
  for (const NodeId voter : view->voters) {
    const ReplicaReport* const replica = group.FindReplica(voter.number);
    if (replica != nullptr && replica->id == voter) continue;
    troubles.push_back(
        absl::StrCat("process ", voter.number, responding.contains(voter.number) ? absence : " does not respond"));
  }
  for (const ReplicaReport* replica : replicas) {
    if (!replica->trouble.empty())
      troubles.push_back(absl::StrCat("process ", replica->id.number, ": ", replica->trouble));
    if (replica->is_restoring && !replica->is_changing) troubles.push_back(client::AdviseOnFailedRestore(*replica));
  }
  if (!view->voters.empty() && view->voters.size() < voters)
    troubles.push_back(
        absl::StrCat("only ", view->voters.size(), " of ", voters, " voters (`replicate ", voters, "` adds more)"));
  out << "group " << view->group << " (" << absl::CHexEscape(view->kind) << "): voters "
      << (view->voters.empty() ? "unknown" : JoinProcesses(view->voters));
  if (!view->learners.empty()) out << ", learners " << JoinProcesses(view->learners);
  if (view->leads && has_majority) out << ", leader " << view->id.number;
  out << ": " << (troubles.empty() ? "healthy" : absl::StrJoin(troubles, "; ")) << "\n";
  return troubles.empty();
}

}  // namespace

bool PrintGroupReports(const std::vector<ProcessReport>& processes, bool with_replicas, size_t voters,
                       std::ostream& out) {
  // Three is the smallest number of voters that survives the loss of one.
  if (voters == 0) voters = std::min<size_t>(3, processes.size());
  const client::Survey survey{processes};
  const std::map<uint64_t, client::Survey> groups = survey.SplitByGroup();
  std::set<uint32_t> responding;
  for (const ProcessReport& process : processes) {
    responding.insert(process.id.number);
    if (!process.status.ok()) {
      out << "no response from " << process.client_address << " (" << process.status.message() << ")\n";
    } else if (!with_replicas) {
      out << "process " << process.id.number << " at " << process.client_address << ": incarnation "
          << process.id.incarnation << ", replicas " << process.replicas.size();
      if (process.free_bytes != UINT64_MAX) out << ", " << (process.free_bytes >> 20) << " MiB free";
      out << "\n";
    }
    if (!with_replicas) continue;
    for (const ReplicaReport& replica : process.replicas) PrintReplica(replica, out);
  }
  const std::vector<uint64_t> missing = survey.FindMissingGroups();
  const std::string advice = survey.AdviseOnMissingGroups();
  for (const uint64_t id : missing) out << "group " << id << " is missing: " << advice << "\n";
  if (groups.empty()) out << "no process that responds has a group\n";
  bool is_healthy = !groups.empty() && missing.empty();
  for (const auto& [id, group] : groups) is_healthy = PrintGroup(group, responding, voters, out) && is_healthy;
  return is_healthy;
}

}  // namespace lockstep::cli
