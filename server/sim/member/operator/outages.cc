#include "server/sim/member/operator/outages.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

void RestartWithAnyEngine(Context& context, Host& host, bool kills) {
  if (!host.can_be_stopped()) return;
  bool& uses_disk_engine = host.command_line().uses_disk_engine;
  if (context.tuning.disk_engine_ppm != 0 && context.world.choices.Below(4) != 0) uses_disk_engine = !uses_disk_engine;
  kills ? host.Crash() : host.Stop();
}

enum class Outage : uint8_t { kNone, kDown, kFullDisk };

void EndOutage(Host& host) {
  host.SetHeldDown(false);
  if (host.process() != nullptr) host.process()->FillDiskUntil(0);
}

void BeginOutage(Context& context, Host& host, Outage outage) {
  EndOutage(host);
  if (outage == Outage::kFullDisk && host.state() != nullptr) {
    context.Log(host.number(), "the disk stays full");
    return host.process()->FillDiskUntil(INT64_MAX);
  }
  if (outage != Outage::kNone) {
    host.SetHeldDown(true);
    context.Log(host.number(), "the operator keeps the member down");
    return host.Stop();
  }
  const uint64_t moment = context.world.choices.Below(8);
  if (moment == 7) return RestartWithAnyEngine(context, host, /*kills=*/false);
  // A transfer would usually end before a clean shutdown does.
  const auto restart = [&context, &host, kills = moment != 1] { RestartWithAnyEngine(context, host, kills); };
  if (moment != 0) host.OnSnapshotArriving(restart);
}

void EndOutages(const std::vector<Host*>& members) {
  for (Host* host : members) {
    EndOutage(*host);
    host->OnSnapshotArriving(nullptr);
  }
}

void PlanStop(Context& context, StepQueue& steps, Host& host) {
  steps.Await(absl::StrCat("server ", host.number(), " is down"), [&context, &host] {
    BeginOutage(context, host, Outage::kDown);
    return host.process() == nullptr;
  });
}

// Stops so many members that `leader` can commit nothing without `laggard`, and lets that one return.
void PlanReturn(Context& context, const std::vector<Host*>& members, StepQueue& steps, const Host& leader,
                Host& laggard) {
  size_t spare = (members.size() - 1) / 2;
  for (Host* host : members) {
    if (host == &leader || host == &laggard || spare == 0) continue;
    --spare;
    PlanStop(context, steps, *host);
  }
  steps.Do([&context, &laggard] { BeginOutage(context, laggard, Outage::kNone); });
  steps.Await(absl::StrCat("server ", laggard.number(), " catches up, although the majority needs it"),
              [&laggard, index = leader.state()->commit_index] {
                return laggard.is_ready() && laggard.state()->applied_index >= index;
              });
  steps.Do([&context, members, needs_snapshot = leader.state()->log.base_index() > laggard.stable_index()] {
    if (needs_snapshot) context.Reach(Goal::kLaggardCompletedMajority);
    EndOutages(members);
  });
}

}  // namespace

void PlanLaggard(Context& context, Fleet& fleet, StepQueue& steps, const std::function<void(const Host&)>& plan_write) {
  const std::vector<Host*> members = fleet.Members();
  const Options& options = context.world.scenario.options;
  if (members.size() < 3 || options.snapshot_interval_entries == 0) return;
  Host& laggard = *context.Pick(members);
  std::vector<Host*> others = members;
  std::erase(others, &laggard);
  PlanStop(context, steps, laggard);
  for (uint64_t i = 0; i <= options.snapshot_interval_entries + options.snapshot_trailing_entries; ++i) {
    plan_write(*context.Pick(others));
  }
  steps.Await("another member leads", [&context, &steps, &laggard, members, others] {
    const auto leader = std::ranges::find_if(others, &Host::Leads);
    if (leader != others.end()) PlanReturn(context, members, steps, **leader, laggard);
    return leader != others.end();
  });
}

void PlanOutages(Context& context, Fleet& fleet, StepQueue& steps,
                 const std::function<void(const Host&)>& plan_service) {
  const std::vector<Host*> members = fleet.Members();
  for (int64_t outages = context.world.choices.Between(2, 3); outages > 0; --outages) {
    std::vector<Host*> majority = members;
    if (members.size() > 2 && context.world.choices.Below(2) != 0) {
      const auto leader = std::ranges::find_if(majority, &Host::Leads);
      if (leader != majority.end()) majority.erase(leader);
    }
    while (majority.size() > members.size() / 2 + 1) std::erase(majority, context.Pick(majority));
    const auto outage = context.Pick<Outage>({Outage::kDown, Outage::kDown, Outage::kFullDisk});
    steps.Do([&context, members, majority, outage] {
      for (Host* host : members)
        BeginOutage(context, *host, !std::ranges::contains(majority, host) ? outage : Outage::kNone);
    });
    for (const Host* host : majority) plan_service(*host);
    // After these writes, the members that are down need a snapshot.
    const uint64_t writes = context.world.scenario.options.snapshot_interval_entries * context.world.choices.Below(3);
    for (uint64_t i = 0; i < writes && majority != members && outages > 1; ++i) plan_service(*context.Pick(majority));
    if (majority != members) steps.Do([&context] { context.Reach(Goal::kMajorityServed); });
    steps.Sleep(context.DrawDuration());
  }
  steps.Do([members] { EndOutages(members); });
}

}  // namespace lockstep::sim::member
