#include "server/sim/member/simulation.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/cluster_version.h"
#include "kvsm/machine.h"
#include "server/sim/member/checks/calm_run.h"
#include "server/sim/member/checks/failed_snapshot.h"
#include "server/sim/member/checks/floods.h"
#include "server/sim/member/checks/idle_checks.h"
#include "server/sim/member/checks/steady_load.h"
#include "server/sim/member/clients/careless_clients.h"
#include "server/sim/member/clients/lock_clients.h"
#include "server/sim/member/clients/typed_clients.h"
#include "server/sim/member/clients/visitors.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/clients/zookeeper_clients.h"
#include "server/sim/member/nemesis.h"
#include "server/sim/member/operator/outages.h"
#include "server/sim/member/operator/site.h"
#include "server/sim/service/evidence.h"
#include "sim/process/run_result.h"

namespace lockstep::sim::member {
namespace {

// A delayed message arrives within this many election timeouts, and the election that it may cause is over.
constexpr int64_t kSettlingTimeouts = 12;

class Simulation {
 public:
  explicit Simulation(World& world)
      : world_(world),
        context_(world),
        fleet_(context_),
        operators_computer_(context_, context_.tuning.drift_ppm_max),
        api_(context_, operators_computer_),
        computer_(context_, context_.tuning.drift_ppm_max),
        clients_api_(context_, computer_),
        workload_(context_, fleet_, clients_api_),
        auth_(context_, fleet_, api_),
        operator_(context_, fleet_, api_),
        visitors_(context_, fleet_, api_),
        careless_(context_, fleet_, clients_api_),
        locks_(context_, fleet_, clients_api_),
        typed_(context_, fleet_, workload_),
        zookeeper_(context_, fleet_),
        nemesis_(context_, fleet_, api_, operator_, auth_, zookeeper_, computer_),
        recovery_(context_, fleet_, api_) {}
  // The processes are destroyed first, because they call into the clients' connections.
  ~Simulation() {
    for (Host& host : fleet_.all()) host.Retire();
  }

  HistoryVerdict Run() {
    context_.describe_command = DescribeCommand;
    operator_.Found();
    if (world_.scenario.steady_load) {
      zookeeper_.FollowLog();
      steady_load_.emplace(context_, fleet_, zookeeper_).MeasureBefore();
    }
    workload_.Start();
    // These clients disturb the cluster themselves.
    if (!world_.scenario.has_disturbances()) {
      visitors_.Start();
      careless_.Start();
    }
    locks_.Start();
    typed_.Start();
    zookeeper_.Start();
    nemesis_.MaybeAimAtMoments();
    nemesis_.Start();
    world_.scenario.has_disturbances() ? calm_.emplace(context_, fleet_).Disturb(nemesis_, operator_)
                                       : context_.RunFaultPhase();
    if (!world_.failed() && world_.checks.heals) Recover();
    return world_.failed() || !world_.checks.history ? HistoryVerdict::kNotChecked : workload_.Finish();
  }

