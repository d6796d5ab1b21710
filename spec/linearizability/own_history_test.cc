#include "spec/linearizability/own_history.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>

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

}  // namespace
}  // namespace lockstep::linearizability
