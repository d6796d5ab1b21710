#include "core/stalled_peers.h"

#include <algorithm>

#include "core/peer_quorum.h"
#include "core/progress.h"

namespace lockstep {
namespace {

// Options::stalled_checks_max is the number of quorum check intervals that a peer may go without progress. These
// factors multiply it in two cases: the peer is installing a snapshot, or no quorum is possible without the stalled
// peers (see stalled_peers.h).
constexpr uint64_t kInstallationFactor = 10;
constexpr uint64_t kIndispensableFactor = 4;

bool IsEnabled(const Options& options) { return options.check_quorum && options.stalled_checks_max != 0; }

bool HasLastChunk(const Progress& progress, const Options& options) {
  const OutgoingSnapshot& outgoing = progress.snapshot;
  return progress.mode == ProgressMode::kSnapshot &&
         outgoing.snapshot.bytes - outgoing.offset <= options.snapshot_chunk_bytes;
}

// Returns true if the peer responds but has made no progress for too long. `stalled_checks` counts the quorum checks
// since the peer's last progress. The first check may come right after that progress, so N checks prove only N - 1
// whole intervals. The count must therefore exceed the limit, not just reach it.
bool IsStalled(const Progress& progress, const Options& options, uint64_t factor) {
  if (HasLastChunk(progress, options)) factor = kInstallationFactor;
  return progress.recently_active && progress.stalled_checks > factor * options.stalled_checks_max;
}

bool HasWorkingQuorum(const State& state, uint64_t factor) {
  return FormQuorum(state, /*with_leader=*/true, [&state, factor](const Peer& peer) {
    return peer.progress.recently_active && !IsStalled(peer.progress, state.options, factor);
  });
}

}  // namespace

void RecordSnapshotOffset(Progress& progress, const Options& options, uint64_t offset) {
  if (!IsEnabled(options) || offset <= progress.snapshot_offset_max) return;
  progress.snapshot_offset_max = offset;
  progress.stalled_checks = 0;
}

void CountStalledChecks(State& state) {
  if (!IsEnabled(state.options)) return;
  const Index last = state.log.last_index();
  for (Peer& peer : state.leading.peers) {
    Progress& progress = peer.progress;
    if (state.commit_index == last || progress.match_index == last) {
      progress.stalled_checks = 0;
    } else if (progress.recently_active) {
      ++progress.stalled_checks;
    }
  }
}

bool QuorumIsStalled(const State& state) {
  const auto works = [&state](const Peer& peer) { return !IsStalled(peer.progress, state.options, 1); };
  if (std::ranges::all_of(state.leading.peers, works)) return false;
  // Check whether a quorum is possible without the stalled peers, which respond but do not store new entries. Peers
  // that do not respond at all count toward that quorum, because they may be healthy and reachable from another leader.
  if (FormQuorum(state, /*with_leader=*/true, works)) return !HasWorkingQuorum(state, 1);
  const bool is_replaceable = FormQuorum(state, /*with_leader=*/false, [](const Peer&) { return true; });
  return is_replaceable && !HasWorkingQuorum(state, kIndispensableFactor);
}

}  // namespace lockstep
