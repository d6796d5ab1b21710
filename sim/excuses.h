// An Excuse is a reason for which a check lets something pass. Campaigns count them, because a check that is mostly
// excused proves little. README.md has the limits of the product behind them.
#ifndef LOCKSTEP_SIM_EXCUSES_H_
#define LOCKSTEP_SIM_EXCUSES_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/world.h"

namespace lockstep::sim {

enum class Excuse : uint8_t {
  kDisturbedCall,
  kNoForecast,
  kNoQuorumLeft,
  kInstallation,
  kOutsiderNotHealed,
  kElectionsWithoutPreVote,
  kDelayedElection,
  kUnreachedMember,
  kNoHandover,
  kOutdatedRelease,
  kLeaseOutlivesLeaders,
  kWaitForMemory,
  kLeaseDuringTransfer,
  kInjectedError,
  kRestartInFlood,
  kLostWithFiles,
  kSecondHistory,
  kMemberQuit,
  kRunningClock,
  kTinyCache,
  kForceRepeated,
  kCompactionPause,
  kSkippedLeader,
};

inline constexpr auto kExcuseNames = std::to_array<const char*>({
    "call fails in a disturbance",        "disturbance without a forecast",  "change of members left no majority",
    "leader waits for an installation",   "outsider is not healed",          "elections without PreVote",
    "delayed message causes an election", "leader cannot reach a member",    "handover is not owed",
    "outdated server is upgraded",        "lease outlives deposed leaders",  "call waits for slow readers",
    "expiry waits for a transfer",        "failure is an injected error",    "restart during a flood",
    "operator destroyed a write",         "operator began a second history", "program quit during a procedure",
    "suspend leaves a clock running",     "loop reads past a tiny cache",    "operator left the forced flag on",
    "RocksDB pauses after a full disk",   "cold observer skips a leader",
});
static_assert(kExcuseNames.size() == static_cast<size_t>(Excuse::kSkippedLeader) + 1);

// Counts `excuse` if it `applies`, and returns `applies`.
inline bool Take(World& world, Excuse excuse, bool applies = true) {
  if (!applies) return false;
  world.counters.excuses.resize(kExcuseNames.size());
  ++world.counters.excuses[static_cast<size_t>(excuse)];
  return true;
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_EXCUSES_H_
