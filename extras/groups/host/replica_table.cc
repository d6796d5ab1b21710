#include "extras/groups/host/replica_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/host/majority.h"
#include "extras/groups/host/transport/replica_id.h"
#include "runtime/driver/limits.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

absl::Status DestroyedError(GroupId group) {
  return absl::FailedPreconditionError(
      absl::StrCat("group ", group, " has been destroyed, and only `lockstep groups restore` can use its id again"));
}

}  // namespace

ReplicaTable::ReplicaTable(const ReplicaHost& host)
    : host_(host), deleter_(host.environment.disks.OpenView(DiskRole::kLog, "groups")) {}

void ReplicaTable::Close() {
  lifetime_.End();
  const absl::Status stopping = absl::UnknownError("the outcome is unknown: this process is stopping");
  for (auto& [group, entry] : std::exchange(entries_, {})) {
    entry->replica.reset();
    for (const ReplicaDone& done : entry->awaiting_start) done(stopping);
    for (const Completion& done : entry->awaiting_removal) done(stopping);
  }
}

absl::Status ReplicaTable::Reopen(bool is_bulk_bound) {
  is_bulk_bound_ = is_bulk_bound;
  const auto removed = FindRemovedReplicas(host_.environment.disks, host_.log);
  if (!removed.ok()) return removed.status();
  for (const ReplicaName& name : *removed) {
    // The log says nothing about the replicas of another incarnation of this process, whose files may be the last copy.
    if (ProcessOf({host_.options.id.number, name.incarnation}) != host_.options.id) continue;
    DeleteLeftovers(name, /*is_retry=*/false);
  }
  for (const GroupId group : host_.log.LiveGroups()) ReopenReplica(group);
  const auto runs = [](const auto& each) { return each.second->phase == ReplicaPhase::kRunning; };
  // After a failure, the next start tries again.
  if (!is_bulk_bound_ && std::ranges::all_of(entries_, runs)) {
    is_bulk_bound_ = BindIfAccountedFor(host_.environment, host_.log).ok();
  }
  return absl::OkStatus();
}

void ReplicaTable::ReopenReplica(GroupId group) {
  const auto descriptor = ReadDescriptor(host_.log, group);
  Entry& entry = Insert(group, host_.log.Find(group).replica, descriptor.ok() ? descriptor->kind : "");
  if (!descriptor.ok()) return Fail(entry, descriptor.status());
  entry.founders = descriptor->founding.founders;
  entry.is_restoring = descriptor->is_restoring;
  if (absl::Status status = Prepare(entry); !status.ok()) return Fail(entry, status);
  if (!HasUnfinishedRestart(host_.log, group)) return Start(entry, /*is_new=*/false);
  // With its new identity, the replica stops the former members, and so it must go on without them.
  entry.replica->FinishForce([this, &entry](const absl::Status& status) {
    status.ok() ? StartWhenCovered(entry, /*is_new=*/false) : Fail(entry, status);
  });
}

void ReplicaTable::AnswerLater(absl::StatusOr<NodeId> result, ReplicaDone done) const {
  scheduler().RunAfter(0, [result = std::move(result), done = std::move(done)] { done(result); });
}

void ReplicaTable::CompleteLater(const absl::Status& status, Completion done) const {
  scheduler().RunAfter(0, [status, done = std::move(done)] { done(status); });
}

// ---- Requests for new replicas -------------------------------------------------------------------------

absl::Status ReplicaTable::CheckRequest(GroupId group) const {
  if (lifetime_.has_ended()) return absl::UnavailableError("this process is stopping");
  return group == 0 ? absl::InvalidArgumentError("group ids begin at 1") : absl::OkStatus();
}

absl::Status ReplicaTable::CheckCreation(GroupId group, const std::string& kind) const {
  if (absl::Status status = CheckRequest(group); !status.ok()) return status;
  if (kind.size() > kKindBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the kind has ", kind.size(), " bytes, and at most ", kKindBytesMax, " are allowed"));
  }
  const Entry* const entry = FindEntry(group);
  if (host_.log.Find(group).state == LoggedGroup::State::kDestroyed || (entry != nullptr && entry->destroys)) {
    return DestroyedError(group);
  }
  if (entry != nullptr && entry->phase == ReplicaPhase::kRemoving) {
    return absl::UnavailableError(absl::StrCat("a replica of group ", group, " is being removed here: try again soon"));
  }
  if (entry == nullptr && entries_.size() >= host_.options.replicas_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat("this process has ", entries_.size(), " replicas, the most allowed (`replicas_max`)"));
  }
  return absl::OkStatus();
}

