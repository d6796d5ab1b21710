#include "sim/incident/forced_restart.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::sim {

ForcedRestarts::Tail ForcedRestarts::TailOf(const State& state) {
  const Log& log = state.log;
  Tail tail{.last_index = log.last_index()};
  for (Index index = log.last_index(); index > std::max(state.commit_index, log.base_index());) {
    const Term term = log.TermAt(index).value_or(0);
    index = std::clamp(log.FirstIndexFrom(term), log.first_index(), index);
    tail.terms[index--] = term;
  }
  return tail;
}

std::optional<ForcedRestart> ForcedRestarts::Take(const Happened& happened) {
  const RecordedEvent& recorded = happened.moment;
  const State& state = happened.state;
  if (recorded.kind == RecordedEventKind::kLost || recorded.kind == RecordedEventKind::kNote) return std::nullopt;
  const bool is_fresh = !clusters_.contains(recorded.cluster);
  Cluster& cluster = clusters_[recorded.cluster];
  cluster.committed_index = std::max(cluster.committed_index, state.commit_index);
  if (const std::optional<Term> term = state.log.TermAt(state.commit_index)) {
    if (!cluster.first_committed.contains(*term) && state.commit_index > state.log.base_index()) {
      cluster.first_committed[*term] = std::max(state.log.FirstIndexFrom(*term), state.log.first_index());
    }
  }
  const uint64_t before =
      std::exchange(cluster_of_.try_emplace(happened.member, recorded.cluster).first->second, recorded.cluster);
  const Tail tail = std::exchange(tails_[happened.member], TailOf(state));
  if (before == recorded.cluster || !is_fresh || state.log.last_index() == 0) return std::nullopt;

  Cluster& former = clusters_[before];
  former.is_abandoned = true;
  // Exclude the one entry that --force-new-cluster appends to notify the state machine of the new membership.
  // Since release 0.5.0, a snapshot of one more entry replaces the log, whose terms only earlier events show.
  const bool is_replaced = state.log.base_index() == state.log.last_index() && state.log.last_index() > 1;
  const Index last = state.log.last_index() - (is_replaced ? 2 : 1);
  const auto term_at = [&](Index index) -> std::optional<Term> {
    if (!is_replaced) return state.log.TermAt(index);
    const auto next = tail.terms.upper_bound(index);
    if (next == tail.terms.begin() || index > tail.last_index) return std::nullopt;
    return std::prev(next)->second;
  };
  ForcedRestart restart{state.id, recorded.time_micros, before, last, last, former.committed_index};
  // This log diverges at the first index where the former cluster committed an entry with a different term.
  for (const auto& [term, index] : former.first_committed) {
    if (index <= restart.kept_index && term_at(index).value_or(term) != term) restart.kept_index = index - 1;
  }
  return restart;
}

bool ForcedRestarts::IsAbandoned(uint64_t cluster) const {
  const auto known = clusters_.find(cluster);
  return known != clusters_.end() && known->second.is_abandoned;
}

}  // namespace lockstep::sim
