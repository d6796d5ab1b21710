#include "cli/campaign/shard.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/campaign/file.h"
#include "cli/campaign/report.h"
#include "cli/campaign/situations.h"
#include "cli/escape.h"
#include "cli/failure.h"
#include "cli/stacks/stacks.h"
#include "extras/adapters/protocol.h"
#include "sim/campaign.h"

namespace lockstep::cli {
namespace {

std::string JoinFaults(const std::vector<sim::Fault>& faults, const char* separator) {
  return absl::StrJoin(faults, separator, [](std::string* out, sim::Fault fault) { *out += ToString(fault); });
}

uint64_t CountFaults(const sim::Counters& counters) {
  uint64_t faults = 0;
  for (const sim::FaultRow& row : sim::FaultTable()) faults += counters.faults[row.fault];
  return faults;
}

sim::CampaignOptions OptionsOf(const CampaignPlan& plan, const sim::Runner& run = nullptr) {
  sim::CampaignOptions options{.run = run};
  options.stack = sim::StackNamed(plan.stack).value();
  options.faults = ParseFaults(plan.faults, options.stack).value();
  options.nodes = plan.nodes;
  options.disk_engine = plan.disk_engine;
  if (plan.has_adapter()) options.twice_every = 0;  // Its runner repeats runs itself, and says where they differ.
  return options;
}

// Leaves out the faults and goals that need a feature which the plan's adapter lacks.
void DropImpossibleRows(const CampaignPlan& plan, std::vector<CoverageSection>& coverage) {
  using sim::adapter::Feature;
  const absl::StatusOr<sim::adapter::Greeting> greeting = sim::adapter::ParseGreeting(plan.adapter.greeting);
  if (!greeting.ok()) return;
  for (CoverageSection& section : coverage) {
    std::erase_if(section.rows, [&greeting](const CoverageRow& row) {
      if (const std::optional<sim::Fault> fault = sim::FaultNamed(row.name)) return !greeting->Allows(*fault);
      return (row.name.starts_with("Snapshot") && !greeting->Has(Feature::kSnapshot)) ||
             (row.name.starts_with("Members") && !greeting->Has(Feature::kMembers));
    });
  }
}

// Converts the counters of `result` to a Tally. The failed runs are not copied.
Tally CountsOf(const sim::CampaignResult& result, const CampaignPlan& plan) {
  sim::CampaignOptions options = OptionsOf(plan);
  std::erase_if(options.faults,
                [&plan](sim::Fault fault) { return std::ranges::contains(plan.impossible_faults, ToString(fault)); });
  const sim::Counters& times = result.times;
  Tally tally{
      .seeds = result.seeds,
      .steps = result.steps,
      .simulated_micros = static_cast<uint64_t>(result.simulated_micros),
      .faults = CountFaults(times),
      .operations = {times.operations_invoked, times.operations_ok, times.operations_failed, times.operations_unknown},
      .seconds = result.seconds,
      .coverage = CoverageOf(times, result.seeds_with, options.faults, options.stack)};
  AddSituations(plan.situations, times, result.seeds_with, tally.coverage);
  AddPromisesAndExcuses(times, result.seeds_with, options.stack, tally.coverage);
  if (plan.is_scripted || (sim::InfoOf(options.stack).runs_users_program && options.faults.empty()))
    ExpectOnlySituations(tally.coverage);
  if (plan.has_adapter()) DropImpossibleRows(plan, tally.coverage);
  return tally;
}

// Replaces invalid UTF-8 in the failure's text, because a result file holds only valid UTF-8. This is done as soon
// as the failure is recorded, so that the report is the same with and without a result file.
RecordedFailure WithValidText(RecordedFailure failure) {
  for (std::string* text : {&failure.violation.evidence, &failure.violation.output}) *text = ValidUtf8(*text);
  for (std::string& line : failure.last_lines) line = ValidUtf8(line);
  return failure;
}

class ShardRun {
 public:
  ShardRun(const Program& program, const ShardResult& start, const ShardOptions& options)
      : program_(program),
        start_(start),
        options_(options),
        range_(SeedsOfShard(start.plan, start.index)),
        campaign_(OptionsOf(start.plan, program.recorder.run)) {
    campaign_.start_seed = range_.first + start.tally.seeds;
    campaign_.seeds = range_.count - start.tally.seeds;
    if (start.plan.seeds == 0) campaign_.seconds = start.plan.minutes * 60 - start.tally.seconds;
    campaign_.jobs = options.jobs;
    campaign_.keep_going = start.keep_going;
  }

  ShardResult Run(const std::atomic<bool>& stop) {
    double saved_seconds = 0;
    uint64_t saved_seeds = 0;
    return ResultWith(sim::RunCampaign(campaign_, stop, [&](const sim::CampaignResult& so_far) {
      pace_.Take(so_far.seconds, so_far.steps);
      if (options_.progress) options_.progress(ProgressWith(so_far));
      // A stop request saves a checkpoint at once, because SIGKILL may arrive before the runs in progress have ended.
      const bool is_due = stop || so_far.seconds >= saved_seconds + options_.checkpoint_seconds;
      if (!options_.checkpoint || !is_due || so_far.seeds == saved_seeds) return;
      options_.checkpoint(ResultWith(so_far));
      saved_seconds = so_far.seconds;
      saved_seeds = so_far.seeds;
    }));
  }