 private:
  void Recover() {
    nemesis_.Heal();
    visitors_.Stop();
    careless_.Stop();
    locks_.Finish();
    typed_.Stop();
    if (world_.choices.Below(2) == 0) zookeeper_.Stop();
    if (!calm_.has_value() && world_.choices.Below(3) == 2) dense_load_.Start();
    int64_t deadline = world_.now + world_.scenario.liveness_bound_micros;
    Procedure& operators = operator_.procedure();
    const auto finish = [&](const Procedure& procedure) {
      uint64_t steps = procedure.finished_steps();
      while (!world_.failed() && !procedure.is_idle() && world_.now < deadline) {
        context_.RunNextTask();
        // Hundreds of steps take a few round trips or syncs each, so on slow hardware the bound is one of each step.
        const bool has_stepped = std::exchange(steps, procedure.finished_steps()) != procedure.finished_steps();
        if (has_stepped && world_.scenario.round_micros() != 0)
          deadline = world_.now + world_.scenario.liveness_bound_micros;
      }
      if (!procedure.is_idle() && world_.checks.liveness) {
        world_.Fail(
            "Liveness", kNoNode,
            "after the healing, this never happened: " + procedure.Describe() + DescribeFailedCall() + DescribeHeld());
      }
      return !world_.failed() && procedure.is_idle();
    };
    if (!finish(operator_.backup()) || !finish(operators)) return;
    if (context_.has_fault(Fault::kMembership) && fleet_.Members().size() == 1) operator_.ChangeMembership();
    if (!finish(operators)) return;
    const auto plan_write = [this](const Host& host) { PlanCall(host, OperationKind::kWrite, 0); };
    // Only members that all use the disk engine send each other checkpoints.
    const uint32_t outage_ppm = context_.tuning.disk_engine_ppm == 1'000'000 ? 800'000 : 200'000;
    for (const auto plan : {PlanLaggard, PlanOutages}) {
      if (!calm_.has_value() && world_.choices.Chance(outage_ppm)) plan(context_, fleet_, recovery_, plan_write);
      if (!finish(recovery_)) return;
    }
    PlanUpgrade();
    PlanService();
    zookeeper_.PlanRecovery(recovery_);
    recovery_.Await("every waiter gets the lock", [this] { return locks_.is_finished(); });
    if (!finish(recovery_)) return;
    if (calm_.has_value()) {
      PlanRevocation();
      PlanDeparture();
      PlanComparison();
      if (finish(recovery_) && world_.checks.liveness) calm_->RunTrials(zookeeper_);
      return;
    }
    if (steady_load_.has_value()) {
      AwaitCalm();
      if (finish(recovery_)) steady_load_->MeasureAfter();
    }
    if (world_.choices.Below(4) == 3) {
      AwaitCalm();
      if (finish(recovery_)) operator_.RiskQuorum();
      if (!finish(operators)) return;
    }
    MaybePlanFailedSnapshot();
    if (!finish(recovery_)) return;
    if (context_.has_fault(Fault::kOlderCopy) && world_.choices.Below(3) != 0) PlanRecentCopy();
    if (!finish(recovery_)) return;
    operator_.TryOlderCopy();
    if (operators.is_idle()) operator_.EmptySoleFounder();
    if (!finish(operators)) return;
    nemesis_.ExtendUnrest();
    PlanLoad();
    PlanFlood();
    PlanSnapshots();
    if (careless_.is_enabled()) {
      recovery_.Do([this] { careless_.SendLastRequests(); });
      recovery_.Await("the generated calls have ended", [this] { return careless_.is_idle(); });
    }
    PlanRevocation();
    PlanDeparture();
    PlanComparison();
    PlanReload();
    if (finish(recovery_)) context_.Reach(Goal::kRecovered);
  }

  std::string DescribeFailedCall() const {
    const bool is_recent = world_.now - context_.last_failed_micros <= 2 * world_.scenario.request_timeout_micros;
    return is_recent && !context_.last_failed_call.empty() ? "; lately, " + context_.last_failed_call : "";
  }

  std::string DescribeHeld() {
    std::string text;
    for (const Host* host : fleet_.Members()) {
      const std::string held = host->is_listening() ? FindClientResource(*host) : "";
      if (!held.empty()) absl::StrAppend(&text, "; on server ", host->number(), ", ", held);
    }
    return text;
  }

  void PlanUpgrade() {
    const std::vector<Host*> members = fleet_.Members();
    const auto is_old = [](const Host* host) { return host->command_line().is_old_release; };
    if (std::ranges::any_of(members, is_old) && !std::ranges::all_of(members, is_old)) {
      PlanCall(*members.front(), OperationKind::kWrite, 0);
      recovery_.Do([this] { context_.Reach(Goal::kMixedVersionsServed); });
    }
    for (Host* host : members) {
      if (!is_old(host)) continue;
      recovery_.Await("an old member runs", [host] { return host->can_be_stopped(); });
      recovery_.Do([host] {
        host->command_line().is_old_release = false;
        if (host->can_be_stopped()) host->Shutdown();
      });
    }
    for (const Host* host : members) {
      recovery_.Retry(absl::StrCat("server ", host->number(), " is ready at the newest cluster version"),
                      [this, host](const Workload::Done& done) { ReachNewestVersion(*host, done); });
    }
    if (std::ranges::any_of(members, is_old)) recovery_.Do([this] { context_.Reach(Goal::kVersionRaised); });
  }

  // If a cluster version downgrade is still active, requests its cancellation and calls done(false), so that the
  // caller retries. Otherwise, tells `done` whether `host` is ready and at the newest cluster version.
  void ReachNewestVersion(const Host& host, const Workload::Done& done) {
    if (!host.is_ready() || !host.is_listening()) return done(false);
    if (!host.store()->is_downgraded()) return done(host.store()->cluster_version() >= kvsm::kClusterVersionDefault);
    etcdserverpb::DowngradeRequest cancel;
    cancel.set_action(etcdserverpb::DowngradeRequest::CANCEL);
    api_.Call<etcdserverpb::DowngradeResponse>(host, kRoot, kDowngrade, cancel,
                                               [done](const auto&, const auto&) { done(false); });
  }

