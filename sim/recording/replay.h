// Runs a trace's run again and compares the two, happening by happening.
//
// The trace gives scenario and choices, this program gives the rest. If it decides as the one did that recorded, the
// two runs are the same to the last happening and the digests are equal. If not, the first difference is told, and the
// run goes on nevertheless: what it does now may still be of interest.
#ifndef LOCKSTEP_SIM_RECORDING_REPLAY_H_
#define LOCKSTEP_SIM_RECORDING_REPLAY_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "core/state.h"
#include "sim/observer.h"
#include "sim/recording/event_tally.h"
#include "sim/run.h"
#include "sim/stream_replay.h"
#include "traces/diff.h"
#include "traces/reader.h"
#include "traces/trace.pb.h"

namespace lockstep::sim {

// A trace that has been read and found fit to run.
struct Replayable {
  std::string path;
  traces::Summary trace;
  Scenario scenario;
  std::vector<LabelledDraw> draws = {};  // A trace of version 1.0 has none, and its choices are replayed in order.

  // Returns the choices for a replay. `source` is made of `draws`, and outlives the result.
  Choices ChoicesFrom(StreamReplay& source) const {
    return draws.empty() ? Choices::Replay(trace.choices) : Choices::FromSource(source);
  }
  // Returns true if `result` has a violation with the same FailureName as the recorded one.
  bool IsReproducedBy(const RunResult& result) const;
};

// Returns what identifies a failure in any build: its property and, for an assertion, the file and the condition. The
// assertion's line number is left out, because unrelated changes move it.
std::string FailureName(const traces::proto::Violation& violation);

// Errors: those of traces::ReadSummary and of a scenario's FromProto, with the place.
absl::StatusOr<Replayable> LoadTrace(const std::string& path);

// Who runs it, and who wants to see it while it happens; all but `run` may be empty.
struct ReplayView {
  std::function<void(const traces::proto::Record&)> record;  // Each happening, and the end.
  std::function<void(const State&)> state;                   // After the record of a start or step.
  Observer* observer = nullptr;                              // Starts, crashes and steps.
  Runner run;
  uint32_t alignment = 0;  // See alignment.h.
};

struct ReplayReport {
  RunResult result;
  std::optional<traces::Divergence> divergence;  // From the recorded run, which is "the first".
  // After a divergence, these count the recorded events that have occurred again.
  EventTally::Share faults = {};
  EventTally::Share operations = {};
};

// Errors: those of traces::Reader, if the file changes meanwhile.
absl::StatusOr<ReplayReport> Replay(const Replayable& replayable, const ReplayView& view);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_RECORDING_REPLAY_H_
