#include "cli/campaign/situations.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/stacks/stacks.h"
#include "sim/application_run.h"
#include "sim/observer.h"
#include "sim/swarm.h"

namespace lockstep::cli {
namespace {

constexpr const char* kSituationsTitle = "situations";

// Returns what the declaration of an application logs in `lane`.
std::vector<std::string> DeclaredIn(std::string_view lane, const sim::Runner& run, sim::Stack stack) {
  struct Collector final : sim::Observer {
    void OnActivity(const sim::ActivityEvent& event) override {
      if (event.lane == lane) names.emplace_back(event.text);
    }
    std::string_view lane;
    std::vector<std::string> names;
  };
  if (!sim::InfoOf(stack).runs_users_program) return {};
  sim::Scenario scenario = sim::DrawScenario(1, {.stack = stack});
  scenario.steps_max = 0;
  sim::Choices choices = sim::Choices::Seeded(1);
  Collector collector;
  collector.lane = lane;
  run(scenario, choices, &collector, {});
  return collector.names;
}

}  // namespace

std::vector<std::string> SituationsOf(const sim::Runner& run, sim::Stack stack) {
  return DeclaredIn(sim::kSometimesLane, run, stack);
}

bool DisablesRandomFaults(const sim::Runner& run, sim::Stack stack) {
  return !DeclaredIn(sim::kScriptLane, run, stack).empty();
}

std::vector<std::string> ImpossibleFaultsOf(const sim::Runner& run, sim::Stack stack) {
  return DeclaredIn(sim::kImpossibleFaultsLane, run, stack);
}

bool HasOwnServers(const sim::Runner& run, sim::Stack stack) {
  return !DeclaredIn(sim::kOwnServersLane, run, stack).empty();
}

void ExpectOnlySituations(std::vector<CoverageSection>& coverage) {
  std::erase_if(coverage, [](const CoverageSection& section) { return section.title == "promises"; });
  for (CoverageSection& section : coverage) {
    // A script need not make any call. WhyVacuous objects if it makes some, and none succeeds.
    for (CoverageRow& row : section.rows) row.hoped_never = section.title != kSituationsTitle;
  }
}

void AddSituations(const std::vector<std::string>& situations, const sim::Counters& times, const sim::Counters& seeds,
                   std::vector<CoverageSection>& coverage) {
  if (!situations.empty()) coverage.push_back({kSituationsTitle, {}});
  for (size_t i = 0; i < situations.size(); ++i) {
    const auto count = [i](const sim::Counters& counters) {
      return i + 1 < counters.service.size() ? counters.service[i + 1] : 0;
    };
    coverage.back().rows.push_back({situations[i], count(times), count(seeds)});
  }
}

std::string WhyVacuous(const std::vector<CoverageSection>& coverage, uint64_t calls) {
  std::vector<std::string> unreached;
  for (const CoverageSection& section : coverage) {
    for (const CoverageRow& row : section.rows) {
      if (row.times != 0) continue;
      if (section.title == kSituationsTitle) {
        unreached.push_back("Sometimes(" + row.name + ")");
      } else if (row.name == "CallSucceeded" && calls != 0) {
        return "no call of the program to the store has succeeded, or its nodes have not worked, or none of its "
               "messages has arrived, so the checks prove nothing. Use the options that main receives, and addresses "
               "at which a process listens. `coverage` lists the calls' results";
      }
    }
  }
  return unreached.empty() ? ""
                           : absl::StrCat("no run has reached ", absl::StrJoin(unreached, ", "),
                                          ". Run more seeds, or make that likelier");
}

}  // namespace lockstep::cli
