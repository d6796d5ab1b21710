#include "spec/linearizability/own_history.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <ostream>
#include <random>
#include <string>
#include <vector>

#include "spec/linearizability/testing/naive_search.h"

namespace lockstep::linearizability {
namespace {

// A LockCall is an operation on a re-entrant lock.
struct LockCall {
  int client = 0;
  bool takes = true;
};
struct Lock {
  int owner = 0;
  int depth = 0;

  void Apply(const LockCall& call) {
    const bool may = call.takes ? owner == 0 || owner == call.client : owner == call.client;
    if (!may) return;
    depth += call.takes ? 1 : -1;
    owner = depth == 0 ? 0 : call.client;
  }
  bool Apply(const LockCall& call, const bool& done) {
    const Lock before = *this;
    Apply(call);
    return (*this != before) == done;
  }
  friend bool operator==(const Lock&, const Lock&) = default;
};
using LockHistory = OwnHistory<Lock, LockCall, bool>;

void Do(LockHistory& history, const LockCall& call, bool done) { history.Complete(history.Invoke(call), done); }

// This model allows its operation only when it is first asked, so the search finds an order that cannot be replayed.
class FickleStates final : public NumberedStates {
 public:
  std::optional<uint32_t> Next(uint32_t, OperationId) override {
    return calls_++ == 0 ? std::optional(1u) : std::nullopt;
  }

 private:
  int calls_ = 0;
};

TEST(OwnHistoryTest, ARejectedWitnessIsAnInternalError) {
  FickleStates states;
  const Span spans[] = {{0, 1}};
  const OwnVerdict verdict = CheckSpans(spans, states, {});
  EXPECT_EQ(verdict.verdict, Verdict::kUnknown);
  EXPECT_TRUE(absl::IsInternal(verdict.error)) << verdict.error;
}

TEST(OwnHistoryTest, ReentrantLock) {
  LockHistory history;
  Do(history, {1, true}, true);
  Do(history, {1, true}, true);
  Do(history, {2, true}, false);
  Do(history, {1, false}, true);
  Do(history, {2, true}, false);
  Do(history, {1, false}, true);
  Do(history, {2, true}, true);
  EXPECT_EQ(history.Check().verdict, Verdict::kLinearizable);
  Do(history, {1, true}, true);
  const OwnVerdict verdict = history.Check();
  EXPECT_EQ(verdict.verdict, Verdict::kNotLinearizable);
}

TEST(OwnHistoryTest, ConcurrentOperationsAreUnordered) {
  LockHistory history;
  const OperationId first = history.Invoke({1, true}), second = history.Invoke({2, true});
  history.Complete(first, false);
  history.Complete(second, true);
  const OwnVerdict verdict = history.Check();
  EXPECT_EQ(verdict.verdict, Verdict::kLinearizable);
  EXPECT_EQ(verdict.order, (Order{second, first}));
}

TEST(OwnHistoryTest, IncompleteOperationMayTakeEffect) {
  LockHistory history;
  history.Invoke({1, true});
  Do(history, {2, true}, false);
  EXPECT_EQ(history.Check().verdict, Verdict::kLinearizable);
  LockHistory free;
  free.Invoke({1, true});
  Do(free, {2, true}, true);
  EXPECT_EQ(free.Check().verdict, Verdict::kLinearizable);
}

// A Debit withdraws money from a bank account. Its result is the new balance, or -1 for insufficient funds.
struct Debit {
  std::string account;
  int amount = 0;
};
struct Bank {
  std::map<std::string, int> balances;

