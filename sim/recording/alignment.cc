#include "sim/recording/alignment.h"

#include <utility>

#include "sim/stream_replay.h"

namespace lockstep::sim {

std::optional<Reproduction> Reproduce(const Replayable& replayable, const Runner& run) {
  if (!replayable.trace.end.has_violation()) return std::nullopt;
  const uint32_t alignments = replayable.draws.empty() ? 1 : StreamReplay::kAlignments;
  for (uint32_t alignment = 0; alignment < alignments; ++alignment) {
    StreamReplay source(replayable.draws, alignment);
    Choices choices = replayable.ChoicesFrom(source);
    choices.Record();
    RunResult result = run(replayable.scenario, choices, nullptr, {});
    if (replayable.IsReproducedBy(result)) return Reproduction{alignment, std::move(result), choices.recorded()};
  }
  return std::nullopt;
}

}  // namespace lockstep::sim
