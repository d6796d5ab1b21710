// Parser turns a model's file into rules for DeclaredModel::Parse.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_PARSER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_PARSER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/declared/declared_model.h"

namespace lockstep::linearizability::declared {

class Parser {
 public:
  explicit Parser(DeclaredModel& model) : model_(model), text_(model.source_->text()) {}
  absl::Status Parse();

 private:
  class Nesting;

  // ---- Tokens. These functions skip blanks and comments, but not line ends.
  void SkipBlanks();
  bool AtLineEnd();
  bool Take(std::string_view symbol);
  std::string TakeName();
  // Records a syntax error. Only the first error is kept, and all parse results after it are meaningless.
  void Fail(size_t offset, std::string_view expected);
  void FailWith(size_t offset, std::string message);

  // ---- Lines.
  void ParseLine();
  void ParseState();
  void ParseHead(size_t offset);
  void ParseBranch(size_t offset);
  void ParseStep();
  // Completes a line of a rule's body that began at `offset`.
  void AddLine(Line line, size_t offset);
  Pattern ParsePattern(bool is_answer);
  size_t AddLocal(const std::string& name, size_t offset);

  // ---- Expressions, from the lowest precedence to the highest.
  Expression ParseOr();
  Expression ParseAnd();
  Expression ParseNot();
  Expression ParseComparison();
  Expression ParseSum();
  Expression ParseProduct();
  Expression ParseOperand();
  Expression ParseNamed(const std::string& name, size_t offset);
  std::optional<Scalar> TakeConstant();

  DeclaredModel& model_;
  const std::string_view text_;
  size_t at_ = 0;
  std::pair<size_t, size_t> blanks_;  // The last blanks and comment that were skipped lie between these offsets.
  size_t depth_ = 0;                  // Counts the brackets that are currently open.
  absl::Status status_;
  // Names the current rule's local variables: process, key and those in its request and response patterns.
  std::vector<std::string> locals_;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_PARSER_H_
