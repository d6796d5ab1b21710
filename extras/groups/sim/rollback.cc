// This file has the phase of Recovery in which a server starts on older files, among peers that know what it has lost.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/sim/recovery.h"
#include "extras/groups/sim/replica_checker.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "sim/process/damage.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

// The replicas report their log positions to each other once per election timeout. This many cover a report.
constexpr int64_t kReportTimeouts = 3;
// Within this many more, the receivers have stored the report.
constexpr int64_t kStoreTimeouts = 7;

bool RunsSoleVoter(Host& host, GroupId group) {
  const runtime::Group* const replica = host.FindWorking(group);
  return replica != nullptr && runtime::IsSoleVoter(replica->state());
}

}  // namespace

// Repeats the calls that once gave the server its replicas, and waits for their results.
void Recovery::RecreateReplicas(Host& host) {
  const auto pending = std::make_shared<size_t>(0);
  for (const GroupRecord* group : context_.OpenGroups()) {
    const bool creates = world_.choices.Below(2) != 0;
    ++*pending;
    const auto create = [&host, group, creates](runtime::Completion done) {
      if (!creates) return host.groups()->AddReplica(group->id, group->kind, StatusOfReplica(std::move(done)));
      host.groups()->CreateGroup(group->id, group->kind, group->founders, StatusOfReplica(std::move(done)));
    };
    host.Call(create, [pending](const absl::Status&) { --*pending; });
  }
  while (!world_.failed() && *pending != 0) context_.RunNextTask();
}

// Restarts the server on `older` or on an empty disk, or changes only its shared log: that or one of its files becomes
// as `older` has it, or a bit flips. A process may refuse such a log. Returns true if the disk is empty.
bool Recovery::RollBack(Host& host, const runtime::MemoryDisk& older) {
  enum Loss : uint8_t { kOlderDisk, kEmptyDisk, kOlderLog, kFlippedBit };
  for (auto& [id, group] : context_.groups) {
    const runtime::Group* const running = host.FindWorking(id);
    for (auto& [replica, record] : group.replicas) {
      if (replica.number != host.number()) continue;
      const bool runs = running != nullptr && running->state().id == replica;
      record.needed_index = runs ? running->state().applied_index : 0;
    }
  }
  context_.rolled_back_server = host.number();
  const Loss loss = context_.Pick<Loss>({kOlderDisk, kOlderDisk, kEmptyDisk, kOlderLog, kOlderLog, kFlippedBit});
  const bool is_emptied = loss == kEmptyDisk;
  if (loss == kOlderDisk || is_emptied) {
    context_.Log(host.number(), is_emptied ? "gets an empty disk, and keeps its id" : "gets an older copy of its disk");
    host.ReplaceDisk(std::make_shared<runtime::MemoryDisk>(is_emptied ? runtime::MemoryDisk() : older.Clone()));
  } else {
    if (host.process() != nullptr) host.Crash();
    const std::vector<std::string> files = FilesAt(host.disk(), kSharedLogPath);
    if (loss == kOlderLog) {
      const std::string path = DrawPath(context_, files, 1);
      context_.Log(host.number(),
                   Damage::CopyFrom(context_, Fault::kOlderCopy, path, host.disk(), older).description());
    } else {
      Damage::Flip(context_, DrawFile(context_, files), host.disk());
    }
    context_.damaged |= Only(host.number());
  }
  const uint64_t failed_starts = host.failed_starts();
  while (!world_.failed() && host.groups() == nullptr && host.failed_starts() == failed_starts) context_.RunNextTask();
  if (is_emptied && !world_.failed()) RecreateReplicas(host);
  return is_emptied;
}

// If `replaces`, the operator moves the server's replicas to other servers where it can, without waiting for them to
// stop. It removes no other member of their groups, which may need all of them for a majority.
void Recovery::ReplaceOlderReplicas(const Host& host, bool replaces) {
  for (GroupRecord* group : context_.OpenGroups()) {
    const NodeId voter = group->VoterOn(host.number());
    if (voter == kNoNode) continue;
    group->is_being_repaired =
        !replaces || !operator_.CanLose(*group, voter) || operator_.FindFreeServers(*group).empty();
    if (group->is_being_repaired) continue;
    group->replicas[voter].is_lost = true;
    steps_.Await(absl::StrCat("group ", group->id, ": the older copy is replaced"),
                 [group, voter] { return group->is_destroyed || !group->voters.contains(voter); });
    steps_.Do([this] { context_.Reach(Goal::kOlderCopyReplaced); });
  }
}

// Checks that the outdated replicas stop, and that their groups go on without them.
bool Recovery::RefuseOlderCopy(const OlderCopy& copy) {
  Host& host = hosts_[copy.process.number - 1];
  runtime::MemoryDisk older = copy.disk->Clone();
  // A copy that lacks only the last few writes is the hardest to notice.
  if (world_.choices.Below(2) != 0) {
    older = host.disk().Clone();
    SyncAll(older);
    for (GroupRecord* group : context_.OpenGroups()) {
      if (world_.choices.Below(4) != 3) PlanWriteAndRead(*group);
    }
  }
  Await("all replicas apply the last entry", [this] { return FindUnsettled(); });
  const bool meets_faults = world_.choices.Below(2) != 0;
  steps_.Sleep((kReportTimeouts + (meets_faults ? kStoreTimeouts : 0)) * context_.pace_micros());
  if (!Finish("Liveness")) return false;
  const bool is_emptied = RollBack(host, older);
  if (world_.failed()) return false;
  // A group with fewer than three voters has no majority without the rolled-back replica. A replica that is the only
  // voter of its old configuration must stop too, but may answer clients until a peer reaches it.
  std::vector<GroupRecord*> unaffected = context_.OpenGroups();
  std::erase_if(unaffected, [&host](const GroupRecord* group) {
    return group->voters.size() < 3 || RunsSoleVoter(host, group->id);
  });
  const bool has_sole_voter =
      std::ranges::any_of(context_.groups, [&host](const auto& group) { return RunsSoleVoter(host, group.first); });
  const bool has_users = !is_emptied && !has_sole_voter;
  const int64_t relapse_micros = meets_faults ? Relapse(has_users) : 0;
  for (GroupRecord* group : context_.OpenGroups()) {
    const runtime::Group* const replica = host.FindWorking(group->id);
    if (replica == nullptr || group->voters.size() < 2 || !group->voters.contains(replica->state().id)) continue;
    const ReplicaRecord& record = group->replicas[replica->state().id];
    if (record.lineage == group->serving) continue;
    steps_.Await(absl::StrCat("group ", group->id, ": the older copy stops"),
                 [&host, group] { return host.groups() != nullptr && host.FindWorking(group->id) == nullptr; });
    steps_.Do([this, is_mixed = context_.damaged != 0] {
      context_.Reach(is_mixed ? Goal::kOlderLogRefused : Goal::kOlderCopyRefused);
    });
  }
  ReplaceOlderReplicas(host, has_users && world_.choices.Below(2) != 0);
  if (!FinishRepair("OlderCopyRefused", relapse_micros)) return false;
  for (GroupRecord* group : unaffected) {
    if (!group->is_destroyed) PlanWriteAndRead(*group);
  }
  return Finish("Liveness");
}

}  // namespace lockstep::sim::multi
