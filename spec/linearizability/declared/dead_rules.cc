#include "spec/linearizability/declared/dead_rules.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/declared/conditions.h"

namespace lockstep::linearizability::declared {
namespace {

// A WitnessSearch looks for values of the unknowns under which one rule holds, and no earlier one does.
class WitnessSearch {
 public:
  explicit WitnessSearch(const Conditions& conditions) : conditions_(conditions), values_(conditions.unknowns.size()) {
    for (const Expression& condition : conditions.own) AddTest({&condition, 1}, nullptr);
    for (const Conditions::Earlier& earlier : conditions.earlier) AddTest(earlier.conditions, earlier.rule);
  }

  // Returns false only if there are no such values.
  bool MayApply() { return Extend(0); }

  // Returns the earlier rules that held for values that were tried.
  const std::set<const Rule*>& shadowing() const { return shadowing_; }
  // Returns true if one of the rule's own conditions was false, as opposed to impossible to evaluate.
  bool saw_false() const { return saw_false_; }

 private:
  static constexpr size_t kUnknownsMax = 16;
  static constexpr size_t kWorkMax = 2'000'000;  // This many parts of expressions take tens of milliseconds.

  // A Test is one condition of the rule itself, or all conditions of an earlier rule.
  struct Test {
    std::span<const Expression> conditions;
    const Rule* earlier;
    size_t parts = 1;
  };

  // Schedules a test for the depth at which all its unknowns have values.
  void AddTest(std::span<const Expression> conditions, const Rule* earlier) {
    Test test{conditions, earlier};
    size_t depth = 0;
    for (const Expression& condition : conditions) {
      ForEachPart(condition, [&](const Expression& part) {
        ++test.parts;
        if (part.kind != Expression::Kind::kLocal) return;
        const auto [known, is_new] = depth_of_.try_emplace(part.number, order_.size() + 1);
        if (is_new) order_.push_back(part.number);
        depth = std::max(depth, known->second);
      });
    }
    tests_[depth].push_back(test);
  }

  bool Holds(const Test& test) {
    work_ += test.parts;
    return std::ranges::all_of(test.conditions, [&](const Expression& condition) {
      Evaluation evaluation(no_variables_, values_, no_states_, StateStore::kInitial);
      const Scalar value = evaluation.Of(condition);
      if (!evaluation.error().empty()) return false;
      saw_false_ = saw_false_ || (test.earlier == nullptr && value == Scalar(false));
      return value == Scalar(true);
    });
  }

  bool Extend(size_t depth) {
    for (const Test& test : tests_[depth]) {
      if (Holds(test) == (test.earlier == nullptr)) continue;
      if (test.earlier != nullptr) shadowing_.insert(test.earlier);
      return false;
    }
    if (depth == order_.size() || order_.size() > kUnknownsMax || ++work_ > kWorkMax) return true;
    if (candidates_.empty()) candidates_ = Candidates();
    const Domain& domain = conditions_.unknowns[order_[depth]];
    return std::ranges::any_of(domain.constants.empty() ? candidates_ : domain.constants, [&](const Scalar& value) {
      if (domain.is_number && !std::holds_alternative<int64_t>(value)) return false;
      values_[order_[depth]] = value;
      return Extend(depth + 1);
    });
  }

  std::set<Scalar> Candidates() const {
    std::set<Scalar> constants = conditions_.constants;
    constants.insert({Nil(), true, false, int64_t{0}});
    return WithNeighbors(constants, static_cast<int64_t>(order_.size()));
  }

  const Conditions& conditions_;
  const std::vector<Scalar> no_variables_;
  const StateStore no_states_;
  std::vector<Scalar> values_;
  std::vector<size_t> order_;  // The unknowns get their values in this order.
  std::map<size_t, size_t> depth_of_;
  std::map<size_t, std::vector<Test>> tests_;
  std::set<Scalar> candidates_;
  size_t work_ = 0;
  std::set<const Rule*> shadowing_;
  bool saw_false_ = false;
};

bool IsProhibition(const Rule& rule) {
  return std::ranges::any_of(rule.lines, [](const Line& line) {
    return !line.target.has_value() && line.value.kind == Expression::Kind::kConstant &&
           line.value.constant == Scalar(false);
  });
}

std::string WhyShadowed(const DeclaredModel& model, const std::set<const Rule*>& shadowing) {
  std::vector<uint32_t> lines;
  lines.reserve(shadowing.size());
  for (const Rule* rule : shadowing) lines.push_back(model.source().PlaceOf(rule->offset).line);
  return absl::StrCat(
      lines.size() == 1 ? "the rule on line " : "one of the rules on lines ", absl::StrJoin(lines, ", "),
      " always applies first; correct their conditions, or, if either effect is possible, make them one "
      "rule with a line `or` between the two bodies");
}

}  // namespace

absl::Status RefuseDeadRules(const DeclaredModel& model) {
  const std::vector<Domain> variables = DomainsOfVariables(model);
  for (const Rule& rule : model.rules()) {
    if (IsProhibition(rule)) continue;
    const Conditions conditions = ConditionsFor(model, variables, rule);
    WitnessSearch search(conditions);
    // The check reports a rule that can never be evaluated, with the value that is wrong.
    if (search.MayApply() || (search.shadowing().empty() && !search.saw_false())) continue;
    const bool is_first_branch = &rule == &model.rules()[rule.first_branch];
    return model.source().ErrorAt(
        rule.offset,
        absl::StrCat(is_first_branch ? "this rule for " : "this branch of ", rule.function,
                     " can never apply, because ",
                     search.shadowing().empty()
                         ? "its conditions never hold; correct them, or write `false` to forbid this response"
                         : WhyShadowed(model, search.shadowing())));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::declared
