// Marker files tie a process's directory to its directory for bulk data.
//
// They keep a process from starting without its bulk data, as when a disk is not mounted or an option was dropped, and
// from starting on the bulk data of another process. They hold no path, so either directory can be moved.
#ifndef LOCKSTEP_RUNTIME_NODE_MULTI_BULK_DIRECTORY_H_
#define LOCKSTEP_RUNTIME_NODE_MULTI_BULK_DIRECTORY_H_

#include "absl/status/status.h"
#include "runtime/files.h"
#include "runtime/node/multi/multi_node_options.h"

namespace lockstep::runtime {

// In both functions, `files` is the process's directory. `bulk` is null unless the options have a `data_directory`.

// Writes nothing. Errors: FailedPrecondition if the directories do not belong together; those of the disks.
absl::Status CheckBulkDirectory(Files& files, Files* bulk, const MultiNodeOptions& options);

// Writes the markers unless they exist. Call it after CheckBulkDirectory, and before the first replica is created.
absl::Status MarkBulkDirectory(Files& files, Files* bulk, const MultiNodeOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_MULTI_BULK_DIRECTORY_H_
