#include "sim/full/stack_cluster.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "sim/excuses.h"
#include "sim/full/atlas.h"
#include "sim/full/calling_clients.h"
#include "sim/full/convergence.h"
#include "sim/full/embedder_faults.h"
#include "sim/full/node.h"
#include "sim/full/older_copy.h"
#include "sim/full/strangers.h"
#include "sim/full/survivor.h"
#include "sim/wires.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kSurvivorIntervals = 16;

class StackCluster final : public Cluster {
 public:
  StackCluster(World& world, std::unique_ptr<Application> application)
      : world_(world),
        wires_(world),
        application_(std::move(application)),
        checks_(world, servers_),
        atlas_(world, servers_, nodes_),
        embedder_faults_(world, *application_, checks_, nodes_) {
    if (world.scenario.steady_load) wires_.DrawCapacities();
    const Scenario& scenario = world.scenario;
    const Configuration founding = FoundingConfiguration(scenario);
    for (uint32_t n = 1; n <= scenario.servers; ++n) {
      auto node = std::make_unique<StackNode>(world, wires_, *application_, checks_, n,
                                              n <= scenario.founders ? &founding : nullptr);
      nodes_.push_back(node.get());
      servers_.Add(std::move(node));
    }
    if (scenario.fault_ppm[Fault::kWrongAddress] != 0) {
      strangers_ = std::make_unique<Strangers>(world, wires_.network(), nodes_);
    }
    workload_ = application_->MakeWorkload(servers_);
    if (workload_ != nullptr) return;
    if (scenario.by_client) {
      auto callers =
          std::make_unique<CallingClients>(world, servers_, wires_.network(), *application_, checks_.outcomes);
      callers_ = callers.get();
      clients_ = std::move(callers);
    } else {
      clients_ = std::make_unique<Clients>(world, servers_, application_->conversation());
    }
    clients_->AlsoAwait([this](ServerSet healthy) { return MissingConvergence(nodes_, healthy); });
    workload_ = clients_.get();
  }

  Servers& servers() override { return servers_; }
  Wires& wires() override { return wires_; }
  Workload* workload() override { return workload_; }
  void MoreFaults() override {
    atlas_.Strike();
    if (strangers_ != nullptr) strangers_->Strike();
    if (world_.Strikes(Fault::kSuspend)) Suspend();
    embedder_faults_.Strike();
    if (callers_ != nullptr && world_.Strikes(Fault::kClientRestart)) callers_->RestartAny();
    LeaveOne();
  }
  void Handle(const QueuedEvent& event) override {
    if (strangers_ != nullptr) strangers_->Handle(event);
  }

 private:
  // Suspends a client's machine or a server's, which is the leader's half of the time.
  void Suspend() {
    Choices& choices = world_.choices;
    const Scenario& scenario = world_.scenario;
    const int64_t duration = world_.FaultMicros(
        choices.Between(1, std::max<int64_t>(1, scenario.fault_duration_max_micros >> choices.Below(4))));
    if (callers_ != nullptr && choices.Below(3) == 0) return callers_->SuspendAny(duration);
    const auto leader = std::find_if(nodes_.begin(), nodes_.end(), [](const StackNode* node) { return node->leads(); });
    StackNode& node =
        leader != nodes_.end() && choices.Below(2) == 0 ? **leader : *nodes_[choices.Below(nodes_.size())];
    if (!node.running()) return;
    // Lease reads assume that the leader's clock counts the time of a suspend, as CLOCK_BOOTTIME does (README.md).
    const bool holds_lease = node.state().options.lease_micros != 0 && node.leads();
    Take(world_, Excuse::kRunningClock, holds_lease && !scenario.suspends_lease_holders) ? node.Pause()
                                                                                         : node.Suspend();
    world_.Inject(Fault::kSuspend, FaultPhase::kOnce, node.id(), kNoNode, duration);
    QueuedEvent event;
    event.kind = EventKind::kResume;
    event.node = static_cast<uint8_t>(node.id().number);
    event.life = node.life();
    world_.After(duration, event);
  }

  // From time to time, what if one server were all that is left?
  void LeaveOne() {
    const uint64_t number = intervals_++;
    if (number % kSurvivorIntervals != 0 || world_.failed() || world_.now < next_survivor_at_) return;
    // Intervals are next to nothing where a recording has ended and the quietest answers are drawn.
    next_survivor_at_ = world_.now + world_.scenario.fault_interval_micros;
    StackNode& node = *nodes_[number / kSurvivorIntervals % nodes_.size()];
    PutBackOlderCopy(node);
    if (!node.disk_intact() || !node.disk().Exists("identity")) return;
    const std::string wrong = CheckSurvivor(node.disk().Durable(), node.identity(), number, *application_);
    if (!wrong.empty()) world_.Fail("SurvivorHasAllProp", node.id(), wrong);
  }

  // And what if the one before it were started as it was then?
  void PutBackOlderCopy(const StackNode& next) {
    for (const StackNode* const node : nodes_) {
      if (!copy_.has_value() || !node->leads() || node->id() == copy_->id) continue;
      const std::string wrong = CheckOlderCopy(node->state(), *copy_);
      if (!wrong.empty()) return world_.Fail("OlderCopyRefusedProp", copy_->id, wrong);
    }
    if (next.up()) copy_ = next.state();
  }

  World& world_;
  StackWires wires_;
  const std::unique_ptr<Application> application_;
  Servers servers_;
  ClusterChecks checks_;
  std::unique_ptr<Clients> clients_;   // Unless the application has some.
  CallingClients* callers_ = nullptr;  // It is `clients_`, if they use the shipped client.
  Workload* workload_ = nullptr;
  std::vector<StackNode*> nodes_;
  Atlas atlas_;
  EmbedderFaults embedder_faults_;
  std::unique_ptr<Strangers> strangers_;  // If addresses are ever mistaken.
  uint64_t intervals_ = 0;
  int64_t next_survivor_at_ = 0;
  std::optional<State> copy_;
};

}  // namespace

std::unique_ptr<Cluster> MakeStackCluster(World& world, std::unique_ptr<Application> application) {
  return std::make_unique<StackCluster>(world, std::move(application));
}

}  // namespace lockstep::sim
