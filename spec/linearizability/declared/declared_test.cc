// Tests user-defined models: that the examples give the right verdicts, and that a syntax error in a model is reported
// with its position and the expected syntax.
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "spec/linearizability/declared/declared_history.h"

namespace lockstep::linearizability::declared {
namespace {

using format::Source;

// Checks `history` against the model in `file`. Returns "linearizable", "not: " followed by the explanation, "unknown",
// or an error message.
std::string Check(const Source& file, const std::string& history, const Budget& budget = {}) {
  absl::StatusOr<DeclaredModel> model = DeclaredModel::Parse(file);
  if (!model.ok()) return std::string(model.status().message());
  const auto verdict = CheckDeclared(Source::FromText("history", history), std::nullopt, *model, budget);
  if (!verdict.ok()) return std::string(verdict.status().message());
  if (verdict->verdict == Verdict::kUnknown) return "unknown";
  return verdict->verdict == Verdict::kLinearizable ? "linearizable" : "not: " + verdict->words;
}
std::string CheckText(const std::string& model, const std::string& history) {
  return Check(Source::FromText("model", model), history);
}
Source Example(const std::string& name) {
  return *Source::Open("spec/linearizability/declared/examples/" + name + ".model");
}

// Returns the events of one operation that overlaps no other.
std::string Do(int process, const std::string& f, const std::string& value, const std::string& type = "ok",
               const std::string& answer = "") {
  const std::string event = "{:process " + std::to_string(process) + " :f :" + f;
  return event + " :type :invoke :value " + value + "}\n" + event + " :type :" + type + " :value " +
         (answer.empty() ? value : answer) + "}\n";
}

TEST(DeclaredTest, ReentrantLock) {
  const std::string twice = Do(1, "acquire", "nil") + Do(1, "acquire", "nil") + Do(1, "release", "nil");
  EXPECT_EQ(Check(Example("lock"), twice), "linearizable");
  EXPECT_EQ(Check(Example("lock"), twice + Do(1, "release", "nil") + Do(2, "acquire", "nil")), "linearizable");
  EXPECT_EQ(Check(Example("lock"), twice + Do(2, "acquire", "nil")),
            "not: up to line 8 no order explains the answers: on that line, process 2 completes its acquire of line 7");
  // The release has no response, so it may have taken effect.
  EXPECT_EQ(Check(Example("lock"), twice + "{:process 1 :f :release :type :invoke}\n" + Do(2, "acquire", "nil")),
            "linearizable");
}

TEST(DeclaredTest, ABankWithDebit) {
  const std::string debit = Do(1, "debit", "[:a 70]");
  EXPECT_EQ(Check(Example("bank"), debit + Do(2, "debit", "[:a 40]", "fail") + Do(1, "read", ":a", "ok", "[:a 30]")),
            "linearizable");
  EXPECT_EQ(Check(Example("bank"), debit + Do(2, "debit", "[:b 40]", "fail")).substr(0, 5), "not: ");
  EXPECT_EQ(Check(Example("bank"), debit + Do(2, "debit", "[:a 40]")).substr(0, 5), "not: ");
}

TEST(DeclaredTest, ACounterWithIncrement) {
  const std::string both =
      "{:process 1 :f :increment :type :invoke :value 1}\n{:process 2 :f :increment :type :invoke :value 2}\n";
  EXPECT_EQ(Check(Example("counter"), both + "{:process 1 :f :increment :type :ok :value 3}\n"
                                             "{:process 2 :f :increment :type :ok :value 2}\n"),
            "linearizable");
  EXPECT_EQ(Check(Example("counter"), both + "{:process 1 :f :increment :type :ok :value 1}\n"
                                             "{:process 2 :f :increment :type :ok :value 2}\n")
                .substr(0, 5),
            "not: ");
}

TEST(DeclaredTest, IntervalRecordsAreOrderedByTime) {
  const auto record = [](int begin, int end, int total) {
    return R"({"ClientId":)" + std::to_string(begin) + R"(,"Input":{"op":"increment","value":1},"Call":)" +
           std::to_string(begin) + R"(,"Output":{"value":)" + std::to_string(total) + R"(},"Return":)" +
           std::to_string(end) + "}\n";
  };
  EXPECT_EQ(Check(Example("counter"), record(5, 6, 2) + record(1, 2, 1)), "linearizable");
  EXPECT_EQ(Check(Example("counter"), record(5, 6, 1) + record(1, 2, 2)).substr(0, 5), "not: ");
}

TEST(DeclaredTest, FieldsAndTexts) {
  const std::string model =
      "state held = 'nobody'\n"
      "move {from to} -> ok\n  held == from\n  held = to\n";
  EXPECT_EQ(CheckText(model, Do(1, "move", "{:from :nobody :to \"x\"}") + Do(1, "move", "{:to :y :from :x}")),
            "linearizable");
}

TEST(DeclaredTest, ModelErrorsReportTheirPosition) {
  const std::string history = Do(1, "read", "nil");
  EXPECT_EQ(CheckText("", history), "model:1:1: no operation; expected one such as `read -> ok value`");
  EXPECT_EQ(CheckText("state x\n", history),
            "model:1:8: expected '=' and the initial value of x, found the end of the line");
  EXPECT_EQ(CheckText("read x\n", history),
            "model:1:7: expected `-> ok` or `-> fail` after the request, found the end of the line");
  EXPECT_EQ(CheckText("read -> ok x\n  x == y\n", history),
            "model:2:8: unknown name y; declare it in a line `state y = ...` above, or in the operation's first line");
  EXPECT_EQ(CheckText("read -> ok x\n  x = 1\n", history),
            "model:2:3: only `state` variables can be assigned; to compare, use == instead of =");
  EXPECT_EQ(CheckText("state b[a] = 0\nread -> ok x\n  b == x\n", history),
            "model:3:3: b has 1 indices in its `state` declaration, but 0 here");
  EXPECT_EQ(CheckText("state x = 1, x = 2\n", history), "model:1:14: x is taken; choose another name");
  EXPECT_EQ(CheckText("  x == 1\n", history), "model:1:3: this line is indented, but no operation is above it");
  EXPECT_EQ(CheckText("read -> ok x y\n", history).substr(0, 40), "model:1:14: expected the end of the line");
  EXPECT_NE(CheckText("read -> ok\n  " + std::string(5000, '('), history).find("too many brackets"), std::string::npos);
}

TEST(DeclaredTest, ReportsEventsThatMatchNoRule) {
  EXPECT_EQ(Check(Example("counter"), Do(1, "jump", "1")), "history:1:1: the model has no jump; it has increment");
  EXPECT_EQ(Check(Example("bank"), Do(1, "debit", "5")),
            "history:1:1: the value of this debit matches no pattern before `->` in the model");
  EXPECT_EQ(Check(Example("bank"), Do(1, "read", ":a", "ok", "5")),
            "history:2:1: this response to read matches no pattern after `->` in the model");
  const std::string text = CheckText("state x = nil\nread -> ok y\n  x + 1 == y\n", Do(1, "read", "nil", "ok", "1"));
  EXPECT_NE(text.find("model:3:3: expected a number, found nil"), std::string::npos) << text;
}

TEST(DeclaredTest, AnUnansweredOperationHasOneOfItsPossibleAnswers) {
  const std::string lost = Do(9, "next", "nil", "info");
  const auto tickets = [&](const std::string& rule, const std::string& first, const std::string& second) {
    return CheckText("state last = 0\nnext -> ok n\n" + rule,
                     lost + Do(1, "next", "nil", "ok", first) + Do(1, "next", "nil", "ok", second))
        .substr(0, 4);
  };
  for (const char* rule : {"  n == last + 1\n  last = n\n", "  last == n - 1 and n > 0\n  last = n\n"}) {
    EXPECT_EQ(tickets(rule, "1", "3"), "line") << rule;
    EXPECT_EQ(tickets(rule, "1", "1"), "not:") << rule;
    EXPECT_EQ(tickets(rule, "1", "4"), "not:") << rule;
  }
  EXPECT_EQ(tickets("  n > last\n  last = n\n", "5", "5"), "not:");
  // The missing response contained the ticket number n, and no equation in this rule determines it. The checker guesses
  // values for n, but with arithmetic in the rule it may miss the right one. The verdict must therefore be "unknown".
  EXPECT_EQ(tickets("  n * 2 > last * 2\n  last = n\n", "5", "5"), "unkn");

  const std::string weak = "state v = 0\nswap x -> ok false\nswap x -> ok true\n  v = x\nread -> ok x\n  v == x\n";
  EXPECT_EQ(CheckText(weak, Do(9, "swap", "4", "info") + Do(1, "read", "nil", "ok", "4")), "linearizable");
  // Among rules with the same response the first one applies, even if the response was lost.
  const std::string first = "state v = 0\nput -> ok\n  v == 0\n  v = 1\nput -> ok\n  v = 2\nread -> ok x\n  v == x\n";
  EXPECT_EQ(CheckText(first, Do(9, "put", "nil", "info") + Do(1, "read", "nil", "ok", "2")).substr(0, 4), "not:");
}

TEST(DeclaredTest, LongExpressionsDoNotNest) {
  for (const char* link : {" + 0", " - 0", " * 1", " and true", " or false"}) {
    std::string model = "read -> ok x\n  x == 1";
    for (int i = 0; i < 50'000; ++i) model += link;
    EXPECT_EQ(CheckText(model, Do(1, "read", "nil", "ok", "1")), "linearizable") << link;
  }
}

TEST(DeclaredTest, StatesShareMemoryAndKeepToTheBudget) {
  // All keys share the counter n, so they cannot be checked separately.
  const Source model = Source::FromText("model", "state v[k] = nil, n = 0\nwrite [k x] -> ok\n  v[k] = x\n  n += 1\n");
  std::string writes;
  for (int i = 0; i < 4000; ++i) writes += Do(1, "write", "[" + std::to_string(i) + " 1]");
  EXPECT_EQ(Check(model, writes, {.bytes = 50 << 20}), "linearizable");
  EXPECT_EQ(Check(model, writes, {.bytes = 1 << 20}), "unknown");
}

TEST(DeclaredTest, IndependentStateIsCheckedSeparately) {
  std::string debits, answers;
  for (int i = 0; i < 40; ++i) {
    const std::string event =
        "{:process " + std::to_string(i) + " :f :debit :value [" + std::to_string(i) + " 1] :type ";
    debits += event + ":invoke}\n";
    answers += event + ":ok}\n";
  }
  EXPECT_EQ(
      Check(Example("bank"), debits + answers + Do(0, "read", "7", "ok", "[7 100]"), {.steps = 100'000}).substr(0, 4),
      "not:");
}

TEST(DeclaredTest, AnImpossibleResultNeedsNoSearch) {
  const auto last_line = [](const std::string& model, const std::string& f, const std::string& rest) {
    std::string history;
    for (int i = 1; i <= 40; ++i) history += Do(100 + i, f, std::to_string(2 * i), "info");
    return Check(Source::FromText("model", model), history + rest, {.steps = 1'000'000}).substr(0, 18);
  };
  const std::string cell =
      "state v = nil, n = 0\nput x -> ok\n  v = x\n  n = n * 2 + x\nget -> ok x\n  v == x\n"
      "next -> ok x\n  x == v + 1\n";
  const std::string puts = Do(1, "put", "101") + Do(1, "put", "103");
  EXPECT_EQ(last_line(cell, "put", puts + Do(1, "get", "nil", "ok", "7")), "not: up to line 86");
  EXPECT_EQ(last_line(cell, "put", puts + Do(1, "get", "nil", "ok", "101")), "not: up to line 86");
  EXPECT_EQ(last_line(cell, "put", puts + Do(1, "get", "nil")), "not: up to line 86");
  EXPECT_EQ(last_line(cell, "put", puts + Do(1, "next", "nil", "ok", "102")), "not: up to line 86");
  const std::string sum =
      "state n = 0, m = 0\nadd x -> ok\n  n += x\n  m = m * 2 + x\ntake x -> ok\n  n >= x\n  n -= x\n"
      "get -> ok x\n  n == x\n";
  EXPECT_EQ(last_line(sum, "add", Do(1, "add", "9") + Do(1, "get", "nil", "ok", "8")), "not: up to line 84");
  EXPECT_EQ(last_line(sum, "add", Do(1, "take", "1641")), "not: up to line 82");
}

// The property: no history that has an order is refuted. A search follows each refutation, and reports such an error.
TEST(DeclaredTest, RefutationsAgreeWithTheSearchOnRandomModels) {
  const std::vector<std::string> lines = {"v = x",       "v = y",        "v = n",
                                          "v = 1",       "v == x",       "v == y",
                                          "v != y",      "y == v + 1",   "n += x",
                                          "n -= 1",      "n = x",        "n == y",
                                          "n < y",       "n - x >= 0",   "n + v == y",
                                          "a[x] = true", "a[n] = false", "a[y]",
                                          "not a[x]",    "v = x * y",    "a[x] = v == y",
                                          "x < y",       "n = n + n",    "v == x or a[y]",
                                          "n = 1 - n",   "n + 1 > y",    "not (n <= x and v == y)"};
  int passes = 0, violations = 0;
  for (uint32_t seed = 0; seed < 8000; ++seed) {
    std::mt19937 random(seed);
    std::string model = "state v = 0, n = 0, a[i] = false\n", history;
    for (const char* f : {"f", "f", "g", "h"}) {
      model += std::string(f) + " x -> ok y\n";
      for (auto left = 1 + random() % 2; left > 0; --left) model += "  " + lines[random() % lines.size()] + "\n";
    }
    std::vector<std::string> open(2);
    for (int step = 0; step < 9; ++step) {
      const size_t client = random() % open.size();
      const std::string value = " :value " + std::to_string(random() % 3) + "}\n";
      if (open[client].empty()) {
        open[client] = "{:process " + std::to_string(step) + " :f :" + "fgh"[random() % 3];
        history += open[client] + " :type :invoke" + value;
      } else {
        history += open[client] + (random() % 6 == 0 ? " :type :info" : " :type :ok") + value;
        open[client].clear();
      }
    }
    const std::string verdict = CheckText(model, history);
    if (verdict.contains("can never apply")) continue;
    passes += verdict == "linearizable";
    violations += verdict.starts_with("not: ");
    // A guess for a missing result may have the wrong type, which is reported as an error of the model.
    ASSERT_TRUE(verdict == "linearizable" || verdict == "unknown" || verdict.starts_with("not: ") ||
                verdict.find(": expected a number, found") != std::string::npos)
        << verdict << "\n"
        << model << history;
  }
  EXPECT_GT(passes, 500);
  EXPECT_GT(violations, 500);
}

TEST(DeclaredTest, EmptyHistoryPassesAndBudgetLimitsTheSearch) {
  EXPECT_EQ(Check(Example("counter"), ""), "linearizable");
  std::string many;
  for (int i = 0; i < 20; ++i)
    many = "{:process " + std::to_string(i) + " :f :increment :type :invoke :value 1}\n" + many;
  EXPECT_EQ(Check(Example("counter"), many + Do(30, "increment", "1", "ok", "15"), {.steps = 10}), "unknown");
}

}  // namespace
}  // namespace lockstep::linearizability::declared