 private:
  Progress ProgressWith(const sim::CampaignResult& added) const {
    const Tally& before = start_.tally;
    return {.seeds = before.seeds + added.seeds,
            .seeds_wanted = start_.plan.seeds > 0 ? range_.count : 0,
            .seconds_allowed = start_.plan.minutes * 60,
            .seconds = before.seconds + added.seconds,
            .steps = before.steps + added.steps,
            .simulated_seconds = before.size().simulated_seconds + static_cast<double>(added.simulated_micros) / 1e6,
            .faults = before.faults + CountFaults(added.times)};
  }

  ShardResult ResultWith(const sim::CampaignResult& added) {
    pace_.Take(added.seconds, added.steps);
    Tally tally = CountsOf(added, start_.plan);
    tally.pace = pace_;
    for (const auto& [property, group] : added.failures) {
      tally.failures.push_back({group.count, group.seeds, Smallest(property, group.smallest)});
    }
    ShardResult result = start_;
    result.tally.Add(tally);
    return result;
  }

  // Returns the shard's violation of `property` that takes the fewest steps. It is either `candidate` or a failure
  // found before the shard was resumed. A trace file is written for `candidate` only if it takes fewer steps.
  const RecordedFailure& Smallest(const std::string& property, const sim::CampaignFailure& candidate) {
    const FailureGroup* const earlier = start_.tally.FailuresOf(property);
    if (earlier != nullptr && earlier->smallest.violation.step <= candidate.result.violation->step) {
      return earlier->smallest;
    }
    const auto [recorded, is_new] = recorded_.try_emplace(property);
    if (is_new || recorded->second.seed != candidate.seed || recorded->second.trace.empty()) {
      recorded->second = WithValidText(RecordTrace(candidate, options_.trace_directory, program_));
    }
    return recorded->second;
  }

  const Program& program_;
  const ShardResult& start_;
  const ShardOptions& options_;
  const SeedRange range_;
  sim::CampaignOptions campaign_;
  Pace pace_;
  std::map<std::string, RecordedFailure> recorded_;  // Maps each violated property to its recorded failure.
};

}  // namespace

absl::StatusOr<std::vector<sim::Fault>> ParseFaults(const std::string& text, sim::Stack stack) {
  if (text == "all") return sim::FaultsOf(stack);
  std::vector<sim::Fault> faults;
  if (text == "none") return faults;
  const std::vector<std::string> names = absl::StrSplit(text, ',');
  for (const std::string& name : names) {
    const std::optional<sim::Fault> fault = sim::FaultNamed(name);
    if (!fault || !sim::RowOf(*fault).known(stack)) {
      return absl::InvalidArgumentError(absl::StrCat("no fault '", name, "' with --stack=", ToString(stack),
                                                     "; valid faults: ", JoinFaults(sim::FaultsOf(stack), ", "),
                                                     "; and: all, none. --list-faults explains them"));
    }
    const auto place = std::ranges::lower_bound(faults, *fault);
    if (place == faults.end() || *place != *fault) faults.insert(place, *fault);
  }
  return faults;
}

std::string FaultsText(const std::vector<sim::Fault>& faults, sim::Stack stack) {
  if (faults.empty()) return "none";
  return faults.size() == sim::FaultsOf(stack).size() ? "all" : JoinFaults(faults, ",");
}

CampaignPlan PlanFor(const Program& program) {
  const traces::proto::Adapter adapter = program.recorder.adapter.value_or(traces::proto::Adapter());
  return {.build = BuildName(program.recorder.build, program.recorder.adapter.has_value()),
          .version = program.recorder.version,
          .command = program.command,
          .is_own = program.is_own,
          .adapter = {adapter.command(), adapter.greeting(), adapter.waived()},
          .situations = SituationsOf(program.recorder.run, program.stack),
          .is_scripted = DisablesRandomFaults(program.recorder.run, program.stack),
          .impossible_faults = ImpossibleFaultsOf(program.recorder.run, program.stack)};
}

absl::StatusOr<ShardResult> OpenShard(const CampaignPlan& plan, uint32_t index, bool keep_going,
                                      const std::string& path) {
  ShardResult result{plan, index, keep_going, CountsOf({}, plan)};
  if (path.empty()) return result;
  absl::StatusOr<ShardResult> saved = LoadResult(path);
  if (absl::IsNotFound(saved.status())) return result;
  std::string problem(saved.status().message());
  if (saved.ok()) {
    std::vector<std::string> differences = PlanDifferences(saved->plan, plan);
    if (differences.empty() && !saved->tally.HasRowsOf(result.tally)) differences.push_back("other coverage rows");
    if (saved->index != index) differences.push_back(absl::StrCat("shard ", saved->index, " instead of shard ", index));
    if (differences.empty()) {
      result.tally = std::move(saved->tally);
      return result;
    }
    problem = absl::StrCat("cannot resume from ", path, ": it has ", absl::StrJoin(differences, ", and "));
  }
  return absl::FailedPreconditionError(
      absl::StrCat(problem, ". To start over, remove that file, or choose another --output or --result"));
}

ShardResult RunShard(const Program& program, const ShardResult& start, const ShardOptions& options,
                     const std::atomic<bool>& stop) {
  return start.IsFinished() ? start : ShardRun(program, start, options).Run(stop);
}

}  // namespace lockstep::cli
