#include "sim/multi/nemesis.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/multi/procedure.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {

Nemesis::Nemesis(Context& context, Hosts& hosts, Operator& person, Workload& workload)
    : context_(context),
      world_(context.world),
      hosts_(hosts),
      operator_(person),
      workload_(workload),
      tick_timer_(context.tasks),
      cut_timer_(context.tasks) {}

// Delays the first periodic fault by a short random time, because the first groups can bootstrap only while all
// their initial members are up.
void Nemesis::Start() {
  tick_timer_.Set(world_.choices.Between(1, 4 * context_.election_micros()), [this] { Tick(); });
}

void Nemesis::Tick() {
  tick_timer_.Set(world_.scenario.fault_interval_micros, [this] { Tick(); });
  operator_.ReplaceLostReplicas();
  StartProcedures();
  InjectNetworkFaults();
  InjectDiskFaults();
  InjectReplicaFaults();
  InjectProcessFaults();
}

void Nemesis::Heal() {
  world_.faults_on = false;
  context_.wires.Cut({}, 0, 0);
  for (Host& host : hosts_) {
    if (host.process() == nullptr) continue;
    host.process()->SlowDiskUntil(0);
    host.process()->FillDiskUntil(0);
  }
  if (world_.observer != nullptr) world_.observer->OnHealed(world_.now);
}

Host* Nemesis::Victim(Fault fault) {
  if (!world_.Strikes(fault)) return nullptr;
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  if (host.process() == nullptr) return nullptr;
  world_.Inject(fault, FaultPhase::kOnce, {host.number(), 0});
  return &host;
}

GroupRecord* Nemesis::PickGroup() {
  const std::vector<GroupRecord*> groups = context_.OpenGroups();
  return groups.empty() ? nullptr : context_.Pick(groups);
}

Host* Nemesis::Leader(Fault fault) {
  const GroupRecord* const group = world_.Strikes(fault) ? PickGroup() : nullptr;
  const std::vector<Host*> leaders = group != nullptr ? FindLeaders(hosts_, group->id) : std::vector<Host*>();
  return leaders.empty() ? nullptr : context_.Pick(leaders);
}

void Nemesis::Cut(Fault fault, LinkSet links) {
  const int64_t duration = context_.DrawDuration();
  world_.Inject(fault, FaultPhase::kOnce, kNoNode, kNoNode, duration);
  context_.wires.Cut(links, world_.choices.Below(2) == 0 ? 0 : 1'000'000, world_.now + duration);
  cut_timer_.Set(duration, [this] { context_.wires.Cut({}, 0, 0); });
}

void Nemesis::InjectNetworkFaults() {
  if (cut_timer_.is_set()) return;
  const auto draw_side = [this] { return static_cast<ServerSet>(world_.choices.Below(1 << hosts_.size()) << 1); };
  const auto draw_one = [this] { return Only(context_.Pick(context_.processes).number); };
  if (world_.Strikes(Fault::kPartition)) {
    const ServerSet side = draw_side();
    Cut(Fault::kPartition, LinkSet::Both(side, ~side));
  } else if (world_.Strikes(Fault::kOneWay)) {
    const ServerSet side = draw_side();
    Cut(Fault::kOneWay, LinkSet::Between(side, ~side));
  } else if (world_.Strikes(Fault::kPartial)) {
    const ServerSet one = draw_one();
    Cut(Fault::kPartial, LinkSet::Both(one, draw_one()));
  } else if (const Host* leader = Leader(Fault::kIsolateLeader)) {
    Cut(Fault::kIsolateLeader, LinkSet::Both(Only(leader->number()), ~ServerSet{0}));
  }
}

void Nemesis::InjectDiskFaults() {
  const auto until = [this] { return world_.now + context_.DrawDuration(); };
  if (Host* host = Victim(Fault::kSlowDisk)) host->process()->SlowDiskUntil(until());
  if (Host* host = Victim(Fault::kDiskStall)) host->process()->StallDiskUntil(until());
  if (Host* host = Victim(Fault::kDiskFull)) host->process()->FillDiskUntil(until() + 4 * context_.election_micros());
  if (Host* host = Victim(Fault::kSyncFailure)) {
    host->process()->FailSyncsUntil(world_.now + context_.DrawDuration() / 4);
  }
  // A short run seldom has a file that bit rot can damage, so each round of fault injection tries several times.
  for (int chance = 0; chance < 4; ++chance) {
    if (world_.Strikes(Fault::kDamagedBlock)) DamageFile();
  }
  if (Host* host = older_copy_.has_value() ? nullptr : Victim(Fault::kOlderCopy)) {
    older_copy_ = {host->id(), std::make_shared<runtime::MemoryDisk>(host->disk().Clone())};
    SyncAll(*older_copy_->disk);
  }
}

