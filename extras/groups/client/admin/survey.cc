#include "extras/groups/client/admin/survey.h"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/ancestry.h"
#include "runtime/machine/epoch.h"

namespace lockstep::client {

using runtime::ProcessReport;
using runtime::ReplicaReport;

namespace {

// Returns true if the logs of two working replicas belong to different groups with the same id, and so do not compare.
bool HaveSeparateHistories(const ReplicaReport& one, const ReplicaReport& other) {
  const auto has_history = [](const ReplicaReport& replica) {
    return replica.is_working && !replica.is_empty() && replica.identity != 0;
  };
  return has_history(one) && has_history(other) && !runtime::AreRelated(one.identity, other.identity);
}

}  // namespace

bool IsVoter(const ReplicaReport& view, NodeId replica) { return std::ranges::contains(view.voters, replica); }

bool IsMember(const ReplicaReport& view, NodeId replica) {
  return IsVoter(view, replica) || std::ranges::contains(view.learners, replica);
}

bool CannotStart(const ReplicaReport& replica) {
  return !replica.is_working && !replica.is_changing && replica.voters.empty() && replica.term == 0;
}

std::string AdviseOnFailedRestore(const ReplicaReport& replica) {
  return absl::StrCat("its restore on process ", replica.id.number, " is unfinished: repeat it there, or `remove ",
                      replica.group, " ", replica.id.number, "` and restore on another process");
}

const ProcessReport* Survey::FindProcess(uint32_t number) const {
  const auto at = std::ranges::find_if(
      processes, [number](const ProcessReport& each) { return each.status.ok() && each.id.number == number; });
  return at == processes.end() ? nullptr : &*at;
}

std::vector<const ReplicaReport*> Survey::ListReplicas() const {
  std::vector<const ReplicaReport*> replicas;
  for (const ProcessReport& process : processes) {
    for (const ReplicaReport& replica : process.replicas) replicas.push_back(&replica);
  }
  return replicas;
}

std::string Survey::DescribeSilence() const {
  std::string text;
  for (const ProcessReport& process : processes) {
    if (process.status.ok()) continue;
    const bool has_address = absl::StartsWith(process.status.message(), process.client_address);
    absl::StrAppend(&text, "; ", has_address ? "" : process.client_address + ": ", process.status.message());
  }
  return text;
}

std::map<uint64_t, Survey> Survey::SplitByGroup() const {
  std::map<uint64_t, Survey> groups;
  for (const ProcessReport& process : processes) {
    for (const ReplicaReport& replica : process.replicas) {
      groups[replica.group].processes.push_back({.id = process.id, .replicas = {replica}});
    }
  }
  return groups;
}

std::vector<uint64_t> Survey::FindMissingGroups() const {
  std::set<uint64_t> missing;
  for (const ProcessReport& process : processes)
    missing.insert(process.known_groups.begin(), process.known_groups.end());
  for (const ProcessReport& process : processes) {
    for (const uint64_t group : process.destroyed_groups) missing.erase(group);
    for (const ReplicaReport& replica : process.replicas) missing.erase(replica.group);
  }
  return {missing.begin(), missing.end()};
}

std::string Survey::AdviseOnMissingGroups() const {
  return DescribeSilence().empty() ? "`restore` it, or `destroy` it if it is not needed"
                                   : "start the processes that do not respond, or `forget` them and `restore` it";
}

const ReplicaReport* Survey::FindData() const {
  for (const ReplicaReport* replica : ListReplicas()) {
    if (!replica->is_changing && !replica->is_empty()) return replica;
  }
  return nullptr;
}

bool Survey::HasExisted() const {
  return std::ranges::any_of(processes, [](const ProcessReport& each) { return !each.known_groups.empty(); });
}

const ReplicaReport* Survey::FindReplica(uint32_t process) const {
  const ProcessReport* const found = FindProcess(process);
  return found == nullptr || found->replicas.empty() ? nullptr : &found->replicas.front();
}

const ReplicaReport* Survey::FindLeader() const {
  const ReplicaReport* leader = nullptr;
  for (const ReplicaReport* replica : ListReplicas()) {
    if (replica->is_confirmed && (leader == nullptr || replica->term > leader->term)) leader = replica;
  }
  return leader;
}

const ReplicaReport* Survey::FindNewest() const {
  const auto rank = [](const ReplicaReport* replica) { return std::pair(replica->last_term, replica->last_index); };
  const ReplicaReport* newest = nullptr;
  for (const ReplicaReport* replica : ListReplicas()) {
    if (replica->is_working && !replica->voters.empty() && (newest == nullptr || rank(replica) > rank(newest)))
      newest = replica;
  }
  return newest;
}

std::pair<const ReplicaReport*, const ReplicaReport*> Survey::FindRivals() const {
  const auto serves = [this](const ReplicaReport& replica) { return replica.leads && HasMajority(replica); };
  std::vector<const ReplicaReport*> replicas = ListReplicas();
  std::ranges::stable_sort(replicas, std::greater(), [](const ReplicaReport* replica) {
    return std::tuple(runtime::EpochOf(replica->term), replica->configuration_index, replica->last_index);
  });
  for (const ReplicaReport* one : replicas) {
    for (const ReplicaReport* other : replicas) {
      if (one == other || IsMember(*one, other->id) || IsMember(*other, one->id)) continue;
      if (HaveSeparateHistories(*one, *other) || (serves(*one) && serves(*other))) return {one, other};
    }
  }
  return {};
}

std::string Survey::DescribeSplit() const {
  const auto [one, other] = FindRivals();
  if (one == nullptr) return "";
  return absl::StrCat("split brain: the processes ", one->id.number, " and ", other->id.number,
                      " have separate copies; back both up with --on and --stale, and then remove one with --voters=1");
}

bool Survey::HasMajority(const ReplicaReport& view, Index last_index_min) const {
  // A replica that has stopped may hold the group's data, even if all working ones are empty.
  const auto has_stopped = [](const ReplicaReport* replica) { return !replica->is_working && !replica->is_changing; };
  const bool is_new = view.last_term == 0 && std::ranges::none_of(ListReplicas(), has_stopped);
  const auto works = [&](NodeId voter) {
    const ReplicaReport* const replica = FindReplica(voter.number);
    // The other founders never admit one that was created again on an emptied disk, so it stays in term 0.
    return replica != nullptr && replica->id == voter && replica->is_working && replica->last_index >= last_index_min &&
           (replica->term != 0 || is_new);
  };
  const auto has_majority = [&works](const std::vector<NodeId>& voters) {
    return 2 * std::ranges::count_if(voters, works) > std::ssize(voters);
  };
  if (view.outgoing_voters.empty()) return has_majority(view.voters);
  return has_majority(view.incoming_voters) && has_majority(view.outgoing_voters);
}

bool Survey::LacksMajority() const {
  const ReplicaReport* const newest = FindNewest();
  return newest == nullptr || !HasMajority(*newest);
}

bool Survey::IsStuckOnUnreadableEntries(const ReplicaReport& newest) const {
  const auto counts_some = [](const auto& metric) { return metric.first == "unreadable_entries" && metric.second > 0; };
  return std::ranges::any_of(newest.metrics, counts_some) && !HasMajority(newest, /*last_index_min=*/newest.last_index);
}

bool Survey::IsStuckOnLostObjects(const ReplicaReport& newest) const {
  return (!newest.lost_keys.empty() && !HasMajority(newest, /*last_index_min=*/newest.applied_index)) ||
         IsStuckOnUnreadableEntries(newest);
}

}  // namespace lockstep::client