absl::StatusOr<NodeId> ReplicaTable::FindFounder(const Configuration& founders) const {
  if (absl::Status status = ValidateConfiguration(founders); !status.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("the founders: ", status.message()));
  }
  NodeId self;
  uint32_t previous_number = 0;
  const NodeSet members = founders.Members();
  if (members.size() > kMembersMax) {
    return absl::InvalidArgumentError(absl::StrCat("a group has at most ", kMembersMax, " members"));
  }
  for (const NodeId member : members) {
    if (std::exchange(previous_number, member.number) == member.number) {
      return absl::InvalidArgumentError(absl::StrCat("the founders name process ", member.number, " twice"));
    }
    if (ProcessOf(member) == host_.options.id) self = member;
  }
  if (self != kNoNode) return self;
  return absl::InvalidArgumentError(absl::StrCat("the founders ", ToString(founders), " have no replica on process ",
                                                 ToString(host_.options.id),
                                                 ": list it (FoundersOn), or join the group with AddReplica"));
}

absl::StatusOr<NodeId> ReplicaTable::NextReplicaId(GroupId group) const {
  const LoggedGroup logged = host_.log.Find(group);
  if (logged.state == LoggedGroup::State::kUnknown) return ReplicaId(host_.options.id, 0);
  const uint32_t generation = GenerationOf(logged.replica);
  if (generation < kGenerationMax) return ReplicaId(host_.options.id, generation + 1);
  return absl::ResourceExhaustedError(
      absl::StrCat("this process has used all its replica ids for group ", group, ": choose another process"));
}

// Handles a creation request for a group that already has a replica here. An identical request gets the result
// of the original one, and any other request gets AlreadyExists.
void ReplicaTable::JoinExisting(Entry& entry, bool is_same, ReplicaDone done) {
  if (!is_same) {
    return AnswerLater(
        absl::AlreadyExistsError(absl::StrCat("group ", entry.group, " already has the replica ", ToString(entry.id),
                                              " here, of the kind '", absl::CHexEscape(entry.kind), "'",
                                              entry.founders.voters.empty() ? "" : " and with the founders ",
                                              entry.founders.voters.empty() ? "" : ToString(entry.founders))),
        std::move(done));
  }
  if (entry.phase == ReplicaPhase::kCreating) return entry.awaiting_start.push_back(std::move(done));
  if (entry.phase == ReplicaPhase::kFailed) return AnswerLater(entry.failure, std::move(done));
  AnswerLater(entry.id, std::move(done));
}

void ReplicaTable::CreateGroup(GroupId group, const std::string& kind, const Configuration& founders,
                               ReplicaDone done) {
  if (absl::Status status = CheckCreation(group, kind); !status.ok()) return AnswerLater(status, std::move(done));
  const absl::StatusOr<NodeId> id = FindFounder(founders);
  if (!id.ok()) return AnswerLater(id, std::move(done));
  if (Entry* const existing = FindEntry(group); existing != nullptr) {
    const bool is_same = existing->kind == kind && existing->founders == founders && !existing->is_restoring;
    return JoinExisting(*existing, is_same, std::move(done));
  }
  if (const LoggedGroup logged = host_.log.Find(group);
      logged.state == LoggedGroup::State::kRemoved && id->incarnation <= logged.replica.incarnation) {
    return AnswerLater(absl::FailedPreconditionError(absl::StrCat(
                           "the replica ", ToString(logged.replica), " of group ", group,
                           " was removed from this process and must never vote again: join "
                           "the group with AddReplica (`groups add`), use another process, or restore a backup")),
                       std::move(done));
  }
  Entry* const entry = BeginCreation(group, *id, kind, std::move(done));
  if (entry == nullptr) return;
  entry->founders = founders;
  WriteDescriptor(*entry, [this, entry] { StartWhenCovered(*entry, /*is_new=*/true); });
}

