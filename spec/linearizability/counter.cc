#include "spec/linearizability/counter.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <map>
#include <new>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace lockstep::linearizability {
namespace {

class CounterSearch final : public CounterFrontier {
 public:
  CounterSearch(const History& history, Meter* meter)
      : history_(history), meter_(meter), trail_(meter), nodes_(meter), moves_(meter), reached_(meter) {
    answer_.decision = Decision::kExhausted;
  }

  // Returns false if the search cannot handle the operations.
  bool Prepare(std::span<const OperationId> ids, int64_t start) {
    std::map<int64_t, std::vector<OperationId>> optional;
    for (const OperationId id : ids) {
      const Operation& op = history_.operation(id);
      const bool reads = op.kind == OperationKind::kRead;
      if (history_.values().TypeOf(reads ? op.result : op.argument) != ValuePool::Type::kInteger) return false;
      const int64_t number = history_.values().AsInteger(reads ? op.result : op.argument);
      only_grows_ = only_grows_ && (reads || number >= 0);
      if (op.complete == kNever && number != 0) {
        optional[number].push_back(id);
        optional_invocations_.push_back(op.invoke);
      }
      if (op.complete == kNever) continue;
      events_.push_back({op.invoke, {id, number, op.complete, reads}});
      events_.push_back({op.complete, {id, number, op.complete, reads}});
    }
    if (optional.size() > kAmountsMax) return false;
    for (auto& [amount, members] : optional) amounts_.push_back({amount, std::move(members)});
    std::ranges::stable_sort(amounts_, std::greater<>(), [](const Amount& a) { return std::abs(a.number); });
    for (size_t i = 0; i < amounts_.size(); ++i) index_of_amount_[amounts_[i].number] = i;
    std::ranges::sort(events_, {}, &Event::position);
    int64_t certain = start;
    for (Event& event : events_) {
      if (event.completes() && !event.call.reads) certain += event.call.number;
      if (!event.completes() && event.call.reads) event.room = {event.call.number - certain, event.call.complete};
    }
    Ceiling least = kNoCeiling, least_room = kNoCeiling;
    int open = 0;
    for (size_t i = events_.size(); i-- > 0;) {
      Event& event = events_[i];
      event.later_reads = least;
      event.later_room = least_room = std::min(least_room, event.room);
      if (!event.completes() && event.call.reads) least = std::min(least, {event.call.number, event.call.complete});
      if ((open += event.completes() ? 1 : -1) > kSlots) return false;
    }
    now_.configurations.push_back({.value = start, .used = MakeUsed(Counts(amounts_.size(), 0, meter_))});
    return true;
  }

  bool Advance(uint64_t steps) override {
    const uint64_t until = meter_->steps() + steps;
    try {
      while (answer_.decision == Decision::kExhausted && meter_->steps() < until && meter_->Spend(1)) Step();
    } catch (const std::bad_alloc&) {
      return true;
    }
    return answer_.decision != Decision::kExhausted;
  }

  const Answer& answer() const override { return answer_; }

 private:
  static constexpr int kSlots = 64;
  static constexpr size_t kAmountsMax = 4096, kEventsPerCheckpoint = 64, kNarrowWidth = 16, kRetriesMax = 16;
  static constexpr uint32_t kNoTrail = UINT32_MAX;

