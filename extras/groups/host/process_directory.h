// A process that hosts many groups has the following directory layout.
//
//     identity                     names the cluster and the process
//     shared-log/                  the log, the records and the tombstones of all replicas
//     groups/<group>-<inc>/        a replica's snapshots and its machine's files; <inc> is the replica's incarnation
//     data/identity                marks the disk for bulk data as this process's; `data` may be on another disk
//     data/<group>-<inc>/          a replica's bulk data
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_PROCESS_DIRECTORY_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_PROCESS_DIRECTORY_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/environment.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/shared_log/shared_log.h"

namespace lockstep::runtime {

struct ProcessDirectory {
  std::unique_ptr<SharedLog> log;
  bool is_new = false;
  bool is_bulk_bound = true;  // If false, the bulk data may be another store's (bulk_identity.h).
};

// Opens the directory, or creates it. Errors: see GroupSet::Open.
absl::StatusOr<ProcessDirectory> OpenProcessDirectory(const GroupSetEnvironment& environment,
                                                      const GroupSetOptions& options);

// Returns options with the ids of the process whose directory is the root of `own`. `bulk` must be that process's
// directory `data`. It changes nothing. Errors: NotFound; FailedPrecondition; DataLoss.
absl::StatusOr<GroupSetOptions> ReadProcessIdentity(Files& own, Files& bulk);

// Identifies the directories of one replica.
struct ReplicaName {
  GroupId group = 0;
  uint32_t incarnation = 0;

  friend auto operator<=>(const ReplicaName&, const ReplicaName&) = default;  // NOLINT(modernize-use-nullptr)
};

std::string ReplicaDirectory(DiskRole disk, const ReplicaName& name);
// Parses the last component of a result of ReplicaDirectory.
std::optional<ReplicaName> ParseReplicaName(DiskRole disk, const std::string& text);

// Returns the replicas that still have a directory although `log` shows that they were removed. Directories of
// replicas that the log has no record of are not returned.
absl::StatusOr<std::set<ReplicaName>> FindRemovedReplicas(ReplicaDisks& disks, const SharedLog& log);

// Binds the directory for bulk data to the process, unless it has a directory that no live replica in `log` owns.
absl::Status BindIfAccountedFor(const GroupSetEnvironment& environment, const SharedLog& log);

// Deletes a replica's directories, or only the one on the log's disk if `with_bulk_data` is false. It blocks.
absl::Status DeleteReplicaDirectories(ReplicaDisks& disks, const ReplicaName& name, bool with_bulk_data);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_PROCESS_DIRECTORY_H_
