// NewCluster: a majority of the members is lost for good; the files of one that is left become those of a cluster of
// one.
//
//     log        [ snapshot | 5 6 C 8 9 ]      what was in the log counts as committed: any of it may have been;
//     becomes    [ snapshot | 5 6 - 8 9 + ]    whoever was a member is none any more, at no index (C: a configuration);
//                                              what the survivor's machine is to be told of that comes last (+)
//
// The new cluster has a number of its own, so that members of the former one that come back are strangers to it. All is
// made beside the old files and takes their place in steps that whoever opens the folder next finishes: stopped at any
// point, the folder is either still the former cluster's, with everything in it, or the new one's.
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

// Makes the files of `options.former` those of the node `options.identity`, the only member of its cluster.
// Errors: FailedPrecondition if there is nothing in them to go on with; what opening them refuses; those of the disk.
absl::Status MakeNewCluster(Files& files, Entropy& entropy, const DataDirectoryOptions& options);

// Creates the files of `options.identity`, the only member of its cluster, whose state is what `source` yields, as of
// the entry `last`. `add_files` may add files that must appear together with them.
// Errors: FailedPrecondition if the directory holds a node's files; those of `source` and of the disk.
absl::Status MakeClusterFromSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options,
                                     LogPosition last, std::unique_ptr<SnapshotSource> source,
                                     const std::function<absl::Status(Files&)>& add_files);

// Finishes what was decided when the process ended, and removes what was not. To be called before the files are opened.
absl::Status FinishNewCluster(Files& files);

// The cluster whose files these are, or will be once they are opened. Changes nothing. Errors: NotFound: there are
// none.
absl::StatusOr<ClusterId> FindCluster(Files& files);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_NEW_CLUSTER_H_
