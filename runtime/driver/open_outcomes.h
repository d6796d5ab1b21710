// OpenOutcomes keeps the proposals of a former leader until its own log shows what has become of them.
//
//   the log has committed, at the entry's index  the proposal is
//   the same term                                committed
//   another term                                 lost
//   nothing, but an entry of a later term before lost, because terms never fall in a log
//   a snapshot                                   unknown
#ifndef LOCKSTEP_RUNTIME_DRIVER_OPEN_OUTCOMES_H_
#define LOCKSTEP_RUNTIME_DRIVER_OPEN_OUTCOMES_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/state.h"

namespace lockstep::runtime {

class OpenOutcomes {
 public:
  enum class Fate : uint8_t { kCommitted, kLost, kUnknown };
  struct Proposal {
    RequestId id = 0;
    LogPosition entry;
    Fate fate = Fate::kUnknown;
  };

  void Add(RequestId id, LogPosition entry) { proposals_.push_back({id, entry}); }
  bool empty() const { return proposals_.empty(); }

  // Removes and returns the proposals whose fate `state` shows, in their order.
  std::vector<Proposal> TakeDecided(const State& state) {
    std::vector<Proposal> decided;
    if (std::exchange(commit_index_, state.commit_index) == state.commit_index) return decided;
    std::erase_if(proposals_, [&](const Proposal& proposal) {
      const std::optional<Fate> fate = FateOf(proposal.entry, state);
      if (fate.has_value()) decided.push_back({proposal.id, proposal.entry, *fate});
      return fate.has_value();
    });
    return decided;
  }

  std::vector<Proposal> TakeAll() { return std::exchange(proposals_, {}); }

 private:
  static std::optional<Fate> FateOf(LogPosition entry, const State& state) {
    if (entry.index > state.commit_index) {
      return state.log.TermAt(state.commit_index) > entry.term ? std::optional(Fate::kLost) : std::nullopt;
    }
    const std::optional<Term> term = state.log.TermAt(entry.index);
    if (!term.has_value()) return Fate::kUnknown;
    return *term == entry.term ? Fate::kCommitted : Fate::kLost;
  }

  std::vector<Proposal> proposals_;
  Index commit_index_ = 0;  // No proposal was decided at this commit index.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_OPEN_OUTCOMES_H_
