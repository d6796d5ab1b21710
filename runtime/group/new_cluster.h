// These functions recover from the permanent loss of a majority: they convert a survivor's files into a single-member
// cluster.
//
//     log        [ snapshot | 5 6 C 8 9 ]      all entries count as committed, since any of them may have been;
//     becomes    [ snapshot | 5 6 - 8 9 + ]    configuration entries (C) become no-ops, which drops the old members;
//                                              caller-supplied commands that announce the recovery are appended (+)
//
// The new cluster has its own id, so it rejects returning members of the former one. The new files are staged next to
// the old ones and then moved into place; the next open completes an interrupted move. After a crash at any point, the
// directory holds either the complete former cluster or the new one.
#ifndef LOCKSTEP_RUNTIME_GROUP_NEW_CLUSTER_H_
#define LOCKSTEP_RUNTIME_GROUP_NEW_CLUSTER_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/data_directory.h"

namespace lockstep::runtime {

// Converts the files of `options.former` into those of `options.identity`, the only member of a new cluster.
// Errors: FailedPrecondition if they hold no state to continue from; errors from opening them; I/O errors.
absl::Status MakeNewCluster(Files& files, Entropy& entropy, const DataDirectoryOptions& options);

// Creates the files of a new cluster whose only member is `options.identity`. Its state is the snapshot `source`, which
// ends at the entry `last`. `add_files` may write further files, which appear atomically with the rest.
// Errors: FailedPrecondition if the directory holds a node's files; errors from reading `source`; I/O errors.
absl::Status MakeClusterFromSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options,
                                     LogPosition last, std::unique_ptr<SnapshotSource> source,
                                     const std::function<absl::Status(Files&)>& add_files);

// Completes an interrupted conversion to a new cluster if all new files had been staged, and otherwise discards the
// staged files. Call it before opening the data directory.
absl::Status FinishNewCluster(Files& files);

// Returns FailedPrecondition if a directory without a node is the target of a restore that has not ended.
// A new node there would serve an empty state in place of the expected one.
absl::Status CheckAwaitsNoRestore(Files& files);

// Returns the id of the cluster that the files belong to. If a conversion to a new cluster was interrupted, this is the
// id that they will have once they are opened, also after a power loss. Changes nothing. Errors: NotFound if there are
// no such files.
absl::StatusOr<ClusterId> FindCluster(Files& files);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_NEW_CLUSTER_H_
