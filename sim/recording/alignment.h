// This file fits the draws of a trace to the code of this build, which may differ from the code that recorded it.
#ifndef LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_
#define LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/recording/replay.h"

namespace lockstep::sim {

struct Reproduction {
  uint32_t alignment = 0;
  RunResult result;
  std::vector<uint64_t> draws;
};

// Tries each alignment (sim/stream_replay.h), and returns the first run that fails as the recorded one did.
std::optional<Reproduction> Reproduce(const Replayable& replayable, const Runner& run);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_
