#include "sim/faults.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

// Any simulated process (sim/process) has these faults.
constexpr std::array kOfProcesses = {
    Fault::kLoss,         Fault::kDelay,          Fault::kHalfOpen,      Fault::kSplitRead,      Fault::kPartition,
    Fault::kOneWay,       Fault::kPartial,        Fault::kIsolateLeader, Fault::kCrash,          Fault::kCrashLeader,
    Fault::kCrashAll,     Fault::kCrashAtFile,    Fault::kShutdown,      Fault::kCrashAtStartup, Fault::kLoseUnsynced,
    Fault::kTornWrite,    Fault::kSlowDisk,       Fault::kDiskStall,     Fault::kDiskFull,       Fault::kDamagedRead,
    Fault::kWriteFailure, Fault::kSyncFailure,    Fault::kPause,         Fault::kSuspend,        Fault::kClockDrift,
    Fault::kClockJump,    Fault::kSnapshotFailure};
// The member and multi stacks have these faults of operators, files and clients.
constexpr std::array kOfOperators = {Fault::kWipe,          Fault::kMembership,    Fault::kLostFile,
                                     Fault::kTruncatedFile, Fault::kForeignCopy,   Fault::kOlderCopy,
                                     Fault::kDamagedBlock,  Fault::kClientRestart, Fault::kCarelessOperator};

// The member stack's own clients commit or judge these faults. An application brings its clients.
constexpr std::array kOfOwnClients = {Fault::kAuthChange, Fault::kStalledClient, Fault::kClientRestart,
                                      Fault::kCarelessOperator};

// The multi stack also has these faults of other stacks.
constexpr std::array kSharedWithGroups = {Fault::kTransfer, Fault::kSnapshot, Fault::kApplyStall,
                                          Fault::kMachineException, Fault::kBackup};

// Of the core stack's faults, the adapter protocol cannot express these.
constexpr std::array kNotOfAdapters = {Fault::kWriteReorder, Fault::kSnapshotFailure, Fault::kLoadFailure, Fault::kWipe,
                                       Fault::kClockJump,    Fault::kCancel,          Fault::kSlowApply};

}  // namespace

bool FaultRow::known(Stack stack) const {
  const auto is_in = [this](const auto& faults) { return std::ranges::find(faults, fault) != faults.end(); };
  if (stack == Stack::kAdapter) return known(Stack::kCore) && !is_in(kNotOfAdapters);
  if (stack == Stack::kApplication)
    return known(Stack::kMember) && !is_in(kOfOwnClients) && fault != Fault::kDamagedBlock;
  const bool is_shared = is_in(kOfProcesses) || is_in(kOfOperators);
  if (stack == Stack::kMulti) return servers == Servers::kGroups || is_shared || is_in(kSharedWithGroups);
  if (stack == Stack::kMember) return servers == Servers::kMembers || is_shared;
  if (servers == Servers::kGroups || servers == Servers::kMembers) return false;
  if (servers == Servers::kEmbedders) return stack == Stack::kFull;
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
    case Stack::kApplication:
      return "application";
    case Stack::kAdapter:
      return "adapter";
  }
  return "";
}

std::optional<Stack> StackNamed(std::string_view name) {
  if (name == "full") return Stack::kFull;
  if (name == "core") return Stack::kCore;
  if (name == "service") return Stack::kService;
  if (name == "member") return Stack::kMember;
  if (name == "application") return Stack::kApplication;
  if (name == "adapter") return Stack::kAdapter;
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
