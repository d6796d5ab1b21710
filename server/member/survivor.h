// Implements --force-new-cluster: after a majority is permanently lost, this member continues alone with its data.
//
// The operation runs once. member.json records that it has begun, so that the next start resumes it after a crash, and
// that it has finished, so that a flag left on the command line cannot split the cluster. An only voter still raises
// its revision (forced_revision.h) and ends ZooKeeper's sessions (session_ending.h) at each start with the flag.
#ifndef LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_
#define LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_

#include <string>

#include "absl/status/status.h"
#include "core/types.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Carries out --force-new-cluster, or finishes what an earlier start began. Call it before the node is opened.
// Afterwards, `record` and the member file name the cluster to which the node's files belong. `has_started` is true if
// the member file existed. Errors: FailedPrecondition if there is no data to continue with; those of opening the node's
// files; disk errors.
absl::Status ForceNewCluster(MemberEnvironment& env, const Settings& settings, const LogLines& log, bool has_started,
                             MemberRecord& record);

// Returns the command that makes `self` the only entry of the member table.
std::string OnlyMemberCommand(const Settings& settings, NodeId self);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_
