// This file implements the phase of Recovery in which clients write faster than a lagging replica can receive entries.
#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/multi/recovery.h"

namespace lockstep::sim::multi {
namespace {

constexpr char kCatchUpProperty[] = "CatchesUpUnderLoad";
constexpr int kEagerWriters = 2;
constexpr Index kLagEntries = 40;
// A period lasts this long, and until the replica's log has grown. The lag must shrink in all but a few periods of a
// term, because each leader watches a replica before it helps. The phase ends anyway if leaders keep changing.
constexpr int64_t kTimeoutsPerPeriod = 60;
constexpr int kLostPeriodsPerTermMax = 6;
constexpr size_t kLostTermsMax = 4;

void WriteWhile(const std::weak_ptr<void>& wanted, Workload& workload, GroupRecord& group) {
  if (wanted.expired()) return;
  workload.Write(group, 0, [wanted, &workload, &group](bool) { WriteWhile(wanted, workload, group); });
}

}  // namespace

// If only one entry may be on its way to each replica, two clients suffice to outrun one with a slow disk.
bool Recovery::CatchUpUnderLoad() {
  const Options& options = world_.scenario.options;
  if (options.append_entries_max != 1 || options.inflight_messages_max != 1 || world_.choices.Below(2) == 0)
    return true;
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  std::vector<GroupRecord*> groups = context_.OpenGroups();
  std::erase_if(groups, [&](const GroupRecord* group) {
    const NodeId voter = group->VoterOn(host.number());
    return group->stores_objects() || voter == kNoNode || !operator_.CanLose(*group, voter);
  });
  if (groups.empty() || !world_.checks.liveness) return true;
  GroupRecord& group = *context_.Pick(groups);
  const auto committed = [&group] { return group.checks().monitor.committed_index(); };

  context_.Log(host.number(), absl::StrCat("stays down while clients write to group ", group.id));
  host.SetHeldDown(true);
  host.Stop();
  auto wanted = std::make_shared<char>();
  for (int writer = 0; writer < kEagerWriters; ++writer) WriteWhile(wanted, workload_, group);
  steps_.Await("the others go on", [committed, goal = committed() + kLagEntries] { return committed() >= goal; });
  steps_.Do([&host] { host.SetHeldDown(false); });
  steps_.Await("the replica returns", [&host, &group] { return host.FindWorking(group.id) != nullptr; });
  if (!Finish("Liveness")) return false;

  host.process()->SlowDiskUntil(INT64_MAX);
  const State stopped{};
  const auto state = [&]() -> const State& {
    const runtime::Group* const replica = host.FindWorking(group.id);
    return replica == nullptr ? stopped : replica->state();
  };
  const auto lag = [&] { return committed() - std::min(committed(), state().log.last_index()); };
  const auto is_behind = [&] { return lag() > 2 * Index{kEagerWriters} && !world_.failed(); };
  for (std::map<Term, int> lost_periods; is_behind() && lost_periods.size() <= kLostTermsMax;) {
    const Index lag_before = lag();
    const Index last_before = state().log.last_index();
    const auto period_micros = [&] {
      return state().log.last_index() == last_before ? world_.scenario.liveness_bound_micros
                                                     : kTimeoutsPerPeriod * context_.pace_micros();
    };
    for (const int64_t start = world_.now; is_behind() && world_.now < start + period_micros();) context_.RunNextTask();
    if (lag() < lag_before || ++lost_periods[state().current_term] <= kLostPeriodsPerTermMax) continue;
    context_.Fail(kCatchUpProperty, group, state().id,
                  absl::StrCat("the replica stays ", lag(), " entries behind while clients write"));
  }
  if (!is_behind()) context_.Reach(Goal::kCaughtUpUnderLoad);
  if (host.process() != nullptr) host.process()->SlowDiskUntil(0);
  wanted.reset();
  return Settle() && Serve();
}

}  // namespace lockstep::sim::multi