void ReplicaTable::AddReplica(GroupId group, const std::string& kind, ReplicaDone done) {
  if (absl::Status status = CheckCreation(group, kind); !status.ok()) return AnswerLater(status, std::move(done));
  if (Entry* const existing = FindEntry(group); existing != nullptr) {
    return JoinExisting(*existing, existing->kind == kind && !existing->is_restoring, std::move(done));
  }
  const absl::StatusOr<NodeId> id = NextReplicaId(group);
  if (!id.ok()) return AnswerLater(id, std::move(done));
  Entry* const entry = BeginCreation(group, *id, kind, std::move(done));
  if (entry != nullptr) WriteDescriptor(*entry, [this, entry] { StartWhenCovered(*entry, /*is_new=*/true); });
}

void ReplicaTable::RestoreGroup(GroupId group, const std::string& kind, Files& backup, bool is_lost, ReplicaDone done) {
  if (absl::Status status = CheckCreation(group, kind); !status.ok()) return AnswerLater(status, std::move(done));
  if (Entry* const existing = FindEntry(group); existing != nullptr) {
    if (!existing->is_restoring || existing->kind != kind) return JoinExisting(*existing, false, std::move(done));
    return RepeatRestore(*existing, backup, is_lost, std::move(done));
  }
  if (!is_lost && host_.log.Find(group).state != LoggedGroup::State::kUnknown) {
    return AnswerLater(
        absl::FailedPreconditionError(absl::StrCat("group ", group,
                                                   " has had a replica here, and may have others: use `lockstep groups "
                                                   "restore`, which asks all processes")),
        std::move(done));
  }
  const absl::StatusOr<NodeId> id = NextReplicaId(group);
  if (!id.ok()) return AnswerLater(id, std::move(done));
  Entry* const entry = BeginCreation(group, *id, kind, std::move(done));
  if (entry == nullptr) return;
  entry->is_restoring = true;
  CheckAndRestore(*entry, backup, is_lost);
}

void ReplicaTable::ForceRestart(GroupId group, ReplicaDone done) {
  // A replica whose log needs lost bulk data names this remedy.
  const auto asks_for_it = [](const absl::Status& why) {
    return !why.ok() && RemedyOf(why).action == Remedy::Action::kForceRestart;
  };
  if (Entry* const failed = FindEntry(group);
      failed != nullptr && failed->phase == ReplicaPhase::kFailed && !failed->is_releasing) {
    // A former member or an older copy is the last one if the replicas that stopped it are lost as well.
    if (IsSuperseded(host_.log, group) || IsRefused(host_.log, group) || HasUnfinishedRestart(host_.log, group) ||
        asks_for_it(failed->failure)) {
      return Force(*failed, std::move(done));
    }
    return AnswerLater(absl::FailedPreconditionError(CheckRunning(group).message()), std::move(done));
  }
  if (absl::Status status = CheckRunning(group); !status.ok()) return AnswerLater(status, std::move(done));
  Entry& entry = *FindEntry(group);
  const Group& running = *entry.replica->group();
  const State& state = running.state();
  if (IsRefused(host_.log, group) && state.log.last_index() != 0) return Force(entry, std::move(done));
  if (asks_for_it(running.status().stopped)) return Force(entry, std::move(done));
  const Configuration& members = state.configuration();
  if (members.voters.size() == 1 && members.voters.contains(entry.id) && !members.joint()) {
    return AnswerLater(entry.id, std::move(done));
  }
  if (!running.has_driver() || state.log.last_index() == 0) {
    return AnswerLater(absl::FailedPreconditionError("this replica has no data to restart the group from"), done);
  }
  // A leader that has lost objects may never commit an entry, because no follower can install its snapshot
  // or receive its log.
  const MachineReport report = entry.replica->Report();
  const auto is_unreadable = [](const auto& metric) { return metric.name == "unreadable_entries" && metric.value > 0; };
  const bool is_stuck = state.commit_index < state.leading.term_start_index &&
                        (!report.lost_keys.empty() || std::ranges::any_of(report.metrics, is_unreadable));
  if (state.role == Role::kLeader ? LeadsMajority(running) && !is_stuck : state.leader != kNoNode) {
    return AnswerLater(absl::UnavailableError("the group is not restarted while it has a leader"), done);
  }
  Force(entry, std::move(done));
}

void ReplicaTable::Force(Entry& entry, ReplicaDone done) {
  entry.phase = ReplicaPhase::kCreating;
  entry.failure = absl::OkStatus();
  entry.awaiting_start.push_back(std::move(done));
  host_.role_changed(entry.group);
  StopReplica(entry, [this, &entry] {
    entry.is_stopped = false;
    if (absl::Status status = Prepare(entry); !status.ok()) return Fail(entry, status);
    entry.replica->Force([this, &entry](const absl::Status& status) {
      status.ok() ? StartWhenCovered(entry, /*is_new=*/false) : Fail(entry, status);
    });
  });
}

