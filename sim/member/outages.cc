#include "sim/member/outages.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/member/process.h"

namespace lockstep::sim::member {
namespace {

void RestartWithAnyEngine(Context& context, Host& host) {
  if (!host.can_be_stopped()) return;
  bool& uses_disk_engine = host.command_line().uses_disk_engine;
  if (context.tuning.disk_engine_ppm != 0 && context.world.choices.Below(4) != 0) uses_disk_engine = !uses_disk_engine;
  host.Stop();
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
  if (moment == 7) return RestartWithAnyEngine(context, host);
  if (moment >= 2) host.OnSnapshotArriving([&context, &host] { RestartWithAnyEngine(context, host); });
}

}  // namespace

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
        BeginOutage(context, *host, std::ranges::count(majority, host) == 0 ? outage : Outage::kNone);
    });
    for (const Host* host : majority) plan_service(*host);
    // After these writes, the members that are down need a snapshot.
    const uint64_t writes = context.world.scenario.options.snapshot_interval_entries * context.world.choices.Below(3);
    for (uint64_t i = 0; i < writes && majority != members && outages > 1; ++i) plan_service(*context.Pick(majority));
    if (majority != members) steps.Do([&context] { context.Reach(Goal::kMajorityServed); });
    steps.Sleep(context.DrawDuration());
  }
  steps.Do([members] {
    for (Host* host : members) {
      EndOutage(*host);
      host->OnSnapshotArriving(nullptr);
    }
  });
}

}  // namespace lockstep::sim::member
