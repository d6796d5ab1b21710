#include "sim/multi/operator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/machine/map_machine.h"
#include "runtime/multi/transport/replica_id.h"
#include "sim/multi/machines.h"

namespace lockstep::sim::multi {
namespace {

constexpr size_t kOpenGroupsMax = 6;
constexpr size_t kGroupsMax = 12;

bool IsServing(const GroupRecord& group) { return group.is_open && !group.is_destroyed; }

std::vector<NodeId> VotersOf(const GroupRecord& group) { return {group.voters.begin(), group.voters.end()}; }

// Returns a voter whose data is lost or damaged, or kNoNode.
NodeId FindWeakVoter(const GroupRecord& group) {
  for (const auto& [id, replica] : group.replicas) {
    if (group.voters.contains(id) && (replica.is_lost || replica.is_damaged)) return id;
  }
  return kNoNode;
}

bool HasLostVoter(const GroupRecord& group) {
  const NodeId weak = FindWeakVoter(group);
  return IsServing(group) && weak != kNoNode && group.replicas.at(weak).is_lost;
}

}  // namespace

// Adds a Raft group. Every third group gets an id whose low 56 bits equal 1, like those of the first group. This
// detects a transport or a log that truncates group ids.
Procedure& Operator::AddGroup(const std::string& kind) {
  const GroupId number = context_.groups.size() + 1;
  const GroupId id = number % 3 == 0 ? number << 56 | 1 : number;
  GroupRecord& group = context_.groups[id];
  group.id = id;
  group.kind = kind;
  return procedures_.try_emplace(id, context_, hosts_, group).first->second;
}

Procedure* Operator::PickIdle(const std::function<bool(const GroupRecord&)>& condition) {
  std::vector<Procedure*> suitable;
  for (auto& [id, procedure] : procedures_) {
    if (procedure.is_idle() && condition(procedure.group())) suitable.push_back(&procedure);
  }
  return suitable.empty() ? nullptr : context_.Pick(suitable);
}

std::vector<uint32_t> Operator::FindFreeServers(const GroupRecord& group) const {
  std::vector<uint32_t> free;
  for (uint32_t server = 1; server <= hosts_.size(); ++server) {
    if (std::ranges::count(group.voters, server, &NodeId::number) == 0) free.push_back(server);
  }
  return free;
}

bool Operator::CanLose(const GroupRecord& group, NodeId replica) const {
  const NodeId weak = FindWeakVoter(group);
  return IsServing(group) && procedures_.at(group.id).is_idle() && group.voters.size() >= 3 &&
         (weak == kNoNode || weak == replica);
}

std::optional<std::string> Operator::DescribePending() const {
  for (const auto& [id, procedure] : procedures_) {
    if (!procedure.is_idle()) return absl::StrCat("group ", id, ": ", procedure.Describe());
    if (HasLostVoter(context_.groups.at(id))) return absl::StrCat("group ", id, ": replace a lost replica");
  }
  return std::nullopt;
}

// ---- Creating and destroying groups.

bool Operator::CreateGroup() {
  if (context_.OpenGroups().size() >= kOpenGroupsMax || context_.groups.size() >= kGroupsMax) return false;
  const bool stores_objects = world_.choices.Chance(context_.tuning.object_group_ppm);
  Procedure& procedure =
      AddGroup(stores_objects ? kObjectsKind : context_.Pick<const char*>({kRegistersKind, kThreadedRegistersKind}));
  GroupRecord& group = procedure.group();
  group.is_idle = context_.groups.size() > 1 && world_.choices.Below(3) == 2;
  std::vector<NodeId> processes = context_.processes;
  for (const size_t size = context_.Pick<size_t>({3, 3, 3, 3, 3, 3, 1, 2, 5}); processes.size() > size;) {
    processes.erase(processes.begin() + static_cast<ptrdiff_t>(world_.choices.Below(processes.size())));
  }
  group.founders = runtime::FoundersOn(processes);
  group.voters = group.founders.voters;
  for (const NodeId process : processes) {
    procedure.RetryOn(process.number, "create the group of " + group.kind,
                      [&group](Host& host, runtime::Completion done) {
                        host.groups()->CreateGroup(group.id, group.kind, group.founders, StatusOfReplica(done));
                      });
  }
  procedure.Do([&group] { group.is_open = true; });
  for (const NodeId process : processes) {
    procedure.Await(absl::StrCat("the founder on server ", process.number, " takes part"),
                    [&host = hosts_[process.number - 1], &group] { return host.FindWorking(group.id) != nullptr; });
  }
  procedure.Do([this] { context_.Reach(Goal::kGroupCreated); });
  return true;
}

bool Operator::DestroyGroup() {
  Procedure* const procedure = context_.OpenGroups().size() > 1 ? PickIdle(IsServing) : nullptr;
  if (procedure == nullptr) return false;
  GroupRecord& group = procedure->group();
  group.is_destroyed = true;
  const uint64_t first = world_.choices.Below(hosts_.size());
  for (size_t i = 0; i < hosts_.size(); ++i) {
    const uint32_t server = hosts_[(first + i) % hosts_.size()].number();
    procedure->RetryOn(server, "destroy the group", [&group](Host& host, runtime::Completion done) {
      host.groups()->DestroyGroup(group.id, std::move(done));
    });
    procedure->Do([this, &group, server] {
      tombstones_[group.id] |= Only(server);
      for (auto& [id, replica] : group.replicas) replica.is_removed = replica.is_removed || id.number == server;
    });
  }
  procedure->Do([this] { context_.Reach(Goal::kGroupDestroyed); });
  return true;
}

// ---- Moving and replacing replicas.

// Replaces `replica` with a new one on `server`. If the old replica is on that server, it must be deleted first.
void Operator::Replace(Procedure& procedure, NodeId replica, uint32_t server) {
  const bool is_lost = procedure.group().replicas[replica].is_lost;
  const bool in_place = server == replica.number;
  if (in_place && !is_lost) procedure.Leave(replica);
  if (in_place) procedure.Delete(replica, is_lost ? runtime::Removal::kForced : runtime::Removal::kIfNotVoter);
  const Procedure::FutureId successor = procedure.AddReplica(server);
  if (in_place && !is_lost) return procedure.Join(successor);
  // Pause, so that the group keeps sending messages to the lost replica for a while.
  if (is_lost) procedure.Sleep(context_.DrawDuration() / 4);
  if (is_lost && world_.choices.Below(2) == 0) {
    procedure.Leave(replica);
    procedure.Join(successor);
  } else {
    procedure.Move(replica, successor);
  }
  if (in_place) return;
  procedure.Sleep(context_.DrawDuration() / 2);
  procedure.Delete(replica, runtime::Removal::kIfNotVoter);
}

bool Operator::MoveReplica() {
  Procedure* const procedure = PickIdle([](const GroupRecord& any) { return IsServing(any) && !HasLostVoter(any); });
  if (procedure == nullptr) return false;
  GroupRecord& group = procedure->group();
  const NodeId replica = context_.Pick(VotersOf(group));
  std::vector<uint32_t> servers = FindFreeServers(group);
  const bool can_lose = CanLose(group, replica);
  if (can_lose) servers.push_back(replica.number);
  if (servers.empty()) return false;
  const uint32_t server = context_.Pick(servers);
  // In half of the replacements on the same server, the operator deletes the voter by force.
  if (server == replica.number && world_.choices.Below(2) == 0) group.replicas[replica].is_lost = true;
  Replace(*procedure, replica, server);
  return true;
}

void Operator::ReplaceLostReplicas() {
  while (Procedure* const procedure = PickIdle(HasLostVoter)) {
    GroupRecord& group = procedure->group();
    const NodeId replica = FindWeakVoter(group);
    std::vector<uint32_t> servers = FindFreeServers(group);
    servers.push_back(replica.number);
    Replace(*procedure, replica, context_.Pick(servers));
    const bool was_wiped = runtime::ProcessOf(replica) != context_.processes[replica.number - 1];
    procedure->Do(
        [this, was_wiped] { context_.Reach(was_wiped ? Goal::kLostReplicaReplaced : Goal::kDamagedReplicaReplaced); });
  }
}

bool Operator::WipeServer() {
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  const uint32_t server = host.number();
  std::vector<ReplicaRecord*> lost;
  for (auto& [id, procedure] : procedures_) {
    GroupRecord& group = procedure.group();
    if (Has(procedure.servers(), server)) return false;
    for (const NodeId voter : group.voters) {
      if (voter.number != server || group.is_destroyed) continue;
      if (!CanLose(group, voter)) return false;
      lost.push_back(&group.replicas[voter]);
    }
  }
  context_.Log(server, "loses its disk");
  for (ReplicaRecord* const replica : lost) replica->is_lost = true;
  for (auto& [id, servers] : tombstones_) servers &= ~Only(server);
  host.ReplaceDisk(std::make_shared<runtime::MemoryDisk>());
  ++context_.processes[server - 1].incarnation;
  return true;
}

// ---- Backups.

// Begins the linearizability history of the group `restored` with one write per key. Each write has the value that
// the key had in `origin` at log index `index`, which is the value that the backup must hold.
void Operator::SeedRestoredHistory(const GroupRecord& origin, Index index, GroupRecord& restored) {
  runtime::MapMachine model;
  std::vector<std::string> replies;
  for (auto at = origin.executed.begin(); at != origin.executed.upper_bound(index); ++at) {
    const runtime::Command command{at->first, 0, at->second};
    model.Apply({&command, 1}, replies);
  }
  for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
    const uint64_t value = DecodeRegisterValue(model.Lookup(KeyName(key)).value_or("")).value_or(0);
    restored.history.Begin(0, {.kind = OperationKind::kWrite, .key = key, .argument = value});
    restored.history.End(0, Answer::kOk, 0);
  }
}

