#include "spec/linearizability/transactions/transaction_check.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/testing/random_transactions.h"

namespace lockstep::linearizability::transactions {
namespace {

constexpr Consistency kLevels[] = {Consistency::kStrictSerializable, Consistency::kSerializable,
                                   Consistency::kSnapshotIsolation, Consistency::kReadCommitted};

format::HistoryFile Read(const std::string& text) {
  const bool lists = text.find(":append") != std::string::npos;
  auto file = format::ReadHistory(format::Source::FromText("h", text),
                                  {.model = lists ? ModelKind::kListAppend : ModelKind::kKeyValue});
  EXPECT_TRUE(file.ok()) << file.status();
  return *std::move(file);
}

TransactionResult Decide(const format::HistoryFile& file, Consistency level) {
  return *CheckTransactions(file.history, {.semantics = file.semantics}, level);
}

// Oracle is a brute-force reference checker that builds no dependency graph. It tries every commit order and, for each
// transaction, every state that the consistency level lets it read.
class Oracle {
 public:
  Oracle(const format::HistoryFile& file, Consistency level)
      : history_(file.history),
        lists_(file.semantics.model == ModelKind::kListAppend),
        level_(level),
        done_(history_.size()) {}

  bool Holds() {
    bool is_finished = true;
    for (OperationId id = 0; id < history_.size(); ++id) {
      const Operation& op = history_.operation(id);
      if (done_[id] || op.outcome == Outcome::kFail) continue;
      is_finished = is_finished && op.outcome == Outcome::kUnknown;
      if (!MayCommit(op)) continue;
      states_.push_back(State(states_.back()));
      for (const TransactionStep& step : history_.TransactionOf(op).then) {
        if (step.kind != OperationKind::kRead) states_.back()[step.key].push_back(step.argument);
      }
      done_[id] = true;
      if (Holds()) return true;
      done_[id] = false;
      states_.pop_back();
    }
    return is_finished;
  }

 private:
  using State = std::map<Key, std::vector<Value>>;  // A State maps each key to all values written to it.

  bool Shows(const std::vector<Value>& writes, Value result) const {
    if (writes.empty() || result == kNil) return writes.empty() && result == kNil;
    return lists_ ? std::ranges::equal(writes, history_.values().AsList(result)) : writes.back() == result;
  }

  bool MayCommit(const Operation& op) {
    for (OperationId id = 0; level_ == Consistency::kStrictSerializable && id < history_.size(); ++id) {
      const Operation& other = history_.operation(id);
      if (!done_[id] && other.outcome == Outcome::kOk && other.complete < op.invoke) return false;
    }
    for (size_t snapshot = level_ == Consistency::kSnapshotIsolation ? 0 : states_.size() - 1;
         snapshot < states_.size(); ++snapshot) {
      if (Fits(op, states_[snapshot])) return true;
    }
    return false;
  }

  bool Fits(const Operation& op, State state) {
    std::map<Key, bool> wrote;
    for (const TransactionStep& step : history_.TransactionOf(op).then) {
      if (step.kind != OperationKind::kRead) {
        // First committer wins: reject a write to a key that has changed since this transaction's snapshot.
        if (!std::exchange(wrote[step.key], true) && state[step.key] != states_.back()[step.key]) return false;
        state[step.key].push_back(step.argument);
      } else if (op.outcome == Outcome::kOk && !Shows(state[step.key], step.result)) {
        const auto shows = [&](State& earlier) { return Shows(earlier[step.key], step.result); };
        if (level_ != Consistency::kReadCommitted || wrote[step.key] || std::ranges::none_of(states_, shows))
          return false;
      }
    }
    return true;
  }

