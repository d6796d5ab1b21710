// These functions convert the Raft core's complete state to and from its protobuf form in a recording.
//
// FromProto(ToProto(state)) == state for every state of a node. FromProto does not trust its input: it rejects sizes
// and positions that would make the core read outside its log. It does not check that the state is reachable.
#ifndef LOCKSTEP_TRACES_STATE_CONVERT_H_
#define LOCKSTEP_TRACES_STATE_CONVERT_H_

#include "absl/status/statusor.h"
#include "core/state.h"
#include "traces/core.pb.h"

namespace lockstep::traces {

// Writes `from` to *to, in O(log entries + members + open requests) time.
void ToProto(const State& from, proto::State* to);

// Returns InvalidArgument, with a message that names the invalid field, if `from` is not valid.
absl::StatusOr<State> FromProto(const proto::State& from);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_STATE_CONVERT_H_
