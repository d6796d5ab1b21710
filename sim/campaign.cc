#include "sim/campaign.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "sim/choices.h"
#include "sim/first_difference.h"
#include "sim/rare_moments.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

using WallClock = std::chrono::steady_clock;

// This bounds the results that wait for a slow run with an earlier seed.
constexpr uint64_t kUncountedRunsPerJobMax = 1024;

// 1 for everything that occurred.
Counters Once(const Counters& counters) {
  Counters once;
  const auto one = [](uint64_t n) -> uint64_t { return n != 0 ? 1 : 0; };
  std::transform(counters.actions.begin(), counters.actions.end(), once.actions.begin(), one);
  std::transform(counters.effects.begin(), counters.effects.end(), once.effects.begin(), one);
  std::transform(counters.transitions.begin(), counters.transitions.end(), once.transitions.begin(), one);
  for (const FaultRow& row : FaultTable()) once.faults[row.fault] = one(counters.faults[row.fault]);
  for (const auto list : {&Counters::goals, &Counters::service, &Counters::excuses, &Counters::promises}) {
    for (const uint64_t count : counters.*list) (once.*list).push_back(one(count));
  }
  once.operations_invoked = one(counters.operations_invoked);
  once.operations_ok = one(counters.operations_ok);
  once.operations_failed = one(counters.operations_failed);
  once.operations_unknown = one(counters.operations_unknown);
  return once;
}

class Campaign {
 public:
  Campaign(const CampaignOptions& options, const std::atomic<bool>& stop)
      : options_(options), stop_(stop), began_(WallClock::now()), swarm_(SwarmOf(options)) {}

  CampaignResult Run(const std::function<void(const CampaignResult&)>& progress) {
    std::vector<std::thread> workers;
    const uint32_t jobs = std::max(1u, options_.jobs);
    working_ = jobs;
    for (uint32_t i = 0; i < jobs; ++i) workers.emplace_back([this] { Work(); });
    std::unique_lock<std::mutex> lock(mutex_);
    while (working_ != 0) {
      finished_.wait_for(lock, std::chrono::milliseconds(100));
      if (!progress) continue;
      CampaignResult so_far = result_;
      so_far.seconds = Seconds();
      lock.unlock();
      progress(so_far);
      lock.lock();
    }
    lock.unlock();
    for (std::thread& worker : workers) worker.join();
    result_.seconds = Seconds();
    return std::move(result_);
  }

 private:
  double Seconds() const { return std::chrono::duration<double>(WallClock::now() - began_).count(); }
  bool IsLate() const { return options_.seconds > 0 && Seconds() >= options_.seconds; }

  // The next seed to run, if there is one.
  std::optional<uint64_t> Next() {
    std::unique_lock<std::mutex> lock(mutex_);
    const uint64_t uncounted_max = kUncountedRunsPerJobMax * std::max(1u, options_.jobs);
    counted_.wait(lock, [&] { return is_ending_ || handed_out_ - result_.seeds < uncounted_max; });
    const bool enough = options_.seeds != 0 && handed_out_ >= options_.seeds;
    if (enough || IsLate() || stop_.load(std::memory_order_relaxed) || is_ending_) return std::nullopt;
    return options_.start_seed + handed_out_++;
  }

  void Work() {
    while (const std::optional<uint64_t> seed = Next()) RunSeed(*seed);
    const std::lock_guard<std::mutex> lock(mutex_);
    --working_;
    finished_.notify_one();
  }

