// Mutator changes random parts of the core's values, without regard for their invariants.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_CORE_MUTATOR_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_CORE_MUTATOR_H_

#include <array>
#include <cstdint>
#include <random>
#include <type_traits>
#include <variant>

#include "core/input.h"
#include "core/state.h"
#include "tests/raft/proof/core_fields.h"

namespace lockstep::proof {

class Mutator {
 public:
  explicit Mutator(uint64_t seed) : random_(seed) {}

  uint64_t Below(uint64_t limit) { return random_() % limit; }

  // Changes each part of `value` with a probability of 1 in `rarity`.
  template <typename T>
  void Mutate(T& value, uint64_t rarity) {
    rarity_ = rarity;
    Visit(value);
  }

 private:
  bool Strikes() { return Below(rarity_) == 0; }

  // Returns a neighbor of `number`, a small number, a number of another field, or rarely a huge one.
  uint64_t Other(uint64_t number) {
    if (Below(32) == 0) return ~uint64_t{0} >> Below(3);
    const std::array<uint64_t, 5> choices = {number + 1, number - (number != 0 ? 1 : 0), 0, Below(5),
                                             seen_[Below(seen_.size())]};
    return choices[Below(choices.size())];
  }

  void Visit(NodeSet& set) {
    if (!Strikes()) return;
    const NodeId id{static_cast<uint32_t>(Below(6)), 0};
    if (!set.erase(id)) set.insert(id);
    if (Below(4) == 0) set.clear();
  }

  void Visit(Log& log) {
    const Index index = log.base_index() + Below(log.last_index() - log.base_index() + 1);
    if (Strikes()) log.TruncateAfter(index);
    if (Strikes()) log.CompactTo(index);
    EntryMeta entry{log.last_term(), 1, EntryKind::kCommand};
    Configuration configuration = log.configuration().configuration;
    Visit(entry);
    Visit(configuration);
    if (configuration != log.configuration().configuration || Strikes()) log.Append(entry, configuration);
  }

  template <typename T>
  void Visit(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      value = value != Strikes();
    } else if constexpr (std::is_enum_v<T>) {
      const uint64_t cases = std::is_same_v<T, Role> ? 4 : std::is_same_v<T, input::ReadMode> ? 2 : 3;
      if (Strikes()) value = static_cast<T>(Below(cases));
    } else if constexpr (std::is_integral_v<T>) {
      if (value != 0) seen_[Below(seen_.size())] = value;
      if (Strikes()) value = static_cast<T>(Other(value));
    } else if constexpr (requires { value.begin(); }) {
      if (Strikes() && !value.empty()) value.erase(value.begin() + static_cast<ptrdiff_t>(Below(value.size())));
      if (Strikes()) value.push_back(value.empty() ? typename T::value_type{} : value.back());
      for (auto& element : value) Visit(element);
    } else if constexpr (requires { value.has_value(); }) {
      if (Strikes()) value = value.has_value() ? T{} : T{typename T::value_type{}};
      if (value.has_value()) Visit(*value);
    } else if constexpr (requires { value.valueless_by_exception(); }) {
      std::visit([this](auto& alternative) { this->Visit(alternative); }, value);
    } else {
      ForEachField(value, [this](auto& field) { this->Visit(field); });
    }
  }

  std::mt19937_64 random_;
  std::array<uint64_t, 32> seen_ = {};
  uint64_t rarity_ = 1;
};

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_CORE_MUTATOR_H_