  void PlanCall(const Host& host, OperationKind kind, uint32_t key) {
    recovery_.Retry(
        absl::StrCat("server ", host.number(), " serves a ", ToString(kind)),
        [this, &host, kind, key](Workload::Done done) { workload_.CallOnce(host, kind, key, std::move(done)); });
  }

  // Appends steps that check that the members serve clients again after the faults. Every key is read before anything
  // overwrites it, so that a lost write is detected.
  void PlanService() {
    recovery_.Do([this] {
      workload_.Stop();
      dense_load_.Stop();
      auth_.Stop();
    });
    const std::vector<Host*> members = fleet_.Serving();
    for (uint32_t key = 0; key < world_.scenario.keys; ++key)
      PlanCall(*context_.Pick(members), OperationKind::kRead, key);
    for (const Host* host : members) {
      PlanCall(*host, OperationKind::kWrite, 0);
      PlanCall(*host, OperationKind::kRead, 0);
      if (host->cluster()->parent == nullptr) continue;
      recovery_.Retry("the inherited keys are read",
                      [this, host](Workload::Done done) { workload_.ReadInherited(*host, std::move(done)); });
    }
  }

  void AwaitCalm() {
    recovery_.Await("the faults have died down", [this] {
      return world_.now >= nemesis_.calm_micros() + kSettlingTimeouts * context_.pace_micros();
    });
  }

  // Appends steps that load all members at once after the faults have died down. No outcome may then be unknown.
  void PlanLoad() {
    // These clients' deadlines and leases are chosen for fast hardware.
    if (world_.scenario.steady_load || world_.choices.Below(4) != 3) return;
    AwaitCalm();
    for (const Host* host : fleet_.Members()) PlanCall(*host, OperationKind::kWrite, 0);
    recovery_.Retry("all members serve under load", [this](const Workload::Done& done) {
      clients_api_.Reconnect();
      workload_.RunWithoutFaults(done);
    });
    recovery_.Retry("typed clients take turns", [this](const Workload::Done& done) { typed_.RunWithoutFaults(done); });
    locks_.PlanAbandonment(recovery_);
    zookeeper_.PlanLoad(recovery_);
    recovery_.Do([this] { context_.Reach(Goal::kServedUnderLoad); });
  }

  void MaybePlanFailedSnapshot() {
    if (world_.scenario.steady_load || world_.choices.Below(8) != 7) return;
    const Host* const host =
        fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && !any.command_line().uses_disk_engine; });
    if (host != nullptr) PlanFailedSnapshot(context_, api_, workload_, *host, recovery_);
  }

  void PlanFlood() {
    if (world_.scenario.steady_load || world_.choices.Below(6) != 5) return;
    AwaitCalm();
    floods_.emplace(context_, *context_.Pick(fleet_.Members())).Plan(recovery_);
  }

  // Appends steps that leave the operator with a copy that lacks only the last write, which is the hardest to notice.
  void PlanRecentCopy() {
    recovery_.Do([this] {
      operator_.DiscardCopies();
      operator_.CopyDirectory();
    });
    PlanCall(*context_.Pick(fleet_.Members()), OperationKind::kWrite, 0);
    recovery_.Sleep(context_.pace_micros() / 2);
  }

  // Appends steps that check that every member still compacts its log. On a slow disk, clients can write several
  // intervals during one snapshot, so that need only cover what was applied when the step began.
  void PlanSnapshots() {
    for (const Host* host : fleet_.Members()) {
      recovery_.Retry(absl::StrCat("server ", host->number(), " takes a snapshot"),
                      [this, host, owed = std::make_shared<Index>(UINT64_MAX)](const Workload::Done& done) {
                        if (host->is_listening()) {
                          *owed = std::min(*owed, host->state()->applied_index);
                          if (!LacksSnapshots(*host) || host->state()->snapshot.last_included.index >= *owed)
                            return done(true);
                        }
                        workload_.CallOnce(*host, OperationKind::kWrite, 0, [done](bool) { done(false); });
                      });
    }
  }

