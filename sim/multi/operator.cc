#include "sim/multi/operator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/machine/map_machine.h"
#include "runtime/multi/transport/replica_id.h"
#include "runtime/objects/object_format.h"
#include "sim/multi/machines.h"

namespace lockstep::sim::multi {
namespace {

constexpr size_t kOpenGroupsMax = 6;
constexpr size_t kGroupsMax = 12;

bool IsServing(const GroupRecord& group) { return group.is_open && !group.is_destroyed; }

bool MayChangeMembers(const GroupRecord& group) { return IsServing(group) && !group.is_being_repaired; }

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
  return MayChangeMembers(group) && weak != kNoNode && group.replicas.at(weak).is_lost;
}

}  // namespace

// Adds a Raft group. Every third group gets an id whose low 56 bits equal 1, like those of the first group. This
// detects a transport or a log that truncates group ids.
Procedure& Operator::AddGroup(const std::string& kind) {
  const GroupId number = context_.groups.size() + 1;
  const GroupId id = number % 3 == 0 ? number << 56 | 1 : number;
  GroupRecord& group = context_.groups[id];
  group.id = group.checks().id = id;
  group.kind = kind;
  group.is_being_repaired = context_.rebuilds_replicas;
  rivals_.try_emplace(id, context_, hosts_, group);
  return procedures_.try_emplace(id, context_, hosts_, group).first->second;
}

Procedure* Operator::PickIdle(const std::function<bool(const GroupRecord&)>& condition) {
  std::vector<Procedure*> suitable;
  for (auto& [id, procedure] : procedures_) {
    if (IsIdle(id) && condition(procedure.group())) suitable.push_back(&procedure);
  }
  return suitable.empty() ? nullptr : context_.Pick(suitable);
}

std::vector<NodeId> Operator::FindSoundProcesses() const {
  std::vector<NodeId> processes = context_.processes;
  std::erase_if(processes, [this](NodeId process) { return context_.IsStricken(process.number); });
  return processes;
}

std::vector<uint32_t> Operator::FindFreeServers(const GroupRecord& group) const {
  std::vector<uint32_t> free;
  for (const NodeId process : FindSoundProcesses()) {
    if (group.VoterOn(process.number) == kNoNode) free.push_back(process.number);
  }
  return free;
}

bool Operator::CanLose(const GroupRecord& group, NodeId replica) const {
  const NodeId weak = FindWeakVoter(group);
  return MayChangeMembers(group) && IsIdle(group.id) && group.voters.size() >= 3 &&
         (weak == kNoNode || weak == replica);
}

std::optional<std::string> Operator::DescribePending() const {
  for (const auto& [id, procedure] : procedures_) {
    if (!procedure.is_idle()) return absl::StrCat("group ", id, ": ", procedure.Describe());
    if (!IsIdle(id)) return absl::StrCat("group ", id, ": ", rivals_.at(id).Describe());
    if (HasLostVoter(context_.groups.at(id))) return absl::StrCat("group ", id, ": replace a lost replica");
  }
  return std::nullopt;
}

// ---- Creating and destroying groups.