// Groups that store objects refuse backups, because their snapshots do not contain the objects' data.
bool Operator::BackUpAndRestore() {
  Procedure* const source =
      PickIdle([](const GroupRecord& any) { return IsServing(any) && !any.stores_objects() && !any.is_restored; });
  if (source == nullptr || context_.groups.size() >= kGroupsMax) return false;
  GroupRecord& origin = source->group();
  struct Backup {
    std::shared_ptr<runtime::MemoryDisk> disk;
    Index needed = 0;
    std::optional<Index> index;
  };
  const auto backup = std::make_shared<Backup>();
  source->RetryOnLeader("take a backup", [&origin, backup](Host& host, const runtime::Completion& done) {
    *backup = {std::make_shared<runtime::MemoryDisk>(), origin.monitor.committed_index(), std::nullopt};
    host.FindWorking(origin.id)->Backup(host.Mount(backup->disk), ReadLevel::kLinearizable,
                                        [backup, done](const runtime::Answer& answer) {
                                          backup->index = answer.index;
                                          done(answer.status);
                                        });
  });
  source->Do([this, &origin, backup] {
    if (*backup->index < backup->needed) {
      context_.Fail("BackupComplete", origin, kNoNode,
                    absl::StrCat("the backup ends at ", *backup->index, ", but ", backup->needed, " was committed"));
    }
    backup->disk->Crash([] { return false; });
    Procedure& procedure = AddGroup(origin.kind);
    GroupRecord& group = procedure.group();
    group.is_restored = true;
    SeedRestoredHistory(origin, *backup->index, group);
    const NodeId first = runtime::ReplicaId(context_.Pick(context_.processes), 0);
    group.voters.insert(first);
    procedure.RetryOn(first.number, "restore a backup", [&group, backup](Host& host, runtime::Completion done) {
      // An earlier attempt may have succeeded even though the operator did not receive its result.
      if (host.FindWorking(group.id) != nullptr) return done(absl::OkStatus());
      host.groups()->RestoreGroup(group.id, group.kind, host.Mount(backup->disk), StatusOfReplica(std::move(done)));
    });
    procedure.Do([this, &group] {
      group.is_open = true;
      context_.Reach(Goal::kGroupRestored);
    });
    std::vector<uint32_t> servers = FindFreeServers(group);
    servers.resize(std::min<size_t>(servers.size(), 2));
    for (const uint32_t server : servers) procedure.Join(procedure.AddReplica(server));
  });
  return true;
}

