#include "sim/member/nemesis.h"

#include <utility>

#include "sim/member/bad_requests.h"
#include "sim/member/process.h"
#include "sim/member/stalled_client.h"

namespace lockstep::sim::member {

Nemesis::Nemesis(Context& context, Fleet& fleet, Api& api, Operator& person, AuthClients& auth,
                 ZooKeeperClients& zookeeper)
    : context_(context),
      world_(context.world),
      fleet_(fleet),
      api_(api),
      operator_(person),
      auth_(auth),
      zookeeper_(zookeeper),
      tick_timer_(context.tasks),
      cut_timer_(context.tasks) {}

void Nemesis::Start() {
  if (world_.scenario.fault_ppm[Fault::kForeignCopy] != 0) {
    Host& stranger = fleet_.stranger();
    stranger.Install(strangers_cluster_, {.initial_cluster = {stranger.number()}, .uses_disk_engine = true});
  }
  tick_timer_.Set(world_.scenario.fault_interval_micros, [this] { Tick(); });
}

void Nemesis::Tick() {
  tick_timer_.Set(world_.scenario.fault_interval_micros, [this] { Tick(); });
  CopyStrangersDirectory();
  StartProcedures();
  InjectDirectoryFaults();
  InjectNetworkFaults();
  InjectProcessFaults();
}

void Nemesis::Heal() {
  world_.faults_on = false;
  tick_timer_.Stop();
  context_.wires.Cut({}, 0, 0);
  fleet_.stranger().Retire();
  for (Host& host : fleet_.all()) {
    if (host.process() == nullptr) continue;
    host.process()->SlowDiskUntil(0);
    host.process()->FillDiskUntil(0);
  }
  if (world_.observer != nullptr) world_.observer->OnHealed(world_.now);
}

Host* Nemesis::Victim(Fault fault) {
  if (!world_.Strikes(fault)) return nullptr;
  Host* const host = fleet_.Pick([](const Host& any) { return any.can_be_stopped(); });
  if (host != nullptr) world_.Inject(fault, FaultPhase::kOnce, {host->number(), 0});
  return host;
}

Host* Nemesis::Leader() {
  return fleet_.Pick([](const Host& host) { return host.state() != nullptr && host.state()->role == Role::kLeader; });
}

void Nemesis::Restart(Host& host) { world_.choices.Below(2) == 0 ? host.Crash() : host.Shutdown(); }

void Nemesis::Cut(Fault fault, LinkSet links) {
  const int64_t duration = context_.DrawDuration();
  world_.Inject(fault, FaultPhase::kOnce, kNoNode, kNoNode, duration);
  context_.wires.Cut(links, world_.choices.Below(2) == 0 ? 0 : 1'000'000, world_.now + duration);
  cut_timer_.Set(duration, [this] { context_.wires.Cut({}, 0, 0); });
}

void Nemesis::InjectNetworkFaults() {
  if (cut_timer_.is_set()) return;
  const auto draw_side = [this] { return static_cast<ServerSet>(world_.choices.Below(1 << kServersMax) << 1); };
  if (world_.Strikes(Fault::kPartition)) {
    const ServerSet side = draw_side();
    Cut(Fault::kPartition, LinkSet::Both(side, ~side));
  } else if (world_.Strikes(Fault::kOneWay)) {
    const ServerSet side = draw_side();
    Cut(Fault::kOneWay, LinkSet::Between(side, ~side));
  } else if (world_.Strikes(Fault::kIsolateLeader)) {
    if (const Host* leader = Leader()) Cut(Fault::kIsolateLeader, LinkSet::Both(Only(leader->number()), ~ServerSet{0}));
  }
}

// Hosts with an embedding program (Host::Guest) are never paused, because that program's calls would miss their
// deadlines. A pause may continue after Heal has ended the other faults.
void Nemesis::MaybePause(Fault fault) {
  if (!world_.Strikes(fault)) return;
  const Host* const host = fleet_.Pick(
      [](const Host& any) { return any.is_listening() && !any.has_guest() && !any.process()->tasks().is_paused(); });
  if (host == nullptr) return;
  const int64_t duration = 2 * context_.DrawDuration();
  world_.Inject(fault, FaultPhase::kOnce, {host->number(), 0}, kNoNode, duration);
  TaskList& tasks = host->process()->tasks();
  fault == Fault::kPause ? tasks.PauseUntil(world_.now + duration) : tasks.SuspendUntil(world_.now + duration);
}

// Makes a random host's wall clock jump. In runs that also suspend machines, the clock only jumps forward, because
// a process relies on its wall clock to detect that its machine was suspended.
void Nemesis::MaybeSetWallClock() {
  constexpr int64_t kOffsetMillisMax = 1000;
  Host* const host = Victim(Fault::kClockJump);
  if (host == nullptr) return;
  TaskList& tasks = host->process()->tasks();
  const int64_t least =
      world_.scenario.fault_ppm[Fault::kSuspend] != 0 ? tasks.wall_offset_millis() : -kOffsetMillisMax;
  tasks.SetWallOffset(world_.choices.Between(least, kOffsetMillisMax));
}

void Nemesis::InjectProcessFaults() {
  MaybeSetWallClock();
  if (Host* host = Victim(Fault::kSyncFailure)) {
    host->process()->FailSyncsUntil(world_.now + context_.DrawDuration() / 4);
  }
  MaybePause(Fault::kPause);
  MaybePause(Fault::kSuspend);
  if (Host* host = Victim(Fault::kSlowDisk)) host->process()->SlowDiskUntil(world_.now + context_.DrawDuration());
  if (Host* host = Victim(Fault::kDiskFull)) host->process()->FillDiskUntil(world_.now + 4 * context_.DrawDuration());
  if (Host* host = Victim(Fault::kCrash)) host->Crash();
  if (Host* host = Victim(Fault::kShutdown)) host->Shutdown();
  if (Host* host = Victim(Fault::kEngineSwitch)) {
    host->command_line().uses_disk_engine = !host->command_line().uses_disk_engine;
    Restart(*host);
  }
  if (world_.Strikes(Fault::kVersionChange)) {
    Host* const host =
        fleet_.Pick([](const Host& any) { return any.can_be_stopped() && any.command_line().is_old_release; });
    if (host != nullptr) {
      world_.Inject(Fault::kVersionChange, FaultPhase::kOnce, {host->number(), 0});
      host->command_line().is_old_release = false;
      Restart(*host);
    }
  }
  if (Host* leader = world_.Strikes(Fault::kCrashLeader) ? Leader() : nullptr) {
    world_.Inject(Fault::kCrashLeader, FaultPhase::kOnce, {leader->number(), 0});
    leader->Crash();
  }
  if (world_.Strikes(Fault::kCrashAll)) {
    world_.Inject(Fault::kCrashAll, FaultPhase::kOnce, kNoNode);
    for (Host* host : fleet_.Select([](const Host& any) { return any.can_be_stopped(); })) host->Crash();
  }
  if (const Host* host = world_.Strikes(Fault::kStalledClient) ? fleet_.PickListeningMember() : nullptr) {
    world_.Inject(Fault::kStalledClient, FaultPhase::kOnce, {host->number(), 0});
    const uint64_t kind = world_.choices.Below(zookeeper_.HasPort(*host) ? 4 : 3);
    if (kind == 0) StartStalledClient(context_, *host);
    if (kind == 1) SendUnreadRequests(context_, api_, *host);
    if (kind == 2) SendUnfinishedRequests(context_, api_, *host);
    if (kind == 3) zookeeper_.StartStalledClient(*host);
  }
}

void Nemesis::CopyStrangersDirectory() {
  Host& stranger = fleet_.stranger();
  if (!stranger.is_ready() || foreign_disk_.has_value()) return;
  // A clean shutdown writes the key-value state, with its cluster's identity, to the directory keys/.
  stranger.Shutdown();
  stranger.OnStart([this, &stranger] {
    foreign_disk_ = stranger.disk().Clone();
    stranger.Retire();
  });
}

void Nemesis::InjectDirectoryFaults() {
  const auto damage = [this](Fault fault, Host::DamageMaker make) {
    if (!world_.Strikes(fault)) return;
    Host* const host = fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.is_ready(); });
    if (host == nullptr) return;
    host->DamageNextStart(std::move(make));
    Restart(*host);
  };
  damage(Fault::kLostFile, [this](runtime::MemoryDisk& disk) { return Damage::RemoveFile(context_, disk); });
  damage(Fault::kTruncatedFile, [this](runtime::MemoryDisk& disk) { return Damage::TruncateFile(context_, disk); });
  if (foreign_disk_.has_value()) {
    damage(Fault::kForeignCopy,
           [this](runtime::MemoryDisk& disk) { return Damage::MixIn(context_, disk, *foreign_disk_); });
  }
  if (world_.Strikes(Fault::kOlderCopy)) operator_.CopyDirectory();
}

void Nemesis::StartProcedures() {
  if (world_.Strikes(Fault::kAuthChange)) auth_.Change();
  const auto begins = [this](Fault fault) { return operator_.procedure().is_idle() && world_.Strikes(fault); };
  if (begins(Fault::kRestore)) operator_.Restore();
  if (begins(Fault::kForceNewCluster)) operator_.ForceNewCluster();
  if (begins(Fault::kWipe)) operator_.ReplaceMember();
  if (begins(Fault::kMembership)) operator_.ChangeMembership();
}

}  // namespace lockstep::sim::member
