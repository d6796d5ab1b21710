// A DeclaredModel is a user-defined sequential specification, parsed from a small text file.
//
//     state owner = nil, depth = 0           # The variables and their initial values.
//
//     acquire -> ok                          # An operation and a possible response.
//       owner == nil or owner == process     # A precondition.
//       owner = process                      # The state changes.
//       depth += 1
//
// README.md describes the language. Each operation's request and response are matched against the rules once, while the
// history is read. The matching rules are then applied to every state that the checker tries.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_MODEL_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_MODEL_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/declared/expression.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::declared {

// Converts a history value to a Scalar. A keyword becomes its name, a collection its text, and an absent value nil.
Scalar ValueOf(const format::Data& data, uint32_t index);

// A Pattern matches an operation's argument or response.
struct Pattern {
  enum class Kind : uint8_t { kAnything, kName, kConstant, kList, kMap };
  Kind kind = Kind::kAnything;
  size_t local = 0;               // A kName pattern binds the local variable with this index.
  Scalar constant;                // A kConstant pattern matches this value.
  std::vector<Pattern> parts;     // Only kList and kMap patterns have parts.
  std::vector<std::string> keys;  // In a kMap pattern, parts[i] matches the field named keys[i].
};

// A Line of a rule's body is a condition or an assignment.
struct Line {
  std::optional<Expression> target;  // An assignment sets this variable. A condition has no target.
  Expression value;
  size_t begin = 0, end = 0;  // The line's text, without its comment, lies between these offsets.
};

// A rule whose body has lines `or` becomes one Rule for each branch. They are adjacent and have the same patterns.
struct Rule {
  size_t offset = 0;        // The rule or its `or` starts at this offset in the model's file.
  size_t first_branch = 0;  // All branches of a rule have the index of the first one here.
  std::string function;
  Pattern request_pattern;
  bool is_done = true;  // Is true for an `ok` rule and false for a `fail` rule.
  Pattern response_pattern;
  size_t first_response_local = 0;  // The response pattern binds the local variables from this index on.
  size_t locals = 0;
  std::vector<Line> lines;
};

// Calls `visit` for the expression and all its subexpressions.
template <typename Visit>
void ForEachPart(const Expression& expression, const Visit& visit) {
  visit(expression);
  for (const Expression& part : expression.parts) ForEachPart(part, visit);
}
template <typename Visit>
void ForEachPart(const Line& line, const Visit& visit) {
  if (line.target.has_value()) ForEachPart(*line.target, visit);
  ForEachPart(line.value, visit);
}

// In every rule, the predefined local variables `process` and `key` have these indices.
inline constexpr size_t kProcessLocal = 0;
inline constexpr size_t kKeyLocal = 1;

// A Fitting is a rule that matches an operation, with the values bound to the rule's local variables.
struct Fitting {
  size_t rule = 0;
  std::vector<Scalar> locals;

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 mistakes the generated comparison with 0 for a null pointer.
  friend auto operator<=>(const Fitting&, const Fitting&) = default;
};

class DeclaredModel {
 public:
  // Parses a model file. `source` must outlive the model.
  // Errors: InvalidArgument `file:line:column: expected ..., found ...`, or for a rule that can never apply.
  static absl::StatusOr<DeclaredModel> Parse(const format::Source& source);

  bool Knows(std::string_view function) const;
  std::string functions() const;  // Returns a list such as "acquire, release".

  // Returns the rules that match a request. `value` is Event::kAbsent if the event has no value.
  std::vector<Fitting> MatchRequest(std::string_view function, const Scalar& process, const Scalar& key,
                                    const format::Data& data, uint32_t value) const;
  // Returns the rules in `candidates` that also match the response.
  std::vector<Fitting> MatchResponse(const std::vector<Fitting>& candidates, bool is_done, const format::Data& data,
                                     uint32_t value) const;
  // Returns true if the model has a `fail` rule for the function.
  bool HasFailureRule(std::string_view function) const;

  // Returns true if some rule mentions the local variable `local`, which is kProcessLocal or kKeyLocal.
  bool Uses(size_t local) const;

  const format::Source& source() const { return *source_; }
  const std::vector<Rule>& rules() const { return rules_; }
  const std::vector<std::string>& names() const { return names_; }  // Returns each variable's name.
  const std::vector<Scalar>& initial() const { return initial_; }   // Returns each variable's initial value.

 private:
  friend class Parser;
  explicit DeclaredModel(const format::Source& source) : source_(&source) {}

  const format::Source* source_;
  std::vector<std::string> names_;  // Holds the name of each variable.
  std::vector<size_t> indices_;     // Holds how many indices each variable takes.
  std::vector<Scalar> initial_;     // Holds the initial value of each variable.
  std::vector<Rule> rules_;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_MODEL_H_