void ReplicaTable::FailRunning(GroupId group, const absl::Status& why) {
  if (Find(group) == nullptr) return;
  Fail(*FindEntry(group), why);
  host_.role_changed(group);
}

// ---- Steps of a creation -------------------------------------------------------------------------------

ReplicaTable::Entry& ReplicaTable::Insert(GroupId group, NodeId id, const std::string& kind) {
  return *(entries_[group] = std::make_unique<Entry>(Entry{.group = group, .id = id, .kind = kind}));
}

// The state machine is created before anything is written, so that a mistyped `kind` leaves nothing on disk.
ReplicaTable::Entry* ReplicaTable::BeginCreation(GroupId group, NodeId id, const std::string& kind, ReplicaDone done) {
  Entry& entry = Insert(group, id, kind);
  entry.awaiting_start.push_back(std::move(done));
  const absl::Status status = Prepare(entry);
  if (status.ok()) return &entry;
  Fail(entry, status);
  return nullptr;
}

absl::Status ReplicaTable::Prepare(Entry& entry) {
  entry.replica = std::make_unique<Replica>(host_, entry.group, entry.id, entry.kind);
  return entry.replica->Prepare();
}

// Writes the new replica's descriptor, with a random disk id, to the shared log. The replica starts only after
// this write, so it sends no message before its disk id is durable.
void ReplicaTable::WriteDescriptor(Entry& entry, std::function<void()> next) {
  const DiskId disk = std::max<DiskId>(1, host_.environment.entropy.Draw());
  ReplicaDescriptor descriptor{entry.kind, entry.replica->machine_kind(), FirstRecord(entry.id, disk, entry.founders),
                               entry.is_restoring};
  // A restored group takes its identity from its only replica.
  if (entry.is_restoring) descriptor.founding.disks[entry.id] = disk;
  const auto written = [this, &entry, next = std::move(next)](const absl::Status& status) {
    has_doubtful_creation_ = !status.ok();
    status.ok() ? next() : Fail(entry, status);
  };
  const absl::Status status = host_.log.CreateReplica(entry.group, entry.id, {}, {0, entry.founders},
                                                      EncodeDescriptor(descriptor), lifetime_.Guard(written));
  if (!status.ok()) Fail(entry, status);
}

void ReplicaTable::RepeatRestore(Entry& entry, Files& backup, bool is_lost, ReplicaDone done) {
  if (entry.phase != ReplicaPhase::kFailed || entry.is_releasing) {
    return AnswerLater(
        absl::UnavailableError(absl::StrCat("a restore of group ", entry.group, " is still in progress")),
        std::move(done));
  }
  entry.phase = ReplicaPhase::kCreating;
  entry.failure = absl::OkStatus();
  entry.is_stopped = false;
  entry.awaiting_start.push_back(std::move(done));
  const absl::Status status = Prepare(entry);
  status.ok() ? CheckAndRestore(entry, backup, is_lost) : Fail(entry, status);
}

void ReplicaTable::CheckAndRestore(Entry& entry, Files& backup, bool is_lost) {
  entry.replica->CheckBackup(backup, is_lost, [this, &entry, &backup](const absl::Status& status) {
    if (!status.ok()) return Fail(entry, status);
    if (host_.log.Find(entry.group).state == LoggedGroup::State::kLive) return Restore(entry, backup);
    WriteDescriptor(entry, [this, &entry, &backup] { Restore(entry, backup); });
  });
}

void ReplicaTable::Restore(Entry& entry, Files& backup) {
  entry.replica->Restore(backup, [this, &entry](const absl::Status& status) {
    if (!status.ok()) return Fail(entry, status);
    entry.is_restoring = false;
    StartWhenCovered(entry, /*is_new=*/true);
  });
}

// The other replicas already run, so the event loop must not wait for a sync.
void ReplicaTable::StartWhenCovered(Entry& entry, bool is_new) {
  entry.replica->CoverPromise(
      [this, &entry, is_new](const absl::Status& status) { status.ok() ? Start(entry, is_new) : Fail(entry, status); });
}