  const History& history_;
  const bool lists_;
  const Consistency level_;
  std::vector<bool> done_;
  std::vector<State> states_ = {State()};
};

TEST(TransactionCheckTest, AgreesWithBruteForceAtEveryLevel) {
  std::map<std::string, int> seen;
  int separating[3] = {};
  for (uint32_t seed = 0; seed < 3000; ++seed) {
    const TransactionShape shape{.lists = seed % 2 == 0,
                                 .transactions = 3 + seed / 2 % 4,
                                 .keys = 2 + seed / 8 % 2,
                                 .stale_snapshot_percent = 50,
                                 .stale_read_percent = seed % 5 == 0 ? 20u : 0u,
                                 .unknown_percent = 10,
                                 .dirty_percent = 2};
    const std::string text = MakeTransactions(shape, FromSeed(seed));
    const format::HistoryFile file = Read(text);
    bool held = true;
    for (const Consistency level : kLevels) {
      const TransactionResult result = Decide(file, level);
      const bool holds = Oracle(file, level).Holds();
      ASSERT_EQ(result.fallback, "") << text;
      ASSERT_EQ(result.check.verdict, holds ? Verdict::kLinearizable : Verdict::kNotLinearizable) << Name(level) << "\n"
                                                                                                  << text;
      ASSERT_EQ(result.anomalies.empty(), holds) << Name(level) << "\n" << text;
      if (holds && level == Consistency::kStrictSerializable) {
        ASSERT_EQ(VerifyOrders(file.history, file.semantics, result.check.orders), absl::OkStatus()) << text;
      }
      for (const Anomaly& anomaly : result.anomalies) {
        ++seen[anomaly.name];
        ASSERT_TRUE(anomaly.name != "G2-item" || level <= Consistency::kSerializable) << text;
      }
      if (holds && !held) ++separating[static_cast<int>(level) - 1];
      held = holds;
    }
  }
  for (const char* name : {"G1a", "G-single", "G2-item", "G-single-realtime", "internal", "incompatible-order"}) {
    EXPECT_GT(seen[name], 0) << name;
  }
  for (const int count : separating) EXPECT_GT(count, 10);
}

// Returns a history with one transaction for each of `steps`, which include their results. The transactions all overlap
// if `overlap` is true, and otherwise run one after the other.
std::string Transactions(const std::vector<std::string>& steps, bool overlap = true) {
  std::string invocations, completions;
  for (size_t i = 0; i < steps.size(); ++i) {
    const bool fails = steps[i][0] == '!';
    const std::string rest = " :process " + std::to_string(i) + " :f :txn :value [" + steps[i].substr(fails) + "]}\n";
    invocations += "{:type :invoke" + rest;
    (overlap ? completions : invocations) += (fails ? "{:type :fail" : "{:type :ok") + rest;
  }
  return invocations + completions;
}

TEST(TransactionCheckTest, NamesEachAnomalyAtTheLevelsThatForbidIt) {
  struct Case {
    const char* name;
    std::string text;
    size_t transactions;
    Consistency weakest;
  };
  const Case cases[] = {
      {"G0",
       Transactions({"[:append :x 1][:append :y 1]", "[:append :x 2][:append :y 2]", "[:r :x [1 2]][:r :y [2 1]]"}), 2,
       Consistency::kReadCommitted},
      {"G1a", Transactions({"![:w :x 1]", "[:r :x 1]"}), 2, Consistency::kReadCommitted},
      {"G1b", Transactions({"[:append :x 1][:append :x 2]", "[:r :x [1]]"}), 2, Consistency::kReadCommitted},
      {"G1c", Transactions({"[:w :x 1][:r :y 1]", "[:w :y 1][:r :x 1]"}), 2, Consistency::kReadCommitted},
      {"internal", Transactions({"[:w :x 1][:r :x nil]"}), 1, Consistency::kReadCommitted},
      {"garbage-read", Transactions({"[:append :x 1]", "[:r :x [7]]"}), 1, Consistency::kReadCommitted},
      {"duplicate-elements", Transactions({"[:append :x 1]", "[:r :x [1 1]]"}), 1, Consistency::kReadCommitted},
      {"G-single", Transactions({"[:w :x 1][:w :y 1]", "[:r :x 1][:r :y nil]"}), 2, Consistency::kSnapshotIsolation},
      {"G-single", Transactions({"[:r :x nil][:append :x 1]", "[:r :x nil][:append :x 2]"}), 2,
       Consistency::kSnapshotIsolation},
      {"G-nonadjacent", Transactions({"[:w :x 1]", "[:w :y 1]", "[:r :x 1][:r :y nil]", "[:r :x nil][:r :y 1]"}), 4,
       Consistency::kSnapshotIsolation},
      {"G2-item", Transactions({"[:r :x nil][:w :y 1]", "[:r :y nil][:w :x 1]"}), 2, Consistency::kSerializable},
      {"G0-realtime", Transactions({"[:append :x 1]", "[:append :x 2]", "[:r :x [2 1]]"}, false), 2,
       Consistency::kStrictSerializable},
      {"G1c-realtime", Transactions({"[:r :x 1]", "[:w :x 1]"}, false), 2, Consistency::kStrictSerializable},
      {"G-single-realtime", Transactions({"[:w :x 1]", "[:w :x 2]", "[:w :y 1]", "[:r :x 1]"}, false), 2,
       Consistency::kStrictSerializable},
  };
  for (const Case& c : cases) {
    for (const Consistency level : kLevels) {
      SCOPED_TRACE(std::string(Name(level)) + "\n" + c.text);
      const TransactionResult result = Decide(Read(c.text), level);
      ASSERT_EQ(result.check.verdict, level <= c.weakest ? Verdict::kNotLinearizable : Verdict::kLinearizable);
      if (level > c.weakest) continue;
      EXPECT_EQ(result.anomalies.at(0).name, c.name);
      EXPECT_EQ(result.anomalies.at(0).transactions.size(), c.transactions);
    }
  }
}

TEST(TransactionCheckTest, AShortCycleIsFoundInALongHistory) {
  for (const bool lists : {true, false}) {
    const std::string text = MakeTransactions(
        {.lists = lists, .transactions = 3000, .processes = 10, .keys = 5, .unknown_percent = 2}, FromSeed(1));
    for (const Consistency level : kLevels) {
      const TransactionResult result = Decide(Read(text), level);
      EXPECT_EQ(result.check.verdict, Verdict::kLinearizable) << Name(level);
      EXPECT_EQ(result.fallback, "") << Name(level);
    }
    const std::string write = lists ? "[:append " : "[:w ";
    const std::string skew = Transactions({"[:r :x nil]" + write + ":y 1]", "[:r :y nil]" + write + ":x 1]"});
    const TransactionResult result = Decide(Read(skew + text), Consistency::kStrictSerializable);
    ASSERT_EQ(result.anomalies.size(), 1u);
    EXPECT_EQ(result.anomalies[0].transactions, (std::vector<OperationId>{0, 1}));
    EXPECT_TRUE(result.anomalies[0].is_shortest);
  }
}

TEST(TransactionCheckTest, RepeatedValuesFallBackToTheSearch) {
  const format::HistoryFile stale = Read(Transactions({"[:w :x 1]", "[:w :x 1]", "[:r :x nil]"}, false));
  EXPECT_EQ(Decide(stale, Consistency::kStrictSerializable).check.verdict, Verdict::kNotLinearizable);
  EXPECT_EQ(Decide(stale, Consistency::kSerializable).check.verdict, Verdict::kLinearizable);
  const format::HistoryFile skew = Read(Transactions({"[:r :x nil][:w :y 1]", "[:r :y nil][:w :x 1]", "[:w :x 1]"}));
  EXPECT_EQ(Decide(skew, Consistency::kSerializable).check.verdict, Verdict::kNotLinearizable);
  const TransactionResult undecided = Decide(skew, Consistency::kSnapshotIsolation);
  EXPECT_EQ(undecided.check.verdict, Verdict::kUnknown);
  EXPECT_EQ(
      undecided.fallback,
      "key x gets the value 1 twice; the history is not serializable, and the search cannot decide snapshot-isolation");
}

}  // namespace
}  // namespace lockstep::linearizability::transactions
