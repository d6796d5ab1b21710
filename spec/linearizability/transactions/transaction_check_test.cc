#include "spec/linearizability/transactions/transaction_check.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/testing/random_transactions.h"
#include "spec/linearizability/transactions/chain_search.h"
#include "spec/linearizability/transactions/execution.h"

namespace lockstep::linearizability::transactions {
namespace {

using enum Consistency;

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
  return CheckTransactions(file.history, {.semantics = file.semantics}, level).value();
}

// Oracle is a brute-force reference checker that builds no dependency graph. It tries every commit order and, for each
// transaction, every state that the consistency level lets it read.
class Oracle {
 public:
  Oracle(const format::HistoryFile& file, Consistency level)
      : history_(file.history),
        lists_(file.semantics.model == ModelKind::kListAppend),
        level_(level),
        done_(history_.size()),
        sees_(history_.size()) {}

  bool Holds() {
    bool is_finished = true;
    for (OperationId id = 0; id < history_.size(); ++id) {
      const Operation& op = history_.operation(id);
      if (done_[id] || op.outcome == Outcome::kFail) continue;
      is_finished = is_finished && op.outcome == Outcome::kUnknown;
      if (level_ != kReadUncommitted && !MayCommit(id)) continue;
      states_.push_back(State(states_.back()));
      for (const TransactionStep& step : Steps(id)) {
        if (step.kind != OperationKind::kRead) states_.back()[step.key].push_back(step.argument);
      }
      done_[id] = states_.size() - 1;
      if (Holds()) return true;
      done_[id] = 0;
      states_.pop_back();
    }
    for (OperationId id = 0; level_ == kReadUncommitted && id < history_.size(); ++id) {
      is_finished = is_finished && (history_.operation(id).outcome != Outcome::kOk || FitsDirty(id));
    }
    return is_finished;
  }

 private:
  using State = std::map<Key, std::vector<Value>>;  // A State maps each key to all values written to it.

  const std::vector<TransactionStep>& Steps(OperationId id) const {
    return history_.TransactionOf(history_.operation(id)).then;
  }
  std::vector<Value> Items(Value result) const {
    if (result == kNil) return {};
    if (!lists_) return {result};
    return {history_.values().AsList(result).begin(), history_.values().AsList(result).end()};
  }
  OperationId WriterOf(Key key, Value value) const {
    OperationId id = 0;
    const auto writes = [&](const TransactionStep& step) { return step.key == key && step.argument == value; };
    while (id < history_.size() && std::ranges::none_of(Steps(id), writes)) ++id;
    return id;
  }

  bool Shows(const std::vector<Value>& writes, Value result) const {
    if (writes.empty() || result == kNil) return writes.empty() && result == kNil;
    return lists_ ? writes == Items(result) : writes.back() == result;
  }

  bool MayCommit(OperationId id) {
    const Operation& op = history_.operation(id);
    const bool sessions = level_ == kCausal || level_ == kSessionSnapshotIsolation || level_ == kSessionSerializable;
    size_t oldest = level_ == kSnapshotIsolation || level_ == kSessionSnapshotIsolation ? 0 : states_.size() - 1;
    sees_[id].clear();
    for (OperationId before = 0; before < id; ++before) {
      const Operation& other = history_.operation(before);
      if (other.outcome != Outcome::kOk || other.complete > op.invoke) continue;
      if (level_ != kStrictSerializable && !(sessions && other.process == op.process)) continue;
      if (!done_[before]) return false;
      oldest = std::max(oldest, done_[before]);
      sees_[id].insert(before);
    }
    for (size_t snapshot = oldest; snapshot < states_.size(); ++snapshot) {
      if (Fits(op, states_[snapshot])) return (level_ != kReadAtomic && level_ != kCausal) || FitsVisible(id);
    }
    return false;
  }

  bool Fits(const Operation& op, State state) {
    const bool any_state = level_ == kReadCommitted || level_ == kReadAtomic || level_ == kCausal;
    std::map<Key, bool> wrote;
    for (const TransactionStep& step : history_.TransactionOf(op).then) {
      if (step.kind != OperationKind::kRead) {
        // First committer wins: reject a write to a key that has changed since this transaction's snapshot.
        if (!std::exchange(wrote[step.key], true) && state[step.key] != states_.back()[step.key]) return false;
        state[step.key].push_back(step.argument);
      } else if (op.outcome == Outcome::kOk && !Shows(state[step.key], step.result)) {
        const auto shows = [&](State& earlier) { return Shows(earlier[step.key], step.result); };
        if (!any_state || wrote[step.key] || std::ranges::none_of(states_, shows)) return false;
      }
    }
    return true;
  }

