// These functions make the decisions that several plans share. Each survey is that of one group.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_DECISIONS_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_DECISIONS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "extras/groups/client/admin/plans.h"

namespace lockstep::client::planning {

Decision Succeed();

Decision Refuse(const std::string& why, runtime::Remedy remedy = {runtime::Remedy::Action::kChangeRequest});

Decision Wait(std::string activity, runtime::Remedy remedy = {});

// Requires: `process` has answered.
Decision Step(const Survey& survey, uint32_t process, std::string activity, runtime::AdminRequest request);

// Returns `decision`, whose step ends the call if it succeeds.
Decision Last(Decision decision);

Decision Unreachable(const Survey& survey, uint32_t process);

bool IsDestroyed(const Survey& survey);

Decision RefuseDestroyed();

Decision NoSuchGroup(const Survey& survey);

// Returns a refusal if the group has two copies, between which only an operator can choose. The reports are not
// simultaneous, so another survey may differ.
std::optional<Decision> RefuseIfSplit(const Survey& survey);

// Describes the voters of `newest` that have failed. Their files may hold later entries, and may be repairable.
std::string DescribeFailedVoters(const Survey& survey, const runtime::ReplicaReport* newest);

// Waits if the group can elect a leader, and otherwise fails with the reason.
Decision AwaitLeader(const Survey& survey);

Decision AwaitReplica(uint32_t process);

std::set<uint32_t> ProcessesOf(const std::vector<NodeId>& replicas);

// Returns a refusal if a restore has failed, and no replica has any data.
std::optional<Decision> RefuseIfRestoreFailed(const Survey& survey);

// Returns ", N bytes" if `replica`, which may be null, has copied any.
std::string Copied(const runtime::ReplicaReport* replica);

}  // namespace lockstep::client::planning

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_DECISIONS_H_
