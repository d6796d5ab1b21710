// Detects peers that respond to a leader but do not store its entries, so that CheckQuorum does not count them.
//
// A follower with a stalled or full disk still responds to heartbeats. If the leader needs that follower for its
// quorum, it commits nothing. Its other followers still receive its heartbeats, so they refuse to elect a new leader.
//
// A peer makes progress when it acknowledges a new entry, narrows the search for the matching index, or acknowledges a
// new part of a snapshot. It is stalled once it has made none for Options::stalled_checks_max quorum check intervals
// while entries waited to be committed. Two cases get more time, because load is their likelier cause:
//
// - A peer that has been sent the last chunk of a snapshot gets 10 times as long, because it reports nothing while it
//   installs the snapshot.
// - If every possible quorum includes a stalled peer, they get 4 times as long. Another leader can then help only if
//   the fault is in this leader's links, and until the leader steps down it can still serve reads.
#ifndef LOCKSTEP_CORE_STALLED_PEERS_H_
#define LOCKSTEP_CORE_STALLED_PEERS_H_

#include <cstdint>

#include "core/state.h"

namespace lockstep {

// Records that a peer has stored a snapshot up to byte `offset`. A new highest offset counts as progress.
void RecordSnapshotOffset(Progress& progress, const Options& options, uint64_t offset);

// Updates Progress::stalled_checks of every peer. The leader calls this once in each quorum check.
void CountStalledChecks(State& state);

// Returns true if the leader needs stalled peers to reach a quorum, and another voter could take over as leader.
bool QuorumIsStalled(const State& state);

}  // namespace lockstep

#endif  // LOCKSTEP_CORE_STALLED_PEERS_H_