  // Returns true if the transaction read the state that exactly the transactions that it sees have made.
  bool FitsVisible(OperationId id) {
    for (const TransactionStep& step : Steps(id)) {
      if (step.result == kUnknownValue) continue;
      for (const Value item : Items(step.result)) sees_[id].insert(WriterOf(step.key, item));
    }
    sees_[id].erase(id);
    for (const OperationId seen : std::set(sees_[id])) {
      if (level_ == kCausal) sees_[id].insert(sees_[seen].begin(), sees_[seen].end());
    }
    State state = states_.back();
    for (auto& entry : state) {
      std::erase_if(entry.second, [&](Value value) { return !sees_[id].contains(WriterOf(entry.first, value)); });
    }
    return std::ranges::all_of(Steps(id), [&](const TransactionStep& step) {
      if (step.kind != OperationKind::kRead) state[step.key].push_back(step.argument);
      return step.result == kUnknownValue || Shows(state[step.key], step.result);
    });
  }

  bool FitsDirty(OperationId id) {
    State own;
    for (const TransactionStep& step : Steps(id)) {
      std::vector<Value>& written = own[step.key];
      if (step.kind != OperationKind::kRead) written.push_back(step.argument);
      if (step.kind != OperationKind::kRead) continue;
      const std::vector<Value> items = Items(step.result);
      std::vector<Value> lasting;
      for (const Value item : items) {
        const OperationId writer = WriterOf(step.key, item);
        if (writer == history_.size() || std::ranges::count(items, item) > 1) return false;
        if (writer == id && std::ranges::count(written, item) == 0) return false;
        if (done_[writer]) lasting.push_back(item);
      }
      if (!written.empty() && (lasting.empty() || lasting.back() != written.back())) return false;
      if (lists_ && std::ranges::mismatch(lasting, states_.back()[step.key]).in1 != lasting.end()) return false;
    }
    return true;
  }

  const History& history_;
  const bool lists_;
  const Consistency level_;
  std::vector<size_t> done_;  // Holds the index of the state that each committed transaction made, and otherwise 0.
  std::vector<std::set<OperationId>> sees_;
  std::vector<State> states_ = {State()};
};

std::string SmallHistory(uint32_t seed, uint32_t transactions) {
  return MakeTransactions({.lists = seed % 2 == 0,
                           .transactions = transactions,
                           .keys = 1 + seed / 8 % 3,
                           .stale_snapshot_percent = seed % 7 < 4 ? 50u : 0u,
                           .stale_read_percent = seed % 5 == 0 ? 20u : 0u,
                           .unknown_percent = 10,
                           .dirty_percent = 2,
                           .garbled_percent = seed % 7 == 4 ? 25u : 0u,
                           .torn_percent = seed % 7 > 4 ? 30u : 0u},
                          FromSeed(seed));
}

TEST(TransactionCheckTest, AgreesWithBruteForceAtEveryLevel) {
  std::map<std::string, int> seen;
  std::map<Consistency, int> strongest;
  for (uint32_t seed = 0; seed < 20000; ++seed) {
    const std::string text = SmallHistory(seed, 3 + seed / 2 % 4);
    const format::HistoryFile file = Read(text);
    const LevelSurvey survey = SurveyLevels(file.history, {.semantics = file.semantics}, kStrictSerializable,
                                            Decide(file, kStrictSerializable).check.verdict)
                                   .value();
    for (const Consistency level : survey.strongest_held) ++strongest[level];
    for (const Consistency level : kAllLevels) {
      SCOPED_TRACE(std::string(Name(level)) + "\n" + text);
      const TransactionResult result = Decide(file, level);
      const bool holds = Oracle(file, level).Holds();
      ASSERT_EQ(result.fallback, "");
      ASSERT_EQ(result.check.verdict, holds ? Verdict::kLinearizable : Verdict::kNotLinearizable);
      ASSERT_EQ(result.anomalies.empty(), holds);
      ASSERT_EQ(std::ranges::any_of(survey.strongest_held, [&](Consistency c) { return Implies(c, level); }), holds);
      ASSERT_NE(std::ranges::any_of(survey.weakest_violated, [&](Consistency c) { return Implies(level, c); }), holds);
      if (holds && level == kStrictSerializable) {
        ASSERT_EQ(VerifyOrders(file.history, file.semantics, result.check.orders), absl::OkStatus());
      }
      for (const Anomaly& anomaly : result.anomalies) {
        ++seen[anomaly.name];
        ASSERT_FALSE(anomaly.transactions.empty());
        ASSERT_TRUE(anomaly.name != "G2-item" || Implies(level, kSerializable));
        for (const Link& link : anomaly.links) {
          ASSERT_EQ(link.from_step < 0 || link.to_step < 0, link.label == "rt" || link.label == "process");
        }
      }
    }
  }
  for (const char* name : {"G0", "G1a", "G1b", "G-single", "G2-item", "G-single-realtime", "G-single-process",
                           "internal", "incompatible-order", "fractured-read", "causality-violation"}) {
    EXPECT_GT(seen[name], 0) << name;
  }
  for (const Consistency level : kAllLevels) EXPECT_GT(strongest[level], 10) << Name(level);
}

// Returns true if the verifier accepts any execution that begins with `execution`.
bool HasWitness(const format::HistoryFile& file, Consistency level, const Execution& execution) {
  Meter meter({});
  if (VerifyExecution(file.history, file.semantics, level, execution, meter).ok()) return true;
  for (OperationId id = 0; id < file.history.size(); ++id) {
    if (std::ranges::count(execution.commits, id) != 0) continue;
    for (uint32_t snapshot = 0; snapshot <= execution.commits.size(); ++snapshot) {
      Execution longer = execution;
      longer.commits.push_back(id);
      longer.snapshots.push_back(snapshot);
      if (HasWitness(file, level, longer)) return true;
    }
  }
  return false;
}

TEST(TransactionCheckTest, TheVerifierAcceptsSomeWitnessExactlyIfTheLevelHolds) {
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    const std::string text = SmallHistory(seed, seed % 11 == 0 ? 4 : 3);
    const format::HistoryFile file = Read(text);
    for (const Consistency level : kAllLevels) {
      ASSERT_EQ(HasWitness(file, level, {}), Oracle(file, level).Holds()) << Name(level) << "\n" << text;
    }
  }
}

