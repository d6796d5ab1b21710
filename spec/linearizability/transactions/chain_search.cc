#include "spec/linearizability/transactions/chain_search.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <optional>
#include <queue>
#include <span>
#include <utility>

namespace lockstep::linearizability::transactions {
namespace {

class ChainSearch {
 public:
  ChainSearch(const std::vector<ChainPoints>& chains, PointOrder& order, Meter& meter)
      : chains_(chains),
        order_(order),
        rank_(order.ranks()),
        meter_(meter),
        chains_at_(rank_.size(), &meter,
                   [&](const auto& add) {
                     for (uint32_t i = 0; i < chains.size(); ++i) {
                       add(chains[i].first_commit, i, 0);
                       if (chains[i].first_start != chains[i].first_commit) add(chains[i].first_start, i, 0);
                     }
                   }),
        sorted_(chains.size()),
        slot_(chains.size()),
        is_suspect_(chains.size()),
        variable_of_(&meter),
        variables_(&meter),
        clauses_(&meter),
        watches_(&meter) {
    std::iota(sorted_.begin(), sorted_.end(), 0u);
    std::ranges::sort(sorted_, {}, [&](uint32_t chain) { return SortKey(chain); });
    for (uint32_t slot = 0; slot < sorted_.size(); ++slot) {
      slot_[sorted_[slot]] = slot;
      Suspect(slot);
    }
  }

  ChainSearchResult Run() {
    while (meter_.Spend(1)) {
      if (propagated_ == trail_.size()) {
        const std::optional<Literal> guess = NextGuess();
        if (!guess) return {Decision::kLinearizable};
        levels_.push_back({trail_.size(), order_.added()});
        Assign(*guess, 0);
      }
      const Literal literal = trail_[propagated_++];
      if (PropagateClauses(literal) && AddArcs(literal)) continue;
      if (levels_.empty())
        return {Decision::kNotLinearizable, {First(literal).first_commit, First(literal ^ 1).first_commit}};
      Learn();
    }
    return {};
  }

 private:
  // Literal 2v + i says that chains[i] of variable v comes first. Flipping its lowest bit negates it.
  using Literal = uint32_t;
  struct Variable {
    uint32_t chains[2];
    Literal value;  // This literal is true, or was when the variable was last assigned.
    uint32_t level = 0;
    uint32_t reason = 0;  // This clause forced the value, unless the value is a guess.
    bool is_assigned = false;
    bool is_marked = false;
  };
  // A Level holds the numbers of literals and of arcs before a guess.
  struct Level {
    size_t literals, arcs;
  };

  Variable& VariableOf(Literal literal) { return variables_[literal / 2]; }
  bool IsTrue(Literal literal) { return VariableOf(literal).is_assigned && VariableOf(literal).value == literal; }
  const ChainPoints& First(Literal literal) { return chains_[VariableOf(literal).chains[literal % 2]]; }
  std::pair<Key, uint32_t> SortKey(uint32_t chain) const {
    return {chains_[chain].key, rank_[chains_[chain].first_commit]};
  }

  // Returns how many ranks a point must move at most so that `a` precedes `b`. That is negative if it already does.
  int64_t Overlap(const ChainPoints& a, const ChainPoints& b) {
    meter_.Spend(a.reader_starts.size() / 16);
    int64_t overlap = int64_t{rank_[a.last_commit]} - rank_[b.first_start];
    for (const uint32_t reader : a.reader_starts)
      overlap = std::max(overlap, int64_t{rank_[reader]} - rank_[b.first_commit]);
    return overlap;
  }

  // Notes that the chain in `slot` may overlap the one before it.
  void Suspect(uint32_t slot) {
    if (slot == sorted_.size() || is_suspect_[sorted_[slot]]) return;
    is_suspect_[sorted_[slot]] = true;
    suspects_.emplace(SortKey(sorted_[slot]).second, sorted_[slot]);
  }

  // Returns an order for the earliest two chains that overlap, or nullopt if none do.
  std::optional<Literal> NextGuess() {
    for (; !suspects_.empty(); suspects_.pop()) {
      const uint32_t b = suspects_.top().second, a = slot_[b] == 0 ? b : sorted_[slot_[b] - 1];
      if (a != b && chains_[a].key == chains_[b].key && Overlap(chains_[a], chains_[b]) >= 0) return Guess(a, b);
      is_suspect_[b] = false;
    }
    return std::nullopt;
  }

  Literal Guess(uint32_t a, uint32_t b) {
    MakeRoom(variable_of_, meter_);
    const auto [entry, is_new] =
        variable_of_.try_emplace({std::min(a, b), std::max(a, b)}, static_cast<uint32_t>(variables_.size()));
    if (is_new) {
      if (Overlap(chains_[b], chains_[a]) < Overlap(chains_[a], chains_[b])) std::swap(a, b);
      variables_.push_back({{a, b}, 2 * entry->second});
      watches_.resize(2 * variables_.size(), MeteredVector<uint32_t>(&meter_));
    }
    return variables_[entry->second].value;
  }

  void Assign(Literal literal, uint32_t reason) {
    Variable& variable = VariableOf(literal);
    variable.value = literal;
    variable.level = static_cast<uint32_t>(levels_.size());
    variable.reason = reason;
    variable.is_assigned = true;
    trail_.push_back(literal);
  }

