// Simulates a cluster with a planted bug in the Raft core, and detects the bug from the recordings alone.
//
// Usage: planted PROPERTY...
//
// The exit status is 0 if the replay's first finding is one of these properties, and the scenario file for such a
// finding also violates a property. The simulator's own checks are off. The program is linked with a patched file of
// core/ (BUILD.bazel), which the replay also uses, as it would if the bug had shipped.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "sim/choices.h"
#include "sim/incident/incident.h"
#include "sim/incident/schedule.h"
#include "sim/run.h"
#include "sim/swarm.h"
#include "tests/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kSeeds = 300;
constexpr int64_t kScheduleMicros = 2'000'000;

class First final : public IncidentObserver {
 public:
  void OnDifference(size_t, const Difference& difference) override { Take("Difference", difference.words); }
  void OnFinding(const Finding& finding) override {
    if (property.empty()) time_micros = finding.time_micros;
    Take(finding.property,
         "node " + ToString(finding.node) + ", step " + std::to_string(finding.step) + ": " + finding.evidence);
  }
  std::string property, evidence;
  int64_t time_micros = 0;

 private:
  void Take(const std::string& what, const std::string& words) {
    if (!property.empty()) return;
    property = what;
    evidence = words;
  }
};

// Returns true if the finding can be exported as a scenario file that also violates a property.
bool BecomesAScenario(const std::vector<std::string>& directories, const First& first) {
  auto incident = Incident::Open(directories);
  if (!incident.ok()) return false;
  Schedules schedules(*incident, first.time_micros, kScheduleMicros);
  incident->Run(schedules);
  const auto written = schedules.Write({});
  std::printf("%s\n", written.ok() ? ToString(written->script).c_str() : written.status().ToString().c_str());
  return written.ok() && !written->schedule.broken().empty();
}

int Main(const std::vector<std::string>& wanted) {
  const char* const temporary = std::getenv("TEST_TMPDIR");
  const std::string directory = std::string(temporary == nullptr ? "/tmp" : temporary) + "/planted";
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Choices choices = Choices::Seeded(seed);
    RecordedRun run(256 << 20);
    Run(DrawScenario(seed), choices, &run,
        {.properties = false, .refinement = false, .history = false, .liveness = false});
    const std::vector<std::string> directories = run.Save(directory);
    auto incident = Incident::Open(directories);
    if (!incident.ok()) continue;
    First first;
    incident->Run(first);
    if (first.property.empty()) continue;
    std::printf("seed %llu: %s: %s\n", static_cast<unsigned long long>(seed), first.property.c_str(),
                first.evidence.c_str());
    if (std::find(wanted.begin(), wanted.end(), first.property) == wanted.end()) return 1;
    if (BecomesAScenario(directories, first)) return 0;
  }
  std::printf("no more is found in %llu seeds\n", static_cast<unsigned long long>(kSeeds));
  return wanted.empty() ? 0 : 1;
}

}  // namespace
}  // namespace lockstep::sim

int main(int argc, char** argv) { return lockstep::sim::Main({argv + 1, argv + argc}); }