void ReplicaTable::Start(Entry& entry, bool is_new) {
  if (absl::Status status = entry.replica->Start(is_new, !is_bulk_bound_); !status.ok()) return Fail(entry, status);
  entry.phase = ReplicaPhase::kRunning;
  host_.role_changed(entry.group);
  for (ReplicaDone& done : std::exchange(entry.awaiting_start, {})) AnswerLater(entry.id, std::move(done));
}

// Stops a failed replica, and erases it from the table if the shared log has no record of it. Waiting callers get
// the error only after the replica's resources have been released, so that they can retry at once.
void ReplicaTable::Fail(Entry& entry, const absl::Status& why) {
  const bool is_logged = host_.log.Find(entry.group).state == LoggedGroup::State::kLive;
  if (is_logged) {
    entry.phase = ReplicaPhase::kFailed;
    entry.failure = why;
    const auto& report = host_.environment.hooks.replica_failed;
    if (report) report(entry.group, entry.id, why);
  }
  StopReplica(entry, [this, &entry, why, is_logged] {
    for (ReplicaDone& done : std::exchange(entry.awaiting_start, {})) AnswerLater(why, std::move(done));
    if (entry.phase == ReplicaPhase::kRemoving) return ContinueRemoval(entry);
    if (!is_logged) entries_.erase(GroupId{entry.group});
  });
}

// The replica is stopped and destroyed in separate scheduler tasks, because the caller may be one of the
// replica's own callbacks.
void ReplicaTable::StopReplica(Entry& entry, std::function<void()> released) {
  entry.is_releasing = true;
  const auto release = lifetime_.Guard([&entry, released = std::move(released)] {
    entry.replica.reset();
    entry.is_releasing = false;
    released();
  });
  scheduler().RunAfter(0, lifetime_.Guard([this, &entry, release] {
    const auto drained = [this, release] { scheduler().RunAfter(0, release); };
    entry.replica != nullptr ? entry.replica->Stop(drained) : drained();
    entry.is_stopped = true;
    if (entry.phase == ReplicaPhase::kRemoving) ContinueRemoval(entry);
  }));
}

// ---- Queries -------------------------------------------------------------------------------------------

ReplicaTable::Entry* ReplicaTable::FindEntry(GroupId group) const {
  const auto at = entries_.find(group);
  return at == entries_.end() ? nullptr : at->second.get();
}

Replica* ReplicaTable::Find(GroupId group) const {
  const Entry* const entry = FindEntry(group);
  return entry != nullptr && entry->phase == ReplicaPhase::kRunning ? entry->replica.get() : nullptr;
}

absl::Status ReplicaTable::CheckRunning(GroupId group) const {
  const Entry* const entry = FindEntry(group);
  if (entry != nullptr && entry->phase == ReplicaPhase::kRunning) return absl::OkStatus();
  if (entry != nullptr ? entry->destroys : host_.log.Find(group).state == LoggedGroup::State::kDestroyed) {
    return DestroyedError(group);
  }
  const std::string process = ToString(host_.options.id);
  if (entry == nullptr || entry->phase == ReplicaPhase::kRemoving) {
    return absl::NotFoundError(absl::StrCat("process ", process, " has no replica of group ", group));
  }
  return absl::UnavailableError(absl::StrCat(
      "the replica of group ", group, " on process ", process,
      entry->phase == ReplicaPhase::kCreating ? " is being created" : " has failed: ", entry->failure.message()));
}

std::vector<GroupId> ReplicaTable::groups() const {
  std::vector<GroupId> groups;
  groups.reserve(entries_.size());
  for (const auto& [group, entry] : entries_) {
    if (entry->id != kNoNode) groups.push_back(group);
  }
  return groups;
}

std::optional<ReplicaStatus> ReplicaTable::status(GroupId group) const {
  const Entry* const entry = FindEntry(group);
  if (entry == nullptr || entry->id == kNoNode) return std::nullopt;
  return ReplicaStatus{
      .group = group,
      .id = entry->id,
      .kind = entry->kind,
      .phase = entry->phase,
      .failure = entry->failure,
      .node = entry->phase == ReplicaPhase::kRunning ? entry->replica->group()->status() : NodeStatus(),
      .log_live_bytes = host_.log.Find(group).live_bytes,
      .machine = entry->replica != nullptr && !entry->is_releasing ? entry->replica->Report() : MachineReport(),
      .was_forced = entry->replica != nullptr && entry->replica->was_forced()};
}

}  // namespace lockstep::runtime