  // Adds the arcs of a literal that became true. Returns false, and sets conflict_, if they close a cycle.
  bool AddArcs(Literal literal) {
    const auto add = [&](uint32_t from, uint32_t to) {
      if (!order_.Add(from, to, levels_.empty() ? PointOrder::kCertain : literal ^ 1)) {
        conflict_ = order_.cycle();
        return false;
      }
      for (const uint32_t point : order_.moved()) {
        for (const Adjacency::Arc& chain : chains_at_.ArcsOf(point)) {
          Suspect(slot_[chain.to]);
          if (point == chains_[chain.to].first_commit) MoveForward(chain.to);
        }
      }
      return true;
    };
    const ChainPoints &before = First(literal), &after = First(literal ^ 1);
    return add(before.last_commit, after.first_start) &&
           std::ranges::all_of(before.reader_starts, [&](uint32_t reader) { return add(reader, after.first_commit); });
  }

  void MoveForward(uint32_t chain) {
    uint32_t& slot = slot_[chain];
    for (; slot > 0 && SortKey(chain) < SortKey(sorted_[slot - 1]); --slot) {
      std::swap(sorted_[slot], sorted_[slot - 1]);
      slot_[sorted_[slot]] = slot;
      Suspect(slot);
      Suspect(slot + 1);
      meter_.Spend(1);
    }
  }

  // Assigns what the clauses force now that `literal` is true. Returns false, and sets conflict_, if a clause is false.
  // Each clause is watched at its first two literals.
  bool PropagateClauses(Literal literal) {
    bool holds = true;
    meter_.Spend(watches_[literal ^ 1].size() / 4);
    std::erase_if(watches_[literal ^ 1], [&](uint32_t index) {
      MeteredVector<Literal>& clause = clauses_[index];
      if (clause[0] == (literal ^ 1)) std::swap(clause[0], clause[1]);
      if (!holds || IsTrue(clause[0])) return false;
      const auto open =
          std::find_if(clause.begin() + 2, clause.end(), [&](Literal other) { return !IsTrue(other ^ 1); });
      if (open != clause.end()) {
        std::swap(clause[1], *open);
        watches_[clause[1]].push_back(index);
        return true;
      }
      holds = !IsTrue(clause[0] ^ 1);
      holds ? Assign(clause[0], index) : conflict_.assign(clause.begin(), clause.end());
      return false;
    });
    return holds;
  }

  // Resolves conflict_ until one literal of the last level is left, and backtracks to where that literal is forced.
  void Learn() {
    MeteredVector<Literal> clause(1, 0, &meter_);
    size_t at = trail_.size(), unresolved = 0;
    for (std::span<const Literal> reason = conflict_;;
         reason = std::span(clauses_[VariableOf(trail_[at]).reason]).subspan(1)) {
      for (const Literal literal : reason) {
        Variable& variable = VariableOf(literal);
        if (variable.level == 0 || std::exchange(variable.is_marked, true)) continue;
        if (variable.level == levels_.size()) {
          ++unresolved;
        } else {
          clause.push_back(literal);
        }
      }
      do {
        --at;
      } while (!std::exchange(VariableOf(trail_[at]).is_marked, false));
      if (--unresolved == 0) break;
    }
    clause[0] = trail_[at] ^ 1;
    for (const Literal literal : clause) VariableOf(literal).is_marked = false;
    std::ranges::stable_sort(clause, std::greater(), [&](Literal literal) { return VariableOf(literal).level; });
    Backtrack(clause.size() == 1 ? 0 : VariableOf(clause[1]).level);
    const auto index = static_cast<uint32_t>(clauses_.size());
    Assign(clause[0], index);
    if (clause.size() == 1) return;
    for (const Literal watched : {clause[0], clause[1]}) watches_[watched].push_back(index);
    clauses_.push_back(std::move(clause));
  }

  void Backtrack(size_t level) {
    propagated_ = levels_[level].literals;
    for (; trail_.size() > propagated_; trail_.pop_back()) VariableOf(trail_.back()).is_assigned = false;
    order_.Truncate(levels_[level].arcs);
    levels_.resize(level);
  }

  const std::vector<ChainPoints>& chains_;
  PointOrder& order_;
  const std::vector<uint32_t>& rank_;
  Meter& meter_;
  const Adjacency chains_at_;  // This leads from a point to the chains whose first start or first commit it is.
  std::vector<uint32_t> sorted_, slot_;  // These hold the chains in order of SortKey, and each chain's index there.
  using RankedChain = std::pair<uint32_t, uint32_t>;
  std::priority_queue<RankedChain, std::vector<RankedChain>, std::greater<>> suspects_;
  std::vector<bool> is_suspect_;

  MeteredMap<std::pair<uint32_t, uint32_t>, uint32_t> variable_of_;
  MeteredVector<Variable> variables_;
  MeteredVector<MeteredVector<Literal>> clauses_;
  MeteredVector<MeteredVector<uint32_t>> watches_;
  std::vector<Literal> trail_, conflict_;
  std::vector<Level> levels_;
  size_t propagated_ = 0;
};

}  // namespace

ChainSearchResult SeparateChains(const std::vector<ChainPoints>& chains, PointOrder& order, Meter& meter) {
  return ChainSearch(chains, order, meter).Run();
}

}  // namespace lockstep::linearizability::transactions
