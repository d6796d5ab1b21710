// RestorePlan holds a restored member's settings and bootstrap state. It is kept from the time `lockstepd restore` runs
// until the members have agreed on a cluster id.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_PLAN_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_PLAN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/group/bootstrap/founding.h"

namespace lockstep::server {

struct RestoredMember {
  std::string name;
  std::vector<std::string> peer_urls;

  friend bool operator==(const RestoredMember&, const RestoredMember&) = default;
};

struct RestorePlan {
  // Lists the members of the new cluster. The member at position i has node number i + 1.
  std::vector<RestoredMember> members;
  std::string token;
  NodeId self;

  // Holds the SHA-256 of the restored state, in hexadecimal. Members form a cluster only if their digests are equal.
  std::string digest;
  // `revision` is the revision of the staged snapshot, including the increase by `bump_revision` (--bump-revision).
  // Both numbers are kept for error messages.
  int64_t revision = 0;
  int64_t bump_revision = 0;
  // Unless this is 0, the installation raises `revision` according to this time (raised_image.h). It is the time of
  // this member's restore until `founding.disks` is recorded, and from then on the latest such time of all members.
  int64_t recovery_millis = 0;

  // Holds the bootstrap state. Each restore gives the data directory a random id (its disk id), and the members
  // exchange these ids as they do when a new cluster bootstraps.
  runtime::FoundingRecord founding;

  friend bool operator==(const RestorePlan&, const RestorePlan&) = default;
};

// Returns the id of the restored cluster, which is a hash of the random ids of all members' data directories. So no two
// restores get the same cluster id. Requires: `plan.founding.disks` is not empty.
uint64_t RestoredClusterId(const RestorePlan& plan);

// Returns the members in the syntax of --initial-cluster.
std::string InitialClusterOf(const std::vector<RestoredMember>& members);

// EncodePlan and DecodePlan convert a plan to and from checksummed JSON, which is used in the plan's file and in
// messages between members.
std::string EncodePlan(const RestorePlan& plan);
// Errors: DataLoss if `text` is not a RestorePlan in a format version that this release knows.
absl::StatusOr<RestorePlan> DecodePlan(std::string_view text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_PLAN_H_
