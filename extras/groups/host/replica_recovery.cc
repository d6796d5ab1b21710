// This file implements the backups, restores and forced restarts of a Replica.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/bulk_backup.h"
#include "extras/groups/host/process_directory.h"
#include "extras/groups/host/replica.h"
#include "runtime/driver/driver.h"
#include "runtime/group/backup.h"
#include "runtime/group/offline_files.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/rest_of_source.h"

namespace lockstep::runtime {
namespace {

ConfigurationEntry SoleVoter(NodeId id, Index index) {
  ConfigurationEntry entry{index, {}};
  entry.configuration.voters.insert(id);
  return entry;
}

// Writes the state in `backup` as the only snapshot in `files`, and returns the snapshot's log position. It blocks.
absl::StatusOr<LogPosition> CopyBackupToSnapshot(Files& backup, MachineKind kind, Files& files,
                                                 const SnapshotStoreOptions& options, NodeId id) {
  auto opened = OpenBackup(backup, kind);
  if (!opened.ok()) return opened.status();
  const LogPosition last = opened->reader->header().last_included;
  if (last.index == 0) return last;
  OfflineFiles offline(files, "");
  const auto store = FileSnapshotStore::Open(offline, options);
  if (!store.ok()) return store.status();
  absl::Status result = absl::InternalError("the snapshot has not been taken");
  (*store)->Take(last, SoleVoter(id, last.index),
                 std::make_unique<RestOfSource>(std::move(opened->first_piece), *opened->reader),
                 [&result](const absl::StatusOr<Snapshot>& taken) { result = taken.status(); });
  offline.Settle();
  if (!result.ok()) return result;
  return last;
}

}  // namespace

// Clients follow the leader with the highest term, so they prefer the recovered group to former members that have
// returned and elected a leader.
Term Replica::TermAfterRecovery(Term term) const {
  return RecoveryTerm(term, host_.environment.clock.ReadWallMillis());
}

// ---- Taking a backup -----------------------------------------------------------------------------------

void Replica::Backup(Files& destination, ReadLevel level, AnswerDone done) {
  BulkBackup* const bulk = machine_->bulk_backup();
  // The Group says why a backup is impossible.
  if (!group_->has_driver() || (bulk == nullptr && !machine_->machine().snapshots_are_complete()))
    return group_->Backup(destination, level, std::move(done));
  if (bulk == nullptr) return group_->BackupState(destination, level, context_.kind, done);
  const auto answer = std::make_shared<Answer>();
  const auto save_state = [this, &destination, level, answer](const Completion& saved) {
    group_->BackupState(destination, level, context_.kind,
                        [answer, saved](const Answer& exported) { saved((*answer = exported).status); });
  };
  bulk->Save(destination, save_state, [answer, done = std::move(done)](const absl::Status& status) {
    answer->status = status;
    done(*answer);
  });
}

// ---- Restoring a backup --------------------------------------------------------------------------------

void Replica::CheckBackup(Files& backup, bool is_lost, Completion done) {
  const auto check = [&backup, is_lost, kind = machine_kind(), own = snapshot_options(),
                      has_bulk = machine_->bulk_backup() != nullptr] {
    const auto opened = OpenBackup(backup, kind);
    if (!opened.ok()) return opened.status();
    const absl::Status bulk = backup.Open("chunks", OpenMode::kRead).status();
    if (bulk.ok() && !has_bulk)
      return absl::FailedPreconditionError("this is the backup of an object group: name that kind");
    if (absl::IsNotFound(bulk) && has_bulk)
      return absl::DataLossError("the backup is incomplete, or of another kind: it has no file 'chunks'");
    const ImageHeader& header = opened->reader->header();
    if (is_lost || header.cluster != own.cluster || header.group != own.group) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "this is the group of the backup, and surviving replicas would serve beside the restored one: use `lockstep "
        "groups restore`, which checks that no process has any");
  };
  snapshot_files_.RunInBackground(check, lifetime_.Guard(std::move(done)));
}

void Replica::Restore(Files& backup, Completion done) {
  const auto last = std::make_shared<LogPosition>();
  const auto entries = std::make_shared<ReadBackupEntries>();
  const auto copy = [this, &backup, kind = machine_kind(), last, entries] {
    // Delete existing snapshots first, because an interrupted restore may have left one from a different backup.
    const SnapshotStoreOptions options = snapshot_options();
    const std::string directory = ReplicaDirectory(DiskRole::kLog, {group_id_, id_.incarnation});
    absl::Status status =
        host_.environment.disks.RemoveTree(DiskRole::kLog, absl::StrCat(directory, "/", options.directory));
    if (!status.ok()) return status;
    const auto copied = CopyBackupToSnapshot(backup, kind, snapshot_files_, options, id_);
    if (!copied.ok()) return copied.status();
    *last = *copied;
    const auto opened = OpenBackupEntries(backup, kind);
    if (opened.ok()) *entries = *opened;
    return opened.status();
  };
  const Completion begin_log =
      lifetime_.Guard([this, last, entries, done = std::move(done)](const absl::Status& status) {
        status.ok() ? BeginLogAfter(*last, *entries, done) : done(status);
      });
  snapshot_files_.RunInBackground(copy, lifetime_.Guard([this, &backup, begin_log](const absl::Status& status) {
    BulkBackup* const bulk = machine_->bulk_backup();
    status.ok() && bulk != nullptr ? bulk->Restore(backup, begin_log) : begin_log(status);
  }));
}

