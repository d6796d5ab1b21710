#include "server/member/recovery_plan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// Returns true if the handshake with `witness` would stop `member`.
bool HasForgotten(const Inspection& member, const Inspection& witness) {
  if (!member.has_data || !witness.has_data || member.record->self == witness.record->self) return false;
  const roster::Extent extent{member.term, member.last.index};
  roster::Roster own = member.roster;
  roster::BeginRun(own, /*series=*/1, extent);
  return absl::IsDataLoss(
      roster::Compare(member.record->self, own, extent, extent, witness.record->self, witness.roster));
}

// Returns true if the two logs have different committed entries, as far as terms, kinds and sizes show.
bool HaveDiverged(const Inspection& a, const Inspection& b) {
  const Index last = std::min({a.committed, b.committed, a.log.last_index(), b.log.last_index()});
  for (Index index = std::max(a.log.first_index(), b.log.first_index()); index <= last; ++index) {
    if (a.log.At(index) != b.log.At(index)) return true;
  }
  return false;
}

bool IsMajorityOf(const Configuration& members, const NodeSet& working) {
  return members.QuorumValue([&working](NodeId voter) -> uint64_t { return working.contains(voter) ? 1 : 0; }) == 1;
}

RecoveryPlan PlanCluster(std::vector<Inspection*>& directories) {
  std::ranges::stable_sort(directories, std::greater(), [](const Inspection* each) {
    return std::tuple(each->stage == Inspection::Stage::kRunning, each->has_data, each->last.term, each->last.index,
                      each->term, each->refusal.ok());
  });
  RecoveryPlan plan{.cluster_id = directories.front()->record->cluster_id};
  const auto newest = std::ranges::find(directories, true, &Inspection::has_data);
  if (newest != directories.end()) plan.newest = *newest;
  // Members that have run on older copies may have reached a higher term than the one that has forgotten nothing.
  const auto original = std::ranges::find_if(directories, [&plan](const Inspection* each) {
    return each->has_data && HaveDiverged(*plan.newest, *each) && HasForgotten(*plan.newest, *each);
  });
  if (original != directories.end()) plan.newest = *original;
  for (const Inspection* each : directories) {
    if (each->has_data && HaveDiverged(*plan.newest, *each)) plan.diverged.push_back(each);
  }
  Configuration members = plan.newest != nullptr ? plan.newest->members : Configuration();
  if (members.voters.empty()) {
    for (const auto& [id, address] : directories.front()->record->addresses) members.voters.insert(id);
  }
  NodeSet seen;
  NodeSet working;
  for (Inspection* directory : directories) {
    for (const Inspection* witness : directories) {
      if (!directory->refusal.ok() || !HasForgotten(*directory, *witness)) continue;
      directory->refusal = absl::DataLossError(
          absl::StrCat("it is an older copy: ", witness->directory, " has seen this member with newer files"));
    }
    const NodeId id = directory->record->self;
    if (seen.contains(id)) continue;
    seen.insert(id);
    // A member that has left needs nothing.
    if (!members.IsMember(id) && directory->stage != Inspection::Stage::kRunning) continue;
    (directory->refusal.ok() ? plan.usable : plan.unusable).push_back(directory);
    if (directory->refusal.ok()) working.insert(id);
  }
  plan.has_majority = IsMajorityOf(members, working);
  for (const NodeId id : members.Members()) {
    if (seen.contains(id)) continue;
    plan.unseen.push_back(id);
    working.insert(id);
  }
  plan.has_majority_with_unseen = IsMajorityOf(members, working);
  return plan;
}

}  // namespace

std::vector<RecoveryPlan> PlanRecovery(std::vector<Inspection>& inspections) {
  std::map<uint64_t, std::vector<Inspection*>> clusters;
  for (Inspection& inspection : inspections) {
    if (inspection.record.has_value()) clusters[inspection.record->cluster_id].push_back(&inspection);
  }
  std::vector<RecoveryPlan> plans;
  plans.reserve(clusters.size());
  for (auto& [id, directories] : clusters) plans.push_back(PlanCluster(directories));
  return plans;
}

}  // namespace lockstep::runtime
