// An AdapterGoal is a situation that a campaign of an adapter should reach.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_GOALS_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_GOALS_H_

#include <array>
#include <cstdint>

namespace lockstep::sim::adapter {

enum class AdapterGoal : uint8_t {
  kLeaderElected,
  kLeaderChanged,
  kVoteStored,
  kEntryStored,
  kEntryReplaced,
  kCommandApplied,
  kWriteAnswered,
  kReadAnswered,
  kRestartedWithLog,
  kSnapshotTaken,
  kSnapshotInstalled,
  kMembersChanged,
  kRunDiffered,  // This is only counted, and is no aim: the library has not repeated a run.
};

inline constexpr const char* kRunDifferedName = "RunDiffered";
inline constexpr std::array kAdapterGoalNames = {
    "LeaderElected",     "LeaderChanged",  "VoteStored",    "EntryStored",      "EntryReplaced",
    "CommandApplied",    "WriteAnswered",  "ReadAnswered",  "RestartedWithLog", "SnapshotTaken",
    "SnapshotInstalled", "MembersChanged", kRunDifferedName};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_GOALS_H_
