// Survivor: what --force-new-cluster does: a majority is lost for good, and this member goes on alone with its data.
//
// It is done once. member.json remembers what was begun, so that a start that ends anywhere is taken up by the next
// one, and that it has been done, so that a flag that stays in the command line does nothing.
#ifndef LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_
#define LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_

#include <string>

#include "absl/status/status.h"
#include "core/types.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

// To be called before a member's node is opened: does what the flag asks for, or what an earlier start has left of it.
// Afterwards `record` says, as does its file, whose files the node has. `has_started`: there was such a file.
// Errors: FailedPrecondition if there is nothing to go on with; what the node's files refuse; those of the disk.
absl::Status ForceNewCluster(MemberEnvironment& env, const Settings& settings, const LogLines& log, bool has_started,
                             MemberRecord& record);

// The command by which the table of members names this one and nobody else.
std::string OnlyMemberCommand(const Settings& settings, NodeId self);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_SURVIVOR_H_
