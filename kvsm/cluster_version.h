// The cluster version states which commands every member of a cluster can apply. It is replicated state.
//
// A proposer uses a command only if the cluster version allows it, and the leader raises the version only when all
// members support the new one. The meaning of an existing command never changes without a new version, so an old log
// always replays to the state that it first produced.
#ifndef LOCKSTEP_KVSM_CLUSTER_VERSION_H_
#define LOCKSTEP_KVSM_CLUSTER_VERSION_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/command.h"

namespace lockstep::kvsm {

// Version 1 has keys, leases, alarms and members.
inline constexpr uint32_t kClusterVersionFirst = 1;
// Version 2 adds users and roles, and commands that name the user who sent them.
inline constexpr uint32_t kClusterVersionAuth = 2;
// From version 3 on, the replicated state records which cluster version is in effect. Version 3 also adds the
// kCheckState command, and gives each auth token its own row on disk.
inline constexpr uint32_t kClusterVersionChecks = 3;
// Version 4 adds the ZooKeeper command (kZnodes). Once a cluster has applied such a command, the cluster version cannot
// be lowered again.
inline constexpr uint32_t kClusterVersionZnodes = 4;
// Version 5 adds ZooKeeper's ACL scheme "sasl" (znodes::kSaslAllowed) and deeply nested transactions (parse.h), and
// lets the disk engine drop rows lazily.
inline constexpr uint32_t kClusterVersionSasl = 5;
inline constexpr uint32_t kClusterVersionDeepTransactions = 5;
inline constexpr uint32_t kClusterVersionDroppedRows = 5;
// From this version on, a cluster that is founded anew takes ZooKeeper's sessions from the former members.
inline constexpr uint32_t kClusterVersionDisownedSessions = 5;
// Version 6 allows several learners.
inline constexpr uint32_t kClusterVersionLearners = 6;
// A cluster goes beyond this version only if its flags need that.
inline constexpr uint32_t kClusterVersionDefault = 5;
// This program supports all cluster versions up to and including this one.
inline constexpr uint32_t kClusterVersionMax = kClusterVersionLearners;

// Returns the first cluster version in which commands of this `kind` may be proposed. `kind` may include the flag bit
// that AddAsker sets when it attaches the sending user to a command.
uint32_t RequiredVersion(CommandKind kind);

// Returns FailedPrecondition, with instructions for the operator, if `version` exceeds kClusterVersionMax.
absl::Status CheckSupportedVersion(uint32_t version);

// Returns FailedPrecondition, with instructions for the operator, if this program does not know what the encoded
// `command` means. A member must stop at such a command, because skipping it would make its state diverge.
absl::Status CheckSupportedCommand(std::string_view command);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_CLUSTER_VERSION_H_