  // Appends a step that revokes the leases that would outlast the run. While one exists, the log keeps growing, and a
  // slow member never has all of it.
  void PlanRevocation() {
    recovery_.Await("the typed series have ended", [this] { return world_.now > context_.series_end_micros; });
    recovery_.RetryOnMember("the long leases are revoked", [this](const Host& host, const Procedure::Done& done) {
      constexpr int64_t kShortSecondsMax = 60;
      for (const auto& [id, lease] : host.store()->leases().all()) {
        if (lease.ttl_seconds <= kShortSecondsMax) continue;
        // A careless client may have raised this alarm, under which the store refuses a revocation.
        for (const auto& [member, alarm] : host.store()->alarms()) {
          if (alarm != etcdserverpb::CORRUPT) continue;
          etcdserverpb::AlarmRequest disarm;
          disarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
          disarm.set_memberid(member);
          disarm.set_alarm(etcdserverpb::CORRUPT);
          return recovery_.Call<etcdserverpb::AlarmResponse>(host, kAlarm, disarm, kvsm::Error::kNone,
                                                             [done](bool) { done(false); });
        }
        etcdserverpb::LeaseRevokeRequest revoke;
        revoke.set_id(id);
        return recovery_.Call<etcdserverpb::LeaseRevokeResponse>(host, kLeaseRevoke, revoke, kvsm::Error::kNone,
                                                                 [done](bool) { done(false); });
      }
      done(true);
    });
  }

  // Appends steps in which all clients leave, after which the members must hold nothing for them.
  void PlanDeparture() {
    if (!calm_.has_value() && world_.choices.Below(2) == 0) return;
    for (const Host* host : fleet_.Members()) {
      recovery_.Await(absl::StrCat("server ", host->number(), " frees all that clients have used"), [this, host] {
        api_.Reconnect();
        clients_api_.Reconnect();
        typed_.Shutdown();
        if (host->is_listening()) host->process()->network().ExpireKeepAlives();
        const std::string held = host->is_listening() ? FindClientResource(*host) : "it does not run";
        recovery_.SetError(held);
        return held.empty();
      });
    }
  }

  // Appends steps that compare the state that one member loads from its disk with the others' state in memory.
  void PlanReload() {
    if (world_.choices.Below(2) == 0) return;
    Host* const host = context_.Pick(fleet_.Members());
    const auto stopped = std::make_shared<std::optional<uint64_t>>();
    recovery_.Await("a member starts again", [host, stopped] {
      if (!host->can_be_stopped()) return false;
      if (stopped->has_value()) return host->process()->id() != *stopped;
      *stopped = host->process()->id();
      host->Stop();
      return false;
    });
    PlanComparison();
  }

  void PlanComparison() {
    recovery_.Await("all members have applied the same entries", [this] {
      const std::vector<Host*> members = fleet_.Serving();
      const Host& first = *members.front();
      const bool is_level = std::ranges::all_of(members, [&first](const Host* host) {
        return host->is_ready() && host->state()->applied_index == host->state()->log.last_index() &&
               host->state()->applied_index == first.state()->applied_index;
      });
      if (!is_level) return false;
      const std::optional<std::string> image = ImageOf(first);
      for (const Host* host : members) {
        const std::optional<std::string> other = host == &first ? image : ImageOf(*host);
        if (!other.has_value()) return false;
        if (other == image) continue;
        world_.Fail("StatesAgree", {host->number(), 0},
                    absl::StrCat("at index ", first.state()->applied_index, " the state differs from that of server ",
                                 first.number()));
      }
      zookeeper_.CheckFinalState();
      return true;
    });
  }

  World& world_;
  Context context_;
  Fleet fleet_;
  ClientComputer operators_computer_;
  Api api_;
  ClientComputer computer_;
  Api clients_api_;
  Workload workload_;
  AuthClients auth_;
  Operator operator_;
  Visitors visitors_;
  CarelessClients careless_;
  LockClients locks_;
  TypedClients typed_;
  ZooKeeperClients zookeeper_;
  Nemesis nemesis_;
  Procedure recovery_;
  std::optional<SteadyLoad> steady_load_;
  std::optional<Floods> floods_;
  std::optional<CalmRun> calm_;
  DenseLoad dense_load_{context_, fleet_, api_};
};

}  // namespace

RunResult Simulate(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
  World world(scenario, choices, observer, checks);
  if (scenario.fault_ppm[Fault::kCarelessOperator] != 0) return SimulateCarelessOperator(world);
  Simulation simulation(world);
  return RunToResult(world, [&simulation] { return simulation.Run(); });
}

}  // namespace lockstep::sim::member