  struct Definite {
    OperationId id = 0;
    int64_t number = 0;  // This is the amount of an addition, or the result of a read.
    Position complete = 0;
    bool reads = false;
  };
  using Ceiling = std::pair<int64_t, Position>;  // This is a bound that a read sets, and the read's completion.
  static constexpr Ceiling kNoCeiling = {INT64_MAX, 0};
  struct Event {
    Position position;
    Definite call;
    Ceiling later_reads;  // This is the least result of the reads that have not begun.
    // At the invocation of a read, this is by how much its result exceeds the additions that have completed.
    Ceiling room = kNoCeiling;
    Ceiling later_room;  // This is the least room of the reads that have not begun.
    bool completes() const { return position == call.complete; }
  };
  // An Amount lists the optional additions of one number, which are used in the order of their invocations.
  struct Amount {
    int64_t number;
    std::vector<OperationId> ids;
  };
  using Counts = MeteredVector<uint32_t>;  // This has one count for each Amount.
  struct Configuration {
    uint64_t done = 0;  // This has a bit for each open operation that has taken effect.
    int64_t value = 0;
    int64_t extra = 0;  // This is the sum of the optional additions that were used.
    double spent = 0;   // This is their cost.
    uint32_t trail = kNoTrail;
    std::shared_ptr<const Counts> used;
  };
  struct Progress {
    size_t event = 0;
    uint64_t open = 0;
    std::vector<Definite> slots;
    std::vector<Configuration> configurations;
    bool is_exact = true;  // If true, no configuration has been dropped.
  };
  // A Move applies the open additions `adds` to nodes_[node], and optional ones whose sum is `missing`.
  struct Move {
    double spent;
    uint32_t rank, node;
    uint64_t adds;
    int64_t missing;
    bool operator<(const Move& other) const { return std::tie(spent, rank) > std::tie(other.spent, other.rank); }
  };

  static uint64_t Bit(int slot) { return uint64_t{1} << slot; }
  static std::shared_ptr<const Counts> MakeUsed(Counts counts) { return std::make_shared<Counts>(std::move(counts)); }
  size_t width() const { return kNarrowWidth << (2 * retries_); }
  // Returns how many optional additions of amounts_[index] have been invoked.
  int64_t Invoked(size_t index) const {
    const std::vector<OperationId>& ids = amounts_[index].ids;
    const auto has_begun = [&](OperationId id) { return history_.operation(id).invoke < events_[now_.event].position; };
    return std::ranges::partition_point(ids, has_begun) - ids.begin();
  }

  // Configurations are ranked by the cost of their optional additions, which affects only the speed.
  double FullCost(int64_t amount) const {
    return only_grows_ ? 1 + static_cast<double>(amount) / static_cast<double>(amounts_[0].number) : 1;
  }
  // An addition most likely takes effect soon after its invocation, so an amount costs less until others follow it.
  // Requires: Invoked(index) > 0.
  double Cost(size_t index) const {
    constexpr double kDiscountMax = 0.8, kHalfLife = 4;
    const Position latest = history_.operation(amounts_[index].ids[Invoked(index) - 1]).invoke;
    const auto age = std::ranges::lower_bound(optional_invocations_, events_[now_.event].position) -
                     std::ranges::upper_bound(optional_invocations_, latest);
    return FullCost(amounts_[index].number) * (1 - kDiscountMax * kHalfLife / (kHalfLife + static_cast<double>(age)));
  }
  // A sum needs at least two additions unless one of exactly that amount is left.
  double EstimatedCost(const Configuration& from, int64_t sum) const {
    if (sum == 0) return 0;
    const auto entry = index_of_amount_.find(sum);
    const bool is_left = entry != index_of_amount_.end() && Invoked(entry->second) > (*from.used)[entry->second];
    return is_left ? Cost(entry->second) : FullCost(sum) + 1;
  }

  // Returns false, and notes that the search is no longer exact, if *allowance is used up.
  bool Allow(size_t* allowance) {
    if (*allowance != 0 && meter_->Spend(1)) return --*allowance, true;
    return now_.is_exact = false;
  }

  void Step() {
    if (now_.event == events_.size()) {
      for (uint32_t at = now_.configurations[0].trail; at != kNoTrail; at = trail_[at].first)
        answer_.order.push_back(trail_[at].second);
      std::ranges::reverse(answer_.order);
      answer_.decision = Decision::kLinearizable;
      answer_.event = kNever;
      return;
    }
    if (now_.event == checkpoints_.size() * kEventsPerCheckpoint) checkpoints_.push_back(now_);
    const Event& event = events_[now_.event];
    event.completes() ? Complete(event) : Invoke(event.call);
    if (now_.configurations.empty()) return Retry(event.position);
    if (++now_.event <= furthest_) return;
    furthest_ = now_.event;
    answer_.event = event.position;
    if (furthest_ > failed_at_ + kEventsPerCheckpoint) retries_ = 0;
  }

