// These tests inject one long fault into simulated nodes, and compare it with what their recordings alone reveal.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "sim/full/application.h"
#include "sim/full/stack_cluster.h"
#include "sim/incident/story.h"
#include "sim/simulation.h"
#include "tests/recording/recorded_run.h"

namespace lockstep::sim {
namespace {

constexpr int64_t kTimeout = 1'000'000;

struct LongFault {
  std::optional<TroubleKind> kind;
  uint32_t server = 0;
  ServerSet peers = 0;  // A lost link leads to these servers.
  int64_t from = 0;
  int64_t until = 0;
};

class ClusterWithFault final : public Cluster {
 public:
  ClusterWithFault(World& world, const LongFault& fault)
      : world_(world),
        fault_(fault),
        real_(MakeStackCluster(world, MakeMapApplication(world.commands, world.scenario.session_ttl_millis))) {}

  Servers& servers() override { return real_->servers(); }
  Wires& wires() override { return real_->wires(); }
  Workload* workload() override { return real_->workload(); }
  void EndFaults() override { real_->EndFaults(); }
  void Handle(const QueuedEvent& event) override { real_->Handle(event); }

  void MoreFaults() override {
    const bool is_on = world_.now >= fault_.from && world_.now < fault_.until;
    if (std::exchange(is_on_, is_on) == is_on) return;
    Server& server = servers()[fault_.server - 1];
    if (fault_.kind == TroubleKind::kDown) is_on ? server.Crash() : server.Start();
    if (fault_.kind == TroubleKind::kPaused) is_on ? server.Pause() : server.Resume();
    if (fault_.kind == TroubleKind::kLostLink)
      wires().Cut(is_on ? LinkSet::Both(Only(fault_.server), fault_.peers) : LinkSet(), 0, 0);
    if (fault_.kind == TroubleKind::kStalledDisk && is_on) server.StallDisk(fault_.until);
    if (fault_.kind == TroubleKind::kSlowDisk && is_on) server.SlowDisk(fault_.until);
    if (fault_.kind == TroubleKind::kDiskError && is_on) server.FillDisk(fault_.until);
  }

 private:
  World& world_;
  const LongFault fault_;
  const std::unique_ptr<Cluster> real_;
  bool is_on_ = false;
};

Scenario QuietScenario(uint64_t seed) {
  Scenario scenario;
  scenario.seed = seed;
  scenario.full_stack = true;
  scenario.servers = scenario.founders = seed % 5 == 0 ? 5 : 3;
  scenario.options.check_quorum = true;
  scenario.election_timeout_micros = kTimeout;
  scenario.heartbeat_micros = kTimeout / 5;
  scenario.request_timeout_micros = 3 * kTimeout;
  scenario.disk_delay_min_micros = 2'000;
  scenario.disk_delay_max_micros = 10'000;
  scenario.safety_micros = 42 * kTimeout;
  scenario.fault_interval_micros = kTimeout / 10;
  scenario.think_time_max_micros = kTimeout / 2;
  return scenario;
}

std::vector<Trouble> Diagnose(const Scenario& scenario, const LongFault& fault) {
  Choices choices = Choices::Seeded(scenario.seed);
  RecordedRun recording(256 << 20, kTimeout);
  {
    World world(scenario, choices, &recording, {.refinement = false, .history = false, .heals = false});
    ClusterWithFault cluster(world, fault);
    const RunResult result = Simulation(world, cluster).Run();
    EXPECT_EQ(result.violation.value_or(Violation()).evidence, "") << scenario.seed;
  }
  Story story([](const StoryLine&) {});
  Incident::Open(recording.Save(testing::TempDir() + "/diagnosis")).value().Run(story);
  return story.diagnosis().causes();
}

std::string Listed(const std::vector<Trouble>& causes) {
  std::string text;
  for (const Trouble& cause : causes)
    absl::StrAppend(&text, " [", cause.period.from_micros, ": ", TroubleText(cause), "]");
  return text;
}

// A diagnosis is right if it names nothing else, and each end of its period is within four election timeouts.
TEST(DiagnosisTest, NamesTheKindTheMemberAndThePeriodOfOneLongFault) {
  constexpr std::array kKinds = {TroubleKind::kDown,        TroubleKind::kPaused,   TroubleKind::kLostLink,
                                 TroubleKind::kStalledDisk, TroubleKind::kSlowDisk, TroubleKind::kDiskError};
  constexpr int kSeeds = 500;
  int right = 0;
  std::string wrong;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    Scenario scenario = QuietScenario(seed);
    Choices draws = Choices::Seeded(~seed);
    LongFault fault{kKinds[seed % kKinds.size()], 1 + static_cast<uint32_t>(draws.Below(scenario.servers))};
    // A full disk has no effect until the log has used up the space that it has reserved.
    if (fault.kind == TroubleKind::kDiskError) scenario.command_bytes_max = 16 << 10;
    fault.peers = ~Only(fault.server);
    fault.from = draws.Between(6 * kTimeout, 10 * kTimeout);
    fault.until = fault.from + draws.Between(15 * kTimeout, 25 * kTimeout);
    const std::vector<Trouble> causes = Diagnose(scenario, fault);
    if (causes.size() == 1 && causes[0].kind == fault.kind && causes[0].member.number == fault.server &&
        std::abs(causes[0].period.from_micros - fault.from) <= 4 * kTimeout &&
        std::abs(causes[0].period.until_micros - fault.until) <= 4 * kTimeout) {
      ++right;
    } else {
      absl::StrAppend(&wrong, "seed ", seed, ": ", ToString(*fault.kind), " at ", fault.server, " from ", fault.from,
                      " for ", DurationText(fault.until - fault.from), ":", Listed(causes), "\n");
    }
  }
  RecordProperty("right", right);
  RecordProperty("wrong", wrong);
  EXPECT_GE(right, kSeeds * 95 / 100) << wrong;
}

TEST(DiagnosisTest, BlamesNothingWithoutAFaultEvenOnSlowerHardware) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    Scenario scenario = QuietScenario(seed);
    scenario.steady_slow_disks = scenario.steady_far_servers = UINT32_MAX;
    scenario.steady_sync_micros = seed % 2 == 0 ? kTimeout / 20 : 0;
    scenario.steady_link_micros = seed % 3 == 0 ? kTimeout / 10 : 0;
    EXPECT_EQ(Listed(Diagnose(scenario, {})), "") << seed;
  }
}

}  // namespace
}  // namespace lockstep::sim
