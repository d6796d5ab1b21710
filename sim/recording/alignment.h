// This file fits the draws of a trace to the code of this build, which may differ from the code that recorded it.
#ifndef LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_
#define LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/draw.h"
#include "sim/recording/replay.h"

namespace lockstep::sim {

// Returns the draws of the trace at `path`, whose version is at least 1.1.
// Errors: those of traces::Reader, and DataLoss for a draw without a valid label.
absl::StatusOr<std::vector<LabelledDraw>> ReadLabelledDraws(const std::string& path);

// Returns the first alignment (sim/stream_replay.h) with which `run` violates the property that the trace records, or 0
// if there is none.
uint32_t FindAlignment(const Replayable& replayable, const Runner& run);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RECORDING_ALIGNMENT_H_
