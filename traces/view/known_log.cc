#include "traces/view/known_log.h"

#include <cstddef>
#include <iterator>

namespace lockstep::traces::view {

void KnownLog::Learn(uint64_t index, uint64_t term) {
  const auto next = terms_.lower_bound(index);
  const bool is_too_high =
      next != terms_.end() && (next->second < term || (next->first == index && next->second != term));
  const bool is_too_low = next != terms_.begin() && std::prev(next)->second > term;
  // A crash may bring back entries that had been replaced.
  if (is_too_high || is_too_low) terms_.clear();
  terms_[index] = term;
}

void KnownLog::Take(const google::protobuf::RepeatedPtrField<proto::Effect>& effects, const proto::NodeState& state) {
  constexpr size_t kPointsMax = 32;
  const auto keep_up_to = [this](uint64_t last) {
    const auto next = terms_.upper_bound(last);
    if (next != terms_.end() && next != terms_.begin() && std::prev(next)->second == next->second)
      terms_[last] = next->second;
    terms_.erase(next, terms_.end());
  };
  for (const proto::Effect& effect : effects) {
    if (effect.has_append_log()) {
      uint64_t index = effect.append_log().first();
      keep_up_to(index - 1);
      for (const proto::Entry& entry : effect.append_log().entries()) Learn(index++, entry.term());
    } else if (effect.send().message().has_append_entries()) {
      const proto::AppendEntries& append = effect.send().message().append_entries();
      uint64_t index = append.previous().index();
      Learn(index, append.previous().term());
      for (const proto::Entry& entry : append.entries()) Learn(++index, entry.term());
    }
  }
  keep_up_to(state.last_log().index());
  Learn(state.last_log().index(), state.last_log().term());
  terms_.erase(terms_.begin(), terms_.lower_bound(state.base().index()));
  terms_[state.base().index()] = state.base().term();
  for (auto at = std::next(terms_.begin()); at != terms_.end() && std::next(at) != terms_.end();)
    at = std::prev(at)->second == std::next(at)->second ? terms_.erase(at) : std::next(at);
  while (terms_.size() > kPointsMax) terms_.erase(terms_.begin());
}

void KnownLog::AppendRuns(std::vector<uint64_t>& out) const {
  uint64_t last = 0, last_term = 0;
  for (const auto& [index, term] : terms_) {
    if (index > last + 1 && term != last_term && term != 1) out.insert(out.end(), {0, index - 1});
    out.insert(out.end(), {term, index});
    last = index;
    last_term = term;
  }
}

}  // namespace lockstep::traces::view
