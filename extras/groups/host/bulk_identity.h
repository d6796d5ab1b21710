// A process's directory and its directory for bulk data share a random number, so that neither is used with another
// store's. Cluster and process ids do not suffice, because two stores may have the same ones.
//
// The number is the writer in both directories' stamps. The process's own stamp has the position 0 until the other is
// durable. Directories of earlier releases have neither, and are bound once the replicas have recognized their data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_IDENTITY_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_IDENTITY_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/entropy.h"
#include "runtime/files.h"

namespace lockstep::runtime {

// Returns true if the roots of `own` and `bulk` are bound to each other, and false if they may still be. `has_started`
// says that a first start has completed in `own`. It changes nothing. Errors: FailedPrecondition; those of the disk.
absl::StatusOr<bool> CheckBulkIdentity(Files& own, Files& bulk, bool has_started);

// Binds the directories, which CheckBulkIdentity has accepted, or converts the files of release 0.3.0. An interrupted
// call can be repeated.
absl::Status BindBulkDirectory(Files& own, Files& bulk, Entropy& entropy);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_IDENTITY_H_
