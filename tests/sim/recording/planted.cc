// Simulates a cluster with a planted bug in the Raft core, detects the bug from the recordings alone, and exports it.
//
// Usage: planted DIRECTORY PROPERTY...
//
// The exit status is 0 if the replay's first finding is one of these properties, and the scenario files that are
// exported from recordings and from runs fail. The files and the last recordings stay in DIRECTORY, where
// planted_test.sh tries them without the bug. The program is linked with a patched file of core/ (BUILD.bazel), which
// the replay also uses, as it would if the bug had shipped.
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/choices.h"
#include "sim/incident/incident.h"
#include "sim/incident/schedule.h"
#include "sim/run.h"
#include "sim/script/player.h"
#include "sim/shrink/lines.h"
#include "sim/shrink/transcriber.h"
#include "sim/swarm.h"
#include "tests/sim/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kSeeds = 1000;
constexpr int kExports = 3;  // Each way to export must give this many files.
constexpr int64_t kScheduleMicros = 2'000'000;

class First final : public IncidentObserver {
 public:
  void OnDifference(size_t, const Difference& difference) override {
    Take({.property = "Difference", .time_micros = difference.time_micros, .evidence = difference.words});
  }
  void OnFinding(const Finding& found) override { Take(found); }
  std::optional<Finding> finding;

 private:
  void Take(const Finding& found) {
    if (!finding.has_value()) finding = found;
  }
};

// Writes the file, and returns true if it violates a property when it is read again.
bool SavedFileFails(const Script& script, const std::string& path) {
  std::ofstream(path) << ToString(script);
  const absl::StatusOr<PlayResult> result = Play(ReadScript(path).value(), nullptr);
  const bool fails = result.ok() && result->violation.has_value();
  std::printf("%s: %s\n", path.c_str(), fails ? result->violation->property.c_str() : "PASSES WITH THE BUG");
  return fails;
}

// Does what `replay --scenario` does. The simulator's own checks are off while the members record.
bool ExportFromRecordings(const std::string& directory, const std::vector<std::string>& wanted) {
  bool is_first = true;
  int exports = 0;
  for (uint64_t seed = 1; seed <= kSeeds && exports < kExports; ++seed) {
    Choices choices = Choices::Seeded(seed);
    RecordedRun run(256 << 20);
    Run(DrawScenario(seed, {.allows_calm = false}), choices, &run,
        {.properties = false, .refinement = false, .history = false, .liveness = false});
    absl::StatusOr<Incident> incident = Incident::Open(run.Save(absl::StrCat(directory, "/members")));
    if (!incident.ok()) continue;
    Incident again = incident->Reopen().value();
    First first;
    incident->Run(first);
    if (!first.finding.has_value()) continue;
    std::printf("seed %llu: %s: %s\n", static_cast<unsigned long long>(seed), first.finding->property.c_str(),
                first.finding->evidence.c_str());
    if (std::exchange(is_first, false) && !std::ranges::contains(wanted, first.finding->property)) return false;
    Schedules schedules(again, first.finding->time_micros, kScheduleMicros);
    again.Run(schedules);
    const absl::StatusOr<Schedules::Written> written = schedules.Write({});
    if (!written.ok()) {
      std::printf("%s\n", written.status().ToString().c_str());
      continue;
    }
    if (!SavedFileFails(written->script, absl::StrCat(directory, "/recorded-", seed, ".scenario"))) return false;
    ++exports;
  }
  return exports == kExports;
}

// Does what the second stage of `shrink` does.
bool ExportFromRuns(const std::string& directory) {
  int exports = 0;
  for (uint64_t seed = 1; seed <= kSeeds && exports < kExports; ++seed) {
    const Scenario scenario = DrawScenario(seed, {.allows_calm = false});
    Choices choices = Choices::Seeded(seed);
    Transcriber transcriber(scenario);
    const RunResult run = Run(scenario, choices, &transcriber);
    if (!run.violation.has_value()) continue;
    const std::optional<ShrunkLines> lines = ShrinkLines(transcriber.TakeScript(), *run.violation, {});
    if (!lines.has_value()) continue;
    if (!SavedFileFails(lines->script, absl::StrCat(directory, "/shrunk-", seed, ".scenario"))) return false;
    ++exports;
  }
  return exports == kExports;
}

}  // namespace
}  // namespace lockstep::sim

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  return lockstep::sim::ExportFromRecordings(argv[1], {argv + 2, argv + argc}) && lockstep::sim::ExportFromRuns(argv[1])
             ? 0
             : 1;
}
