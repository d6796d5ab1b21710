#include "sim/shrink/draws.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <iterator>
#include <mutex>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "sim/choices.h"
#include "sim/shrink/events.h"
#include "sim/shrink/parallel.h"
#include "sim/swarm.h"
#include "spec/properties/registry.h"

namespace lockstep::sim {
namespace {

// What distinguishes whole nodes besides options.
bool IsOfHost(std::string_view name) {
  static constexpr std::string_view kNames[] = {
      "segment_bytes",  "payload_cache_bytes", "inputs_per_turn_max",    "apply_commands_max",   "requests_max",
      "data_bytes_min", "session_ttl_millis",  "watch_unsent_bytes_max", "watch_slice_bytes_max"};
  return std::find(std::begin(kNames), std::end(kNames), name) != std::end(kNames);
}

// What another scenario may lend: a single number of it, since those left out hang together.
bool StandsAlone(std::string_view name) {
  static constexpr std::string_view kBound[] = {"seed",
                                                "servers",
                                                "founders",
                                                "founding_learners",
                                                "options.lease_micros",
                                                "clock_drift_ppm_max",
                                                "clock_error_max_micros",
                                                "election_timeout_micros",
                                                "heartbeat_micros",
                                                "steps_max"};
  return std::find(std::begin(kBound), std::end(kBound), name) == std::end(kBound) && !name.starts_with("steady_");
}

// Other seeds that a smaller scenario is tried with.
constexpr uint64_t kSeedsToTry = 24;
constexpr uint64_t kFewSeeds = 4;     // Where many runs like it have been tried already.
constexpr uint64_t kManySeeds = 500;  // For what is worth it, where runs are short.
// Tries at a time, and how many in a row without success end a search.
constexpr size_t kTries = 64;
constexpr uint64_t kMissesMax = 6'000;
// Of another run: many short ones find more than few long ones.
constexpr uint64_t kStepsOfOther = 300;
constexpr uint64_t kStepsOfSmall = 200;
constexpr int64_t kTimeMax = 60'000'000;

std::vector<Fault> FaultsIn(const Scenario& scenario) {
  std::vector<Fault> faults;
  for (const FaultRow& row : FaultTable()) {
    if (scenario.fault_ppm[row.fault] != 0) faults.push_back(row.fault);
  }
  return faults;
}

// A calm run needs many steps to reach a fault, and varied settings would only make the result harder to read.
Scenario DrawOther(uint64_t seed, SwarmOptions swarm) {
  swarm.allows_calm = false;
  Scenario scenario = DrawScenario(seed, swarm);
  scenario.keeps_default_settings = true;
  return scenario;
}

// Answers as they were, and then others.
class Continued final : public Choices::Source {
 public:
  Continued(std::vector<uint64_t> kept, uint64_t seed) : kept_(std::move(kept)), rest_(Choices::Seeded(seed)) {}
  uint64_t Choose(uint64_t bound) override { return at_ < kept_.size() ? kept_[at_++] : rest_.Below(bound); }

 private:
  const std::vector<uint64_t> kept_;
  size_t at_ = 0;
  Choices rest_;
};

class DrawShrinker {
 public:
  DrawShrinker(const FailingRun& failing, const ShrinkOptions& options)
      : options_(options), violation_(failing.violation), faults_(FaultsIn(failing.scenario)), best_(failing) {}

  FailingRun Shrink() {
    Drop();
    before_ = best_.events;
    needs_calm_ = NeedsCalmWorld();
    // What fails before the healing needs none, and a try that does not fail is over sooner. Where this run fails only
    // after it, another one may fail before.
    checks_.heals = false;
    if (!needs_calm_ && violation_.property != spec::Name(spec::Property::kLiveness)) FindOther();
    if (!Try(best_.scenario, Choices::Replay(best_.draws)).has_value()) checks_.heals = true;
    ShrinkAllParts();
    for (uint64_t before = UINT64_MAX; !needs_calm_ && !checks_.heals && best_.events < before && !Over();) {
      before = best_.events;
      Vary();
      ShrinkAllParts();
    }
    Quieten();
    best_.runs = runs_;
    return best_;
  }

 private:
  bool Over() const { return options_.Over() || runs_ >= options_.runs_max; }
  void Tell(const char* what) {
    if (options_.progress) options_.progress({what, best_.events, before_, runs_});
  }

  std::optional<FailingRun> Try(const Scenario& scenario, Choices choices) {
    ++runs_;
    choices.Record();
    RunResult result = options_.run(scenario, choices, nullptr, checks_);
    if (!result.violation.has_value() || !IsSameFailure(*result.violation, violation_)) return std::nullopt;
    const uint64_t events = EventsOf(result);
    return FailingRun{scenario, choices.recorded(), *std::move(result.violation), result.steps, events, 0};
  }

