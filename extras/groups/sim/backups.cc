// This file has the methods of Operator that back up a group, and restore the backup as a new group.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/replica_id.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/sim/machines.h"
#include "extras/groups/sim/operator.h"
#include "runtime/machine/map_machine.h"

namespace lockstep::sim::multi {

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
  Procedure* const source = PickIdle([](const GroupRecord& any) { return any.is_serving() && any.origin == nullptr; });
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

}  // namespace lockstep::sim::multi
