#include "sim/shrink/streams.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "sim/shrink/events.h"
#include "sim/shrink/parallel.h"
#include "sim/stream_replay.h"

namespace lockstep::sim {
namespace {

// The search ends after this many attempts in a row that find nothing simpler.
constexpr uint64_t kFruitlessAttemptsMax = 2'000;

struct Candidate {
  FailingRun run;
  std::vector<LabelledDraw> draws;
};

// A cluster does more work with fewer faults, so the events alone would keep faults that do not matter.
uint64_t CostOf(const FailingRun& run) {
  const auto is_on = [&run](const FaultRow& row) { return run.scenario.fault_ppm[row.fault] != 0; };
  return (run.events + 1) * (2 + std::ranges::count_if(FaultTable(), is_on));
}

void RemoveFaults(Choices& random, Candidate& candidate) {
  const uint64_t odds = 2 << random.Below(3);
  for (const FaultRow& row : FaultTable()) {
    if (random.Below(odds) == 0) candidate.run.scenario.fault_ppm[row.fault] = 0;
  }
}

void RemoveServers(Choices& random, Candidate& candidate) {
  Scenario& scenario = candidate.run.scenario;
  if (scenario.servers > 1) SetServers(scenario, 1 + random.Below(scenario.servers - 1));
}

void RemoveClients(Choices& random, Candidate& candidate) {
  Scenario& scenario = candidate.run.scenario;
  scenario.clients = 1 + random.Below(scenario.clients);
  if (random.Below(2) == 0) scenario.think_time_max_micros = scenario.election_timeout_micros;
}

// The run's own draws choose its features and its kinds of clients.
void RemoveFeatures(Choices& random, Candidate& candidate) {
  for (LabelledDraw& draw : candidate.draws) {
    if (draw.label.stream.kind == StreamKind::kRun && random.Below(8) == 0) draw.value = 0;
  }
}

// Removes whole intervals of the nemesis, so that its later draws still match their times.
void RemovePeriod(Choices& random, Candidate& candidate) {
  Scenario& scenario = candidate.run.scenario;
  const int64_t end = std::min(scenario.safety_micros, candidate.run.violation.time_micros);
  const int64_t length = random.Between(0, end / scenario.fault_interval_micros) * scenario.fault_interval_micros;
  const int64_t begin = random.Between(0, end - length);
  scenario.safety_micros -= length;
  std::erase_if(candidate.draws, [=](const LabelledDraw& draw) {
    return draw.label.time_micros > begin && draw.label.time_micros <= begin + length;
  });
  for (LabelledDraw& draw : candidate.draws) {
    if (draw.label.time_micros > begin) draw.label.time_micros -= length;
  }
}

void RemoveStrikes(Choices& random, Candidate& candidate) {
  const int64_t begin = random.Between(0, candidate.run.violation.time_micros);
  const int64_t end = random.Between(begin, candidate.run.violation.time_micros);
  for (LabelledDraw& draw : candidate.draws) {
    if (draw.label.stream.fault != 0 && draw.label.time_micros >= begin && draw.label.time_micros <= end)
      draw.value = 0;
  }
}

constexpr std::array kRemovals = {RemoveFaults,   RemoveFaults, RemoveServers, RemoveClients,
                                  RemoveFeatures, RemovePeriod, RemovePeriod,  RemoveStrikes};

std::optional<Candidate> RunCandidate(const FailingRun& like, Choices choices, const Checks& checks,
                                      const Runner& run) {
  choices.Record();
  RunResult result = run(like.scenario, choices, nullptr, checks);
  if (!result.violation.has_value() || !IsSameFailure(*result.violation, like.violation)) return std::nullopt;
  const uint64_t events = EventsOf(result);
  return Candidate{{like.scenario, choices.recorded(), *std::move(result.violation), result.steps, events},
                   choices.labelled()};
}

std::optional<Candidate> TryRemoval(Candidate candidate, uint64_t attempt, const StackInfo& stack, const Checks& checks,
                                    const Runner& run) {
  Choices random = Choices::Seeded(attempt);
  kRemovals[attempt % kRemovals.size()](random, candidate);
  candidate.run.scenario.steps_max = candidate.run.steps * 3 / 2 + 1;
  // An application's mistake is often easy to hit again, and sooner, under the faults that are left.
  if (stack.runs_users_program && random.Below(3) == 0) {
    return RunCandidate(candidate.run, Choices::Seeded(random.Bits()), checks, run);
  }
  StreamReplay source(candidate.draws, random.Below(2) == 0 ? 0 : random.Below(StreamReplay::kAlignments));
  return RunCandidate(candidate.run, Choices::FromSource(source), checks, run);
}

}  // namespace

FailingRun ShrinkStreams(const FailingRun& failing, const StackInfo& stack, const ShrinkOptions& options) {
  Checks checks{.heals = false};
  std::optional<Candidate> current = RunCandidate(failing, Choices::Replay(failing.draws), checks, options.run);
  checks.heals = !current.has_value();
  if (checks.heals) current = RunCandidate(failing, Choices::Replay(failing.draws), checks, options.run);
  if (!current.has_value()) return failing;

  FailingRun best = failing;
  uint64_t runs = 0;
  for (uint64_t last_success = 0;
       !options.Over() && runs < std::min(options.runs_max, last_success + kFruitlessAttemptsMax);) {
    std::vector<std::optional<Candidate>> results(options.jobs);
    FirstThat(results.size(), options.jobs, [&](size_t i) {
      results[i] = TryRemoval(*current, runs + i, stack, checks, options.run);
      return false;
    });
    runs += results.size();
    for (std::optional<Candidate>& result : results) {
      if (!result.has_value() || CostOf(result->run) >= CostOf(current->run)) continue;
      current = std::move(result);
      last_success = runs;
      if (current->run.events <= failing.events) best = current->run;
    }
    if (options.progress) options.progress({"events", best.events, failing.events, runs});
  }
  best.runs = runs;
  return best;
}

}  // namespace lockstep::sim
