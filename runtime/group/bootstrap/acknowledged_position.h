// An AcknowledgedPosition is a log position that one node knows another to have acknowledged as durable.
//
// A node cannot detect that its data directory was replaced by an older copy; only its peers can. Three facts hold:
//
//     a durable term never decreases;
//     while a node stays in a term, it keeps that term's entries: only a later leader truncates them, and that
//     leader's term becomes durable first;
//     a committed entry is never truncated from a log that has it.
//
// Nothing else is guaranteed: an acknowledged entry that was never committed may be truncated in a later term.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ACKNOWLEDGED_POSITION_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ACKNOWLEDGED_POSITION_H_

#include <map>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/group/bootstrap/founding.h"

namespace lockstep::runtime {

struct AcknowledgedPosition {
  Term term = 0;        // The node acknowledged `index` in this term.
  Index index = 0;      // The node has the entries of `term` up to this index.
  Index committed = 0;  // The node has every entry up to this index, and they are committed.

  friend bool operator==(const AcknowledgedPosition&, const AcknowledgedPosition&) = default;
};
using AcknowledgedPositions = std::map<NodeId, AcknowledgedPosition>;

// If `state` is a leader's, records in `positions` the log position that each peer has acknowledged to that leader.
// Returns true if `positions` changed.
bool Learn(const State& state, AcknowledgedPositions& positions);

// Checks this node's Raft `state` against `position`, the log position that `peer` knows this node to have
// acknowledged. Errors: DataLoss, with advice for the operator, if this node's term or log is behind `position`, which
// means that its disk was rolled back to an older copy.
absl::Status Examine(const State& state, NodeId peer, const AcknowledgedPosition& position);
// Does the same for a node that is in `term`, and whose log ends at `last`.
absl::Status ExamineExtent(Term term, Index last, NodeId peer, const AcknowledgedPosition& position);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ACKNOWLEDGED_POSITION_H_
