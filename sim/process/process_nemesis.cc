#include "sim/process/process_nemesis.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "sim/excuses.h"

namespace lockstep::sim {
namespace {

constexpr int64_t kWallOffsetMillisMax = 1000;

// These faults go through Victim, and so can be aimed.
constexpr Fault kAimedFaults[] = {Fault::kCrash,      Fault::kCrashLeader, Fault::kShutdown,     Fault::kPause,
                                  Fault::kPartition,  Fault::kOneWay,      Fault::kPartial,      Fault::kIsolateLeader,
                                  Fault::kSlowDisk,   Fault::kDiskStall,   Fault::kDiskFull,     Fault::kSyncFailure,
                                  Fault::kApplyStall, Fault::kSnapshot,    Fault::kEngineSwitch, Fault::kTransfer,
                                  Fault::kSuspend};

bool IsTarget(const Supervisor& host) { return host.can_be_stopped() && host.process()->meets_faults(); }

}  // namespace

// The first fault comes at a random time, because a group can bootstrap only while all its founders are up.
void ProcessNemesis::Start() {
  tick_timer_.Set(world_.choices.Between(1, 4 * stack_.pace_micros()), [this] { Tick(); });
}

void ProcessNemesis::Tick() {
  const auto stream = world_.DrawAs(StreamKind::kNemesis);
  tick_timer_.Set(world_.scenario.fault_interval_micros, [this] { Tick(); });
  has_ticked_ = true;
  InjectFaults();
}

void ProcessNemesis::MaybeAimAtMoments() {
  if (world_.scenario.has_disturbances() || world_.choices.Below(2) == 0) return;
  stack_.tears_writes = true;
  stack_.at_moment = [this](uint32_t server, Moment moment) { OnMoment(server, moment); };
}

void ProcessNemesis::OnMoment(uint32_t server, Moment moment) {
  if (!has_ticked_ || ambush_timer_.is_set()) return;
  const auto stream = world_.DrawAs(StreamKind::kNemesis);
  Choices& choices = world_.choices;
  // The odds rise with each ambush, so that a frequent kind of moment leaves faults for the others.
  uint32_t& ambushes = ambushes_[static_cast<size_t>(moment)];
  const uint64_t odds = kOddsOfMoments[static_cast<size_t>(moment)] << 2 * ambushes;
  if (choices.Below(odds) != odds - 1) return;
  ++ambushes;
  const int64_t delay_max = stack_.pace_micros() >> choices.Below(12);
  ambush_timer_.Set(choices.Between(0, 2) * delay_max, [this, server] { Ambush(server); });
}

// The operator's procedures and mistakes get an extra chance too, because InjectOwnFaults draws them as usual.
void ProcessNemesis::Ambush(uint32_t server) {
  const auto stream = world_.DrawAs(StreamKind::kNemesis);
  std::vector<Fault> faults;
  std::ranges::copy_if(kAimedFaults, std::back_inserter(faults), [this](Fault any) { return stack_.has_fault(any); });
  if (faults.empty() || !world_.faults_on) return;
  stack_.Log(server, "faults strike at this moment");
  aim_ = {stack_.Pick(faults), server};
  InjectFaults();
  if (world_.choices.Below(3) == 2) {
    aim_ = {stack_.Pick(faults), /*server=*/0};
    InjectFaults();
  }
  aim_.reset();
}

void ProcessNemesis::InjectFaults() {
  InjectOwnFaults();
  InjectNetworkFaults();
  InjectDiskFaults();
  InjectClockFaults();
  EndProcesses();
}

void ProcessNemesis::Heal() {
  world_.faults_on = false;
  relapse_timer_.Stop();
  Repair();
  if (world_.observer != nullptr) world_.observer->OnHealed(world_.now);
}

Disturbances::Stack ProcessNemesis::MakeStack() {
  return {
      .step = [this] { stack_.RunNextTask(); }, .strike = [this] { InjectFaults(); }, .repair = [this] { Repair(); }};
}

void ProcessNemesis::Repair() {
  ExtendUnrest();
  stack_.wires.Cut({}, 0, 0);
  for (const Supervisor* host : stack_.supervisors) {
    if (host->process() == nullptr) continue;
    host->process()->SlowDiskUntil(0);
    host->process()->FillDiskUntil(0);
  }
}

void ProcessNemesis::Relapse(int64_t micros) {
  stack_.Log(0, "the faults return");
  world_.faults_on = true;
  relapse_timer_.Set(micros, [this] { Heal(); });
}

Supervisor* ProcessNemesis::Victim(Fault fault, const std::function<bool(Supervisor&)>& is_wanted) {
  if (!Strikes(fault)) return nullptr;
  std::vector<Supervisor*> hosts = stack_.supervisors;
  std::erase_if(hosts, [&](Supervisor* host) { return !IsTarget(*host) || (is_wanted && !is_wanted(*host)); });
  if (hosts.empty()) return nullptr;
  // Most of the rules for a single disturbance are about the leader.
  if (world_.scenario.has_disturbances() && std::ranges::any_of(hosts, &Supervisor::Leads) &&
      world_.choices.Below(2) == 0)
    std::erase_if(hosts, [](Supervisor* host) { return !host->Leads(); });
  const auto aimed = aim_.has_value() ? std::ranges::find(hosts, aim_->server, &Supervisor::number) : hosts.end();
  Supervisor* const host = aimed != hosts.end() ? *aimed : stack_.Pick(hosts);
  // FaultyDisk counts the syncs that do fail.
  if (fault != Fault::kSyncFailure) world_.Inject(fault, FaultPhase::kOnce, {host->number(), 0});
  return host;
}

// Returns the end of a fault that lasts up to `durations` times as long as usual, and that Heal cannot cut short.
int64_t ProcessNemesis::DrawEnd(int64_t durations) {
  const int64_t end = world_.now + world_.FaultMicros(durations * stack_.DrawDuration());
  calm_micros_ = std::max(calm_micros_, end);
  return end;
}

void ProcessNemesis::Pause(TaskList& tasks) {
  const int64_t end = DrawEnd(2);
  world_.scenario.has_disturbances() || world_.choices.Below(2) == 0 ? tasks.PauseUntil(end)
                                                                     : tasks.StarveUntil(end, world_.NetworkDelay());
}

void ProcessNemesis::Cut(LinkSet links) {
  const int64_t end = DrawEnd(1);
  stack_.wires.Cut(links, !world_.scenario.has_disturbances() && world_.choices.Below(2) == 0 ? 0 : 1'000'000, end);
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
  if (auto* host = Victim(Fault::kSlowDisk))
    host->process()->SlowDiskUntil(now + world_.FaultMicros(stack_.DrawDuration()));
  if (auto* host = Victim(Fault::kDiskStall)) host->process()->StallDiskUntil(DrawEnd(1));
  if (auto* host = Victim(Fault::kDiskFull))
    host->process()->FillDiskUntil(now + world_.FaultMicros(4 * stack_.DrawDuration()));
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
  if (!stack_.client_tasks.empty() && !world_.scenario.has_disturbances() && Strikes(Fault::kPause)) {
    world_.Inject(Fault::kPause, FaultPhase::kOnce, kNoNode);
    Pause(*stack_.Pick(stack_.client_tasks));
  }
  if (const Supervisor* host = Victim(Fault::kSuspend, runs)) {
    TaskList& tasks = host->process()->tasks();
    Take(world_, Excuse::kRunningClock, host->needs_steady_clock()) ? tasks.PauseUntil(DrawEnd(2))
                                                                    : tasks.SuspendUntil(DrawEnd(2));
  }
}

void ProcessNemesis::EndProcesses() {
  if (Supervisor* host = Victim(Fault::kCrash)) host->Crash();
  if (Supervisor* host = Victim(Fault::kShutdown)) host->Shutdown();
  if (Supervisor* host = Victim(Fault::kCrashLeader, &Supervisor::Leads)) host->Crash();
  if (!Strikes(Fault::kCrashAll)) return;
  world_.Inject(Fault::kCrashAll, FaultPhase::kOnce, kNoNode);
  for (Supervisor* host : stack_.supervisors) {
    if (IsTarget(*host)) host->Crash();
  }
}

}  // namespace lockstep::sim
