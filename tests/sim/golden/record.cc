// Records the reference runs anew: record FOLDER.

#include "sim/recording/record.h"

#include <cstdio>
#include <string>

#include "sim/recording/recorder.h"
#include "sim/recording/replay.h"
#include "tests/sim/golden/golden_runs.h"

namespace lockstep::tests {
namespace {

// Returns true if this program makes the run of the trace at `path`, but gives it another digest of the same version.
bool HasRedefinedDigest(const std::string& path) {
  const absl::StatusOr<sim::Replayable> replayable = sim::LoadTrace(path);
  if (!replayable.ok() || replayable->trace.end.digest_version() != sim::kDigestVersion) return false;
  const absl::StatusOr<sim::ReplayReport> report = sim::Replay(*replayable, {.run = sim::Run});
  const traces::proto::End& end = replayable->trace.end;
  return report.ok() && report->divergence.has_value() && report->divergence->step == end.steps() &&
         report->result.steps == end.steps() && report->result.draws == end.draws() &&
         report->result.digest.low != end.digest_low();
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "usage: record DIR\n");
    return 2;
  }
  for (const lockstep::tests::GoldenRun& run : lockstep::tests::GoldenRuns()) {
    const std::string path = std::string(argv[1]) + "/" + run.name + ".trace";
    if (lockstep::tests::HasRedefinedDigest(path)) {
      std::fprintf(stderr, "record: %s: the same run has another digest; raise kDigestVersion first\n", path.c_str());
      return 1;
    }
    // Neither version nor build: the files shall change only when behaviour does.
    const auto result = lockstep::sim::RecordRun(run.scenario, lockstep::sim::Choices::Seeded(run.scenario.seed),
                                                 {"golden", 0, lockstep::sim::Run}, path);
    if (!result.ok()) {
      std::fprintf(stderr, "record: %s\n", std::string(result.status().message()).c_str());
      return 1;
    }
    std::printf("%s: %llu steps, %s\n", path.c_str(), static_cast<unsigned long long>(result->steps),
                result->violation ? result->violation->evidence.c_str() : "no violation");
    if (result->violation) return 1;
  }
  return 0;
}
