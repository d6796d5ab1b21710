#include "extras/programs/operator.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "kvsm/cluster_version.h"
#include "server/embed/this_process.h"
#include "server/etcd/service/member_id.h"
#include "sim/process/damage.h"

namespace lockstep::sim::app {
namespace {

constexpr const char* kBackupPath = "/the operator's backup";

std::unique_ptr<kv::Client> ConnectTo(const Member& member) {
  const kv::ServerOptions& options = member.options;
  return kv::Client::Connect({.endpoints = {"http://" + StackWires::ClientAddress(member.host->number())},
                              .credentials = options.credentials,
                              .default_timeout = 8 * options.election_timeout})
      .value();
}

absl::StatusOr<kv::Member> Find(const kv::Result<std::vector<kv::Member>>& list, const Member& member) {
  if (!list.ok()) return list.status();
  const auto found = std::ranges::find(*list, std::vector{member.options.peer_url}, &kv::Member::peer_urls);
  if (found == list->end()) return absl::NotFoundError(member.options.name + " is not a member");
  return *found;
}

}  // namespace

Operator::Operator(member::Context& context, Kernel& kernel, std::deque<Member>& members, Mandate mandate)
    : ProcessNemesis(context), context_(context), kernel_(kernel), members_(members), mandate_(mandate) {
  for (Member& member : members)
    member.is_old_release = mandate != Mandate::kNothing && context.has_fault(Fault::kVersionChange);
}

int Operator::RunMember(Member& member) {
  kv::ServerOptions options = member.options;
  options.configure = [this, &member, is_old = member.is_old_release](server::Settings& settings) {
    // This is the cluster version of the first release that had kv::Server.
    if (is_old) settings.cluster_version_max = kvsm::kClusterVersionZnodes;
    if (mandate_ == Mandate::kDisasters && settings.data_dir != member.options.data_dir) {
      kernel_.ReportMisuse("changes data_dir, so the operator cannot restore it. Set it through ConfigureServers");
    }
    if (member.options.configure != nullptr) member.options.configure(settings);
  };
  if (member.needs_restore) {
    // FailedPrecondition means that an interrupted attempt has got far enough.
    const absl::Status status = kv::Server::Restore(kBackupPath, options);
    if (!status.ok() && !absl::IsFailedPrecondition(status)) return 1;
    member.needs_restore = false;
  }
  // The copy keeps what a process changes in its function's captures from surviving a crash.
  if (const auto main = member.main) return main(options);
  const absl::StatusOr<int> exit = member.host->RunServer(options);
  if (!exit.ok() && !member.is_leaving)
    world_.Fail("UnexpectedExit", {member.host->number(), 0}, exit.status().ToString());
  return exit.value_or(1);
}

absl::Status Operator::CheckIdle() const {
  const auto has_quit = [](const Member& member) { return member.host->has_finished() && !member.is_leaving; };
  if (!is_busy() || std::ranges::any_of(members_, has_quit)) return absl::OkStatus();
  return absl::UnavailableError(
      "the operator still " + progress_ +
      ". It needs members that keep running with the options that main receives; otherwise call DisableOperator");
}

void Operator::InjectOwnFaults() {
  if (mandate_ == Mandate::kNothing) return;
  RestartOne(Fault::kVersionChange, [](Member& member) { return std::exchange(member.is_old_release, false); });
  RestartOne(Fault::kEngineSwitch, [](Member& member) {
    kv::StorageEngine& engine = member.options.storage_engine;
    engine = engine == kv::StorageEngine::kDisk ? kv::StorageEngine::kMemory : kv::StorageEngine::kDisk;
    return true;
  });
  if (is_busy()) return;
  std::vector<Fault> faults;
  // The other members must form a majority without the one that is replaced.
  if (members_.size() >= 3)
    faults = {Fault::kWipe,          Fault::kMembership, Fault::kLostFile,
              Fault::kTruncatedFile, Fault::kOlderCopy,  Fault::kForeignCopy};
  if (mandate_ == Mandate::kDisasters) faults.insert(faults.end(), {Fault::kRestore, Fault::kForceNewCluster});
  std::erase_if(faults, [this](Fault fault) { return !world_.Strikes(fault); });
  if (faults.empty()) return;
  const Fault fault = context_.Pick(faults);
  const auto main = [this, fault, &target = members_[world_.choices.Below(members_.size())]](ProgramHost&) {
    RunProcedure(fault, target);
    return 0;
  };
  host_.emplace(context_, kernel_, Lane{"the operator", kServersMax}, main, 0).Hide();
}

void Operator::RestartOne(Fault fault, const std::function<bool(Member&)>& change) {
  if (!world_.Strikes(fault)) return;
  Member& member = members_[world_.choices.Below(members_.size())];
  if (!change(member)) return;
  world_.Inject(fault, FaultPhase::kOnce, {member.host->number(), 0});
  member.host->Stop();
}

void Operator::RunProcedure(Fault fault, Member& target) {
  progress_ = "lists the members";
  if (!Survey()) return kernel_.Log("does nothing, because not every member answers it with the declared member list");
  if (!world_.faults_on) return;
  world_.Inject(fault, FaultPhase::kOnce, {target.host->number(), 0});
  if (fault == Fault::kRestore || fault == Fault::kForceNewCluster) {
    mandate_ = Mandate::kMaintenance;
    return fault == Fault::kRestore ? Restore() : ForceNewCluster(target);
  }
  target.is_leaving = true;
  if (fault == Fault::kWipe) {
    Dismantle(target);
  } else if (fault != Fault::kMembership) {
    DamageFile(fault, target);
  }
  Replace(target);
}

bool Operator::Survey() {
  return std::ranges::all_of(members_, [this](Member& member) {
    const auto client = ConnectTo(member);
    if (!client->WaitUntilReady().ok()) return false;
    const auto list = client->Members();
    const auto listed = Find(list, member);
    if (listed.ok()) member.id = listed->id;
    return listed.ok() && list->size() == members_.size();
  });
}

void Operator::DamageFile(Fault fault, Member& target) {
  const bool uses_copy = fault == Fault::kForeignCopy || fault == Fault::kOlderCopy;
  const Member& source = fault == Fault::kForeignCopy ? members_[target.host->number() % members_.size()] : target;
  const runtime::MemoryDisk copy = uses_copy ? source.host->disk().Clone() : runtime::MemoryDisk();
  Linger();
  ActOnHosts([&] {
    if (target.host->process() != nullptr) target.host->Crash();
    runtime::MemoryDisk& disk = target.host->disk();
    std::vector<std::string> files = (uses_copy ? copy : disk).Paths();
    // Another copy of these files can lose data (docs/limits.md).
    std::erase_if(files, [&](const std::string& file) {
      return uses_copy && (absl::StrContains(file, "/member/log") || absl::StrContains(file, "/member/testimonies"));
    });
    std::erase_if(files, [](const std::string& file) { return Overlap(file, kProgramDirectory); });
    if (files.empty()) return;
    const std::string file = DrawFile(context_, files);
    const Damage damage =
        fault == Fault::kTruncatedFile ? Damage::Truncate(context_, file, disk) : Damage(fault, file, disk, copy);
    kernel_.lanes().Log(host_->lane(), "damages " + target.options.name + ": " + damage.description());
    for (auto& [cluster, checks] : context_.checks) checks.monitor.DiskLost(world_.step, server::NodeOf(target.id));
  });
}

void Operator::Replace(Member& target) {
  Linger();
  Repeat("removes " + target.options.name, [&](kv::Client& client) {
    const absl::Status status = client.RemoveMember(target.id).status();
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  });
  Linger();
  Dismantle(target);
  Join(target);
}

void Operator::Join(Member& target) {
  Repeat("adds " + target.options.name + " as a learner", [&](kv::Client& client) {
    const absl::Status added = client.AddLearner(target.options.peer_url).status();
    const auto listed = Find(client.Members(), target);
    if (!listed.ok() || !listed->is_learner) return added.ok() ? absl::UnavailableError("it is not listed") : added;
    target.id = listed->id;
    return absl::OkStatus();
  });
  target.options.join_existing = true;
  Reinstall(target);
  Repeat("promotes " + target.options.name, [&](kv::Client& client) {
    const auto listed = Find(client.Members(), target);
    return listed.ok() && !listed->is_learner ? absl::OkStatus() : client.PromoteMember(target.id).status();
  });
}

void Operator::ForceNewCluster(Member& survivor) {
  Linger();
  for (Member& member : members_) {
    if (&member != &survivor) Dismantle(member);
  }
  ActOnHosts([&] {
    survivor.options.force_new_cluster = true;
    if (survivor.host->process() != nullptr) survivor.host->Crash();
  });
  Repeat("forces a new cluster on " + survivor.options.name,
         [](kv::Client& client) { return client.WaitUntilReady().status(); });
  survivor.options.force_new_cluster = false;
  for (Member& member : members_) {
    if (&member != &survivor) Join(member);
  }
}

void Operator::Restore() {
  Repeat("takes a backup", [this](kv::Client& client) {
    return client.Backup(kBackupPath, 20 * members_.front().options.election_timeout).status();
  });
  Linger();
  for (Member& member : members_) Dismantle(member);
  for (Member& member : members_) {
    member.is_dismantled = member.options.join_existing = false;
    member.needs_restore = true;
  }
  for (Member& member : members_) Reinstall(member);
  Repeat("restores the backup", [](kv::Client& client) { return client.WaitUntilReady().status(); });
}

void Operator::Dismantle(Member& member) {
  if (std::exchange(member.is_dismantled, true)) return;
  kernel_.Log("empties the disk of " + member.options.name);
  ActOnHosts([&] { member.host->Dismantle(); });
}

void Operator::Reinstall(Member& member) {
  member.is_dismantled = member.is_leaving = member.is_old_release = false;
  member.options.initial_cluster.clear();
  for (const Member& other : members_) {
    if (!other.is_dismantled) member.options.initial_cluster[other.options.name] = other.options.peer_url;
  }
  member.host->Reinstall();
}

void Operator::Repeat(const std::string& step, const std::function<absl::Status(kv::Client&)>& attempt) {
  kernel_.Log(progress_ = step);
  for (size_t turn = 0;; ++turn) {
    const Member& asked = members_[turn % members_.size()];
    if (asked.is_leaving || asked.is_dismantled) continue;
    const absl::Status status = attempt(*ConnectTo(asked));
    if (status.ok()) return;
    progress_ = step + " (" + status.ToString() + ")";
    kv::this_process::Sleep(std::chrono::microseconds(kernel_.time_scale_micros() / 8));
  }
}

void Operator::ActOnHosts(const std::function<void()>& action) {
  context_.tasks.RunAfter(0, [&] {
    action();
    kernel_.Unpark(&action);
  });
  kernel_.Park(&action, runtime::threading::kWaitMax);
}

void Operator::Linger() { kv::this_process::Sleep(std::chrono::microseconds(context_.DrawDuration())); }

}  // namespace lockstep::sim::app
