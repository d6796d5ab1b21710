#include "runtime/group/cluster_version.h"

#include <algorithm>

#include "runtime/peers/peers.h"

namespace lockstep::runtime {

ClusterVersionKeeper::ClusterVersionKeeper(const PartHost& host, const SessionMachine& machine)
    : host_(host), machine_(machine), timer_(host.scheduler) {
  OnClusterChanged();
}

void ClusterVersionKeeper::OnClusterChanged() {
  timer_.Set(0, [this] { Poll(); });
}

uint32_t ClusterVersionKeeper::CommonVersion() const {
  uint32_t common = machine_.supported_version();
  for (const Peer& peer : host_.driver.state().leading.peers) {
    const uint32_t stated = host_.peers.ApplicationVersionOf(peer.id).value_or(0);
    common = std::min(common, std::max(stated, kMachineVersionBase) - kMachineVersionBase);
  }
  return common;
}

void ClusterVersionKeeper::Poll() {
  timer_.Set(host_.options.member_poll_micros, [this] { Poll(); });
  const uint32_t current = machine_.cluster_version();
  if (current != 0 && host_.driver.stopped().ok()) host_.peers.RequireApplicationVersion(kMachineVersionBase + current);
  const State& state = host_.driver.state();
  // Raise the cluster version only if the latest membership change is committed. An uncommitted removal may still be
  // undone, and the removed member might not support the new version.
  const bool may_raise =
      state.role == Role::kLeader && state.log.configuration().index <= state.commit_index && !is_proposing_;
  const uint32_t common = may_raise ? CommonVersion() : 0;
  if (common <= current) return;
  const auto done = [this](const Answer& answer) {
    is_proposing_ = false;
    if (answer.status.ok()) OnClusterChanged();
  };
  is_proposing_ = host_.driver.Propose(SharedBytes(EncodeClusterVersion(common)), lifetime_.Guard(done)).ok();
}

}  // namespace lockstep::runtime
