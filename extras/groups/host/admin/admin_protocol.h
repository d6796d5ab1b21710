// This header defines the administrative requests to one process, and their replies. They are the payloads of client
// calls that name no group. Every request can be repeated. Unavailable means that a later attempt may succeed.
//
// A message is its version, followed by its fields in the order of admin_protocol.cc. Numbers and flags are varints,
// and a string or a list begins with its size. A request has version 1. Only kList and kDescribe have a reply, a
// ProcessReport of kReportVersion. In those two requests, `source` is the newest version of it that the client reads.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_PROTOCOL_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_PROTOCOL_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/groups/host/admin/reports.h"

namespace lockstep::runtime {

inline constexpr size_t kReplicasPerPage = 500;
inline constexpr uint64_t kReportVersion = 4;

// The numeric values are part of the wire format.
enum class AdminVerb : uint8_t {
  kList = 1,        // Reports up to kReplicasPerPage replicas and as many known groups, of the ids above `group`.
  kDescribe = 2,    // Reports the replica of `group`.
  kCreate = 3,      // Creates a founder of `kind`. `peers` are the processes of all founders.
  kAddReplica = 4,  // Creates an empty replica of `kind`.
  kDelete = 5,      // Deletes `replica` by force. If `voters` is 1, the replica must still be empty.
  kDestroy = 6,
  kJoin = 7,   // Promotes the replica in `peers` if it is a learner. Otherwise adds it, or renews its address.
  kMove = 8,   // Moves the member `replica` to the replica in `peers`, unless fewer than `voters` would remain.
  kLeave = 9,  // Removes the member `replica`, unless fewer than `voters` would remain.
  kForceRestart = 10,
  kBackup = 11,  // Writes the backup `name`. If `is_stale`, it needs no majority.
  // Restores the backup `name` of the group `source` as a group of `kind`. If `voters` is 1, the client has found no
  // other replica of `group` on any process, so the id may have been used before.
  kRestore = 12,
  kForget = 13,  // Forgets the addresses of the process with the number `replica.number`.
  // Undoes the refusal of the id that kDestroy has left, before a restore.
  kReleaseId = 14,
};

struct AdminRequest {
  AdminVerb verb = AdminVerb::kList;
  uint64_t group = 0;
  NodeId process;  // Any other process refuses the request, unless this is kNoNode.
  std::string kind;
  NodeId replica;
  std::vector<std::pair<NodeId, std::string>> peers;  // Holds ids with their peer addresses.
  uint32_t voters = 0;
  std::string name;
  uint64_t source = 0;
  bool is_stale = false;
};

std::string EncodeAdminRequest(AdminRequest request);
std::string EncodeProcessReport(ProcessReport report);
// These functions return InvalidArgument if `bytes` are malformed or of a later version. A report of a
// release before 0.4.0 gives FailedPrecondition.
absl::StatusOr<AdminRequest> DecodeAdminRequest(std::string_view bytes);
absl::StatusOr<ProcessReport> DecodeProcessReport(std::string_view bytes);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_ADMIN_ADMIN_PROTOCOL_H_