// ---- Operator mistakes.

bool Operator::MakeMistake() {
  Procedure* const procedure = PickIdle([](const GroupRecord&) { return true; });
  if (procedure == nullptr) return false;
  const GroupRecord& group = procedure->group();
  const auto removed = std::ranges::find_if(group.founders.voters, [&group](NodeId founder) {
    return group.replicas.contains(founder) && group.replicas.at(founder).is_removed;
  });
  if (group.is_destroyed) {
    ReuseDestroyedId(*procedure);
  } else if (removed != group.founders.voters.end()) {
    ReuseRemovedId(*procedure, *removed);
  } else {
    RemoveVoter(*procedure);
  }
  return true;
}

void Operator::ReuseDestroyedId(Procedure& procedure) {
  const GroupRecord& group = procedure.group();
  const NodeId process = context_.Pick(context_.processes);
  if (!Has(tombstones_[group.id], process.number)) return;
  const bool creates = world_.choices.Below(2) == 0;
  const auto reuse = [&group, process, creates](Host& host, runtime::Completion done) {
    if (!creates) return host.groups()->AddReplica(group.id, group.kind, StatusOfReplica(std::move(done)));
    host.groups()->CreateGroup(group.id, group.kind, runtime::FoundersOn({process}), StatusOfReplica(std::move(done)));
  };
  procedure.TryOn(process.number, "use the id again", reuse, [this, &group, process](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kDestroyedIdRefused);
    if (status.ok()) context_.Fail("RemovedStaysRemoved", group, process, "the destroyed group has been created again");
  });
}