bool Operator::CreateGroup() {
  std::vector<NodeId> processes = FindSoundProcesses();
  if (context_.OpenGroups().size() >= kOpenGroupsMax || context_.groups.size() >= kGroupsMax || processes.empty()) {
    return false;
  }
  const bool stores_objects = world_.choices.Chance(context_.tuning.object_group_ppm);
  Procedure& procedure =
      AddGroup(stores_objects ? kObjectsKind : context_.Pick<const char*>({kRegistersKind, kThreadedRegistersKind}));
  GroupRecord& group = procedure.group();
  group.is_idle = context_.groups.size() > 1 && world_.choices.Below(3) == 2;
  for (const size_t size = context_.Pick<size_t>({3, 3, 3, 3, 3, 3, 1, 2, 5}); processes.size() > size;) {
    processes.erase(processes.begin() + static_cast<ptrdiff_t>(world_.choices.Below(processes.size())));
  }
  group.founders = runtime::FoundersOn(processes);
  group.voters = group.founders.voters;
  if (DrawRemote()) {
    std::vector<uint32_t> numbers;
    for (const NodeId founder : group.voters) numbers.push_back(founder.number);
    procedure.Administer("create the group", [&group, numbers] { return client::PlanCreate(group.kind, numbers); });
    procedure.Do([this] { context_.Reach(Goal::kCreatedRemotely); });
  }
  // After a client's call, these calls must find the same founders.
  for (const NodeId process : processes) {
    procedure.RetryOn(process.number, "create the group of " + group.kind,
                      [this, &group](Host& host, runtime::Completion done) {
                        // The leader may be rebuilding a founder that has failed.
                        if (group.replicas[group.VoterOn(host.number())].may_go) return done(absl::OkStatus());
                        // An impatient operator repeats the call, and relies on the second answer.
                        if (world_.choices.Below(4) == 3)
                          host.groups()->CreateGroup(group.id, group.kind, group.founders, [](const auto&) {});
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
  if (DrawRemote()) {
    procedure->Administer("destroy the group", client::PlanDestroy);
    procedure->Do([this, &group, is_being_repaired = group.is_being_repaired] {
      for (Host& host : hosts_) {
        const runtime::Group* const replica = host.FindWorking(group.id);
        if (replica == nullptr) continue;
        // The command cannot know a silent process's replica that is not a member yet, or no longer.
        const NodeId id = replica->state().id;
        if (is_being_repaired && (!group.voters.contains(id) || group.replicas[id].may_go)) continue;
        context_.Fail("RemovedStaysRemoved", group, id, "the destroyed group runs");
      }
      context_.Reach(Goal::kDestroyedRemotely);
    });
  }
  // A stricken server may be down for long, so it comes last.
  const uint32_t stricken = std::max(context_.replaced_server, context_.rolled_back_server);
  const uint64_t first = stricken != 0 ? stricken : world_.choices.Below(hosts_.size());
  for (size_t i = 0; i < hosts_.size(); ++i) {
    const uint32_t server = hosts_[(first + i) % hosts_.size()].number();
    procedure->RetryOn(server, "destroy the group", [this, &group](Host& host, runtime::Completion done) {
      // An impatient operator does not wait for its previous call.
      const uint64_t previous = world_.choices.Below(4);
      if (previous == 2) host.groups()->RemoveReplica(group.id, runtime::Removal::kForced, [](const auto&) {});
      if (previous == 3) host.groups()->DestroyGroup(group.id, [](const auto&) {});
      host.groups()->DestroyGroup(group.id, std::move(done));
    });
    procedure->Do([this, &group, server] {
      tombstones_[group.id] |= Only(server);
      for (auto& [id, replica] : group.replicas) replica.is_removed = replica.is_removed || id.number == server;
    });
  }
  procedure->Do([this, procedure] {
    context_.Reach(Goal::kGroupDestroyed);
    for (uint64_t count = world_.choices.Below(2 * hosts_.size()); count > 0; --count) ReuseDestroyedId(*procedure);
  });
  return true;
}

// ---- Moving and replacing replicas.

// Replaces `replica` with a new one on `server`. If the old replica is on that server, it must be deleted first.
void Operator::Replace(Procedure& procedure, NodeId replica, uint32_t server) {
  const bool is_lost = procedure.group().replicas[replica].is_lost;
  const bool in_place = server == replica.number;
  const bool is_remote = DrawRemote();
  if (in_place && !is_lost) is_remote ? procedure.RemoveRemotely(replica) : procedure.Leave(replica);
  if (in_place) procedure.Delete(replica, is_lost ? runtime::Removal::kForced : runtime::Removal::kIfNotVoter);
  if (is_remote) {
    procedure.MoveRemotely(in_place && !is_lost ? kNoNode : replica, server);
    // The client deletes the old replica only if its process responds.
    if (!in_place) procedure.Delete(replica, runtime::Removal::kIfNotVoter);
    return;
  }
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
  Procedure* const procedure =
      PickIdle([](const GroupRecord& any) { return MayChangeMembers(any) && !HasLostVoter(any); });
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

bool Operator::MoveAsRival() {
  std::vector<Procedure*> busy;
  for (auto& [id, procedure] : procedures_) {
    const GroupRecord& group = procedure.group();
    if (!IsServing(group) || !rivals_.at(id).is_idle()) continue;
    if (!procedure.is_idle() || group.is_being_repaired) busy.push_back(&procedure);
  }
  // Former members stop only if they reach the survivor, which therefore has to stay.
  if (busy.empty() || context_.forces_restarts) return false;
  Procedure& first = *context_.Pick(busy);
  GroupRecord& group = first.group();
  const auto is_taken = [this, &first](uint32_t server) {
    return Has(first.servers(), server) || context_.IsStricken(server);
  };
  std::vector<NodeId> voters = VotersOf(group);
  std::erase_if(voters, [&](NodeId voter) {
    return is_taken(voter.number) || group.replicas[voter].may_go || group.replicas[voter].is_lost;
  });
  std::vector<uint32_t> servers = FindFreeServers(group);
  std::erase_if(servers, is_taken);
  if (voters.empty() || servers.empty()) return false;
  const NodeId voter = context_.Pick(voters);
  rivals_.at(group.id).MoveAsRival(voter, context_.Pick(servers));
  return true;
}

void Operator::ReplaceLostReplicas() {
  while (Procedure* const procedure = PickIdle(HasLostVoter)) {
    GroupRecord& group = procedure->group();
    const NodeId replica = FindWeakVoter(group);
    std::vector<uint32_t> servers = FindFreeServers(group);
    if (replica.number != context_.rolled_back_server) servers.push_back(replica.number);
    Replace(*procedure, replica, context_.Pick(servers));
    const bool was_wiped = runtime::ProcessOf(replica) != context_.processes[replica.number - 1];
    procedure->Do(
        [this, was_wiped] { context_.Reach(was_wiped ? Goal::kLostReplicaReplaced : Goal::kDamagedReplicaReplaced); });
  }
}

bool Operator::WipeServer() {
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  const uint32_t server = host.number();
  if (context_.IsStricken(server)) return false;
  std::vector<ReplicaRecord*> lost;
  for (auto& [id, procedure] : procedures_) {
    GroupRecord& group = procedure.group();
    if (Has(procedure.servers() | group.rival_servers, server) || group.is_being_repaired) return false;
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

// Returns the value of each key that follows from the origin's commands up to the backup's snapshot, and from the
// commands in the backup's log.
std::map<std::string, uint64_t> Operator::FindRestoredValues(const GroupRecord& restored) {
  const auto& inherited = restored.origin->executed;
  std::map<Index, std::string> commands(inherited.begin(), inherited.upper_bound(restored.first_snapshot_index));
  commands.insert(restored.executed.begin(), restored.executed.end());
  if (!restored.executed.empty()) context_.Reach(Goal::kLogRestored);
  std::map<std::string, uint64_t> values;
  if (restored.stores_objects()) {
    if (commands.empty()) return values;
    const auto listing = runtime::objects::DecodeListReply(commands.rbegin()->second);
    for (const ObjectInfo& object : listing.value().objects)
      values[object.key] = context_.object_values.at({object.length, object.crc32c});
    if (!values.empty()) context_.Reach(Goal::kObjectsRestored);
    return values;
  }
  runtime::MapMachine model;
  std::vector<std::string> replies;
  for (const auto& [index, text] : commands) {
    const runtime::Command command{index, 0, text};
    model.Apply({&command, 1}, replies);
  }
  for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
    values[KeyName(key)] = DecodeRegisterValue(model.Lookup(KeyName(key)).value_or("")).value_or(0);
  }
  return values;
}

// Begins the linearizability history of the group `restored` with one write per key.
void Operator::SeedRestoredHistory(GroupRecord& restored) {
  std::map<std::string, uint64_t> values = FindRestoredValues(restored);
  for (uint32_t key = 0; key < world_.scenario.keys; ++key) {
    restored.history.Begin(0, {.kind = OperationKind::kWrite, .key = key, .argument = values[KeyName(key)]});
    restored.history.End(0, Answer::kOk, 0);
  }
}

bool Operator::BackUpAndRestore() {
  Procedure* const source = PickIdle([](const GroupRecord& any) { return IsServing(any) && any.origin == nullptr; });
  if (source == nullptr || context_.groups.size() >= kGroupsMax || FindSoundProcesses().empty()) return false;
  GroupRecord& origin = source->group();
  struct Backup {
    std::shared_ptr<runtime::MemoryDisk> disk;
    Index needed = 0;
    std::string name;  // Only a backup that a client has asked for has a name.
  };
  const auto backup = std::make_shared<Backup>();
  const ReadLevel level = context_.Pick<ReadLevel>({ReadLevel::kLinearizable, ReadLevel::kStale});
  // A stale backup is the recovery from a lost majority, so it is often taken of a replica that cannot apply its log.
  // Another is often taken of a leader that has just been elected or deposed, and lacks committed entries.
  const bool awaits_trouble = world_.choices.Below(3) != 0;
  const auto take = [=, this, &origin](Host& host, const runtime::Completion& done) {
    runtime::Group* const replica = host.FindWorking(origin.id);
    if (replica == nullptr) return done(absl::UnavailableError("the replica does not work"));
    const State& state = replica->state();
    const Index stored = state.storage.durable_index;
    const bool is_stale = level == ReadLevel::kStale;
    const bool has_trouble = state.commit_index < (is_stale ? stored : origin.checks().monitor.committed_index());
    if (awaits_trouble && world_.faults_on && !has_trouble)
      return done(absl::UnavailableError("the replica has no trouble"));
    *backup = {std::make_shared<runtime::MemoryDisk>(),
               is_stale ? state.applied_index : origin.checks().monitor.committed_index()};
    // A stale backup has all that the replica has stored. Only the entries of an earlier term can be replaced
    // meanwhile.
    const Term term = is_stale && state.log.Matches({stored, state.current_term}) ? state.current_term : 0;
    host.groups()->Backup(origin.id, host.Mount(backup->disk), level, [=, &state](const runtime::Answer& answer) {
      if (answer.status.ok() && state.current_term == term) backup->needed = stored;
      done(answer.status);
    });
  };
  const auto plan = [this, &origin, backup, is_stale = level == ReadLevel::kStale] {
    *backup = {nullptr, is_stale ? 0 : origin.checks().monitor.committed_index(), absl::StrCat(world_.now)};
    return client::PlanBackup(backup->name, 0, is_stale);
  };
  if (!awaits_trouble && DrawRemote()) {
    source->Administer("take a backup", plan);
  } else if (level == ReadLevel::kStale) {
    source->RetryOnVoter("take a stale backup", take);
  } else {
    source->RetryOnLeader("take a backup", take);
  }
  source->Do([this, &origin, backup] {
    const bool is_remote = !backup->name.empty();
    if (is_remote) backup->disk = context_.backups.at(absl::StrCat("backups/", backup->name, "/", origin.id));
    backup->disk->Crash([] { return false; });
    Procedure& procedure = AddGroup(origin.kind);
    GroupRecord& group = procedure.group();
    group.origin = &origin;
    const NodeId first = runtime::ReplicaId(context_.Pick(FindSoundProcesses()), 0);
    group.voters.insert(first);
    if (is_remote) {
      context_.Reach(Goal::kBackedUpRemotely);
      const auto restore = [&origin, backup, first] {
        return client::PlanRestore(origin.kind, backup->name, origin.id, first.number);
      };
      procedure.Administer("restore a backup", restore, absl::StatusCode::kAlreadyExists);
    }
    procedure.RetryOn(first.number, "restore a backup", [&group, backup](Host& host, runtime::Completion done) {
      // An earlier attempt may have succeeded even though the operator did not receive its result.
      if (host.FindWorking(group.id) != nullptr) return done(absl::OkStatus());
      host.groups()->RestoreGroup(group.id, group.kind, host.Mount(backup->disk), StatusOfReplica(std::move(done)));
    });
    procedure.Await("the restored log is applied", [&host = hosts_[first.number - 1], &group] {
      const runtime::Group* const replica = host.FindWorking(group.id);
      return replica != nullptr && replica->state().applied_index >= group.first_last_index;
    });
    procedure.Do([this, &group, needed = backup->needed] {
      if (group.first_last_index < needed) {
        context_.Fail("BackupComplete", group, kNoNode,
                      absl::StrCat("the backup ends at ", group.first_last_index.value_or(0), ", before ", needed));
      }
      SeedRestoredHistory(group);
      group.is_open = true;
      context_.Reach(Goal::kGroupRestored);
    });
    std::vector<uint32_t> servers = FindFreeServers(group);
    servers.resize(std::min<size_t>(servers.size(), 2));
    for (const uint32_t server : servers) {
      // A command names the server, and so also finds a replica that the leader has rebuilt meanwhile.
      context_.rebuilds_replicas || DrawRemote() ? procedure.MoveRemotely(kNoNode, server)
                                                 : procedure.Join(procedure.AddReplica(server));
    }
  });
  return true;
}

// ---- Operator mistakes.

bool Operator::AddStranger(bool founds) {
  Procedure* const procedure =
      PickIdle([this](const GroupRecord& any) { return MayChangeMembers(any) && !FindFreeServers(any).empty(); });
  if (procedure == nullptr) return false;
  const GroupRecord& group = procedure->group();
  const uint32_t server = context_.Pick(FindFreeServers(group));
  GroupRecord& stranger = context_.stranger_records.emplace_back();
  stranger.id = stranger.checks().id = context_.MakeAlias();
  stranger.kind = founds ? group.kind : group.stores_objects() ? kRegistersKind : kObjectsKind;
  stranger.is_destroyed = true;
  context_.strangers[{group.id, server}] = &stranger;
  const auto id = std::make_shared<NodeId>();
  const auto create = [&group, &stranger, founds, id](Host& host, const runtime::Completion& done) {
    const auto created = [id, done](const absl::StatusOr<NodeId>& replica) {
      *id = replica.value_or(kNoNode);
      done(replica.status());
    };
    if (!founds) return host.groups()->AddReplica(group.id, stranger.kind, created);
    host.groups()->CreateGroup(group.id, stranger.kind, runtime::FoundersOn({host.id()}), created);
  };
  procedure->TryOn(server, "create a stranger", create, [](const absl::Status&) {});
  procedure->Sleep(context_.DrawDuration());
  const NodeId voter = context_.Pick(VotersOf(group));
  const bool moves = world_.choices.Below(2) != 0;
  procedure->RetryOnLeader("try to join the stranger", [=, this, &group](Host& host, const runtime::Completion& done) {
    if (*id == kNoNode) return done(absl::OkStatus());
    const auto [from, to] = host.number() == server ? std::pair(*id, voter) : std::pair(voter, *id);
    const auto check = [this, &group, id, done](const runtime::Answer& answer) {
      if (answer.status.ok()) context_.Fail("GroupIsolation", group, *id, "a stranger and the group have been joined");
      if (!world_.over) context_.Reach(Goal::kStrangerRefused);
      done(absl::OkStatus());
    };
    const std::string address = StackWires::Address(to.number);
    if (moves) return host.placement()->MoveReplica({group.id, from, to, address}, check);
    host.FindWorking(group.id)->AddMember(to, address, check);
  });
  procedure->RetryOn(server, "delete the stranger", [&group](Host& host, const runtime::Completion& done) {
    host.groups()->RemoveReplica(group.id, runtime::Removal::kForced, [done](const absl::Status& status) {
      done(absl::IsNotFound(status) ? absl::OkStatus() : status);
    });
  });
  procedure->Do([this, &group, server] { context_.strangers.erase({group.id, server}); });
  return true;
}

bool Operator::MakeMistake() {
  if (world_.choices.Below(4) == 3) return AddStranger(/*founds=*/false);
  Procedure* const procedure = PickIdle([](const GroupRecord&) { return true; });
  if (procedure == nullptr) return false;
  const GroupRecord& group = procedure->group();
  const auto removed = std::ranges::find_if(group.founders.voters, [this, &group](NodeId founder) {
    return group.replicas.contains(founder) && group.replicas.at(founder).is_removed &&
           !context_.IsStricken(founder.number);
  });
  if (group.is_destroyed) {
    ReuseDestroyedId(*procedure);
  } else if (removed != group.founders.voters.end()) {
    ReuseRemovedId(*procedure, *removed);
  } else if (!group.is_being_repaired && DrawRemote()) {
    const NodeId voter = context_.Pick(VotersOf(group));
    procedure->TryToLoseVoter(voter, context_.Pick(VotersOf(group)));
  } else {
    procedure->TryToDeleteVoter(context_.Pick(VotersOf(group)));
  }
  return true;
}

void Operator::ReuseDestroyedId(Procedure& procedure) {
  const GroupRecord& group = procedure.group();
  const NodeId process = context_.Pick(context_.processes);
  if (!Has(tombstones_[group.id], process.number) || context_.IsStricken(process.number)) return;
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

}  // namespace lockstep::sim::multi
