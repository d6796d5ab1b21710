// Converts the core's complete state to and from its protobuf form in a recording.
//
// FromProto(ToProto(state)) == state for every state of a node. FromProto does not trust its input: it rejects sizes
// and positions that would make the core read outside its log. It does not check that the state is reachable.
#ifndef LOCKSTEP_TRACES_STATE_CONVERT_H_
#define LOCKSTEP_TRACES_STATE_CONVERT_H_

#include "absl/status/statusor.h"
#include "core/state.h"
#include "traces/core.pb.h"

namespace lockstep::traces {

// Cost: O(log + members + open requests).
void ToProto(const State& from, proto::State* to);

// Errors: InvalidArgument, with a message that names the invalid field.
absl::StatusOr<State> FromProto(const proto::State& from);

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_STATE_CONVERT_H_