  void Retry(Position position) {
    if (now_.is_exact) {
      answer_ = {.decision = Decision::kNotLinearizable, .event = std::max(position, foreseen_)};
      return;
    }
    failed_at_ = furthest_;
    retries_ = std::min(retries_ + 1, kRetriesMax);
    // The cause of a failure is usually near, so the distance grows more slowly than the width at first.
    const size_t back = size_t{1} << (retries_ <= 4 ? retries_ - 1 : 2 * retries_ - 5);
    checkpoints_.resize(checkpoints_.size() - std::min(back, checkpoints_.size() - 1));
    now_ = checkpoints_.back();
  }

  void Invoke(const Definite& call) {
    const int slot = std::countr_one(now_.open);
    now_.open |= Bit(slot);
    now_.slots.resize(std::max<size_t>(now_.slots.size(), slot + 1));
    now_.slots[slot] = call;
    for (Configuration& configuration : now_.configurations) {
      if (call.number == (call.reads ? configuration.value : 0)) Take(slot, &configuration);
    }
  }

  void Record(OperationId id, Configuration* configuration) {
    trail_.emplace_back(configuration->trail, id);
    configuration->trail = static_cast<uint32_t>(trail_.size() - 1);
  }
  void Take(int slot, Configuration* configuration) {
    configuration->done |= Bit(slot);
    if (!now_.slots[slot].reads) configuration->value += now_.slots[slot].number;
    Record(now_.slots[slot].id, configuration);
  }

  // Replaces the configurations by the cheapest ones in which the operation has taken effect.
  void Complete(const Event& event) {
    by_deadline_.clear();
    for (uint64_t rest = now_.open; rest != 0; rest &= rest - 1) by_deadline_.push_back(std::countr_zero(rest));
    std::ranges::sort(by_deadline_, {}, [&](int slot) { return now_.slots[slot].complete; });
    const uint64_t completing = Bit(by_deadline_[0]);
    nodes_.assign(now_.configurations.begin(), now_.configurations.end());
    now_.configurations.clear();
    moves_.clear();
    reached_.clear();
    rank_ = 0;
    if (only_grows_) LookAhead();
    for (uint32_t node = 0; node < nodes_.size(); ++node) Offer(node, 0, 0);
    size_t visits = 8 * width();
    while (!moves_.empty() && now_.configurations.size() < width() && Allow(&visits)) {
      std::pop_heap(moves_.begin(), moves_.end());
      const Move move = moves_.back();
      moves_.pop_back();
      const size_t first = nodes_.size();
      Perform(move);
      for (size_t node = first; node < nodes_.size(); ++node) {
        if ((nodes_[node].done & completing) == 0) {
          Expand(static_cast<uint32_t>(node), event);
        } else {
          now_.configurations.push_back(nodes_[node]);
          now_.configurations.back().done &= ~completing;
        }
      }
    }
    if (!moves_.empty()) now_.is_exact = false;
    now_.open &= ~completing;
  }

  // Collects the limits that later reads set for a counter that only grows.
  void LookAhead() {
    constexpr size_t kEventsMax = 256;
    uint64_t open = 0;
    for (const int slot : by_deadline_) open |= now_.slots[slot].reads ? 0 : Bit(slot);
    limits_.clear();
    auto next = by_deadline_.begin();
    for (size_t i = now_.event; open != 0 && i < now_.event + kEventsMax; ++i) {
      if (events_[i].position == now_.slots[*next].complete) open &= ~Bit(*next++);
      if (events_[i].room < (limits_.empty() ? kNoCeiling : limits_.back().room))
        limits_.push_back({open, events_[i].room});
    }
    limits_.push_back({0, events_[now_.event].later_room});
  }

  // Returns true if a later read has no room for the optional sum `extra` and the open additions `done`.
  bool Overshoots(uint64_t done, int64_t extra) {
    for (const Limit& limit : limits_) {
      int64_t sum = extra;
      for (uint64_t rest = limit.open & done; rest != 0; rest &= rest - 1)
        sum += now_.slots[std::countr_zero(rest)].number;
      if (sum <= limit.room.first) continue;
      foreseen_ = std::max(foreseen_, limit.room.second);
      return true;
    }
    return false;
  }

  void Offer(uint32_t node, uint64_t adds, int64_t missing) {
    moves_.push_back({nodes_[node].spent + EstimatedCost(nodes_[node], missing), rank_++, node, adds, missing});
    std::push_heap(moves_.begin(), moves_.end());
  }

