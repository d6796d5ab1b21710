// Tests the branches of model files, the refusal of rules that can never apply, and the explanation of a violation.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <compare>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/declared/declared_history.h"
#include "spec/linearizability/testing/naive_search.h"

namespace lockstep::linearizability::declared {
namespace {

using format::Source;

// Returns "" if the model is accepted.
std::string Refusal(const std::string& text) {
  const Source source = Source::FromText("model", text);
  return std::string(DeclaredModel::Parse(source).status().message());
}

// Returns "linearizable", "unknown", the explanation of a violation, or an error message.
std::string Outcome(const std::string& text, const std::string& history) {
  const Source source = Source::FromText("model", text);
  const absl::StatusOr<DeclaredModel> model = DeclaredModel::Parse(source);
  if (!model.ok()) return std::string(model.status().message());
  const auto result = CheckDeclared(Source::FromText("history", history), std::nullopt, *model, {});
  if (!result.ok()) return std::string(result.status().message());
  if (result->verdict == Verdict::kNotLinearizable) return JoinLines(result->report.lines);
  return result->verdict == Verdict::kUnknown ? "unknown" : "linearizable";
}

std::string EventText(size_t process, const std::string& type, const std::string& f, const std::string& value) {
  return absl::StrCat("{:process ", process, " :type :", type, " :f :", f, " :value ", value, "}\n");
}
std::string Alone(const std::string& f, const std::string& value, const std::string& type = "ok") {
  return EventText(0, "invoke", f, value) + EventText(0, type, f, value);
}

constexpr char kGauge[] =
    "state level = 0\n"
    "raise by -> ok\n  level += by\nor  # The request was dropped.\n"
    "look -> ok seen\n  level == seen   # exactly\n";

TEST(BranchesTest, AnyBranchMayHaveBeenTaken) {
  const std::string raises = Alone("raise", "1") + Alone("raise", "2");
  for (const char* seen : {"0", "1", "2", "3"})
    EXPECT_EQ(Outcome(kGauge, raises + Alone("look", seen)), "linearizable");
  EXPECT_TRUE(Outcome(kGauge, raises + Alone("look", "4")).starts_with("up to line 6 "));
  EXPECT_TRUE(Outcome(kGauge, raises + Alone("look", "1") + Alone("look", "3")).starts_with("up to line 8 "));
}

TEST(BranchesTest, AViolationShowsTheStatesAndTheFailingCondition) {
  EXPECT_EQ(Outcome(kGauge, Alone("raise", "5") + Alone("raise", "1", "fail") + Alone("look", "7")),
            "up to line 6 no order explains the answers: on that line, process 0 completes its look of line 5\n"
            "the longest order that works is:\n"
            "  line 1: process 0: raise 5 -> ok, which leaves level = 0 or level = 5\n"
            "then this is impossible:\n"
            "  line 5: process 0: look -> ok 7\n"
            "model:6: `level == seen` does not hold\n");
  EXPECT_EQ(Outcome(kGauge, Alone("look", R"("\u001b[2J")")),
            "up to line 2 no order explains the answers: on that line, process 0 completes its look of line 1\n"
            "this is impossible in the initial state, level = 0:\n"
            "  line 1: process 0: look -> ok '\\x1b[2J'\n"
            "model:6: `level == seen` does not hold\n");
}

TEST(BranchesTest, AMisplacedOrIsExplained) {
  EXPECT_EQ(Refusal("or\n"), "model:1:1: this `or` begins a branch, but no operation is above it");
  EXPECT_EQ(Refusal("f x -> ok\n  x == 1\n  or\n  x == 2\n"),
            "model:3:3: a condition must be on one line, and an `or` between two branches is not indented");
  EXPECT_TRUE(Refusal("f x -> ok\nor x == 2\n").starts_with("model:2:4: expected the end of the line after `or`"));
  EXPECT_EQ(Refusal("order x -> ok\nor-else x -> ok\n"), "");
}

TEST(DeadRulesTest, TheErrorNamesTheRuleAndWhatToDo) {
  EXPECT_EQ(Refusal("state n = 0\nadd x -> ok\n  n += x\nadd y -> ok\n"),
            "model:4:1: this rule for add can never apply, because the rule on line 2 always applies first; correct "
            "their conditions, or, if either effect is possible, make them one rule with a line `or` between the two "
            "bodies");
  EXPECT_EQ(Refusal("f x -> ok\nor\n  x < 3 and x > 2\n"),
            "model:2:1: this branch of f can never apply, because its conditions never hold; correct them, or write "
            "`false` to forbid this response");
}

TEST(DeadRulesTest, RefusesRulesThatCanNeverApply) {
  const std::string state =
      "state v = nil, n = 0, mode = 'idle', a[i] = 0\nset x -> ok\n  v = x\n  n += 1\n  a[x] = x\n";
  for (const char* rules : {
           "f x -> ok\n  v = x\nf x -> ok\n  v == v\n",
           "f x -> ok\nf 1 -> ok\n",
           "f x -> ok\nf [p q] -> ok\n",
           "f {p} -> ok\nf {q p} -> ok\n",
           "f x -> ok\n  x > 0\nf y -> ok\n  y > 5\n",
           "f x -> ok\n  n < x\nf x -> ok\n  n >= x\nf x -> ok\n",
           "f x -> ok\n  v == x\nf x -> ok\n  x != v\nf x -> ok\n",
           "f -> ok y\n  y == v + 1\n  v = y\nf -> ok y\n  y == v + 1\n",
           "f [p q] -> ok\n  a[p] >= q\n  a[p] -= q\nf [p q] -> ok\n  a[p] >= q\n",
           "f -> ok\n  mode = 'busy'\ng -> ok\n  mode == 'bsy'\n",
           "f x -> ok\n  v = 1\n  v == 2\n",
           "f 1 -> fail\nf x -> fail\n  x == 1\n",
       }) {
    EXPECT_TRUE(Refusal(state + rules).contains("can never apply")) << rules;
  }
  for (const char* rules : {
           "f x -> ok\n  x > 5\nf x -> ok\n  x > 0\n",
           "f x -> ok\nf x -> fail\ng x -> ok\n",
           "f 1 -> ok\nf 2 -> ok\nf x -> ok\n",
           "f [p q] -> ok\nf [p] -> ok\nf x -> ok\n",
           "f x -> ok\nf {p} -> ok\n",
           "f x -> ok\n  v += x\nf x -> ok\n  v = x\n",  // The first rule does not hold while v is nil.
           "f x -> ok\n  n += x\nf nil -> ok\n",
           "f x -> ok\n  x != nil and x > 0\nf x -> ok\n  x <= 0\nf x -> ok\n",
           "f [p q] -> ok\n  a[p] == 1\n  a[q] = 2\n  a[p] == 2\n",
           "f x -> ok\n  x > 1 and x < 3\n",
           "f x -> ok\n  v = x\nor\n  v = x\n",
           "f x -> fail\n  false\n",
       }) {
    EXPECT_EQ(Refusal(state + rules), "") << rules;
  }
}

// ---- Random models, with an interpreter of their own.

struct Variables {
  int v = 0, n = 0;
  friend auto operator<=>(const Variables&, const Variables&) = default;
};

struct Statement {
  const char* text;
  bool (*run)(Variables& s, int x, int y);
};
constexpr auto kStatements = std::to_array<Statement>({
    {"v = x", [](Variables& s, int x, int) { return s.v = x, true; }},
    {"v = 1", [](Variables& s, int, int) { return s.v = 1, true; }},
    {"v = n", [](Variables& s, int, int) { return s.v = s.n, true; }},
    {"n += x", [](Variables& s, int x, int) { return s.n += x, true; }},
    {"n = 1 - n", [](Variables& s, int, int) { return s.n = 1 - s.n, true; }},
    {"v == y", [](Variables& s, int, int y) { return s.v == y; }},
    {"n == y", [](Variables& s, int, int y) { return s.n == y; }},
    {"v == x", [](Variables& s, int x, int) { return s.v == x; }},
    {"v != x", [](Variables& s, int x, int) { return s.v != x; }},
    {"n < x", [](Variables& s, int x, int) { return s.n < x; }},
    {"n >= x or v == 1", [](Variables& s, int x, int) { return s.n >= x || s.v == 1; }},
});

struct Branch {
  char function;
  int rule;
  size_t line;
  std::vector<const Statement*> body;
};

struct RandomModel {
  std::string text = "state v = 0, n = 0\n";
  std::vector<Branch> branches;

  explicit RandomModel(std::mt19937& random) {
    int rule = 0;
    for (const char function : {'f', 'f', 'g', 'h'}) {
      const size_t count = 1 + random() % 2;
      for (size_t i = 0; i < count; ++i) {
        text += i == 0 ? function + std::string(" x -> ok y\n") : "or\n";
        branches.push_back({function, rule, static_cast<size_t>(std::ranges::count(text, '\n')), {}});
        for (size_t left = (i == 0 ? 1 : 0) + random() % 2; left > 0; --left) {
          branches.back().body.push_back(&kStatements[random() % kStatements.size()]);
          absl::StrAppend(&text, "  ", branches.back().body.back()->text, "\n");
        }
      }
      ++rule;
    }
  }

  // Adds the states that a call can leave to *states, and the lines of the branches that apply to *lines.
  void Run(char function, Variables from, int x, int y, std::set<Variables>* states, std::set<size_t>* lines) const {
    int applied = -1;
    for (const Branch& branch : branches) {
      if (branch.function != function || (applied >= 0 && branch.rule != applied)) continue;
      Variables state = from;
      if (!std::ranges::all_of(branch.body, [&](const Statement* one) { return one->run(state, x, y); })) continue;
      applied = branch.rule;
      states->insert(state);
      if (lines != nullptr) lines->insert(branch.line);
    }
  }

  // Returns the lines of the branches that apply in some state that three calls can reach.
  std::set<size_t> LinesThatApply() const {
    std::set<size_t> lines;
    std::set<Variables> states = {{}};
    for (int depth = 0; depth < 3; ++depth) {
      for (const Variables from : std::set(states)) {
        for (int i = 0; i < 3 * 5 * 5; ++i) Run("fgh"[i % 3], from, i / 3 % 5 - 2, i / 15 - 2, &states, &lines);
      }
    }
    return lines;
  }
};

// The property: a refused rule never applies, and with an accepted model the checker has the verdict of a search of all
// orders and branches, and blames no response that this search explains.
TEST(BranchesTest, AgreesWithANaiveCheckerOnRandomModels) {
  int refusals = 0, passes = 0, violations = 0;
  for (uint32_t seed = 0; seed < 3000; ++seed) {
    std::mt19937 random(seed);
    const RandomModel model(random);
    SCOPED_TRACE(absl::StrCat("seed ", seed, "\n", model.text));
    if (const std::string refusal = Refusal(model.text); !refusal.empty()) {
      ASSERT_TRUE(refusal.contains("can never apply")) << refusal;
      ASSERT_FALSE(model.LinesThatApply().contains(std::stoul(refusal.substr(sizeof("model"))))) << refusal;
      ++refusals;
      continue;
    }
    struct Request {
      char function;
      int x, y;
    };
    const std::vector<Span> spans = RandomSpans(random, 6);
    std::vector<Request> requests;
    std::vector<std::string> events(2 * spans.size());
    for (const Span& span : spans) {
      const Request one{"fgh"[random() % 3], static_cast<int>(random() % 3), static_cast<int>(random() % 3)};
      events[span.invoke] = EventText(requests.size(), "invoke", {one.function}, absl::StrCat(one.x));
      if (span.complete != kNever)
        events[span.complete] = EventText(requests.size(), "ok", {one.function}, absl::StrCat(one.y));
      requests.push_back(one);
    }
    const Position impossible = NaiveFirstImpossible(spans, Variables(), [&](Variables from, OperationId id) {
      const auto [function, x, y] = requests[id];
      std::set<Variables> states;
      if (spans[id].complete != kNever) {
        model.Run(function, from, x, y, &states, nullptr);
        return states;
      }
      // The variables of six calls stay within this range.
      for (int any = -32; any <= 32; ++any) model.Run(function, from, x, any, &states, nullptr);
      return states;
    });
    std::string history;
    for (const std::string& event : events) history += event;
    const std::string outcome = Outcome(model.text, history);
    if (impossible == kNever) {
      ASSERT_EQ(outcome, "linearizable") << history;
      ++passes;
      continue;
    }
    // Parts that share no variable are checked separately, so the violation may be a later one in another part.
    ASSERT_TRUE(outcome.starts_with("up to line ")) << outcome << "\n" << history;
    ASSERT_GE(std::stoul(outcome.substr(sizeof("up to line"))), impossible + 1) << outcome << history;
    ++violations;
  }
  EXPECT_GT(refusals, 300);
  EXPECT_GT(passes, 300);
  EXPECT_GT(violations, 300);
}

}  // namespace
}  // namespace lockstep::linearizability::declared