  int Take(const Debit& debit) {
    int& balance = balances[debit.account];
    if (balance < debit.amount) return -1;
    return balance -= debit.amount;
  }
  void Apply(const Debit& debit) { Take(debit); }
  bool Apply(const Debit& debit, const int& result) { return Take(debit) == result; }
  friend bool operator==(const Bank&, const Bank&) = default;
};

TEST(OwnHistoryTest, ABankWithDebit) {
  for (const int last : {10, 30}) {
    OwnHistory<Bank, Debit, int> history(Bank{{{"a", 100}}});
    const OperationId one = history.Invoke({"a", 50}), other = history.Invoke({"a", 20});
    history.Complete(one, 30);
    history.Complete(other, 80);
    history.Complete(history.Invoke({"a", 40}), -1);
    history.Complete(history.Invoke({"a", 0}), last);
    const OwnVerdict verdict = history.Check();
    EXPECT_EQ(verdict.verdict, last == 30 ? Verdict::kLinearizable : Verdict::kNotLinearizable);
  }
}

TEST(OwnHistoryTest, EmptyHistoryIsLinearizable) { EXPECT_EQ(LockHistory().Check().verdict, Verdict::kLinearizable); }

TEST(OwnHistoryTest, BudgetLimitsTheSearch) {
  LockHistory history;
  for (int client = 1; client <= 20; ++client) history.Invoke({client, true});
  for (int i = 0; i < 20; ++i) Do(history, {i + 30, true}, i % 2 == 0);
  EXPECT_EQ(history.Check({.steps = 10}).verdict, Verdict::kUnknown);
}

// A Tally never has the same state twice, and counts how often its states are compared.
struct Tally {
  static inline size_t comparisons = 0;
  int total = 0;

