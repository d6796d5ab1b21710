// KnownLog reconstructs the terms of a node's entries from its steps, because a trace has only the ends of each log.
#ifndef LOCKSTEP_TRACES_VIEW_KNOWN_LOG_H_
#define LOCKSTEP_TRACES_VIEW_KNOWN_LOG_H_

#include <cstdint>
#include <map>
#include <vector>

#include "traces/trace.pb.h"

namespace lockstep::traces::view {

class KnownLog {
 public:
  // Takes the effects of a start or a step, and the state after it.
  void Take(const google::protobuf::RepeatedPtrField<proto::Effect>& effects, const proto::NodeState& state);
  // Appends each run of entries, as its term and its last index. The term is 0 if it is unknown.
  void AppendRuns(std::vector<uint64_t>& out) const;

 private:
  void Learn(uint64_t index, uint64_t term);

  // Maps some indexes to their terms. Terms never fall, so the entries between two of one term have it too.
  std::map<uint64_t, uint64_t> terms_;
};

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_KNOWN_LOG_H_
