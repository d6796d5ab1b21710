#include "sim/member/nemesis.h"

#include <utility>

#include "sim/member/bad_requests.h"
#include "sim/member/process.h"
#include "sim/member/stalled_client.h"

namespace lockstep::sim::member {

Nemesis::Nemesis(Context& context, Fleet& fleet, Api& api, Operator& person, AuthClients& auth,
                 ZooKeeperClients& zookeeper)
    : ProcessNemesis(context),
      context_(context),
      fleet_(fleet),
      api_(api),
      operator_(person),
      auth_(auth),
      zookeeper_(zookeeper) {
  if (world_.scenario.fault_ppm[Fault::kForeignCopy] != 0) {
    Host& stranger = fleet_.stranger();
    stranger.Install(strangers_cluster_, {.initial_cluster = {stranger.number()}, .uses_disk_engine = true});
  }
}

void Nemesis::InjectOwnFaults() {
  CopyStrangersDirectory();
  StartProcedures();
  InjectDirectoryFaults();
  ChangeCommandLines();
  StallClient();
}

void Nemesis::Restart(Host& host) { world_.choices.Below(2) == 0 ? host.Crash() : host.Shutdown(); }

void Nemesis::ChangeCommandLines() {
  if (auto* host = static_cast<Host*>(Victim(Fault::kEngineSwitch))) {
    host->command_line().uses_disk_engine = !host->command_line().uses_disk_engine;
    Restart(*host);
  }
  const auto is_old = [this](const Supervisor& any) { return fleet_[any.number()].command_line().is_old_release; };
  if (auto* host = static_cast<Host*>(Victim(Fault::kVersionChange, is_old))) {
    host->command_line().is_old_release = false;
    Restart(*host);
  }
}

void Nemesis::StallClient() {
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
  damage(Fault::kForeignCopy, [this](runtime::MemoryDisk& disk) -> std::optional<Damage> {
    const Host* const peer = fleet_.PickListeningMember();
    if (peer == nullptr) return std::nullopt;
    return Damage::TakeFromPeer(context_, disk, peer->disk());
  });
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
