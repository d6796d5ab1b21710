// An epoch is the part of a group's history that a forced restart or a restore begins.
//
// Such a recovery can lose entries, and their indexes are then used again. Clients and other groups may still hold
// names from the lost entries, so a state machine must not name anything by an index or a counter alone. NameOfEntry
// returns a name that no recovery gives out twice.
//
// The epoch is part of the term: a recovery continues at the Unix time in seconds, times a million. Two recoveries from
// the same state thus differ too, unless their clocks show the same second. These functions must never change, because
// logs are applied again with them.
#ifndef LOCKSTEP_RUNTIME_MACHINE_EPOCH_H_
#define LOCKSTEP_RUNTIME_MACHINE_EPOCH_H_

#include <algorithm>
#include <cstdint>

#include "core/types.h"

namespace lockstep::runtime {

inline constexpr Term kTermsPerEpoch = 1'000'000;
// The forced restarts of earlier releases stayed far below this epoch, and their logs keep their names.
inline constexpr uint64_t kFirstEpoch = 1'000'000'000;

// Returns the epoch of `term`, which is 0 before the first recovery.
constexpr uint64_t EpochOf(Term term) { return term / kTermsPerEpoch < kFirstEpoch ? 0 : term / kTermsPerEpoch; }

// Returns the first term of the epoch that a recovery from `term` begins.
constexpr Term FirstTermOfNextEpoch(Term term, int64_t wall_millis) {
  // With this bound on a wrong clock, terms stay exact as doubles, and names fit into 63 bits.
  constexpr int64_t kSecondsMax = 8'000'000'000;
  const auto seconds = static_cast<uint64_t>(std::clamp<int64_t>(wall_millis / 1000, kFirstEpoch, kSecondsMax));
  return std::max(EpochOf(term) + 1, seconds) * kTermsPerEpoch;
}

// Returns the term at which a recovery continues from `term`: the middle of its epoch. Recoveries before 0.5.0
// continued at the beginning, so a state machine can keep the meaning of their logs (docs/formats.md).
constexpr Term RecoveryTerm(Term term, int64_t wall_millis) {
  return FirstTermOfNextEpoch(term, wall_millis) + kTermsPerEpoch / 2;
}

// Returns true if `term` is in the second half of its epoch, where RecoveryTerm continues.
constexpr bool FollowsRecoveryTerm(Term term) { return term % kTermsPerEpoch >= kTermsPerEpoch / 2; }

// Returns a number that grows from each entry to the next, and across recoveries. In epoch 0, it is the index.
constexpr uint64_t NameOfEntry(Index index, Term term) {
  constexpr uint64_t kEntriesPerSecondMax = 1'000'000'000;
  return EpochOf(term) * kEntriesPerSecondMax + index;
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_EPOCH_H_