  // Takes the first of `count` runs that is smaller than the best; where `equal`, also one that is as long.
  bool Adopt(size_t count, bool equal, const std::function<std::optional<FailingRun>(size_t)>& run) {
    std::optional<FailingRun> found;
    std::mutex mutex;
    const auto size = [](const FailingRun& one) { return std::pair(one.events, one.steps); };
    FirstThat(count, options_.jobs, [&](size_t i) {
      if (Over()) return false;
      std::optional<FailingRun> one = run(i);
      if (!one.has_value() || size(*one) > size(best_) || (!equal && size(*one) == size(best_))) return false;
      const std::lock_guard<std::mutex> lock(mutex);
      if (!found.has_value() || size(*one) < size(*found)) found = std::move(one);
      return true;
    });
    if (!found.has_value()) return false;
    best_ = *std::move(found);
    return true;
  }

  // Returns true if the run breaks a promise of time or progress that holds only in its calm world (disturbances.h).
  // With other timeouts or limits, correct code would break that promise too.
  bool NeedsCalmWorld() {
    if (!best_.scenario.has_disturbances()) return false;
    checks_.liveness = false;
    const bool still_fails = Try(best_.scenario, Choices::Replay(best_.draws)).has_value();
    checks_.liveness = true;
    return !still_fails;
  }

  // What the run drew is all that it needs.
  void Drop() {
    if (auto shorter = Try(best_.scenario, Choices::Replay(best_.draws))) best_ = *std::move(shorter);
  }

  // ---- Other runs ----
  // Tries some runs at a time until none has been smaller for long, or a third of what is left of time or runs is used.
  void Search(const char* what, const std::function<std::optional<FailingRun>(uint64_t seed)>& run) {
    using Clock = std::chrono::steady_clock;
    const Clock::time_point now = Clock::now(), end = options_.deadline;
    const Clock::time_point until = end == Clock::time_point::max() ? end : now + (end - now) / 3;
    const uint64_t runs_until = runs_ + (options_.runs_max - std::min<uint64_t>(options_.runs_max, runs_)) / 3;
    for (uint64_t misses = 0; misses < kMissesMax && !Over(); misses += kTries) {
      if (Clock::now() >= until || runs_ >= runs_until) return;
      const uint64_t first = next_seed_;
      next_seed_ += kTries;
      if (!Adopt(kTries, /*equal=*/false, [&](size_t i) { return run(first + i); })) continue;
      misses = 0;
      Tell(what);
    }
  }

  // Any run that breaks the property sooner: most failures need far less than the run in which they were found. Most
  // are small ones, some of any kind.
  void FindOther() {
    Search("other runs", [this](uint64_t seed) {
      if (seed % 4 != 3) return Try(SmallScenario(seed), Choices::Seeded(seed));
      SwarmOptions swarm{.stack = best_.scenario.stack};
      if (seed % 16 != 3) swarm.servers = static_cast<uint32_t>(seed / 4 % 4);
      Scenario scenario = DrawOther(seed, swarm);
      scenario.steps_max = std::max<uint64_t>(1, std::min(best_.steps, kStepsOfOther) >> (seed / 16 % 3));
      return Try(scenario, Choices::Seeded(seed));
    });
  }

  // A scenario in which much happens in few steps: few servers and clients, a log that is compacted at once, and one or
  // two of the faults of the failing run, as often as they can be.
  Scenario SmallScenario(uint64_t seed) const {
    Choices choices = Choices::Seeded(~seed);
    const auto servers = static_cast<uint32_t>(choices.Between(1, 3));
    std::vector<Fault> faults;
    if (!faults_.empty()) faults = {faults_[choices.Below(faults_.size())], faults_[choices.Below(faults_.size())]};
    Scenario scenario = DrawOther(seed, {.stack = best_.scenario.stack, .servers = servers, .faults = faults});
    for (const Fault fault : faults) scenario.fault_ppm[fault] = RowOf(fault).rate_max;
    // Learners do not vote: fewer servers have to agree, and one that lags holds up nobody.
    if (choices.Below(3) == 0) scenario.founding_learners = static_cast<uint32_t>(choices.Below(servers));
    scenario.clients = static_cast<uint32_t>(choices.Between(1, 2));
    scenario.options.snapshot_interval_entries = static_cast<uint64_t>(choices.Between(1, 4));
    scenario.options.snapshot_trailing_entries = 0;
    scenario.options.snapshot_trailing_bytes = 0;
    // Clients ask little before there is a leader, and faults come soon after.
    const int64_t election = scenario.election_timeout_micros;
    scenario.heartbeat_micros = election / 3;
    scenario.think_time_max_micros = election * choices.Between(1, 4) / 2;
    scenario.request_timeout_micros = election;
    scenario.fault_interval_micros = 2 * election;
    scenario.fault_duration_max_micros = 2 * election;
    scenario.steps_max = std::min(best_.steps, kStepsOfSmall);
    return scenario;
  }

