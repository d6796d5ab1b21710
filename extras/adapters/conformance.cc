#include "extras/adapters/conformance.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/adapters/findings.h"
#include "extras/adapters/goals.h"
#include "extras/adapters/repeatable.h"
#include "sim/swarm.h"

namespace lockstep::sim::adapter {
namespace {

using Outcome = ConformanceResult::Outcome;

// A check gives up on its goals after this many runs.
constexpr uint64_t kRunsPerCheckMax = 8;

struct ConformanceCheck {
  const char* name;
  std::optional<Feature> feature;
  uint32_t servers;
  std::vector<Fault> faults;
  std::vector<AdapterGoal> goals;
};

// Returns a scenario with fast hardware, in which only `faults` occur.
Scenario PlainScenario(uint64_t number, uint32_t servers, const std::vector<Fault>& faults) {
  // Findings adds no faults of its own to these seeds.
  Scenario scenario = DrawScenario(4 * number, {.stack = Stack::kAdapter, .servers = servers, .faults = faults});
  for (const Fault fault : faults) scenario.fault_ppm[fault] = RowOf(fault).rate_max / 2;
  scenario.safety_micros = faults.empty() ? 12'000'000 : 30'000'000;
  scenario.fault_interval_micros = 1'500'000;
  scenario.fault_duration_max_micros = 6'000'000;
  scenario.network_delay_max_micros = scenario.disk_delay_max_micros = 10'000;
  scenario.think_time_max_micros = 400'000;
  scenario.request_timeout_micros = 3'000'000;
  scenario.clients = 2;
  scenario.read_ppm = 300'000;
  return scenario;
}

const char* AdviceFor(AdapterGoal goal) {
  switch (goal) {
    case AdapterGoal::kLeaderElected:
      return "No node became leader. Check that `tick` drives the timers, that WAKE is a time on the clock of the "
             "inputs, and that the election timeout is about 1,000 ms.";
    case AdapterGoal::kEntryStored:
      return "No entry reached a disk. Write an `entry` record for each one, and follow `write` with `sync` or "
             "`flush`.";
    case AdapterGoal::kCommandApplied:
      return "No command was applied. Write `apply INDEX COMMAND` when the library applies one.";
    case AdapterGoal::kWriteAnswered:
      return "No proposal succeeded. Write `done ID ok` when the library reports success.";
    case AdapterGoal::kReadAnswered:
      return "No read succeeded. Write `done ID ok` when the state machine may be read, or drop the feature `read`.";
    case AdapterGoal::kLeaderChanged:
      return "The leader never changed. Check the timers, and the input that the check names.";
    case AdapterGoal::kSnapshotTaken:
    case AdapterGoal::kSnapshotInstalled:
      return "No snapshot was taken, or none reached a follower. Write a `snapshot` record on both sides, and let the "
             "library keep few entries.";
    case AdapterGoal::kMembersChanged:
      return "The members never changed. Write each configuration as `entry INDEX TERM members MEMBERS`.";
    default:
      return "No node restarted with a log. Check that the records reach the disk.";
  }
}

bool IsFatal(const Violation& violation) {
  const PortableProperty* const property = PortablePropertyNamed(violation.property);
  return property == nullptr || property->severity == PortableProperty::Severity::kFatal;
}

std::string ProblemOf(const Violation& violation) {
  return absl::StrCat(violation.property, " fails at step ", violation.step, ". ", violation.evidence,
                      violation.output.empty() ? "" : "\n", violation.output);
}

ConformanceResult RunCheck(Adapter& adapter, const ConformanceCheck& check) {
  ConformanceResult result{check.name};
  std::vector<AdapterGoal> missing = check.goals;
  for (uint64_t number = 1; number <= kRunsPerCheckMax && (number <= 2 || !missing.empty()); ++number) {
    const Scenario scenario = PlainScenario(number, check.servers, check.faults);
    Choices choices = Choices::Seeded(scenario.seed);
    KeptRun kept = RunAndKeep(adapter, scenario, choices, {});
    const RunResult& run = kept.result;
    std::erase_if(missing, [&run](AdapterGoal goal) { return run.counters.service[static_cast<size_t>(goal)] != 0; });
    if (!result.run.has_value()) result.run = kept;
    if (!run.violation.has_value()) continue;
    const Violation& violation = *run.violation;
    // Under faults, a crash may well be the library's. Without them, even harm is most likely the adapter's mistake.
    const bool fails = check.faults.empty()
                           ? IsFatal(violation) || PortablePropertyNamed(violation.property)->severity ==
                                                       PortableProperty::Severity::kHarm
                           : violation.property == "Protocol";
    if (fails || result.outcome == Outcome::kPassed) {
      CheckRepetition(adapter, kept, NewProcesses::kOnlyIfNeeded);
      result = {check.name, fails ? Outcome::kFailed : Outcome::kSuspect, ProblemOf(violation), kept};
    }
    if (fails && violation.property != "Liveness") return result;
    if (fails) break;
  }
  if (missing.empty()) return result;
  // A violation may have ended the runs before they could reach the goal.
  if (result.outcome == Outcome::kPassed || check.faults.empty()) result.outcome = Outcome::kFailed;
  result.problem = absl::StrCat(AdviceFor(missing.front()), result.problem.empty() ? "" : "\n", result.problem);
  return result;
}

// Compares runs in used processes with runs that start a process for each boot. Returns the result of that, and with
// the feature `reuse` also whether a boot forgets everything, which only a library that repeats its runs can show.
std::vector<ConformanceResult> CheckRepetitions(Adapter& adapter) {
  std::vector<ConformanceResult> results = {{"a run repeats in new processes"}};
  if (adapter.reuses_processes()) results.push_back({"reuse: boot forgets everything"});
  for (uint64_t number = 1; number <= 2; ++number) {
    const Scenario scenario = PlainScenario(number, 3, {Fault::kCrash, Fault::kPartition});
    const auto find_difference = [&](NewProcesses first) -> std::optional<KeptRun> {
      Choices choices = Choices::Seeded(scenario.seed);
      KeptRun run = RunAndKeep(adapter, scenario, choices, {.new_processes = first});
      std::optional<Violation> difference = CheckRepetition(adapter, run, NewProcesses::kForEachBoot);
      if (!difference.has_value()) return std::nullopt;
      difference->evidence = absl::StrCat(kNotRepeatable, " ", difference->evidence);
      if (!run.result.violation.has_value()) run.result.violation = std::move(difference);
      return run;
    };
    std::optional<KeptRun> run = find_difference(NewProcesses::kOnlyIfNeeded);
    if (!run.has_value()) continue;
    const std::string problem = ProblemOf(*run->result.violation);
    // A thread may change only some runs, so `reuse` is blamed only if used processes always differ, and new ones
    // never.
    constexpr int kRounds = 3;
    for (int round = 0; round < kRounds; ++round) {
      const bool blames_reuse = adapter.reuses_processes() && !find_difference(NewProcesses::kForEachBoot) &&
                                find_difference(NewProcesses::kOnlyIfNeeded);
      if (!blames_reuse) return {{results.front().check, Outcome::kSuspect, problem, std::move(run)}};
    }
    results.back() = {results.back().check, Outcome::kFailed, problem, std::move(run)};
    break;
  }
  return results;
}

ConformanceResult CheckEnd(Adapter& adapter) {
  const char* const name = "the process ends with its input";
  const absl::StatusOr<std::unique_ptr<Child>> child = adapter.Take(/*is_new=*/true);
  if (!child.ok()) return {name, Outcome::kFailed, absl::StrCat("The adapter ", child.status().message(), ".")};
  if ((*child)->EndsWithInput()) return {name};
  return {name, Outcome::kFailed, "The adapter must exit, and write nothing more, when its standard input is closed."};
}

}  // namespace

bool CheckConformance(Adapter& adapter, const std::function<void(const ConformanceResult&)>& show) {
  using enum AdapterGoal;
  using enum Fault;
  const std::vector<AdapterGoal> serves = {kLeaderElected, kEntryStored, kCommandApplied, kWriteAnswered};
  const std::vector<ConformanceCheck> checks = {
      {"three nodes elect a leader and apply writes", {}, 3, {}, serves},
      {"a single node does the same", {}, 1, {}, serves},
      {"nodes restart from their records", {}, 3, {kCrashLeader, kCrashAll}, {kRestartedWithLog, kLeaderChanged}},
      {"a node that was cut off catches up", {}, 3, {kIsolateLeader}, {kLeaderChanged}},
      {"read", Feature::kRead, 3, {}, {kReadAnswered}},
      {"transfer", Feature::kTransfer, 3, {kTransfer}, {kLeaderChanged}},
      {"snapshot", Feature::kSnapshot, 3, {kSnapshot, kPartition, kCrash}, {kSnapshotTaken, kSnapshotInstalled}},
      {"members", Feature::kMembers, 4, {kMembership}, {kMembersChanged}},
      {"reorder and duplicate", Feature::kReorder, 3, {kReorder, kDuplicate}, {kWriteAnswered}},
      {"unreachable", Feature::kUnreachable, 3, {kLoss, kUnreachable}, {kWriteAnswered}},
      {"write-failure", Feature::kWriteFailure, 3, {kWriteFailure}, {kWriteAnswered}},
      {"clock-jump", Feature::kClockJump, 3, {kEarlyTimeout}, {kWriteAnswered}},
  };
  const auto passes = [&show](const ConformanceResult& result) {
    show(result);
    return result.outcome != Outcome::kFailed;
  };
  for (const ConformanceCheck& check : checks) {
    if (check.feature.has_value() && !adapter.greeting().Has(*check.feature)) continue;
    if (!passes(RunCheck(adapter, check))) return false;
  }
  return std::ranges::all_of(CheckRepetitions(adapter), passes) && passes(CheckEnd(adapter));
}

absl::Status CheckFirstRun(Adapter& adapter) {
  Scenario scenario = PlainScenario(1, 3, {});
  scenario.safety_micros = 1'000'000;
  Choices choices = Choices::Seeded(scenario.seed);
  const RunResult run = RunOnAdapter(adapter, scenario, choices, {.checks = {.heals = false}});
  if (!run.violation.has_value() || !IsFatal(*run.violation)) return absl::OkStatus();
  return absl::InvalidArgumentError("in the first second of a run without faults, " + ProblemOf(*run.violation));
}

}  // namespace lockstep::sim::adapter
