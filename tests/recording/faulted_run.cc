#include "tests/recording/faulted_run.h"

#include <memory>
#include <utility>

#include "sim/full/application.h"
#include "sim/full/stack_cluster.h"
#include "sim/simulation.h"

namespace lockstep::sim {
namespace {

class ClusterWithFault final : public Cluster {
 public:
  ClusterWithFault(World& world, const LongFault& fault)
      : world_(world),
        fault_(fault),
        real_(MakeStackCluster(world, MakeMapApplication(world.commands, world.scenario.session_ttl_millis))) {}

  Servers& servers() override { return real_->servers(); }
  Wires& wires() override { return real_->wires(); }
  Workload* workload() override { return real_->workload(); }
  // This ends the run without evidence. Checks::heals would also end it when a slow bootstrap takes no step.
  void EndFaults() override { world_.Fail("Ended", kNoNode, ""); }
  void Handle(const QueuedEvent& event) override { real_->Handle(event); }

  void MoreFaults() override {
    const bool is_on = world_.now >= fault_.from && world_.now < fault_.until;
    if (fault_.kind == TroubleKind::kThrottled) return Throttle(is_on);
    if (std::exchange(is_on_, is_on) == is_on) return;
    Server& server = servers()[fault_.server - 1];
    for (uint32_t number = 1; number <= world_.scenario.servers; ++number) {
      if (fault_.kind == TroubleKind::kDown && (fault_.is_blackout || number == fault_.server))
        is_on ? servers()[number - 1].Crash() : servers()[number - 1].Start();
    }
    if (fault_.kind == TroubleKind::kPaused) is_on ? server.Pause() : server.Resume();
    if (fault_.kind == TroubleKind::kLostLink)
      wires().Cut(is_on ? LinkSet::Both(Only(fault_.server), fault_.peers) : LinkSet(), 0, 0);
    if (fault_.kind == TroubleKind::kStalledDisk && is_on) server.StallDisk(fault_.until);
    if (fault_.kind == TroubleKind::kSlowDisk && is_on) server.SlowDisk(fault_.until);
    if (fault_.kind == TroubleKind::kDiskError && is_on) server.FillDisk(fault_.until);
  }

 private:
  void Throttle(bool is_on) {
    const bool pauses = is_on && ++calls_ % fault_.cycle != 0;
    Server& server = servers()[fault_.server - 1];
    if (std::exchange(is_on_, pauses) != pauses) pauses ? server.Pause() : server.Resume();
  }

  World& world_;
  const LongFault fault_;
  const std::unique_ptr<Cluster> real_;
  bool is_on_ = false;
  int64_t calls_ = 0;
};

}  // namespace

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

std::string RunWithFault(const Scenario& scenario, const LongFault& fault, Observer& observer) {
  Choices choices = Choices::Seeded(scenario.seed);
  World world(scenario, choices, &observer, {.refinement = false, .history = false});
  ClusterWithFault cluster(world, fault);
  return Simulation(world, cluster).Run().violation.value_or(Violation()).evidence;
}

}  // namespace lockstep::sim