  void Apply(int amount) { total += amount; }
  bool Apply(int amount, int result) { return (total += amount) == result; }
  friend bool operator==(const Tally& a, const Tally& b) {
    ++comparisons;
    return a.total == b.total;
  }
};

TEST(OwnHistoryTest, ComparisonsGrowLinearly) {
  for (const int count : {1000, 16'000}) {
    OwnHistory<Tally, int, int> history;
    history.Invoke(-1);  // This operation overlaps all others.
    for (int i = 1; i <= count; ++i) history.Complete(history.Invoke(2), 2 * i);
    Tally::comparisons = 0;
    EXPECT_EQ(history.Check().verdict, Verdict::kLinearizable);
    EXPECT_LT(Tally::comparisons, 20U * count);
  }
}

TEST(OwnHistoryTest, EqualStatesOfDifferentOrdersAreMerged) {
  OwnHistory<Bank, Debit, int> history;
  for (int i = 0; i < 10; ++i) history.Invoke({"account " + std::to_string(i), 1});
  for (OperationId id = 0; id < 10; ++id) history.Complete(id, id < 9 ? -1 : 5);
  // There are 2^9 sets of the possible operations, but 9! orders.
  EXPECT_EQ(history.Check({.steps = 200'000}).verdict, Verdict::kNotLinearizable);
}

// A Turn moves a dial with six positions by `by`, or slips further. Its result is the third in which the dial was.
struct Turn {
  int dial = 0;
  int by = 0;
  friend std::ostream& operator<<(std::ostream& out, const Turn& turn) { return out << "turn by " << turn.by; }
};
struct Dial {
  int position = 0;

  std::vector<Dial> Successors(const Turn& turn) const {
    if (turn.by == 0) return {*this};
    return {{(position + turn.by) % 6}, {(position + 2 * turn.by + 1) % 6}};
  }
  std::vector<Dial> Successors(const Turn& turn, int third) const {
    return third == position / 2 ? Successors(turn) : std::vector<Dial>();
  }
  friend bool operator==(const Dial&, const Dial&) = default;
  friend std::ostream& operator<<(std::ostream& out, const Dial& dial) { return out << "at " << dial.position; }
};
using DialHistory = OwnHistory<Dial, Turn, int>;

TEST(OwnHistoryTest, ExplainsAViolationWithAllPossibleStates) {
  DialHistory history;
  history.Complete(history.Invoke({.by = 1}), 0);
  EXPECT_EQ(history.Explain(history.Check()), "");
  history.Complete(history.Invoke({.by = 0}), 2);
  EXPECT_EQ(history.Explain(history.Check()),
            "no order explains the results up to that of operation 1\n"
            "the longest order that works is:\n"
            "  operation 0: turn by 1 -> 0, which leaves at 1 or at 3\n"
            "then this is impossible:\n"
            "  operation 1: turn by 0 -> 2\n");
}

TEST(OwnHistoryTest, ExplainsAViolationOfTypesThatCannotBePrinted) {
  LockHistory history;
  Do(history, {1, true}, false);
  EXPECT_EQ(history.Explain(history.Check()),
            "no order explains the results up to that of operation 0\n"
            "this is impossible in the initial state:\n"
            "  operation 0: ? -> false\n"
            "to see states, operations and results here, define operator<< for their types\n");
}

TEST(OwnHistoryTest, SaysWhyThereIsNoVerdictOrNoOrder) {
  DialHistory history;
  for (int i = 0; i < 8; ++i) history.Invoke({.by = 1});
  history.Complete(history.Invoke({.by = 0}), -1);
  const OwnVerdict unknown = history.Check({.steps = 1});
  ASSERT_EQ(unknown.verdict, Verdict::kUnknown);
  EXPECT_TRUE(history.Explain(unknown).starts_with("no verdict: the search ran out of steps or memory"));
  OwnVerdict violation = history.Check();
  ASSERT_EQ(violation.verdict, Verdict::kNotLinearizable);
  violation.impasse.reset();
  EXPECT_TRUE(history.Explain(violation).contains(kNoImpasse));
}

TEST(OwnHistoryTest, PartitionsAreCheckedSeparately) {
  OwnHistory<Bank, Debit, int> history;
  for (int i = 0; i < 40; ++i) history.Invoke({"account " + std::to_string(i), 1});
  for (OperationId id = 0; id < 40; ++id) history.Complete(id, id < 39 ? -1 : 5);
  EXPECT_EQ(history.Check({.steps = 10'000}).verdict, Verdict::kUnknown);
  history.PartitionBy(&Debit::account);
  const OwnVerdict verdict = history.Check({.steps = 10'000});
  EXPECT_EQ(verdict.verdict, Verdict::kNotLinearizable);
  EXPECT_EQ(verdict.event, 79U);
}

// The property: with several next states, and with or without keys, the verdict and its evidence are those of a search
// of all orders and choices.
TEST(OwnHistoryTest, AgreesWithANaiveChecker) {
  using Dials = std::map<int, Dial>;
  int passes = 0, violations = 0;
  for (uint32_t seed = 0; seed < 4000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const bool has_keys = seed % 2 == 1;
    const std::vector<Span> spans = RandomSpans(random, 7);
    std::vector<Turn> turns;
    std::vector<int> results;
    DialHistory history;
    if (has_keys) history.PartitionBy([](const Turn& turn) { return turn.dial; });
    for (Position event = 0; event < 2 * spans.size(); ++event) {
      for (OperationId id = 0; id < spans.size(); ++id) {
        if (spans[id].complete == event) history.Complete(id, results[id]);
        if (spans[id].invoke != event) continue;
        turns.push_back({has_keys ? static_cast<int>(random() % 2) : 0, static_cast<int>(random() % 3)});
        results.push_back(id < 3 ? 0 : static_cast<int>(random() % 3));
        history.Invoke(turns.back());
      }
    }
    const auto next = [&](Dials dials, OperationId id) {
      Dial& dial = dials[turns[id].dial];
      std::vector<Dials> all;
      for (const Dial after :
           spans[id].complete == kNever ? dial.Successors(turns[id]) : dial.Successors(turns[id], results[id])) {
        dial = after;
        all.push_back(dials);
      }
      return all;
    };
    const Position impossible = NaiveFirstImpossible(spans, Dials(), next);
    const OwnVerdict verdict = history.Check();
    ASSERT_EQ(verdict.verdict, impossible == kNever ? Verdict::kLinearizable : Verdict::kNotLinearizable);
    ++(impossible == kNever ? passes : violations);
    if (impossible != kNever) {
      ASSERT_TRUE(verdict.impasse.has_value());
      ASSERT_EQ(verdict.event, spans[verdict.impasse->stuck].complete);
      ASSERT_TRUE(has_keys ? verdict.event >= impossible : verdict.event == impossible);
    }

    // The order respects real time, is possible, and has every operation that it should explain.
    const Order& order = impossible == kNever ? verdict.order : verdict.impasse->order;
    std::vector<Dials> states(1);
    Position latest_invoke = 0;
    for (const OperationId id : order) {
      ASSERT_GT(spans[id].complete, latest_invoke = std::max(latest_invoke, spans[id].invoke));
      std::vector<Dials> after;
      for (const Dials& state : states) after.append_range(next(state, id));
      states = std::move(after);
    }
    ASSERT_FALSE(states.empty());
    for (OperationId id = 0; id < spans.size(); ++id) {
      if (impossible != kNever && turns[id].dial != turns[verdict.impasse->stuck].dial) continue;
      ASSERT_TRUE(spans[id].complete >= verdict.event || std::ranges::count(order, id) == 1);
    }
  }
  EXPECT_GT(passes, 500);
  EXPECT_GT(violations, 500);
}

}  // namespace
}  // namespace lockstep::linearizability