// Flips a bit in a snapshot or in a pack file (which holds the data chunks of objects). Does nothing unless the
// chosen replica's whole log is committed, which guarantees that another replica has also stored each chunk.
void Nemesis::DamageFile() {
  Host& host = hosts_[context_.tuning.rotting_server - 1];
  GroupRecord* const group = PickGroup();
  const runtime::Group* const replica = group != nullptr ? host.FindWorking(group->id) : nullptr;
  if (replica == nullptr) return;
  const State& state = replica->state();
  if (!operator_.CanLose(*group, state.id) || state.commit_index < state.log.last_index()) return;
  const bool of_snapshots = world_.choices.Below(8) == 7;
  const runtime::DiskRole disk = of_snapshots ? runtime::DiskRole::kLog : runtime::DiskRole::kData;
  const auto paths = FilesAt(host.disk(), DirectoryOfReplica(context_.tuning, disk, group->id, state.id));
  if (paths.empty()) return;
  const std::string path = context_.Pick(paths);
  const size_t size = host.disk().Content(path).size();
  if (size == 0) return;
  const uint64_t offset = world_.choices.Below(size);
  world_.Inject(Fault::kDamagedBlock, FaultPhase::kOnce, {host.number(), 0}, kNoNode, static_cast<int64_t>(offset));
  context_.Log(host.number(), absl::StrCat("a bit of ", path, " flips at offset ", offset));
  host.disk().Damage(path, offset, static_cast<char>(1 << world_.choices.Below(8)));
  group->replicas[state.id].is_damaged = true;
}

void Nemesis::InjectReplicaFaults() {
  const GroupRecord* const group = world_.faults_on ? PickGroup() : nullptr;
  if (group == nullptr) return;
  const GroupId id = group->id;
  const auto ignore = [](const absl::Status&) {};
  if (Host* host = Victim(Fault::kApplyStall)) {
    host->process()->StallReplicaUntil(id, world_.now + 2 * context_.DrawDuration());
  }
  if (Host* host = Victim(Fault::kSnapshot)) {
    host->Call(
        [host, id](const runtime::Completion&) {
          if (runtime::Group* const replica = host->FindWorking(id)) replica->TakeSnapshot();
        },
        ignore);
  }
  if (Host* host = Victim(Fault::kTransfer)) {
    host->Call(
        [host, id](runtime::Completion done) {
          if (runtime::Group* const replica = host->FindWorking(id)) replica->HandOver(StatusOfAnswer(std::move(done)));
        },
        ignore);
  }
}

void Nemesis::InjectProcessFaults() {
  constexpr int64_t kWallOffsetMillisMax = 1000;
  if (Host* host = Victim(Fault::kClockJump)) {
    host->process()->tasks().SetWallOffset(world_.choices.Between(-kWallOffsetMillisMax, kWallOffsetMillisMax));
  }
  if (Host* host = Victim(Fault::kPause)) host->process()->tasks().PauseUntil(world_.now + context_.DrawDuration());
  if (Host* host = Victim(Fault::kCrash)) host->Crash();
  if (Host* host = Victim(Fault::kShutdown)) host->Shutdown();
  if (Host* leader = Leader(Fault::kCrashLeader)) {
    world_.Inject(Fault::kCrashLeader, FaultPhase::kOnce, {leader->number(), 0});
    leader->Crash();
  }
  if (world_.Strikes(Fault::kCrashAll)) {
    world_.Inject(Fault::kCrashAll, FaultPhase::kOnce, kNoNode);
    for (Host& host : hosts_) {
      if (host.process() != nullptr) host.Crash();
    }
  }
  if (world_.Strikes(Fault::kClientRestart)) {
    world_.Inject(Fault::kClientRestart, FaultPhase::kOnce, kNoNode);
    workload_.RestartProcess();
  }
}

void Nemesis::StartProcedures() {
  const auto maybe = [this](Fault fault, bool (Operator::*begin)()) {
    if (world_.Strikes(fault) && (operator_.*begin)()) world_.Inject(fault, FaultPhase::kOnce, kNoNode);
  };
  maybe(Fault::kWipe, &Operator::WipeServer);
  maybe(Fault::kMembership, &Operator::MoveReplica);
  maybe(Fault::kBackup, &Operator::BackUpAndRestore);
  maybe(Fault::kReusedId, &Operator::MakeMistake);
  const bool destroys = world_.faults_on && world_.choices.Below(2) == 0;
  maybe(Fault::kGroupChange, destroys ? &Operator::DestroyGroup : &Operator::CreateGroup);
}

}  // namespace lockstep::sim::multi
