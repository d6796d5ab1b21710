// This file implements the steps of a restore in a data directory. A crash at any point leaves a directory that cannot
// serve partial data.
//
// The table shows the files after each step, and what a member does if it is started at that point. The plan is
// the RestorePlan (plan.h). To install is to create the node's files in member/ from the staged snapshot.
//
//     step            restore.state   restore.staging  member/              a member that is started now
//     BeginRestore    empty           anything         nothing              refuses to run
//     StageRestore    the plan        the snapshot     nothing              agrees on a cluster id, then installs
//     InstallRestore  the plan        the snapshot     the node's files     installs again, or ends the restore
//     EndRestore      gone            empty            the node's files     serves
//
// Every file of a node contains the cluster id, and the members of a restored cluster can agree on that id only when
// they run (rendezvous.h). That is why the snapshot is staged first and copied later.
//
// All paths are relative to the data directory. The caller must hold its lock.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_STAGING_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_STAGING_H_

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/restore/latest_versions.h"
#include "server/etcd/restore/plan.h"

namespace lockstep::server {

// This file exists from BeginRestore to EndRestore. No node may run on the directory meanwhile.
inline constexpr const char* kRestoreStateFile = "restore.state";
// This directory holds the restored snapshot until InstallRestore copies it. Callers may put temporary files there.
inline constexpr const char* kRestoreDirectory = "restore.staging";

// Receives the number of bytes of the snapshot that have been written so far.
using BytesWritten = std::function<void(uint64_t bytes)>;

// Marks the data directory as being restored, and deletes what an earlier attempt left in the staging directory.
absl::Status BeginRestore(runtime::Files& files);

// Returns options that make an external sort write its temporary file to kRestoreDirectory.
SpillOptions SpillToRestoreDirectory(runtime::Files& files);

// Writes the state in `backup` as a snapshot to the staging directory, then saves `plan` durably and returns it. The
// caller sets `members`, `token`, `self`, `bump_revision` and `recovery_millis` of `plan`.
// Errors: any error of RestoredImage, RaisedImage or the disk.
absl::StatusOr<RestorePlan> StageRestore(runtime::Files& files, runtime::Entropy& entropy,
                                         runtime::SnapshotSource& backup, RestorePlan plan,
                                         const BytesWritten& progress);

// Returns the RestorePlan that StageRestore or SavePlan has saved. Errors: NotFound if no restore is in progress;
// Aborted if a restore began but never saved its plan; DataLoss if the file is damaged; any disk error.
absl::StatusOr<RestorePlan> ReadPlan(runtime::Files& files);
// Replaces the saved RestorePlan atomically and durably.
absl::Status SavePlan(runtime::Files& files, const RestorePlan& plan);

// Removes the files in `member/`, which the caller knows to be those of an earlier InstallRestore.
absl::Status RemoveInstalledFiles(runtime::Files& files);

// Replaces the files in `member/` with those of the restored node: its identity, the snapshot, and a log that starts
// after the snapshot. It raises the revision if `plan.recovery_millis` is set. It may be repeated until EndRestore.
// Requires: `plan.founding.formed`.
// Errors: DataLoss if the staged snapshot is missing or damaged; any disk error.
absl::Status InstallRestore(runtime::Files& files, runtime::Entropy& entropy, const RestorePlan& plan,
                            const BytesWritten& progress);

// Removes the snapshot in the staging directory, and then kRestoreStateFile. It is safe to call more than once.
absl::Status EndRestore(runtime::Files& files);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_STAGING_H_
