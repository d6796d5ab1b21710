// VersionCheck checks the cluster version of SessionMachine during a rolling upgrade (the fault `upgrade`).
#ifndef LOCKSTEP_SIM_FULL_VERSION_CHECK_H_
#define LOCKSTEP_SIM_FULL_VERSION_CHECK_H_

#include <cstdint>
#include <map>
#include <string_view>

#include "core/state.h"
#include "runtime/machine/state_machine.h"
#include "sim/world.h"

namespace lockstep::sim {

class VersionCheck {
 public:
  // In runs with upgrades, every server begins with kOldRelease. Other runs use version 0.
  static constexpr uint32_t kOldRelease = 1;
  static constexpr uint32_t kNewRelease = 2;

  explicit VersionCheck(World& world) : world_(world) {}

  // Returns the version that the program on `server` supports.
  uint32_t ReleaseOf(uint32_t server) const;
  // Installs the new release on `server`, whose process must not be running.
  void Upgrade(uint32_t server) { upgraded_ |= Only(server); }
  // Returns true if a leader has proposed a cluster version that the release installed on `server` does not
  // support. That happens only while the server is not a member. If the server is added later, it may stop itself,
  // or the cluster may refuse it.
  bool IsOutdated(uint32_t server) const { return ReleaseOf(server) < highest_proposed_; }

  // Reports that the node with `state` is about to propose `command`.
  void OnProposed(const State& state, std::string_view command);
  // Reports that `command` has reached the state machine that the SessionMachine of `node` wraps.
  void OnCommand(NodeId node, const runtime::Command& command);

 private:
  World& world_;
  ServerSet upgraded_ = 0;
  uint32_t highest_proposed_ = 0;
  std::map<Index, uint32_t> versions_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_VERSION_CHECK_H_