// Simulates a startup script that creates its groups every time it runs, and so reuses the id of a removed replica.
void Operator::ReuseRemovedId(Procedure& procedure, NodeId founder) {
  const GroupRecord& group = procedure.group();
  const auto reuse = [&group](Host& host, runtime::Completion done) {
    host.groups()->CreateGroup(group.id, group.kind, group.founders, StatusOfReplica(std::move(done)));
  };
  procedure.TryOn(founder.number, "create the founder again", reuse, [=, this, &group](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kRemovedIdRefused);
    if (status.ok()) context_.Fail("RemovedStaysRemoved", group, founder, "the removed founder has been created again");
  });
}

// Tries to delete a voter without force. The process must refuse, or Host reports a violation. The attempt is
// skipped if the replica lags and does not know yet that it is a voter.
void Operator::RemoveVoter(Procedure& procedure) {
  const GroupRecord& group = procedure.group();
  const NodeId voter = context_.Pick(VotersOf(group));
  const auto remove = [&group, voter](Host& host, runtime::Completion done) {
    const runtime::Group* const replica = host.FindWorking(group.id);
    if (replica == nullptr || !replica->state().configuration().IsVoter(voter)) return done(absl::CancelledError(""));
    host.groups()->RemoveReplica(group.id, runtime::Removal::kIfNotVoter, std::move(done));
  };
  procedure.TryOn(voter.number, "delete a voter", remove, [this](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kVoterRemovalRefused);
  });
}

}  // namespace lockstep::sim::multi
