#include "sim/full/embedder_faults.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/full/disk_damage.h"
#include "sim/full/goals.h"
#include "sim/full/recovery_checks.h"

namespace lockstep::sim {

void EmbedderFaults::Strike() {
  if (world_.Strikes(Fault::kApplyStall)) StallMachine(DrawNode());
  if (world_.Strikes(Fault::kUpgrade)) Upgrade();
  if (world_.Strikes(Fault::kDivergence)) CompareStates(DrawNode());
  if (world_.Strikes(Fault::kBackup)) BackUp(DrawNode());
  if (world_.Strikes(Fault::kBackup)) TakeOver(DrawNode());
}

StackNode& EmbedderFaults::DrawNode() {
  const auto leader = std::ranges::find_if(nodes_, [](const StackNode* node) { return node->leads(); });
  if (leader != nodes_.end() && world_.choices.Below(2) == 0) return **leader;
  return *nodes_[world_.choices.Below(nodes_.size())];
}

void EmbedderFaults::StallMachine(StackNode& node) {
  if (!node.up()) return;
  const int64_t duration = world_.FaultMicros(world_.choices.Between(1, 16 * world_.scenario.election_timeout_micros));
  world_.Inject(Fault::kApplyStall, FaultPhase::kOnce, node.id(), kNoNode, duration);
  node.StallMachine(world_.now + duration);
}

// Upgrades one randomly chosen server that still runs the old release.
void EmbedderFaults::Upgrade() {
  const size_t first = world_.choices.Below(nodes_.size());
  for (size_t i = 0; i < nodes_.size(); ++i) {
    StackNode& node = *nodes_[(first + i) % nodes_.size()];
    if (checks_.versions.ReleaseOf(node.id().number) == VersionCheck::kNewRelease) continue;
    world_.Inject(Fault::kUpgrade, FaultPhase::kOnce, node.id());
    return node.Upgrade();
  }
}

void EmbedderFaults::CompareStates(StackNode& node) {
  if (!node.running()) return;
  world_.Inject(Fault::kDivergence, FaultPhase::kOnce, node.id());
  node.WithGroup([this, &node](runtime::Group& group) {
    group.CompareStates([this, &node, before = node.state().log.configuration()](const runtime::Answer& answer) {
      if (node.muted() || node.state().log.configuration() != before) return;
      checks_.divergence.OnCompared(node.id(), before.configuration.Members(), answer.status);
    });
  });
}

void EmbedderFaults::BackUp(StackNode& node) {
  if (!node.running() || node.is_backing_up()) return;
  world_.Inject(Fault::kBackup, FaultPhase::kOnce, node.id());
  const bool is_stale = world_.choices.Below(3) == 0;
  const Index needed = is_stale ? node.applied() : world_.monitor.committed_index();
  const uint64_t seed = world_.choices.Bits();
  const auto check = [this, &node, needed, seed](Index index, const runtime::MemoryDisk& backup) {
    const uint32_t version = checks_.versions.ReleaseOf(node.id().number);
    const std::string problem =
        index < needed ? absl::StrCat("a backup ends at ", index, ", but must include ", needed)
                       : CheckRestore(application_, backup.Durable(), node.identity().cluster, index, version, seed);
    if (!problem.empty()) return world_.Fail("BackupRestoresProp", node.id(), problem);
    Reach(world_, NodeGoal::kBackupRestored);
  };
  node.BackUp(is_stale ? runtime::ReadLevel::kStale : runtime::ReadLevel::kLinearizable, check);
  if (std::exchange(has_added_sessions_, true)) return;
  if (const std::string problem = CheckAddingSessions(seed); !problem.empty()) {
    return world_.Fail("MachineKindProp", kNoNode, problem);
  }
  Reach(world_, NodeGoal::kSessionsAdded);
}

void EmbedderFaults::TakeOver(StackNode& node) {
  if (!node.is_durable() || !node.disk_intact()) return;
  // A node whose stored term is 0 has never had a leader, so it has no state from which to form a new cluster.
  if (StoredTerm(node.disk().Durable(), node.identity()) == 0) return;
  const uint32_t version = world_.scenario.fault_ppm[Fault::kUpgrade] != 0 ? VersionCheck::kNewRelease : 0;
  const std::string problem =
      CheckDurableTakeover(application_, node.disk(), node.identity(), version, world_.choices.Bits());
  if (!problem.empty()) return world_.Fail("SurvivorHasAllProp", node.id(), problem);
  Reach(world_, NodeGoal::kDurableTakeover);
}

}  // namespace lockstep::sim
