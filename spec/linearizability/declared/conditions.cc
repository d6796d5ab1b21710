#include "spec/linearizability/declared/conditions.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::linearizability::declared {
namespace {

using Kind = Expression::Kind;

bool IsArithmetic(const Expression& expression) {
  return expression.kind == Kind::kSum || expression.kind == Kind::kTimes;
}

// Returns a text that only equal expressions share.
std::string Signature(const Expression& expression) {
  const std::string constant = InWords(expression.constant);
  std::string text = absl::StrCat(expression.is_subtracted ? "(-" : "(", static_cast<int>(expression.kind), " ",
                                  expression.number, " ", constant.size(), " ", constant);
  for (const Expression& part : expression.parts) text += Signature(part);
  return text + ")";
}

// Unknowns names the values that the compared rules share, and notes how the rules use them.
class Unknowns {
 public:
  // `domain` is nullopt for a value from the request or the response.
  Expression Named(const std::string& name, const std::optional<Domain>& domain) {
    const auto [known, is_new] = numbers_.try_emplace(name, uses_.size());
    if (is_new) uses_.push_back({domain});
    return {.kind = Kind::kLocal, .number = known->second};
  }

  void UseAsNumber(const Expression& operand) {
    if (operand.kind == Kind::kLocal) uses_[operand.number].is_operand = true;
  }
  void UseAsOther(const Expression& operand) {
    if (operand.kind == Kind::kLocal) uses_[operand.number].may_be_other = true;
  }
  bool IsSurelyNumber(const Expression& expression) const {
    if (expression.kind != Kind::kLocal) return std::holds_alternative<int64_t>(expression.constant);
    const std::optional<Domain>& domain = uses_[expression.number].domain;
    return domain.has_value() && domain->is_number;
  }

  std::vector<Domain> Domains() const {
    std::vector<Domain> domains;
    domains.reserve(uses_.size());
    for (const Use& use : uses_) domains.push_back(use.domain.value_or(Domain{use.is_operand && !use.may_be_other}));
    return domains;
  }

 private:
  struct Use {
    std::optional<Domain> domain;
    bool is_operand = false;
    bool may_be_other = false;
  };

  std::map<std::string, size_t> numbers_;
  std::vector<Use> uses_;
};

// A Rewriter executes one rule symbolically.
class Rewriter {
 public:
  Rewriter(const std::vector<Domain>& variables, const Rule& rule, const Rule& subject, Unknowns& unknowns)
      : variables_(variables), rule_(rule), subject_(subject), unknowns_(unknowns), locals_(rule.locals) {}

  // Returns nullopt if the rule's patterns cannot stand in for those of the subject.
  std::optional<std::vector<Expression>> Run() && {
    locals_[kProcessLocal] = unknowns_.Named("process", std::nullopt);
    locals_[kKeyLocal] = unknowns_.Named("key", std::nullopt);
    if (!BindWhole(rule_.request_pattern, subject_.request_pattern, "request") ||
        !BindWhole(rule_.response_pattern, subject_.response_pattern, "response")) {
      return std::nullopt;
    }
    for (const Line& line : rule_.lines) {
      Expression value = Rewrite(line.value, true);
      if (line.target.has_value()) {
        std::string element = ElementOf(*line.target, true);
        assigned_[line.target->number] = {std::move(element), Flattened(std::move(value), true), line.begin};
      } else {
        unknowns_.UseAsOther(value);
        conditions_.push_back(std::move(value));
      }
    }
    return std::move(conditions_);
  }

 private:
  struct Assignment {
    std::string element;
    Expression value;
    size_t offset = 0;
  };

  // The fields of a record match a map, but the record does not match a name.
  bool BindWhole(const Pattern& pattern, const Pattern& subject, const std::string& path) {
    return (pattern.kind != Pattern::Kind::kName || subject.kind != Pattern::Kind::kMap) &&
           Bind(pattern, subject, path);
  }