  // Offers the completing addition itself, and each way to reach the result of an open read.
  void Expand(uint32_t node, const Event& event) {
    const Configuration& from = nodes_[node];
    Ceiling ceiling = event.later_reads;  // A counter that only grows cannot pass a read that is still to come.
    waiting_.clear();
    std::vector<int64_t> targets;
    for (const int slot : by_deadline_) {
      if ((from.done & Bit(slot)) != 0) continue;
      const Definite& call = now_.slots[slot];
      if (call.reads) {
        ceiling = std::min(ceiling, {call.number, call.complete});
        if (!std::ranges::contains(targets, call.number)) targets.push_back(call.number);
        continue;
      }
      uint64_t twins = 0;
      for (const auto& [other, unused] : waiting_) twins |= now_.slots[other].number == call.number ? Bit(other) : 0;
      waiting_.emplace_back(slot, twins);
    }
    if (only_grows_) foreseen_ = std::max(foreseen_, ceiling.second);
    if (!event.call.reads && (!only_grows_ || from.value + event.call.number <= ceiling.first))
      Offer(node, Bit(by_deadline_[0]), 0);
    for (const int64_t target : targets) {
      size_t allowance = 32 * width();
      if (!only_grows_ || (target == ceiling.first && target > from.value))
        OfferSubsets(node, 0, 0, target - from.value, &allowance);
    }
  }

  // Of the additions with equal amounts, the one that completes first is taken first.
  void OfferSubsets(uint32_t node, size_t next, uint64_t adds, int64_t missing, size_t* allowance) {
    for (size_t i = next; i < waiting_.size(); ++i) {
      const auto [slot, twins] = waiting_[i];
      const int64_t rest = missing - now_.slots[slot].number;
      if ((twins & ~adds) != 0 || (only_grows_ && rest < 0)) continue;
      if (!Allow(allowance)) break;
      OfferSubsets(node, i + 1, adds | Bit(slot), rest, allowance);
    }
    if ((missing == 0 || !amounts_.empty()) && !Overshoots(nodes_[node].done | adds, nodes_[node].extra + missing))
      Offer(node, adds, missing);
  }

  // Appends the new configurations to which the move leads to nodes_.
  void Perform(const Move& move) {
    Configuration next = nodes_[move.node];
    for (uint64_t rest = move.adds; rest != 0; rest &= rest - 1) Take(std::countr_zero(rest), &next);
    if (move.missing == 0) return Admit(std::move(next));
    supply_.assign(amounts_.size() + 1, {});
    meter_->Spend(amounts_.size());
    for (size_t i = amounts_.size(); i-- > 0;) {
      supply_[i] = supply_[i + 1];
      supply_[i].left = Invoked(i) - (*next.used)[i];
      (amounts_[i].number < 0 ? supply_[i].least : supply_[i].most) += supply_[i].left * amounts_[i].number;
    }
    size_t allowance = (4 + amounts_.size()) * width(), wanted = width() / kNarrowWidth;
    Fill(next, 0, move.missing, &allowance, &wanted);
  }

  // Chooses optional additions from amounts_[index] on whose sum is `missing`, beginning with the largest.
  void Fill(const Configuration& from, size_t index, int64_t missing, size_t* allowance, size_t* wanted) {
    if (missing == 0) {
      if (Allow(wanted)) Admit(WithChosen(from));
      return;
    }
    while (index < amounts_.size() && supply_[index].left == 0) ++index;
    if (missing < supply_[index].least || missing > supply_[index].most) return;
    Supply& supply = supply_[index];
    const int64_t amount = amounts_[index].number, greedy = std::clamp<int64_t>(missing / amount, 0, supply.left);
    for (int64_t tried = 0; tried <= (only_grows_ ? greedy : supply.left); ++tried) {
      supply.chosen = tried <= greedy ? greedy - tried : tried;
      const int64_t rest = missing - supply.chosen * amount;
      if (only_grows_ && rest > supply_[index + 1].most) break;
      if (*wanted == 0) *allowance = 0;
      if (!Allow(allowance)) break;
      Fill(from, index + 1, rest, allowance, wanted);
    }
    supply.chosen = 0;
  }

