#include "sim/process/process_nemesis.h"

#include <algorithm>
#include <vector>

namespace lockstep::sim {
namespace {

constexpr int64_t kWallOffsetMillisMax = 1000;

bool IsTarget(const Supervisor& host) { return host.can_be_stopped() && host.process()->meets_faults(); }

}  // namespace

// The first fault comes at a random time, because a group can bootstrap only while all its founders are up.
void ProcessNemesis::Start() {
  tick_timer_.Set(world_.choices.Between(1, 4 * stack_.election_micros()), [this] { Tick(); });
}

void ProcessNemesis::Tick() {
  const auto stream = world_.DrawAs(StreamKind::kNemesis);
  tick_timer_.Set(world_.scenario.fault_interval_micros, [this] { Tick(); });
  InjectOwnFaults();
  InjectNetworkFaults();
  InjectDiskFaults();
  InjectClockFaults();
  EndProcesses();
}

void ProcessNemesis::Heal() {
  world_.faults_on = false;
  relapse_timer_.Stop();
  ExtendUnrest();
  stack_.wires.Cut({}, 0, 0);
  for (const Supervisor* host : stack_.supervisors) {
    if (host->process() == nullptr) continue;
    host->process()->SlowDiskUntil(0);
    host->process()->FillDiskUntil(0);
  }
  if (world_.observer != nullptr) world_.observer->OnHealed(world_.now);
}

void ProcessNemesis::Relapse(int64_t micros) {
  stack_.Log(0, "the faults return");
  world_.faults_on = true;
  relapse_timer_.Set(micros, [this] { Heal(); });
}

Supervisor* ProcessNemesis::Victim(Fault fault, const std::function<bool(Supervisor&)>& is_wanted) {
  if (!world_.Strikes(fault)) return nullptr;
  std::vector<Supervisor*> hosts = stack_.supervisors;
  std::erase_if(hosts, [&](Supervisor* host) { return !IsTarget(*host) || (is_wanted && !is_wanted(*host)); });
  if (hosts.empty()) return nullptr;
  Supervisor* const host = stack_.Pick(hosts);
  world_.Inject(fault, FaultPhase::kOnce, {host->number(), 0});
  return host;
}

// Returns the end of a fault that lasts up to `durations` times as long as usual, and that Heal cannot cut short.
int64_t ProcessNemesis::DrawEnd(int64_t durations) {
  const int64_t end = world_.now + durations * stack_.DrawDuration();
  calm_micros_ = std::max(calm_micros_, end);
  return end;
}

void ProcessNemesis::Pause(TaskList& tasks) {
  const int64_t end = DrawEnd(2);
  world_.choices.Below(2) == 0 ? tasks.PauseUntil(end) : tasks.StarveUntil(end, world_.NetworkDelay());
}

void ProcessNemesis::Cut(LinkSet links) {
  const int64_t end = DrawEnd(1);
  stack_.wires.Cut(links, world_.choices.Below(2) == 0 ? 0 : 1'000'000, end);
  cut_timer_.Set(end - world_.now, [this] { stack_.wires.Cut({}, 0, 0); });
}

void ProcessNemesis::InjectNetworkFaults() {
  if (cut_timer_.is_set()) return;
  const auto draw_set = [this] { return static_cast<ServerSet>(world_.choices.Below(1 << kServersMax) << 1); };
  if (const Supervisor* host = Victim(Fault::kPartition)) {
    const ServerSet side = draw_set() | Only(host->number());
    return Cut(LinkSet::Both(side, ~side));
  }
  if (const Supervisor* host = Victim(Fault::kOneWay)) {
    const ServerSet side = draw_set() | Only(host->number());
    return Cut(LinkSet::Between(side, ~side));
  }
  if (const Supervisor* host = Victim(Fault::kPartial)) return Cut(LinkSet::Both(Only(host->number()), draw_set()));
  if (const Supervisor* host = Victim(Fault::kIsolateLeader, &Supervisor::Leads)) {
    Cut(LinkSet::Both(Only(host->number()), ~ServerSet{0}));
  }
}

void ProcessNemesis::InjectDiskFaults() {
  const int64_t now = world_.now;
  if (auto* host = Victim(Fault::kSlowDisk)) host->process()->SlowDiskUntil(now + stack_.DrawDuration());
  if (auto* host = Victim(Fault::kDiskStall)) host->process()->StallDiskUntil(DrawEnd(1));
  if (auto* host = Victim(Fault::kDiskFull)) host->process()->FillDiskUntil(now + 4 * stack_.DrawDuration());
  if (auto* host = Victim(Fault::kSyncFailure)) host->process()->FailSyncsUntil(now + stack_.DrawDuration() / 4);
}

void ProcessNemesis::InjectClockFaults() {
  if (const Supervisor* host = Victim(Fault::kClockJump)) {
    // A process relies on its wall clock to detect a suspend, so in such runs that clock only jumps forward.
    TaskList& tasks = host->process()->tasks();
    const int64_t least = stack_.has_fault(Fault::kSuspend) ? tasks.wall_offset_millis() : -kWallOffsetMillisMax;
    tasks.SetWallOffset(world_.choices.Between(least, kWallOffsetMillisMax));
  }
  const auto runs = [](Supervisor& host) { return !host.process()->tasks().is_paused(); };
  if (const Supervisor* host = Victim(Fault::kPause, runs)) Pause(host->process()->tasks());
  if (!stack_.client_tasks.empty() && world_.Strikes(Fault::kPause)) {
    world_.Inject(Fault::kPause, FaultPhase::kOnce, kNoNode);
    Pause(*stack_.Pick(stack_.client_tasks));
  }
  if (const Supervisor* host = Victim(Fault::kSuspend, runs)) {
    TaskList& tasks = host->process()->tasks();
    host->needs_steady_clock() ? tasks.PauseUntil(DrawEnd(2)) : tasks.SuspendUntil(DrawEnd(2));
  }
}

void ProcessNemesis::EndProcesses() {
  if (Supervisor* host = Victim(Fault::kCrash)) host->Crash();
  if (Supervisor* host = Victim(Fault::kShutdown)) host->Shutdown();
  if (Supervisor* host = Victim(Fault::kCrashLeader, &Supervisor::Leads)) host->Crash();
  if (!world_.Strikes(Fault::kCrashAll)) return;
  world_.Inject(Fault::kCrashAll, FaultPhase::kOnce, kNoNode);
  for (Supervisor* host : stack_.supervisors) {
    if (IsTarget(*host)) host->Crash();
  }
}

}  // namespace lockstep::sim
