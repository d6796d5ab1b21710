// This file implements the phase of Recovery in which clients write faster than a lagging replica can receive entries.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/sim/recovery.h"
#include "runtime/lifetime.h"

namespace lockstep::sim::multi {
namespace {

constexpr char kCatchUpProperty[] = "CatchesUpUnderLoad";
constexpr Index kLagEntries = 40;
constexpr Index kCloseEntries = 4;
// A period lasts this long, and until the replica's log has grown. The lag must shrink in all but a few periods,
// because a leader watches a replica before it helps.
constexpr int64_t kTimeoutsPerPeriod = 60;
constexpr int kLostPeriodsMax = 8;

// A Writer begins a write when its last one has ended, and at most one per interval, until it is destroyed.
class Writer {
 public:
  Writer(Context& context, Workload& workload, GroupRecord& group, int64_t interval_micros)
      : context_(context), workload_(workload), group_(group), interval_micros_(interval_micros) {
    Write();
  }

 private:
  void Write() {
    workload_.Write(group_, 0, lifetime_.Guard([this, next = context_.world.now + interval_micros_](bool) {
      context_.tasks.RunAfter(std::max<int64_t>(0, next - context_.world.now), lifetime_.Guard([this] { Write(); }));
    }));
  }

  Context& context_;
  Workload& workload_;
  GroupRecord& group_;
  const int64_t interval_micros_;
  runtime::Lifetime lifetime_;
};

}  // namespace

int64_t Recovery::MeasureSlowReplica(Host& host, GroupRecord& group) {
  const int64_t start = world_.now;
  host.process()->SlowDiskUntil(INT64_MAX);
  for (Index entry = 0; entry < kLagEntries; ++entry) {
    steps_.Retry("a write is measured", [&](StepQueue::Done done) { workload_.Write(group, 0, std::move(done)); });
    if (!Finish("Liveness")) return 0;
    const int64_t deadline = world_.now + world_.scenario.liveness_bound_micros;
    const auto lacks_it = [&, index = group.checks().monitor.committed_index()] {
      const runtime::Group* const replica = host.FindWorking(group.id);
      return replica != nullptr && replica->state().storage.durable_index < index;
    };
    while (lacks_it() && !world_.failed() && world_.now < deadline) context_.RunNextTask();
  }
  return (world_.now - start) / static_cast<int64_t>(kLagEntries);
}

// If only one entry may be on its way to each replica, a client outruns one with a slow disk. It writes twice as fast
// as that replica can store, which is within the factor up to which a leader helps (docs/limits.md). A leader holds no
// write for longer than an election timeout, so a replica that needs about that long for each must gain by itself.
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
  if (groups.empty() || host.process() == nullptr || !world_.checks.liveness) return true;
  GroupRecord& group = *context_.Pick(groups);
  const auto committed = [&group] { return group.checks().monitor.committed_index(); };
  const int64_t micros_per_entry = MeasureSlowReplica(host, group);
  if (world_.failed()) return false;

  context_.Log(host.number(), absl::StrCat("stays down while clients write to group ", group.id));
  host.SetHeldDown(true);
  host.Stop();
  const bool can_be_helped = micros_per_entry <= world_.scenario.election_timeout_micros * 2 / 3;
  const int64_t interval_micros = can_be_helped ? micros_per_entry / 2 : 2 * micros_per_entry;
  std::optional<Writer> writer(std::in_place, context_, workload_, group, interval_micros);
  steps_.Await("the others go on", [committed, goal = committed() + kLagEntries] { return committed() >= goal; });
  steps_.Do([&host] { host.SetHeldDown(false); });
  steps_.Await("the replica returns", [&host, &group] { return host.FindWorking(group.id) != nullptr; });
  const int64_t outage_micros = static_cast<int64_t>(kLagEntries) * std::max(micros_per_entry, interval_micros);
  if (!Finish("Liveness", outage_micros + world_.scenario.liveness_bound_micros)) return false;

  host.process()->SlowDiskUntil(INT64_MAX);
  const State stopped{};
  const auto state = [&]() -> const State& {
    const runtime::Group* const replica = host.FindWorking(group.id);
    return replica == nullptr ? stopped : replica->state();
  };
  const auto lag = [&] { return committed() - std::min(committed(), state().log.last_index()); };
  const auto is_behind = [&] { return lag() > kCloseEntries && !world_.failed(); };
  for (int lost_periods = 0; is_behind();) {
    const Index lag_before = lag();
    const Index last_before = state().log.last_index();
    const auto period_micros = [&] {
      return state().log.last_index() == last_before ? world_.scenario.liveness_bound_micros
                                                     : kTimeoutsPerPeriod * context_.pace_micros();
    };
    for (const int64_t start = world_.now; is_behind() && world_.now < start + period_micros();) context_.RunNextTask();
    if (lag() < lag_before || ++lost_periods <= kLostPeriodsMax) continue;
    context_.Fail(kCatchUpProperty, group, state().id,
                  absl::StrCat("the replica stays ", lag(), " entries behind while clients write"));
  }
  if (!is_behind()) context_.Reach(Goal::kCaughtUpUnderLoad);
  if (host.process() != nullptr) host.process()->SlowDiskUntil(0);
  writer.reset();
  return Settle() && Serve();
}

}  // namespace lockstep::sim::multi
