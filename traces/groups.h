// A trace can hold the steps of several Raft groups, while a page or the specification describes one.
#ifndef LOCKSTEP_TRACES_GROUPS_H_
#define LOCKSTEP_TRACES_GROUPS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "traces/trace.pb.h"

namespace lockstep::traces {

// Returns `wanted`, or if that is 0, the group of the last step in the trace at `path`. That is 0 in a trace without
// groups. Errors: NotFound, with a list of the groups, if the trace has no step of `wanted`; those of Reader.
absl::StatusOr<uint64_t> ChooseGroup(const std::string& path, uint64_t wanted);

// Returns true if `record` concerns `group` or the whole run. Every record does if `group` is 0.
inline bool Concerns(const proto::Record& record, uint64_t group) {
  return group == 0 || record.group() == 0 || record.group() == group;
}

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_GROUPS_H_
