#include "sim/faults.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

// The member stack has its own run loop, which injects these faults of the other stacks.
constexpr std::array kSharedWithMembers = {
    Fault::kLoss,        Fault::kDelay,    Fault::kPartition,   Fault::kOneWay,   Fault::kIsolateLeader,
    Fault::kCrash,       Fault::kCrashAll, Fault::kCrashLeader, Fault::kSlowDisk, Fault::kLoseUnsynced,
    Fault::kTornWrite,   Fault::kWipe,     Fault::kMembership,  Fault::kHalfOpen, Fault::kSplitRead,
    Fault::kCrashAtFile, Fault::kLostFile, Fault::kDiskFull, Fault::kPause, Fault::kSuspend, Fault::kClockDrift, Fault::kClockJump, Fault::kWriteFailure, Fault::kSyncFailure, Fault::kDamagedRead};

// The multi stack also has its own run loop.
constexpr std::array kSharedWithGroups = {
    Fault::kLoss,          Fault::kDelay,        Fault::kPartition,        Fault::kOneWay,      Fault::kPartial,
    Fault::kIsolateLeader, Fault::kCrash,        Fault::kCrashLeader,      Fault::kCrashAll,    Fault::kPause,
    Fault::kLoseUnsynced,  Fault::kTornWrite,    Fault::kSlowDisk,         Fault::kDiskFull,    Fault::kWriteFailure,
    Fault::kWipe,          Fault::kClockDrift,   Fault::kClockJump,        Fault::kMembership,  Fault::kTransfer,
    Fault::kSnapshot,      Fault::kHalfOpen,     Fault::kSplitRead,        Fault::kCrashAtFile, Fault::kSyncFailure,
    Fault::kDiskStall,     Fault::kDamagedRead,  Fault::kDamagedBlock,     Fault::kShutdown,    Fault::kCrashAtStartup,
    Fault::kOlderCopy,     Fault::kApplyStall,   Fault::kMachineException, Fault::kBackup,      Fault::kClientRestart};

}  // namespace

bool FaultRow::known(Stack stack) const {
  if (servers == Servers::kGroups) return stack == Stack::kMulti;
  if (stack == Stack::kMulti) return std::ranges::find(kSharedWithGroups, fault) != kSharedWithGroups.end();
  if (servers == Servers::kMembers) return stack == Stack::kMember;
  if (servers == Servers::kEmbedders) return stack == Stack::kFull;
  if (stack == Stack::kMember) return std::ranges::find(kSharedWithMembers, fault) != kSharedWithMembers.end();
  return servers == Servers::kAll || (servers == Servers::kBareCores) == (stack == Stack::kCore);
}

const char* ToString(Stack stack) {
  switch (stack) {
    case Stack::kCore:
      return "core";
    case Stack::kFull:
      return "full";
    case Stack::kService:
      return "service";
    case Stack::kMember:
      return "member";
    case Stack::kMulti:
      return "multi";
  }
  return "";
}

std::optional<Stack> StackNamed(std::string_view name) {
  if (name == "full") return Stack::kFull;
  if (name == "core") return Stack::kCore;
  if (name == "service") return Stack::kService;
  if (name == "member") return Stack::kMember;
  if (name == "multi") return Stack::kMulti;
  return std::nullopt;
}

std::vector<Fault> FaultsOf(Stack stack) {
  std::vector<Fault> faults;
  for (const FaultRow& row : FaultTable()) {
    if (row.known(stack)) faults.push_back(row.fault);
  }
  return faults;
}

std::optional<Fault> FaultNamed(std::string_view name) {
  for (const FaultRow& row : FaultTable()) {
    if (row.name == name) return row.fault;
  }
  return std::nullopt;
}

}  // namespace lockstep::sim
