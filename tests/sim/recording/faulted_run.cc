#include "tests/sim/recording/faulted_run.h"

#include <memory>
#include <utility>

#include "sim/full/application.h"
#include "sim/full/stack_cluster.h"
#include "sim/simulation.h"

namespace lockstep::sim {
namespace {

class ClusterWithFault final : public Cluster {
 public:
  ClusterWithFault(World& world, const std::vector<LongFault>& faults)
      : world_(world),
        real_(MakeStackCluster(world, MakeMapApplication(world.commands, world.scenario.session_ttl_millis))) {
    for (const LongFault& fault : faults) faults_.push_back({fault});
  }

  Servers& servers() override { return real_->servers(); }
  Wires& wires() override { return real_->wires(); }
  Workload* workload() override { return real_->workload(); }
  // This ends the run without evidence. Checks::heals would also end it when a slow bootstrap takes no step.
  void EndFaults() override { world_.Fail("Ended", kNoNode, ""); }
  void Handle(const QueuedEvent& event) override { real_->Handle(event); }

  void MoreFaults() override {
    for (Injected& injected : faults_) Inject(injected);
  }

 private:
  struct Injected {
    LongFault fault;
    bool is_on = false;
    int64_t calls = 0;
  };

  void Inject(Injected& injected) {
    const LongFault& fault = injected.fault;
    const bool is_throttled = fault.kind == TroubleKind::kThrottled;
    const bool is_on =
        world_.now >= fault.from && world_.now < fault.until && (!is_throttled || ++injected.calls % fault.cycle != 0);
    if (std::exchange(injected.is_on, is_on) == is_on) return;
    Server& server = servers()[fault.server - 1];
    for (uint32_t number = 1; number <= world_.scenario.servers; ++number) {
      if (fault.kind == TroubleKind::kDown && (fault.is_blackout || number == fault.server))
        is_on ? servers()[number - 1].Crash() : servers()[number - 1].Start();
    }
    if (fault.kind == TroubleKind::kPaused || is_throttled) is_on ? server.Pause() : server.Resume();
    if (fault.kind == TroubleKind::kLostLink)
      wires().Cut(is_on ? LinkSet::Both(Only(fault.server), fault.peers) : LinkSet(), 0, 0);
    if (fault.kind == TroubleKind::kStalledDisk && is_on) server.StallDisk(fault.until);
    if (fault.kind == TroubleKind::kSlowDisk && is_on) server.SlowDisk(fault.until);
    if (fault.kind == TroubleKind::kDiskError && is_on) server.FillDisk(fault.until);
  }

  World& world_;
  const std::unique_ptr<Cluster> real_;
  std::vector<Injected> faults_;
};

}  // namespace

Scenario QuietScenario(uint64_t seed) {
  Scenario scenario;
  scenario.seed = seed;
  scenario.stack = Stack::kFull;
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
  return RunWithFaults(scenario, {fault}, observer);
}

std::string RunWithFaults(const Scenario& scenario, const std::vector<LongFault>& faults, Observer& observer) {
  Choices choices = Choices::Seeded(scenario.seed);
  World world(scenario, choices, &observer, {.refinement = false, .history = false});
  ClusterWithFault cluster(world, faults);
  return Simulation(world, cluster).Run().violation.value_or(Violation()).evidence;
}

}  // namespace lockstep::sim
