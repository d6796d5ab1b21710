// This file implements the removal of replicas from a ReplicaTable.
//
//     stop the Group --+--> write the tombstone ---------+--> delete the directories --> forget the replica
//                      `--> wait for background work ----'
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/replica_table.h"

namespace lockstep::runtime {
namespace {

absl::Status BeingCreatedError(GroupId group) {
  return absl::UnavailableError(absl::StrCat("the replica of group ", group, " is being created: try again soon"));
}

// Returns true if the entry that adds this replica may never have been committed. A later configuration then lacks the
// replica although nobody has removed it, and whoever adds it may try again.
bool MayNotHaveJoined(const State& state) {
  const auto& [index, configuration] = state.log.configuration();
  return index > state.commit_index && configuration.IsMember(state.id) &&
         !state.log.ConfigurationAt(index - 1).configuration.IsMember(state.id);
}

}  // namespace

void ReplicaTable::RemoveReplica(GroupId group, Removal removal, Completion done) {
  if (absl::Status status = CheckRequest(group); !status.ok()) return CompleteLater(status, std::move(done));
  Entry* const entry = FindEntry(group);
  if (entry == nullptr && has_doubtful_creation_) {
    // Erasing a key that does not exist ends the doubt, and changes nothing.
    const auto written = [this](const absl::Status& result) { has_doubtful_creation_ &= !result.ok(); };
    host_.log.SetMetadata(SharedLog::kProcess, {{"none", ""}}, lifetime_.Guard(written)).IgnoreError();
    return CompleteLater(
        absl::UnavailableError("a replica whose creation has failed may be on the disk: try again soon"),
        std::move(done));
  }
  absl::Status status;
  if (entry == nullptr && host_.log.Find(group).state == LoggedGroup::State::kUnknown) status = CheckRunning(group);
  if (entry != nullptr && entry->phase == ReplicaPhase::kCreating) status = BeingCreatedError(group);
  if (entry != nullptr && entry->phase == ReplicaPhase::kRunning && removal == Removal::kIfNotVoter) {
    status = CheckNotVoter(*entry);
  }
  if (entry == nullptr || !status.ok()) return CompleteLater(status, std::move(done));
  entry->awaiting_removal.push_back(std::move(done));
  BeginRemoval(*entry);
}

// Returns an error if the replica is running normally and is a voter in its latest or its committed
// configuration. Until its removal from the configuration is committed, the group may still need its vote.
absl::Status ReplicaTable::CheckNotVoter(const Entry& entry) {
  const Group& group = *entry.replica->group();
  const NodeStatus status = group.status();
  if (!group.has_driver() || !status.stopped.ok() || !status.removed.ok()) return absl::OkStatus();
  const State& state = group.state();
  if (!state.configuration().IsVoter(entry.id) &&
      !state.log.ConfigurationAt(state.commit_index).configuration.IsVoter(entry.id)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat("the replica ", ToString(entry.id), " is a voter of group ",
                                                    entry.group,
                                                    ": first remove it from the group on the leader, or force it"));
}

void ReplicaTable::DestroyGroup(GroupId group, Completion done) {
  if (absl::Status status = CheckRequest(group); !status.ok()) return CompleteLater(status, std::move(done));
  Entry* entry = FindEntry(group);
  if (entry != nullptr && entry->phase == ReplicaPhase::kCreating) {
    return CompleteLater(BeingCreatedError(group), std::move(done));
  }
  if (entry == nullptr) entry = &Insert(group, kNoNode, "");
  entry->destroys = true;
  entry->awaiting_removal.push_back(std::move(done));
  BeginRemoval(*entry);
}

void ReplicaTable::ReleaseId(GroupId group, Completion done) {
  absl::Status status = CheckRequest(group);
  if (const Entry* const entry = FindEntry(group); entry != nullptr && entry->destroys)
    status.Update(absl::UnavailableError(absl::StrCat("group ", group, " is being destroyed here: try again soon")));
  if (!status.ok() || host_.log.Find(group).state != LoggedGroup::State::kDestroyed)
    return CompleteLater(status, std::move(done));
  status = host_.log.ReleaseId(group, lifetime_.Guard(done));
  if (!status.ok()) CompleteLater(status, std::move(done));
}

void ReplicaTable::RemoveIfLeft(GroupId group) {
  scheduler().RunAfter(0, lifetime_.Guard([this, group] {
    Replica* const replica = Find(group);
    if (replica == nullptr || replica->group()->status().removed.ok()) return;
    if (!MayNotHaveJoined(replica->group()->state())) BeginRemoval(*FindEntry(group));
  }));
}

void ReplicaTable::BeginRemoval(Entry& entry) {
  host_.role_changed(entry.group);
  if (std::exchange(entry.phase, ReplicaPhase::kRemoving) == ReplicaPhase::kRemoving) return ContinueRemoval(entry);
  entry.failure = absl::OkStatus();
  const auto& report = host_.environment.hooks.replica_removing;
  if (report && entry.id != kNoNode) report(entry.group, entry.id);
  // Stop the replica, unless a recent failure has already begun to stop it. In that case, the removal resumes
  // when that stop completes.
  if (!entry.is_releasing) return StopReplica(entry, [this, &entry] { ContinueRemoval(entry); });
  ContinueRemoval(entry);
}

void ReplicaTable::ContinueRemoval(Entry& entry) {
  if (!entry.is_stopped || entry.is_busy) return;
  const LoggedGroup::State state = host_.log.Find(entry.group).state;
  if (entry.destroys ? state != LoggedGroup::State::kDestroyed : state == LoggedGroup::State::kLive) {
    return WriteTombstone(entry);
  }
  if (entry.is_releasing) return;
  if (entry.id != kNoNode && !entry.has_no_files) return DeleteFiles(entry);
  const std::unique_ptr<Entry> removed = std::move(entries_.extract(entry.group).mapped());
  const auto& report = host_.environment.hooks.replica_removed;
  if (report && removed->id != kNoNode) report(removed->group, removed->id);
  for (Completion& done : removed->awaiting_removal) CompleteLater(absl::OkStatus(), std::move(done));
}

void ReplicaTable::WriteTombstone(Entry& entry) {
  entry.is_busy = true;
  const auto written = lifetime_.Guard([this, &entry](const absl::Status& status) { EndRemovalStep(entry, status); });
  const absl::Status status =
      entry.destroys ? host_.log.DestroyGroup(entry.group, written) : host_.log.RemoveReplica(entry.group, written);
  if (!status.ok()) EndRemovalStep(entry, status);
}

void ReplicaTable::DeleteFiles(Entry& entry) {
  entry.is_busy = true;
  DeleteInBackground({entry.group, entry.id.incarnation}, [this, &entry](const absl::Status& status) {
    entry.has_no_files = status.ok();
    EndRemovalStep(entry, status);
  });
}

void ReplicaTable::EndRemovalStep(Entry& entry, const absl::Status& status) {
  const auto& report = host_.environment.hooks.replica_failed;
  if (report && !status.ok() && entry.failure.ok()) report(entry.group, entry.id, status);
  entry.failure = status;
  scheduler().RunAfter(status.ok() ? 0 : retry_micros(), lifetime_.Guard([this, &entry] {
    entry.is_busy = false;
    ContinueRemoval(entry);
  }));
}

void ReplicaTable::DeleteInBackground(const ReplicaName& name, Completion done) {
  const auto remove = [&disks = host_.environment.disks, name, is_bound = is_bulk_bound_] {
    return DeleteReplicaDirectories(disks, name, /*with_bulk_data=*/is_bound);
  };
  deleter_->RunInBackground(remove, lifetime_.Guard(std::move(done)));
}

void ReplicaTable::DeleteLeftovers(const ReplicaName& name, bool is_retry) {
  DeleteInBackground(name, [this, name, is_retry](const absl::Status& status) {
    const GroupSetHooks& hooks = host_.environment.hooks;
    const NodeId id{host_.options.id.number, name.incarnation};
    if (status.ok()) {
      if (hooks.replica_removed) hooks.replica_removed(name.group, id);
      return;
    }
    if (hooks.replica_failed && !is_retry) hooks.replica_failed(name.group, id, status);
    scheduler().RunAfter(retry_micros(), lifetime_.Guard([this, name] { DeleteLeftovers(name, /*is_retry=*/true); }));
  });
}

}  // namespace lockstep::runtime
