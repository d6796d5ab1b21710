// This header defines what a group believes of the members that it has removed.
//
// An older copy of a removed sole voter needs no peer, so it can begin a second history of the group. That history has
// its own terms, entries and members. Where operators choose the ids, it may give those of real members to others:
//
//     a voter tells a member that it has removed of its absence    a sole voter with an earlier configuration stops
//     a removed member says that a voter has forgotten             the voter refuses it, and goes on
//
// These functions perform no I/O. rollback_detector.h drives them. Each takes a node's `state` and its roster `mine`.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_REMOVAL_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_REMOVAL_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime::removal {

// Both return true only if the node is a voter of a configuration that lacks `other`. HasRemoved does if `other` has
// shown it a position before, and IsStranger if it has not.
bool HasRemoved(const State& state, const roster::Roster& mine, NodeId other);
bool IsStranger(const State& state, const roster::Roster& mine, NodeId other);

// Returns the identities of the group and of `removed`, the index of the node's configuration, and the term of its last
// entry. Unlike the last position of `removed`, all of that survives every loss of power. Requires: HasRemoved.
std::string EncodeAbsence(const State& state, const roster::Roster& mine, NodeId removed);
// Returns DataLoss if `absence` proves that the node is an older copy of a removed sole voter, and InvalidArgument if
// it is malformed.
absl::Status CheckAbsence(const State& state, const roster::Roster& mine, NodeId source, std::string_view absence);

}  // namespace lockstep::runtime::removal

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_REMOVAL_H_
