#include "runtime/group/bootstrap/acknowledged_position.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {

bool Learn(const State& state, AcknowledgedPositions& positions) {
  if (state.role != Role::kLeader) return false;
  bool learned = false;
  for (const Peer& peer : state.leading.peers) {
    const Index match = peer.progress.match_index;
    if (match == 0) continue;
    AcknowledgedPosition known = positions[peer.id];
    // All entries from `term_start_index` on belong to the current term.
    if (match >= state.leading.term_start_index) {
      known.index = known.term == state.current_term ? std::max(known.index, match) : match;
      known.term = state.current_term;
    }
    known.committed = std::max(known.committed, std::min(match, state.commit_index));
    learned = learned || known != positions[peer.id];
    positions[peer.id] = known;
  }
  return learned;
}

absl::Status Examine(const State& state, NodeId peer, const AcknowledgedPosition& position) {
  return ExamineExtent(state.current_term, state.log.last_index(), peer, position);
}

absl::Status ExamineExtent(Term term, Index last, NodeId peer, const AcknowledgedPosition& position) {
  const bool is_older =
      term < position.term || (term == position.term && last < position.index) || last < position.committed;
  if (!is_older) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("these files are an older copy: they are in term ", term,
                                          " and end at entry ", last, ", but node ", ToString(peer),
                                          " knows that they had entry ", std::max(position.index, position.committed),
                                          " in term ", position.term,
                                          ". Restore the newest files, or remove this member from the cluster and add "
                                          "it again, as after the loss of a disk"));
}

}  // namespace lockstep::runtime
