// GroupAdmin administers the groups of a cluster through a Client, from any process.
//
//     lockstep::Client client({"host1:8001"}, {.tls = administrators_certificate});
//     const absl::Status status = lockstep::GroupAdmin(client).Create(7, "objects", {1, 2, 3});
//
// Processes are named by their numbers. They refuse these calls with PermissionDenied unless their options list the
// client's certificate in `admin.administrators`. A call fails with Unavailable if a process that it needs does not
// respond. After any failure it can be repeated, by any client, and then continues where it stopped.
//
// All methods block and are thread-safe. They fail with FailedPrecondition in a callback of the client.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_GROUP_ADMIN_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_GROUP_ADMIN_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/admin/reports.h"
#include "runtime/client/client.h"

namespace lockstep {

using runtime::ProcessReport;
using runtime::ReplicaReport;

struct GroupAdminOptions {
  // A call fails with DeadlineExceeded after this long without progress. Its last step may still take effect.
  CallTimeout timeout = std::chrono::minutes(1);
  // If set, this function receives a line whenever a call makes progress. It runs on the client's thread.
  std::function<void(const std::string& line)> progress = nullptr;
};

class GroupAdmin final {
 public:
  // `client` must outlive this object and its calls.
  explicit GroupAdmin(Client& client, GroupAdminOptions options = {}) : client_(client), options_(std::move(options)) {}

  // Returns all known processes with their replicas. Those that have answered come first, in the order of their
  // numbers.
  absl::StatusOr<std::vector<ProcessReport>> List() const;
  // Works like List for one group, and adds the details. Errors: NotFound.
  absl::StatusOr<std::vector<ProcessReport>> Status(uint64_t group) const;

  // Creates a group with a voter on each of `processes`, and waits until it serves. Errors: AlreadyExists if the group
  // has another kind or other voters; the error of the factory.
  absl::Status Create(uint64_t group, std::string kind, std::vector<uint32_t> processes) const;
  // Deletes all replicas of the group. Only Restore can use its id again. Errors: Unavailable if a silent process may
  // have a member.
  absl::Status Destroy(uint64_t group) const;

  // ---- Members. A call is refused with FailedPrecondition if it would leave fewer than `voters` voters, or, if that
  // is 0, fewer than the group has. A replica on the destination that has failed and is no member is deleted.
  // A call fails with ResourceExhausted if the destination lacks the space for the group.

  // Moves the member on `from`, which may be dead, to `to`. If both are equal, it rebuilds a lost or failed replica.
  absl::Status Move(uint64_t group, uint32_t from, uint32_t to, uint32_t voters = 0) const;
  // Adds a voter on `process`.
  absl::Status Add(uint64_t group, uint32_t process) const;
  // Removes the member on `process`, and deletes the replica there. An empty replica needs no leader for that.
  absl::Status Remove(uint64_t group, uint32_t process, uint32_t voters = 0) const;
  // Calls Move for every group that has a member on `from`, and returns the first error. If `to` is 0, the destination
  // is `from` itself if it responds, and otherwise the process with the fewest replicas that has no voter of the group.
  // Errors: NotFound if the cluster has never had `from`, or a group is missing; FailedPrecondition if `from` keeps a
  // stopped replica that is no member.
  absl::Status Replace(uint32_t from, uint32_t to = 0, uint32_t voters = 0) const;
  // Moves all members away from `process`. Errors: Unavailable if it does not respond, and so may have further ones.
  absl::Status Drain(uint32_t process, uint32_t voters = 0) const;
  // Adds voters to every group that has fewer than `voters`, and returns the first error. Errors: NotFound if a
  // group is missing.
  absl::Status Replicate(uint32_t voters) const;
  // Makes the other processes stop telling clients of `process`, which is gone for good, so that no call waits for it.
  // Errors: FailedPrecondition if it responds, or if a group has a member there; NotFound if it never existed.
  absl::Status Forget(uint32_t process) const;

  // ---- Recovery.

  // Makes the replica on `survivor` the only member of a group that has lost its majority for good. If `survivor` is 0,
  // the replica with the most recent log is chosen. Acknowledged writes that it lacks are lost.
  // Errors: FailedPrecondition if a majority of the voters work.
  absl::Status ForceRestart(uint64_t group, uint32_t survivor = 0) const;
  // Writes the backup `name` into the `admin.backup_directory` of `process`, or of the leader's process if that is 0.
  // At ReadLevel::kStale it needs no majority. Errors: AlreadyExists, because a complete backup is never replaced.
  absl::Status Backup(uint64_t group, std::string name, uint32_t process = 0,
                      ReadLevel level = ReadLevel::kLinearizable) const;
  // Creates `group`, with one voter on `process`, from that process's backup `name` of the group `source`, which may
  // have the same id. `group` may have been lost or destroyed. Errors: AlreadyExists while any process has a replica of
  // it; Unavailable while one is silent; NotFound and DataLoss for the backup.
  absl::Status Restore(uint64_t group, std::string kind, std::string name, uint64_t source, uint32_t process) const;

 private:
  Client& client_;
  const GroupAdminOptions options_;
};

}  // namespace lockstep

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_GROUP_ADMIN_H_