// Two equal writes to an unrelated key make the checker use its general search.
TEST(TransactionCheckTest, TheGeneralSearchAgreesWithTheGraph) {
  const std::string write = "{:process 99 :type :invoke :value [[:w :z 1]]}{:process 99 :type :ok}\n";
  for (uint32_t seed = 1; seed < 600; seed += 2) {
    const std::string text = SmallHistory(seed, 6) + write;
    for (const Consistency level : {kSessionSerializable, kSerializable}) {
      ASSERT_EQ(Decide(Read(text + write), level).check.verdict, Decide(Read(text), level).check.verdict) << text;
    }
  }
}

// Returns true if the points that are not in `placed` can follow in an order that keeps the chains apart.
bool CanSeparate(const std::vector<ChainPoints>& chains, uint32_t points, uint32_t placed, std::set<uint32_t>& tried) {
  if (placed + 1 == 1u << points) return true;
  if (!tried.insert(placed).second) return false;
  const auto is_placed = [&](uint32_t point) { return (placed >> point & 1) != 0; };
  for (uint32_t point = 0; point < points; ++point) {
    bool fits = !is_placed(point);
    for (const ChainPoints& a : chains) {
      if (a.reader_starts[0] == point && !is_placed(a.first_commit)) fits = false;
      if (!is_placed(a.first_commit) || is_placed(a.reader_starts[0])) continue;
      for (const ChainPoints& b : chains) fits = fits && (b.key != a.key || b.first_commit != point);
    }
    if (fits && CanSeparate(chains, points, placed | 1u << point, tried)) return true;
  }
  return false;
}

// Pruning decides nearly all small histories, so this test gives the search its problems directly.
TEST(TransactionCheckTest, TheSearchWithoutPruningAgreesWithBruteForce) {
  constexpr uint32_t kWriters = 7;
  std::map<bool, int> verdicts;
  for (uint32_t seed = 0; seed < 1000; ++seed) {
    const Choose choose = FromSeed(seed);
    std::vector<ChainPoints> chains;
    for (Key key = 0; key < 4 + seed % 4; ++key) {
      const uint32_t writer = choose(kWriters), reader = choose(kWriters), stride = 1 + choose(kWriters - 1);
      for (uint32_t i = 2 + choose(2); i > 0; --i) {
        const uint32_t point = (writer + i * stride) % kWriters;
        chains.push_back({key, point, point, point, {kWriters + (reader + i) % kWriters}});
      }
    }
    std::vector<uint32_t> points(size_t{2} * kWriters);
    std::iota(points.begin(), points.end(), 0u);
    Meter meter({});
    const Adjacency graph(points.size(), nullptr, [&](const auto& add) {
      for (const ChainPoints& chain : chains) add(chain.last_commit, chain.reader_starts[0], 0);
    });
    PointOrder order(graph, points, meter);
    std::set<uint32_t> tried;
    const bool holds = CanSeparate(chains, 2 * kWriters, 0, tried);
    ++verdicts[holds];
    ASSERT_EQ(SeparateChains(chains, order, meter).decision,
              holds ? Decision::kLinearizable : Decision::kNotLinearizable)
        << seed;
  }
  EXPECT_GT(std::min(verdicts[true], verdicts[false]), 100);
}

TEST(TransactionCheckTest, ManyConcurrentBlindWritesAreDecided) {
  for (uint32_t seed = 0; seed < 10; ++seed) {
    const bool snapshots = seed % 2 == 0;
    const std::string text = MakeTransactions({.lists = false,
                                               .transactions = 500,
                                               .processes = 50,
                                               .keys = 8,
                                               .unknown_percent = 2,
                                               .snapshot_isolation = snapshots},
                                              FromSeed(seed));
    const TransactionResult result = Decide(Read(text), snapshots ? kSnapshotIsolation : kStrictSerializable);
    EXPECT_EQ(result.check.verdict, Verdict::kLinearizable) << seed;
    EXPECT_EQ(result.fallback, "") << seed;
  }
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
      {"G0", Transactions({"[:append :x 1][:append :x 2]", "[:append :x 3]", "[:r :x [1 3]]"}), 3,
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