  void RunSeed(uint64_t seed) {
    const Scenario scenario = DrawScenario(seed, swarm_);
    Choices choices = Choices::Seeded(seed);
    RunResult result = options_.run(scenario, choices, nullptr, options_.checks);
    if (options_.twice_every != 0) CheckDeterminism(scenario, seed, result);
    CampaignFailure run{seed, scenario, std::move(result)};
    const bool is_complete = Repeat(run);
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!is_complete || (run.result.violation.has_value() && !options_.keep_going)) is_ending_ = true;
    if (is_complete) uncounted_.emplace(seed, std::move(run));
    while (options_.keep_going || !result_.failure.has_value()) {
      const auto next = uncounted_.extract(options_.start_seed + result_.seeds);
      if (next.empty()) break;
      Count(next.mapped());
    }
    counted_.notify_all();
  }

  // Runs a sample of the seeds again, and reports in `result` if that run differs. An application is
  // likelier to differ, so its sample also has the first seed and every failure.
  void CheckDeterminism(const Scenario& scenario, uint64_t seed, RunResult& result) const {
    const bool is_application = scenario.stack == Stack::kApplication;
    const bool is_sampled = seed % options_.twice_every == 0 || (is_application && seed == options_.start_seed);
    if (result.violation.has_value() ? !is_application || result.violation->property == "CallsReturnProp" : !is_sampled)
      return;
    Choices again = Choices::Seeded(seed);
    if (options_.run(scenario, again, nullptr, options_.checks).digest == result.digest) return;
    const std::string evidence =
        !is_application
            ? "the same scenario and choices gave two digests"
            : "two runs of this seed differ, so the program depends on something that the simulator does not control" +
                  FindFirstDifference(options_.run, scenario, seed, options_.checks);
    if (result.violation.has_value()) {
      result.violation->output += "Warning: " + evidence + "\n";
    } else {
      result.violation = Violation{"Determinism", result.steps, result.simulated_micros, kNoNode, evidence};
    }
  }

  // Repeats a run that has passed with faults at its rare moments, unless the campaign has only some faults. The first
  // repetition that fails replaces `run`. Returns false if the campaign is stopped meanwhile.
  bool Repeat(CampaignFailure& run) const {
    if (run.result.violation.has_value() || swarm_.faults.has_value()) return true;
    const std::vector<Scenario> repetitions = RepetitionsOf(run.scenario, run.result);
    if (!IsRepeated(run.seed, repetitions.size(), run.result.steps)) return true;
    for (const Scenario& scenario : repetitions) {
      if (stop_.load(std::memory_order_relaxed)) return false;
      if (IsLate()) break;
      Choices choices = Choices::Seeded(run.seed);
      RunResult result = options_.run(scenario, choices, nullptr, options_.checks);
      if (result.violation.has_value()) {
        run = {run.seed, scenario, std::move(result)};
        break;
      }
      run.result.steps += result.steps;
      run.result.events += result.events;
      run.result.simulated_micros += result.simulated_micros;
      run.result.counters.Add(result.counters);
    }
    return true;
  }

  // Adds a run to the result. The caller holds the mutex.
  void Count(const CampaignFailure& run) {
    const RunResult& result = run.result;
    ++result_.seeds;
    result_.steps += result.steps;
    result_.events += result.events;
    result_.simulated_micros += result.simulated_micros;
    result_.times.Add(result.counters);
    result_.seeds_with.Add(Once(result.counters));
    if (!result.violation.has_value()) return;
    if (!result_.failure.has_value()) result_.failure = run;
    PropertyFailures& group = result_.failures[result.violation->property];
    if (group.count++ == 0 || result.violation->step < group.smallest.result.violation->step) group.smallest = run;
    if (group.seeds.size() < kFailingSeedsListedMax) group.seeds.push_back(run.seed);
  }

  const CampaignOptions& options_;
  const std::atomic<bool>& stop_;
  const WallClock::time_point began_;
  SwarmOptions swarm_;

  std::mutex mutex_;
  std::condition_variable finished_;
  std::condition_variable counted_;
  std::map<uint64_t, CampaignFailure> uncounted_;  // These runs have ended before one with an earlier seed.
  bool is_ending_ = false;                         // A run has failed, and the campaign does not keep going.
  uint64_t handed_out_ = 0;
  uint32_t working_ = 0;
  CampaignResult result_;
};

}  // namespace

SwarmOptions SwarmOf(const CampaignOptions& options) {
  SwarmOptions swarm;
  swarm.stack = options.stack;
  swarm.disk_engine = options.disk_engine;
  if (options.faults.size() != FaultsOf(options.stack).size()) swarm.faults = options.faults;
  if (options.nodes != 0) swarm.servers = options.nodes;
  return swarm;
}

CampaignResult RunCampaign(const CampaignOptions& options, const std::atomic<bool>& stop,
                           const std::function<void(const CampaignResult&)>& progress) {
  return Campaign(options, stop).Run(progress);
}

}  // namespace lockstep::sim