void Replica::BeginLogAfter(LogPosition last, const ReadBackupEntries& entries, const Completion& done) {
  auto opened = host_.log.OpenReplica(group_id_);
  if (!opened.ok()) return done(opened.status());
  log_ = std::move(opened->log);
  log_->Reset(last, SoleVoter(id_, last.index));
  CommitRestored(TermAfterRecovery(std::max(last.term, opened->stored.term)), entries, done);
}

// Commits what the restore has collected, and continues with the backup's next log entries.
void Replica::CommitRestored(Term term, const ReadBackupEntries& entries, const Completion& done) {
  const auto batch = std::make_shared<absl::StatusOr<BackupEntries>>();
  const auto append = lifetime_.Guard([this, term, entries, done, batch](const absl::Status& status) {
    if (!status.ok() || (*batch)->write.entries.empty()) {
      log_.reset();
      return status.ok() ? records_->SaveRestored(host_.environment.entropy.Draw(), done) : done(status);
    }
    // The log gets only references to the commands that BulkBackup::Restore has stored.
    const DataStore* const store = machine_->bulk_backup() != nullptr ? machine_->machine().data() : nullptr;
    for (Payload& payload : (*batch)->payloads) {
      if (store != nullptr && store->TakesCommand(payload.bytes.view())) payload.bytes = {};
    }
    log_->Append((*batch)->write, std::move((*batch)->payloads));
    CommitRestored(std::max(term, TermAfterRecovery((*batch)->write.entries.back().term)), entries, done);
  });
  log_->SaveVote(term, kNoNode);
  // The background work also keeps `log_` from being destroyed within its own callback.
  log_->Commit([this, entries, batch, append](const absl::Status& status) {
    snapshot_files_.RunInBackground(
        [entries, batch, status] { return status.ok() ? (*batch = entries()).status() : status; }, append);
  });
}

// ---- Forced restarts -----------------------------------------------------------------------------------

// The new identity is durable first, so that the replica never acts alone while it admits the former members.
void Replica::Force(Completion done) {
  const Completion finish = [this, done](const absl::Status& status) {
    status.ok() ? FinishForce(done) : done(status);
  };
  host_.log.AwaitPending(lifetime_.Guard([this, finish](const absl::Status&) {
    const auto opened = host_.log.OpenReplica(group_id_);
    if (!opened.ok()) return finish(opened.status());
    records_->SaveForced(host_.environment.entropy.Draw(), TermAfterRecovery(opened->stored.term), finish);
  }));
}

void Replica::FinishForce(Completion done) {
  const auto release = lifetime_.Guard([this, done = std::move(done)](const absl::Status& status) {
    log_.reset();
    done(status);
  });
  // `log_` must not be destroyed within its own callback.
  const auto finish = [this, release](const absl::Status& status) {
    host_.environment.scheduler.RunAfter(0, [release, status] { release(status); });
  };
  const auto descriptor = ReadDescriptor(host_.log, group_id_);
  if (!descriptor.ok()) return finish(descriptor.status());
  const absl::StatusOr<StoredLog> stored = OpenStored();
  if (!stored.ok()) return finish(stored.status());
  const auto append =
      lifetime_.Guard([this, stored = *stored, term = descriptor->forced_term, finish](const absl::Status& status) {
        if (!status.ok()) return finish(status);
        AppendSoleVoter(stored, term);
        log_->Commit(finish);
      });
  const Index last = stored->log.last_index();
  const LogPosition snapshot = snapshots_->current().value_or(Snapshot()).last_included;
  const bool is_replayed =
      snapshot.index >= stored->log.base_index() && snapshot.index < last && stored->log.Matches(snapshot);
  if (machine_->bulk_backup() == nullptr || stored->outside.empty() || !is_replayed) return append(absl::OkStatus());
  context_.stored = {descriptor->founding.disk, last};
  const auto read = lifetime_.Guard([this](Index first, Index until, LogStore::ReadDone read_done) {
    log_->ReadInBackground(first, until, std::move(read_done));
  });
  machine_->bulk_backup()->Salvage({*stored, read, *snapshots_, SoleVoter(id_, last)}, append);
}

absl::StatusOr<StoredLog> Replica::OpenStored() {
  auto snapshots = FileSnapshotStore::Open(snapshot_files_, snapshot_options());
  if (!snapshots.ok()) return snapshots.status();
  snapshots_ = *std::move(snapshots);
  auto opened = host_.log.OpenReplica(group_id_);
  if (!opened.ok()) return opened.status();
  log_ = std::move(opened->log);
  return std::move(opened->stored);
}

void Replica::AppendSoleVoter(const StoredLog& stored, Term forced_term) {
  const Log& log = stored.log;
  Index last = log.last_index();
  const Snapshot snapshot = snapshots_->current().value_or(Snapshot());
  // The replica may have stopped between the installation of a snapshot and the reset of its log.
  const bool is_outdated = snapshot.last_included.index > log.base_index() && !log.Matches(snapshot.last_included);
  // The entries that a snapshot covers may refer to lost data.
  if (is_outdated || (!stored.outside.empty() && snapshot.last_included.index == last)) {
    log_->Reset(snapshot.last_included, snapshot.configuration);
    last = snapshot.last_included.index;
  }
  const Term term = std::max({forced_term, stored.term + 1, snapshot.last_included.term + 1});
  log_->SaveVote(term, kNoNode);
  log_->Append({0, last + 1, {{term, 0, EntryKind::kConfiguration}}, {SoleVoter(id_, last + 1)}}, {});
}

void Replica::OnSuperseded(NodeId member) { records_->SaveSuperseded(member); }

}  // namespace lockstep::runtime
