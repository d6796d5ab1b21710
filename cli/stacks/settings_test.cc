// A setting binds in a run if that run goes differently once the setting is put back to its default.
#include "sim/settings.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <iostream>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "cli/stacks/any_stack.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

using Names = std::set<std::string, std::less<>>;
using RunOfSeed = std::function<RunResult(uint64_t seed, Observer& observer, bool only_starts)>;

class SettingsObserver final : public Observer {
 public:
  explicit SettingsObserver(std::span<const std::string> undone) : undone_(undone.begin(), undone.end()) {}

  bool KeepsDefault(std::string_view setting, bool is_drawn) override {
    seen.emplace(setting);
    if (is_drawn) drawn.emplace(setting);
    return undone_.contains(setting);
  }

  Names seen;
  Names drawn;

 private:
  const Names undone_;
};

// The digest is left out, because it includes the options themselves.
auto CourseOf(const RunResult& result) {
  return std::tuple(result.events, result.steps, result.simulated_micros, result.draws);
}

// Returns the settings that bind in none of the runs. A run is repeated with all of the remaining settings undone, and
// only if it then differs are they bisected.
Names FindIdleSettings(const RunOfSeed& run, const std::vector<uint64_t>& seeds) {
  // A few seeds may not pass through every structure of options.
  constexpr size_t kSeedsMin = 20;
  Names idle;
  Names bound;
  const auto is_bound = [&bound](const std::string& name) { return bound.contains(name); };
  for (size_t i = 0; i < seeds.size() && (i < kSeedsMin || !idle.empty()); ++i) {
    SettingsObserver start({});
    run(seeds[i], start, /*only_starts=*/true);
    idle.merge(start.seen);
    std::vector<std::string> drawn(start.drawn.begin(), start.drawn.end());
    std::erase_if(drawn, is_bound);
    const auto course_without = [&](std::span<const std::string> undone) {
      SettingsObserver observer(undone);
      return CourseOf(run(seeds[i], observer, /*only_starts=*/false));
    };
    const auto course = drawn.empty() ? CourseOf({}) : course_without({});
    const std::function<void(std::span<const std::string>)> search = [&](std::span<const std::string> suspects) {
      if (suspects.empty() || course_without(suspects) == course) return;
      if (suspects.size() == 1) {
        std::cout << suspects.front() << " binds in seed " << seeds[i] << std::endl;
        bound.insert(suspects.front());
        return;
      }
      search(suspects.first(suspects.size() / 2));
      search(suspects.subspan(suspects.size() / 2));
    };
    search(drawn);
    std::erase_if(idle, is_bound);
  }
  EXPECT_FALSE(bound.empty());
  return idle;
}

// Returns the seeds of a default campaign, after `hints`.
std::vector<uint64_t> SeedsAfter(std::vector<uint64_t> hints) {
  for (uint64_t seed = 1; seed <= 1000; ++seed) hints.push_back(seed);
  return hints;
}

// `hints` only shorten the search. They are the seeds in which this test has found settings to bind.
void ExpectThatEachBinds(const std::function<Stack(uint64_t seed)>& stack_of, std::vector<uint64_t> hints) {
  const auto run = [&stack_of](uint64_t seed, Observer& observer, bool only_starts) {
    Scenario scenario = DrawScenario(seed, {.stack = stack_of(seed)});
    if (only_starts) scenario.steps_max = 10;
    Choices choices = Choices::Seeded(seed);
    return RunAnyStack(scenario, choices, &observer, {.heals = !only_starts});
  };
  EXPECT_EQ(FindIdleSettings(run, SeedsAfter(std::move(hints))), Names())
      << "Draw smaller values, or give the clients a load that meets them.";
}

// The stacks `full` and `service` draw the same structures.
TEST(SettingsTest, EachOfANodeBindsInSomeRun) {
  ExpectThatEachBinds([](uint64_t seed) { return seed % 7 < 3 ? Stack::kService : Stack::kFull; },
                      {1, 2, 3, 4, 5, 519, 943, 90, 47, 35, 10, 13, 32, 325});
}

TEST(SettingsTest, EachOfAServerBindsInSomeRun) {
  ExpectThatEachBinds([](uint64_t) { return Stack::kMember; }, {86, 57, 39, 32, 168, 23, 14, 5, 6, 1, 43, 75, 221});
}

TEST(SettingsTest, EachOfAProcessWithManyGroupsBindsInSomeRun) {
  ExpectThatEachBinds([](uint64_t) { return Stack::kMulti; }, {1, 3, 4, 5, 101, 111, 78, 46, 7, 11, 75, 24, 39});
}

TEST(SettingsTest, FindsALimitThatIsNeverMetAndOneThatIsNeverDrawn) {
  struct Limits {
    uint64_t met = 100;
    uint64_t never_met = 100;
    uint64_t never_drawn = 100;
  };
  const auto run = [](uint64_t seed, Observer& observer, bool /*only_starts*/) {
    Scenario scenario;
    scenario.seed = seed;
    scenario.keeps_default_settings = false;
    Choices choices = Choices::Seeded(seed);
    const World world(scenario, choices, &observer, {});
    Limits limits;
    Settings<Limits> draws(world, "Limits", limits);
    draws.Draw("met", &Limits::met, {5});
    draws.Draw("never_met", &Limits::never_met, {50});
    draws.Declare("never_drawn", &Limits::never_drawn);
    RunResult result;
    while (result.events < 10 && result.events < limits.met && result.events < limits.never_met) ++result.events;
    return result;
  };
  EXPECT_EQ(FindIdleSettings(run, SeedsAfter({})), (Names{"Limits::never_drawn", "Limits::never_met"}));
}

}  // namespace
}  // namespace lockstep::sim
