#include "server/sim/member/nemesis.h"

#include <algorithm>
#include <utility>

#include "server/sim/member/clients/bad_requests.h"
#include "server/sim/member/clients/stalled_client.h"
#include "server/sim/member/process.h"
#include "sim/process/directories.h"

namespace lockstep::sim::member {

Nemesis::Nemesis(Context& context, Fleet& fleet, Api& api, Operator& person, AuthClients& auth,
                 ZooKeeperClients& zookeeper, ClientComputer& clients)
    : ProcessNemesis(context),
      context_(context),
      fleet_(fleet),
      api_(api),
      operator_(person),
      auth_(auth),
      zookeeper_(zookeeper),
      clients_(clients) {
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
  if (world_.Strikes(Fault::kClientRestart)) {
    world_.Inject(Fault::kClientRestart, FaultPhase::kOnce, kNoNode);
    clients_.LoseConnections();
  }
}

void Nemesis::ChangeCommandLines() {
  if (auto* host = static_cast<Host*>(Victim(Fault::kEngineSwitch))) {
    host->command_line().uses_disk_engine = !host->command_line().uses_disk_engine;
    host->Stop();
  }
  const auto is_old = [this](const Supervisor& any) { return fleet_[any.number()].command_line().is_old_release; };
  if (auto* host = static_cast<Host*>(Victim(Fault::kVersionChange, is_old))) {
    host->command_line().is_old_release = false;
    host->Stop();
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
  using runtime::MemoryDisk;
  const auto damage = [this](Fault fault, FileMistakes::DamageMaker make, bool must_be_refused = false) {
    if (!world_.Strikes(fault)) return;
    Host* const host = fleet_.Pick([this](const Host& any) { return fleet_.IsMember(any) && any.is_ready(); });
    if (host == nullptr) return;
    host->mistakes().Plan(std::move(make), must_be_refused);
    host->Stop();
  };
  const auto draw_path = [this](const MemoryDisk& disk) {
    return DrawPath(context_, FilesAt(disk, kDataDirectory), 1);
  };
  damage(Fault::kLostFile, [=](MemoryDisk& disk) { return Damage(Fault::kLostFile, draw_path(disk), disk, {}); });
  damage(Fault::kTruncatedFile, [this](MemoryDisk& disk) {
    return Damage::Truncate(context_, DrawFile(context_, FilesAt(disk, kDataDirectory)), disk);
  });
  damage(Fault::kDamagedBlock, [this](MemoryDisk& disk) {
    return Damage::Flip(context_, DrawFile(context_, FilesAt(disk, kDataDirectory)), disk);
  });
  if (foreign_disk_.has_value()) {
    const auto mix_in = [this](MemoryDisk& disk) {
      const std::string part = kDataDirectory + context_.Pick<std::string>({"/member.json", "/member", "/keys"});
      return Damage::CopyFrom(context_, Fault::kForeignCopy, part, disk, *foreign_disk_);
    };
    damage(Fault::kForeignCopy, mix_in, /*must_be_refused=*/true);
  }
  damage(Fault::kForeignCopy, [=, this](MemoryDisk& disk) -> std::optional<Damage> {
    const Host* const peer = fleet_.PickListeningMember();
    if (peer == nullptr) return std::nullopt;
    return Damage::CopyFrom(context_, Fault::kForeignCopy, draw_path(peer->disk()), disk, peer->disk());
  });
  const auto clone_peer = [this](MemoryDisk& disk) -> std::optional<Damage> {
    const Host* const peer = fleet_.PickListeningMember();
    // With a stranger's flags or --force-new-cluster, the copy looks like a move or a recovery (docs/limits.md).
    const auto can_notice = [&disk](const Host* member) {
      return &member->disk() == &disk && !member->command_line().forces_new_cluster;
    };
    if (peer == nullptr || std::ranges::none_of(fleet_.Members(), can_notice)) return std::nullopt;
    return Damage::CopyFrom(context_, Fault::kForeignCopy, kDataDirectory, disk, peer->disk());
  };
  damage(Fault::kForeignCopy, clone_peer, /*must_be_refused=*/true);
  if (!world_.MayStrike(Fault::kOlderCopy)) return;
  // Few runs have a copy for long, so the fault's usual rate would seldom use one.
  constexpr uint32_t kUseOfCopyPpm = 300'000;
  if (world_.Strikes(Fault::kOlderCopy, kUseOfCopyPpm)) operator_.RollBackPart();
  operator_.CopyDirectory();
}

void Nemesis::StartProcedures() {
  if (world_.Strikes(Fault::kAuthChange)) auth_.Change();
  if (operator_.may_begin() && world_.Strikes(Fault::kRestore)) operator_.Restore();
  if (operator_.may_begin() && world_.Strikes(Fault::kForceNewCluster)) operator_.ForceNewCluster();
  if (operator_.may_change_members() && world_.Strikes(Fault::kWipe)) operator_.ReplaceMember();
  if (operator_.may_change_members() && world_.Strikes(Fault::kMembership)) operator_.ChangeMembership();
}

}  // namespace lockstep::sim::member