  // Runs that are like the best one: with some other numbers, and with other draws, from the beginning or from
  // somewhere on, or without some.
  void Vary() {
    Search("like runs", [this](uint64_t seed) {
      Choices choices = Choices::Seeded(~seed);
      Scenario scenario = best_.scenario;
      scenario.steps_max = std::min(scenario.steps_max, best_.steps + 1);
      for (uint64_t changes = choices.Below(4); changes > 0; --changes) {
        choices.Below(2) == 0 ? Lend(choices, scenario) : Scale(choices, scenario);
      }
      if (scenario.servers > 1 && choices.Below(8) == 0) SetServers(scenario, scenario.servers - 1);
      std::vector<uint64_t> draws = best_.draws;
      const auto from = draws.begin() + static_cast<ptrdiff_t>(choices.Below(draws.size() + 1));
      const auto count = static_cast<ptrdiff_t>(choices.Below(std::min<uint64_t>(32, draws.end() - from) + 1));
      switch (choices.Below(4)) {
        case 0:
          draws.clear();
          break;
        case 1:
          draws.erase(from, draws.end());
          break;
        case 2:
          draws.erase(from, from + count);
          break;
        default:
          std::fill(from, from + count, 0);
          break;
      }
      Continued continued(std::move(draws), seed);
      return Try(scenario, Choices::FromSource(continued));
    });
  }

  // Clients or faults take half or twice as long: less may happen until it fails.
  static void Scale(Choices& choices, Scenario& scenario) {
    int64_t* const times[] = {&scenario.think_time_max_micros, &scenario.request_timeout_micros,
                              &scenario.fault_interval_micros, &scenario.fault_duration_max_micros};
    int64_t& time = *times[choices.Below(std::size(times))];
    time = choices.Below(2) == 0 ? std::max<int64_t>(1, time / 2) : std::min(time * 2, kTimeMax);
  }

  static void Lend(Choices& choices, Scenario& scenario) {
    std::vector<int64_t> numbers;
    const Scenario other = DrawOther(choices.Bits(), {.stack = scenario.stack});
    VisitFields(other, [&](const char*, const auto& field) { numbers.push_back(static_cast<int64_t>(field)); });
    const uint64_t wanted = choices.Below(numbers.size());
    size_t at = 0;
    VisitFields(scenario, [&](const char* name, auto& field) {
      if (at++ == wanted && StandsAlone(name)) field = static_cast<std::decay_t<decltype(field)>>(numbers[wanted]);
    });
  }

  // ---- Parts ----
  void ShrinkAllParts() {
    for (uint64_t before = UINT64_MAX; best_.steps < before && !Over();) {
      before = best_.steps;
      ShrinkParts();
    }
  }

  // Takes a run of `scenario` that fails and is not longer than now.
  bool TryScenario(Scenario scenario) { return TryScenario(scenario, checks_.heals ? kSeedsToTry : kFewSeeds); }
  bool TryScenario(Scenario scenario, uint64_t seeds) {
    if (Over()) return false;
    scenario.steps_max = std::min(scenario.steps_max, best_.steps + 1);
    const bool found = Adopt(seeds, /*equal=*/true, [&](size_t i) {
      return Try(scenario, i == 0 ? Choices::Replay(best_.draws) : Choices::Seeded(scenario.seed * seeds + i));
    });
    if (found) Tell("parts");
    return found;
  }

  template <typename T>
  void Lower(T Scenario::*field, T low) {
    for (T value = best_.scenario.*field; value > low;) {
      Scenario scenario = best_.scenario;
      // Half of the way down, and by one where that does not do.
      scenario.*field = static_cast<T>(low + (value - low) / 2);
      if (TryScenario(scenario)) {
        value = best_.scenario.*field;
        continue;
      }
      scenario = best_.scenario;
      scenario.*field = static_cast<T>(value - 1);
      if (value - 1 == low + (value - low) / 2 || !TryScenario(scenario)) return;
      value = best_.scenario.*field;
    }
  }

