#include "server/member/recovery_plan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

// Returns true if the handshake with `witness` would stop `member`.
bool HasForgotten(const Inspection& member, const Inspection& witness) {
  if (!witness.has_data || member.record->self == witness.record->self) return false;
  // No entry is written before all founders have taken part.
  if (member.stage == Inspection::Stage::kUnused && witness.last.index != 0)
    return member.record->is_founder || witness.roster.Find(member.record->self).identity.value != 0;
  if (!member.has_data) return false;
  const runtime::roster::Extent extent{member.term, member.last.index};
  runtime::roster::Roster own = member.roster;
  runtime::roster::BeginRun(own, /*series=*/1, extent);
  return absl::IsDataLoss(
      runtime::roster::Compare(member.record->self, own, extent, extent, witness.record->self, witness.roster));
}

// Returns true if `member` was stopped as an older copy after it had gone on to pass `witness`.
bool HasOvertaken(const Inspection& member, const Inspection& witness) {
  const bool has_passed =
      std::tie(member.last.term, member.last.index) >= std::tie(witness.last.term, witness.last.index);
  return !member.refusal.ok() && has_passed && HasForgotten(member, witness);
}

// Returns true if the two logs have different committed entries, as far as terms, kinds and sizes show.
bool HaveDiverged(const Inspection& a, const Inspection& b) {
  Index last = std::min(a.log.last_index(), b.log.last_index());
  // A commit is recorded late, so after such a fork any entry may have been acknowledged.
  if (!HasOvertaken(a, b) && !HasOvertaken(b, a)) last = std::min({last, a.committed, b.committed});
  for (Index index = std::max(a.log.first_index(), b.log.first_index()); index <= last; ++index) {
    if (a.log.At(index) != b.log.At(index)) return true;
  }
  return false;
}

bool HasEntries(const Inspection* directory) { return directory->has_data && directory->last.index != 0; }

// Returns the identity that the founders gave the cluster, or 0. It tells apart two that were founded with equal flags.
uint64_t OriginOf(const Inspection& directory) {
  const runtime::roster::Roster& known = directory.roster;
  return (known.group & runtime::roster::kChosenByLeader) != 0 || known.replaces ? 0 : known.group;
}

bool IsMajorityOf(const Configuration& members, const NodeSet& working) {
  return members.QuorumValue([&working](NodeId voter) -> uint64_t { return working.contains(voter) ? 1 : 0; }) == 1;
}

void AddSteps(RecoveryPlan& plan) {
  using enum RecoveryStep::Action;
  const auto join = [&plan](const Inspection* member) {
    const bool is_learner = plan.newest != nullptr && plan.newest->members.learners.contains(member->record->self);
    return RecoveryStep{.action = kJoin, .directory = member, .is_learner = is_learner};
  };
  for (const Inspection* member : plan.usable) {
    if (member->stage != Inspection::Stage::kRunning) plan.repair.push_back({kStart, member});
  }
  // A cluster adds no voter while it misses one.
  for (const NodeId member : plan.unseen) plan.repair.push_back({kRemove, nullptr, member});
  for (const Inspection* member : plan.unusable) plan.repair.push_back({kRemove, member, member->record->self});
  for (const Inspection* member : plan.unusable) plan.repair.push_back(join(member));
  if (plan.newest == nullptr) return;
  if (plan.newest->record->was_forced) plan.forced.push_back({kStartAndStop, plan.newest});
  plan.forced.push_back({kForce, plan.newest});
  // A second voter would stop all writes until it runs, so voters join as learners. Those that stay learners come last,
  // because a cluster accepts only a few.
  std::vector<RecoveryStep> learners;
  for (const auto* members : {&plan.usable, &plan.unusable}) {
    for (const Inspection* member : *members) {
      if (member->record->self == plan.newest->record->self) continue;
      if (const RecoveryStep step = join(member); step.is_learner) {
        learners.push_back(step);
      } else {
        plan.forced.push_back({.action = kJoin, .directory = member, .is_learner = true});
        plan.forced.push_back({kPromote, member});
      }
    }
  }
  plan.forced.insert(plan.forced.end(), learners.begin(), learners.end());
}

// Returns an error if `directory` is an older copy that would stop.
absl::Status CheckNotOlder(const Inspection& directory, const std::vector<Inspection*>& directories) {
  for (const Inspection* witness : directories) {
    if (!HasForgotten(directory, *witness)) continue;
    return absl::DataLossError(
        absl::StrCat("it is empty or an older copy: ", witness->directory, " has seen this member with newer files"));
  }
  return absl::OkStatus();
}

RecoveryPlan PlanCluster(std::vector<Inspection*>& directories) {
  std::ranges::stable_sort(directories, std::greater(), [](const Inspection* each) {
    return std::tuple(each->stage == Inspection::Stage::kRunning, each->has_data, each->last.term, each->last.index,
                      each->term, each->refusal.ok());
  });
  RecoveryPlan plan{.cluster_id = directories.front()->record->cluster_id};
  const auto newest = std::ranges::find_if(directories, HasEntries);
  if (newest != directories.end()) plan.newest = *newest;
  // Members that have run on older copies may have reached a higher term than the one that has forgotten nothing.
  const auto original = std::ranges::find_if(directories, [&plan](const Inspection* each) {
    return HasEntries(each) && HaveDiverged(*plan.newest, *each) && HasForgotten(*plan.newest, *each);
  });
  if (original != directories.end()) plan.newest = *original;
  for (const Inspection* each : directories) {
    if (HasEntries(each) && HaveDiverged(*plan.newest, *each)) plan.diverged.push_back(each);
  }
  Configuration members = plan.newest != nullptr ? plan.newest->members : Configuration();
  if (members.voters.empty()) {
    for (const auto& [id, address] : directories.front()->record->addresses) members.voters.insert(id);
  }
  NodeSet seen;
  NodeSet working;
  for (Inspection* directory : directories) {
    if (directory->refusal.ok()) directory->refusal = CheckNotOlder(*directory, directories);
    // Members of two histories stop each other, so they form no majority.
    if (directory->refusal.ok() && std::ranges::contains(plan.diverged, directory))
      directory->refusal = absl::DataLossError("it has committed other entries than " + plan.newest->directory);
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
  AddSteps(plan);
  return plan;
}

}  // namespace

std::vector<RecoveryPlan> PlanRecovery(std::vector<Inspection>& inspections) {
  std::map<uint64_t, uint64_t> origins;
  for (const Inspection& inspection : inspections) {
    if (OriginOf(inspection) != 0) origins.try_emplace(inspection.record->cluster_id, OriginOf(inspection));
  }
  std::map<std::pair<uint64_t, uint64_t>, std::vector<Inspection*>> clusters;
  for (Inspection& inspection : inspections) {
    if (!inspection.record.has_value()) continue;
    const uint64_t id = inspection.record->cluster_id;
    clusters[{id, OriginOf(inspection) != 0 ? OriginOf(inspection) : origins[id]}].push_back(&inspection);
  }
  std::vector<RecoveryPlan> plans;
  plans.reserve(clusters.size());
  for (auto& [id, directories] : clusters) plans.push_back(PlanCluster(directories));
  return plans;
}

}  // namespace lockstep::server
