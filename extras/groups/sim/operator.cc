#include "extras/groups/sim/operator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/replica_id.h"

namespace lockstep::sim::multi {
namespace {

constexpr size_t kOpenGroupsMax = 6;

// Returns a voter whose data is lost or damaged, or kNoNode.
NodeId FindWeakVoter(const GroupRecord& group) {
  for (const auto& [id, replica] : group.replicas) {
    if (group.voters.contains(id) && (replica.is_lost || replica.is_damaged)) return id;
  }
  return kNoNode;
}

bool HasLostVoter(const GroupRecord& group) {
  const NodeId weak = FindWeakVoter(group);
  return group.may_change_members() && weak != kNoNode && group.replicas.at(weak).is_lost;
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
  return group.may_change_members() && IsIdle(group.id) && group.voters.size() >= 3 &&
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
  Procedure* const procedure = context_.OpenGroups().size() > 1 ? PickIdle(&GroupRecord::is_serving) : nullptr;
  if (procedure == nullptr) return false;
  GroupRecord& group = procedure->group();
  group.is_destroyed = true;
  if (DrawRemote()) {
    procedure->Administer("destroy the group", client::PlanDestroy);
    procedure->Do([this, &group, is_being_repaired = group.is_being_repaired] {
      for (Host& host : hosts_) {
        const runtime::Group* const replica = host.FindWorking(group.id);
        if (replica == nullptr) continue;
        // The command cannot know a silent process's replica that is not a voter yet, or no longer.
        const NodeId id = replica->state().id;
        if (is_being_repaired && !group.committed.configuration.IsVoter(id)) continue;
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
      PickIdle([](const GroupRecord& any) { return any.may_change_members() && !HasLostVoter(any); });
  if (procedure == nullptr) return false;
  GroupRecord& group = procedure->group();
  const NodeId replica = context_.Pick(group.ListVoters());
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
    if (!group.is_serving() || !rivals_.at(id).is_idle()) continue;
    if (!procedure.is_idle() || group.is_being_repaired) busy.push_back(&procedure);
  }
  // Former members stop only if they reach the survivor, which therefore has to stay.
  if (busy.empty() || context_.forces_restarts) return false;
  Procedure& first = *context_.Pick(busy);
  GroupRecord& group = first.group();
  const auto is_taken = [this, &first](uint32_t server) {
    return Has(first.servers(), server) || context_.IsStricken(server);
  };
  std::vector<NodeId> voters = group.ListVoters();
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
    if (Has(procedure.servers() | rivals_.at(id).servers(), server) || group.is_being_repaired) return false;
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

}  // namespace lockstep::sim::multi