  bool Bind(const Pattern& pattern, const Pattern& subject, const std::string& path) {
    using P = Pattern::Kind;
    if (pattern.kind == P::kName) locals_[pattern.local] = unknowns_.Named(path, std::nullopt);
    if (pattern.kind == P::kName || pattern.kind == P::kAnything) return true;
    if (pattern.kind == P::kConstant) {
      if (subject.kind == P::kConstant && subject.constant != pattern.constant) return false;
      conditions_.push_back(
          Compared(Kind::kEqual, unknowns_.Named(path, std::nullopt), {.constant = pattern.constant}));
      return true;
    }
    const bool is_list = pattern.kind == P::kList;
    if (pattern.kind != subject.kind || (is_list && pattern.parts.size() != subject.parts.size())) return false;
    for (size_t i = 0; i < pattern.parts.size(); ++i) {
      const size_t same =
          is_list ? i : static_cast<size_t>(std::ranges::find(subject.keys, pattern.keys[i]) - subject.keys.begin());
      if (same == subject.parts.size() || !Bind(pattern.parts[i], subject.parts[same], absl::StrCat(path, ".", same)))
        return false;
    }
    return true;
  }

  // `is_reached` is false for a part that `and` or `or` may skip.
  Expression Rewrite(const Expression& expression, bool is_reached) {
    if (expression.kind == Kind::kConstant) return {.constant = expression.constant};
    if (expression.kind == Kind::kLocal) return locals_[expression.number];
    if (expression.kind == Kind::kVariable) return Read(expression, is_reached);
    if (IsArithmetic(expression)) return Computed(expression, is_reached);
    if (expression.kind != Kind::kNot && expression.kind != Kind::kAnd && expression.kind != Kind::kOr) {
      Expression left = Rewrite(expression.parts[0], is_reached);
      return Compared(expression.kind, std::move(left), Rewrite(expression.parts[1], is_reached));
    }
    Expression logic{.kind = expression.kind};
    for (const Expression& part : expression.parts) {
      logic.parts.push_back(Rewrite(part, is_reached && logic.parts.empty()));
      unknowns_.UseAsOther(logic.parts.back());
    }
    return logic;
  }

  Expression Compared(Kind kind, Expression left, Expression right) {
    for (const auto& [one, other] : {std::pair(&left, &right), std::pair(&right, &left)}) {
      if (kind == Kind::kLess || kind == Kind::kLessOrEqual) {
        unknowns_.UseAsNumber(*one);
      } else if (!unknowns_.IsSurelyNumber(*other)) {
        unknowns_.UseAsOther(*one);
      }
    }
    return {.kind = kind, .parts = {std::move(left), std::move(right)}};
  }

  // Adds a condition that is true if `operand` can be compared with itself. If the operand may be skipped, the
  // condition is too strong, which is harmless only for an earlier rule.
  void Require(Kind comparison, const Expression& operand, bool is_reached) {
    if (is_reached || &rule_ != &subject_) conditions_.push_back({.kind = comparison, .parts = {operand, operand}});
  }

  // Replaces a comparison or a logical expression by an unknown.
  Expression Flattened(Expression value, bool is_reached) {
    if (value.parts.empty()) return value;
    Require(Kind::kEqual, value, is_reached);
    return unknowns_.Named(Signature(value), Domain{.constants = {false, true}});
  }

  Expression Computed(const Expression& expression, bool is_reached) {
    Expression computed{.kind = expression.kind};
    bool is_constant = true;
    for (const Expression& part : expression.parts) {
      Expression operand = Flattened(Rewrite(part, is_reached), is_reached);
      unknowns_.UseAsNumber(operand);
      if (!unknowns_.IsSurelyNumber(operand)) Require(Kind::kLessOrEqual, operand, is_reached);
      is_constant = is_constant && operand.kind == Kind::kConstant;
      operand.is_subtracted = part.is_subtracted;
      computed.parts.push_back(std::move(operand));
    }
    Scalar value = is_constant ? Evaluation({}, {}, StateStore(), StateStore::kInitial).Of(computed) : Scalar();
    if (!IsUnknown(value)) return {.constant = std::move(value)};
    return unknowns_.Named(Signature(computed), Domain{.is_number = true});
  }