  void ShrinkParts() {
    for (const FaultRow& row : FaultTable()) {
      if (best_.scenario.fault_ppm[row.fault] == 0) continue;
      Scenario scenario = best_.scenario;
      scenario.fault_ppm[row.fault] = 0;
      TryScenario(scenario);
    }
    ShrinkServers();
    Lower<uint32_t>(&Scenario::clients, 1);
    Lower<uint32_t>(&Scenario::keys, 1);
    if (needs_calm_) return;
    Lower<uint32_t>(&Scenario::attempts_max, 1);
    Scenario scenario = best_.scenario;
    scenario.safety_micros = std::min(scenario.safety_micros, best_.violation.time_micros + 1);
    if (scenario != best_.scenario) TryScenario(scenario);
    TryUsualOptions();
  }

  // One is the simplest, and often easier than two. It is another run altogether: worth many tries where they are
  // short.
  void ShrinkServers() {
    const uint64_t seeds = checks_.heals ? kSeedsToTry : best_.steps < kStepsOfSmall ? kManySeeds : kFewSeeds;
    for (uint32_t servers = 1; servers < best_.scenario.servers; ++servers) {
      Scenario scenario = best_.scenario;
      SetServers(scenario, servers);
      if (TryScenario(scenario, seeds)) return;
    }
  }

  // Options one by one as they usually are.
  void TryUsualOptions() {
    const Scenario plain;
    std::vector<int64_t> usual;
    VisitFields(plain, [&](const char*, const auto& field) { usual.push_back(static_cast<int64_t>(field)); });
    size_t count = 0;
    VisitFields(plain, [&](const char*, const auto&) { ++count; });
    for (size_t wanted = 0; wanted < count; ++wanted) {
      Scenario scenario = best_.scenario;
      size_t at = 0;
      VisitFields(scenario, [&](const char* name, auto& field) {
        const bool is_option = std::string_view(name).starts_with("options.") || IsOfHost(name);
        if (at++ == wanted && is_option) field = static_cast<std::decay_t<decltype(field)>>(usual[wanted]);
      });
      if (scenario != best_.scenario) TryScenario(scenario);
    }
  }

  // ---- Draws ----
  void Quieten() {
    for (size_t piece = std::max<size_t>(1, best_.draws.size() / 4); piece >= 1 && !Over(); piece /= 2) {
      size_t end = best_.draws.size();
      while (end > 0 && !Over()) end = QuietenBefore(end, piece);
      Tell("draws");
      if (piece == 1) return;
    }
  }

  // Tries some pieces before `end`. Returns where to go on.
  size_t QuietenBefore(size_t end, size_t piece) {
    std::vector<std::vector<uint64_t>> lists;
    std::vector<size_t> begins;
    size_t at = end;
    while (lists.size() < options_.jobs && at > 0) {
      const size_t begin = at > piece ? at - piece : 0;
      const auto from = best_.draws.begin() + static_cast<ptrdiff_t>(begin);
      const auto to = best_.draws.begin() + static_cast<ptrdiff_t>(at);
      if (std::any_of(from, to, [](uint64_t draw) { return draw != 0; })) {
        lists.push_back(best_.draws);
        std::fill(lists.back().begin() + static_cast<ptrdiff_t>(begin),
                  lists.back().begin() + static_cast<ptrdiff_t>(at), 0);
        begins.push_back(begin);
      }
      at = begin;
    }
    std::optional<FailingRun> found;
    size_t found_at = 0;
    std::mutex mutex;
    FirstThat(lists.size(), options_.jobs, [&](size_t i) {
      std::optional<FailingRun> run = Try(best_.scenario, Choices::Replay(lists[i]));
      if (!run.has_value() || run->events > best_.events || run->steps > best_.steps) return false;
      const std::lock_guard<std::mutex> lock(mutex);
      if (!found.has_value() || i < found_at) {
        found = std::move(run);
        found_at = i;
      }
      return true;
    });
    if (!found.has_value()) return at;
    best_ = *std::move(found);
    return std::min(begins[found_at], best_.draws.size());
  }

  const ShrinkOptions& options_;
  const Violation violation_;
  Checks checks_;
  bool needs_calm_ = false;
  const std::vector<Fault> faults_;  // Of the run to shrink.
  FailingRun best_;
  uint64_t before_ = 0;  // Its events at first.
  uint64_t next_seed_ = 1;
  std::atomic<uint64_t> runs_{0};
};

}  // namespace

void SetServers(Scenario& scenario, uint32_t servers) {
  scenario.servers = servers;
  scenario.founders = std::min(scenario.founders, servers);
  scenario.founding_learners = std::min(scenario.founding_learners, scenario.founders - 1);
}

uint64_t FailingRun::loud_draws() const {
  return static_cast<uint64_t>(std::count_if(draws.begin(), draws.end(), [](uint64_t draw) { return draw != 0; }));
}

FailingRun ShrinkDraws(const FailingRun& failing, const ShrinkOptions& options) {
  return DrawShrinker(failing, options).Shrink();
}

}  // namespace lockstep::sim