  Configuration WithChosen(Configuration next) {
    Counts used = *next.used;
    for (size_t i = 0; i < amounts_.size(); ++i) {
      if (supply_[i].chosen == 0) continue;
      for (int64_t n = 0; n < supply_[i].chosen; ++n) Record(amounts_[i].ids[used[i]++], &next);
      next.value += supply_[i].chosen * amounts_[i].number;
      next.extra += supply_[i].chosen * amounts_[i].number;
      next.spent += static_cast<double>(supply_[i].chosen) * Cost(i);
    }
    next.used = MakeUsed(std::move(used));
    return next;
  }

  // Lets the reads that fit take effect, and keeps the configuration unless an earlier one can do all that it can.
  void Admit(Configuration next) {
    for (uint64_t rest = now_.open & ~next.done; rest != 0; rest &= rest - 1) {
      const int slot = std::countr_zero(rest);
      if (now_.slots[slot].reads && now_.slots[slot].number == next.value) Take(slot, &next);
    }
    MakeRoom(reached_, *meter_);
    std::vector<uint32_t>& similar = reached_[{next.done, next.value}];
    meter_->Spend(similar.size());
    for (const uint32_t node : similar) {
      if (std::ranges::equal(*nodes_[node].used, *next.used, std::less_equal<>())) return;
    }
    if (similar.size() >= width() / kNarrowWidth) {
      now_.is_exact = false;
      return;
    }
    similar.push_back(static_cast<uint32_t>(nodes_.size()));
    nodes_.push_back(std::move(next));
  }

  const History& history_;
  Meter* const meter_;
  std::vector<Event> events_;
  std::vector<Amount> amounts_;
  absl::flat_hash_map<int64_t, size_t> index_of_amount_;
  std::vector<Position> optional_invocations_;  // These are in ascending order.
  bool only_grows_ = true;
  Progress now_;
  std::vector<Progress> checkpoints_;
  Position foreseen_ = 0;  // The search has relied on the results up to this event.
  size_t furthest_ = 0, failed_at_ = 0, retries_ = 0;
  MeteredVector<std::pair<uint32_t, OperationId>> trail_;  // Each entry has its predecessor and an operation.
  Answer answer_;

  // The remaining members serve one completion.
  struct Supply {
    int64_t left = 0, chosen = 0;
    int64_t least = 0, most = 0;  // These bound the sums of this amount and the later ones.
  };
  // A Limit has the room of a later read, and the open additions that are still open when that read begins.
  struct Limit {
    uint64_t open;
    Ceiling room;
  };
  std::vector<Limit> limits_;
  std::vector<int> by_deadline_;
  std::vector<std::pair<int, uint64_t>> waiting_;  // Each open addition comes with the earlier ones of its amount.
  std::vector<Supply> supply_;
  MeteredVector<Configuration> nodes_;
  MeteredVector<Move> moves_;
  MeteredMap<std::pair<uint64_t, int64_t>, std::vector<uint32_t>> reached_;
  uint32_t rank_ = 0;
};

}  // namespace

std::optional<int64_t> CounterStart(const History& history, const Semantics& semantics,
                                    std::span<const OperationId> ids) {
  const auto number = [&](Value value) {
    return history.values().TypeOf(value) == ValuePool::Type::kInteger ? history.values().AsInteger(value) : 0;
  };
  const auto magnitude = [&](Value value) { return std::abs(static_cast<double>(number(value))); };
  double sum = magnitude(semantics.initial), largest_read = 0;
  for (const OperationId id : ids) {
    sum += magnitude(history.operation(id).argument);
    largest_read = std::max(largest_read, magnitude(history.operation(id).result));
  }
  return sum + largest_read < 0x1p60 ? std::optional(number(semantics.initial)) : std::nullopt;
}

std::unique_ptr<CounterFrontier> CounterFrontier::Make(const History& history, const Semantics& semantics,
                                                       std::span<const OperationId> ids, Meter* meter) {
  const std::optional<int64_t> start = CounterStart(history, semantics, ids);
  auto search = std::make_unique<CounterSearch>(history, meter);
  if (!start || !search->Prepare(ids, *start)) return nullptr;
  return search;
}

}  // namespace lockstep::linearizability
