// These functions compute digests of the results of a Raft node's steps. A recording stores them, so that a replay can
// detect where it diverges from the recorded execution.
#ifndef LOCKSTEP_TRACES_RECORDING_DIGEST_H_
#define LOCKSTEP_TRACES_RECORDING_DIGEST_H_

#include <cstdint>

#include "core/effect.h"
#include "core/fingerprint.h"
#include "core/state.h"

namespace lockstep::traces {

// Returns a one-byte hash of a step's result: the types of its effects, and the main fields of the state `after`. It
// detects a different result with probability 255/256. Cost: O(effects).
uint8_t StepCheck(const State& after, const EffectSink& effects);

// Returns a fingerprint of a Raft node's state, except for its log entries. Cost: O(members + pending requests).
Fingerprint StateDigest(const State& state);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_RECORDING_DIGEST_H_