  std::string ElementOf(const Expression& variable, bool is_reached) {
    std::string element = absl::StrCat("variable ", variable.number);
    for (const Expression& index : variable.parts)
      element += Signature(Flattened(Rewrite(index, is_reached), is_reached));
    return element;
  }

  Expression Read(const Expression& variable, bool is_reached) {
    std::string element = ElementOf(variable, is_reached);
    if (const auto last = assigned_.find(variable.number); last != assigned_.end()) {
      if (last->second.element == element) return last->second.value;
      // The assignment may have been to the same element, so this value is not known to any other rule.
      absl::StrAppend(&element, " after ", last->second.offset);
    }
    return unknowns_.Named(element, variables_[variable.number]);
  }

  const std::vector<Domain>& variables_;
  const Rule& rule_;
  const Rule& subject_;  // The question is whether this rule can apply.
  Unknowns& unknowns_;
  std::vector<Expression> locals_;
  std::map<size_t, Assignment> assigned_;  // Holds the last assignment to each variable.
  std::vector<Expression> conditions_;
};

// Drops the conditions that are among `given` or that hold for every number, and collects the constants of the others.
void Simplify(const std::set<std::string>& given, Conditions& all, std::vector<Expression>& conditions) {
  std::erase_if(conditions, [&](const Expression& condition) {
    const auto is_same_number = [&](const Expression& part) {
      return part.kind == Kind::kLocal && part.number == condition.parts[0].number &&
             all.unknowns[part.number].is_number;
    };
    return (condition.kind == Kind::kLessOrEqual && std::ranges::all_of(condition.parts, is_same_number)) ||
           given.contains(Signature(condition));
  });
  for (const Expression& condition : conditions) {
    ForEachPart(condition, [&](const Expression& part) {
      if (part.kind == Kind::kConstant) all.constants.insert(part.constant);
    });
  }
}

}  // namespace

std::vector<Domain> DomainsOfVariables(const DeclaredModel& model) {
  std::vector<Domain> domains;
  for (const Scalar& initial : model.initial())
    domains.push_back({std::holds_alternative<int64_t>(initial), {initial}});
  for (const Rule& rule : model.rules()) {
    for (const auto& [target, value, begin, end] : rule.lines) {
      if (!target.has_value()) continue;
      Domain& domain = domains[target->number];
      domain.is_number = domain.is_number && (IsArithmetic(value) || std::holds_alternative<int64_t>(value.constant));
      if (value.kind != Kind::kConstant) domain.constants.clear();
      if (!domain.constants.empty()) domain.constants.insert(value.constant);
    }
  }
  return domains;
}

Conditions ConditionsFor(const DeclaredModel& model, const std::vector<Domain>& variables, const Rule& rule) {
  Unknowns unknowns;
  Conditions all{.own = Rewriter(variables, rule, rule, unknowns).Run().value()};
  for (size_t i = 0; i < rule.first_branch; ++i) {
    const Rule& earlier = model.rules()[i];
    if (earlier.function != rule.function || earlier.is_done != rule.is_done) continue;
    if (auto conditions = Rewriter(variables, earlier, rule, unknowns).Run())
      all.earlier.push_back({&earlier, *std::move(conditions)});
  }
  all.unknowns = unknowns.Domains();
  for (const Domain& domain : all.unknowns) all.constants.insert(domain.constants.begin(), domain.constants.end());
  Simplify({}, all, all.own);
  std::set<std::string> given;
  for (const Expression& condition : all.own) given.insert(Signature(condition));
  for (Conditions::Earlier& earlier : all.earlier) Simplify(given, all, earlier.conditions);
  return all;
}

}  // namespace lockstep::linearizability::declared
