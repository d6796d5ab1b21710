#include "extras/adapters/adapter_runner.h"

#include <atomic>
#include <map>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/adapters/adapter_cluster.h"
#include "extras/adapters/goals.h"
#include "extras/adapters/kept_run.h"
#include "extras/adapters/repeatable.h"

namespace lockstep::sim::adapter {
namespace {

constexpr uint64_t kSeedsPerRepetition = 64;

// ShortestFailures keeps the runs that a campaign may report: for each property, the first one with the fewest steps.
// A checkpoint covers only the seeds before the oldest unfinished one, so a few longer runs of earlier seeds stay too.
class ShortestFailures {
 public:
  // Returns true unless an earlier seed has violated the property in as few steps.
  bool MayBeReported(uint64_t seed, const Violation& violation) {
    const std::lock_guard<std::mutex> lock(mutex_);
    const BySeed& runs = runs_[violation.property];
    const auto later = runs.lower_bound(seed);
    return later == runs.begin() || violation.step < StepOf(*std::prev(later));
  }
  void Add(KeptRun run) {
    constexpr size_t kRunsPerPropertyMax = 4;
    const std::lock_guard<std::mutex> lock(mutex_);
    BySeed& runs = runs_[run.result.violation->property];
    const uint64_t seed = run.scenario.seed;
    runs[seed] = std::make_shared<const KeptRun>(std::move(run));
    for (auto at = std::next(runs.begin()); at != runs.end();) {
      at = StepOf(*at) < StepOf(*std::prev(at)) ? std::next(at) : runs.erase(at);
    }
    if (runs.size() > kRunsPerPropertyMax) runs.erase(runs.begin());
  }
  // Returns null if the run of `seed` is not kept.
  std::shared_ptr<const KeptRun> Find(uint64_t seed) {
    const std::lock_guard<std::mutex> lock(mutex_);
    for (const auto& [property, runs] : runs_) {
      if (const auto found = runs.find(seed); found != runs.end()) return found->second;
    }
    return nullptr;
  }

 private:
  using BySeed = std::map<uint64_t, std::shared_ptr<const KeptRun>>;  // Later seeds have fewer steps.
  static uint64_t StepOf(const BySeed::value_type& run) { return run.second->result.violation->step; }

  std::mutex mutex_;
  std::map<std::string, BySeed> runs_;
};

class CampaignRuns {
 public:
  CampaignRuns(std::shared_ptr<Adapter> adapter, std::function<void(const std::string&)> on_difference)
      : adapter_(std::move(adapter)), on_difference_(std::move(on_difference)) {}

  RunResult Run(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
    if (observer != nullptr) {
      const std::shared_ptr<const KeptRun> kept = failures_.Find(scenario.seed);
      return kept != nullptr ? PlayBack(*adapter_, Confirmed(*kept), choices, observer)
                             : RunOnAdapter(*adapter_, scenario, choices, {observer, checks});
    }
    KeptRun run = RunAndKeep(*adapter_, scenario, choices, {.checks = checks});
    const std::optional<Violation>& violation = run.result.violation;
    const bool is_sampled = is_first_.exchange(false) || scenario.seed % kSeedsPerRepetition == 0;
    if (violation.has_value() ? failures_.MayBeReported(scenario.seed, *violation) : is_sampled) Repeat(run);
    RunResult result = run.result;
    if (violation.has_value()) failures_.Add(std::move(run));
    return result;
  }

 private:
  // A repetition in the same process cannot show what depends on that process. A reported failure is worth a start.
  KeptRun Confirmed(KeptRun run) {
    if (!run.has_met_other_process && !IsMarkedNotRepeatable(run.result.violation->evidence))
      CheckRepetition(*adapter_, run, NewProcesses::kForTheRun);
    return run;
  }

  void Repeat(KeptRun& run) {
    const bool is_affordable = adapter_->CanAffordNewProcesses(run.scenario.servers);
    run.has_met_other_process = is_affordable || !adapter_->reuses_processes() ||
                                (run.scenario.servers > 1 && !adapter_->greeting().Has(Feature::kOneProcess));
    const std::optional<Violation> difference =
        CheckRepetition(*adapter_, run, is_affordable ? NewProcesses::kForTheRun : NewProcesses::kOnlyIfNeeded);
    if (!difference.has_value()) return;
    ++run.result.counters.service[static_cast<size_t>(AdapterGoal::kRunDiffered)];
    if (run.result.violation.has_value() || on_difference_ == nullptr || has_told_.exchange(true)) return;
    on_difference_(absl::StrCat("Seed ", run.scenario.seed, ": ", difference->evidence));
  }

  const std::shared_ptr<Adapter> adapter_;
  const std::function<void(const std::string&)> on_difference_;
  ShortestFailures failures_;
  std::atomic<bool> is_first_ = true;
  std::atomic<bool> has_told_ = false;
};

}  // namespace

Runner AdapterRunner(std::shared_ptr<Adapter> adapter) {
  return [adapter = std::move(adapter)](const Scenario& scenario, Choices& choices, Observer* observer,
                                        const Checks& checks) {
    const NewProcesses wanted = observer != nullptr ? NewProcesses::kForTheRun : NewProcesses::kOnlyIfNeeded;
    return RunOnAdapter(*adapter, scenario, choices, {observer, checks, wanted});
  };
}

Runner ConfirmingRunner(std::shared_ptr<Adapter> adapter, std::function<void(const std::string&)> on_difference) {
  return std::bind_front(&CampaignRuns::Run,
                         std::make_shared<CampaignRuns>(std::move(adapter), std::move(on_difference)));
}

}  // namespace lockstep::sim::adapter
