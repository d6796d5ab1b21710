#include "spec/linearizability/declared/parser.h"

#include <algorithm>
#include <charconv>
#include <system_error>

namespace lockstep::linearizability::declared {
namespace {

using Kind = Expression::Kind;

// Limits recursion to prevent a stack overflow. No realistic model nests this deeply.
constexpr size_t kDepthMax = 200;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsNameBegin(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }
bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

Expression Of(Kind kind, size_t offset, Expression left, Expression right) {
  Expression expression{.kind = kind, .offset = offset};
  expression.parts.push_back(std::move(left));
  expression.parts.push_back(std::move(right));
  return expression;
}

// Collects the operands of a chain such as `a + b - c` in one node.
class Chain {
 public:
  Chain(Kind kind, Expression first) : chain_{.kind = kind, .offset = first.offset} { Add(std::move(first)); }
  void Add(Expression part, bool is_subtracted = false) {
    part.is_subtracted = is_subtracted;
    chain_.parts.push_back(std::move(part));
  }
  Expression Finish() { return std::move(chain_.parts.size() == 1 ? chain_.parts.front() : chain_); }

 private:
  Expression chain_;
};

bool IsReserved(std::string_view name) {
  constexpr std::string_view kReserved[] = {"process", "key", "nil", "true", "false", "and", "or", "not", "state"};
  return std::find(std::begin(kReserved), std::end(kReserved), name) != std::end(kReserved);
}

}  // namespace

// Counts one level of nesting during its lifetime, and fails the parse beyond kDepthMax.
class Parser::Nesting {
 public:
  explicit Nesting(Parser& parser) : parser_(parser) {
    if (++parser_.depth_ > kDepthMax) parser_.FailWith(parser_.at_, "too many brackets are nested");
  }
  ~Nesting() { --parser_.depth_; }

 private:
  Parser& parser_;
};

// ---- Characters ----------------------------------------------------------------------------------------

void Parser::SkipBlanks() {
  const size_t begin = at_;
  while (at_ < text_.size() && IsBlank(text_[at_])) ++at_;
  if (at_ < text_.size() && text_[at_] == '#') at_ = std::min(text_.find('\n', at_), text_.size());
  if (at_ != begin) blanks_ = {begin, at_};
}

bool Parser::AtLineEnd() {
  SkipBlanks();
  return at_ == text_.size() || text_[at_] == '\n';
}

bool Parser::Take(std::string_view symbol) {
  SkipBlanks();
  if (text_.substr(at_, symbol.size()) != symbol) return false;
  // A keyword must not match a prefix of a name, such as `or` in `order`.
  const size_t end = at_ + symbol.size();
  if (IsNameBegin(symbol[0]) && end < text_.size() && (IsNameBegin(text_[end]) || IsDigit(text_[end]))) return false;
  at_ = end;
  return true;
}

std::string Parser::TakeName() {
  SkipBlanks();
  const size_t begin = at_;
  while (at_ < text_.size() && (IsNameBegin(text_[at_]) || (at_ > begin && IsDigit(text_[at_])))) ++at_;
  return std::string(text_.substr(begin, at_ - begin));
}

void Parser::Fail(size_t offset, std::string_view expected) {
  if (status_.ok()) status_ = model_.source_->Expected(offset, expected);
}

void Parser::FailWith(size_t offset, std::string message) {
  if (status_.ok()) status_ = model_.source_->ErrorAt(offset, message);
}

// ---- Lines ---------------------------------------------------------------------------------------------

absl::Status Parser::Parse() {
  if (text_.starts_with("\xEF\xBB\xBF")) at_ = 3;
  while (at_ < text_.size() && status_.ok()) {
    if (const size_t line = at_; !AtLineEnd()) {
      at_ = line;
      ParseLine();
      if (status_.ok() && !AtLineEnd()) Fail(at_, "the end of the line");
    }
    ++at_;
  }
  if (model_.rules_.empty()) FailWith(text_.size(), "no operation; expected one such as `read -> ok value`");
  return status_;
}

void Parser::ParseLine() {
  const bool is_indented = IsBlank(text_[at_]);
  SkipBlanks();
  const size_t offset = at_;
  if (is_indented) {
    if (model_.rules_.empty()) return FailWith(offset, "this line is indented, but no operation is above it");
    if (Take("or")) {
      return FailWith(offset, "a condition must be on one line, and an `or` between two branches is not indented");
    }
    return ParseStep();
  }
  if (const std::string_view rest = text_.substr(at_); rest.substr(0, rest.find_first_of(" \t\r\n#")) == "or") {
    return ParseBranch(offset);
  }
  if (Take("state")) return ParseState();
  ParseHead(offset);
}

// Parses `state NAME = VALUE, NAME[INDEX, ...] = VALUE`.
void Parser::ParseState() {
  do {
    SkipBlanks();
    const size_t offset = at_;
    const std::string name = TakeName();
    if (name.empty()) return Fail(offset, "a variable's name");
    const bool is_known = std::ranges::contains(model_.names_, name);
    if (is_known || IsReserved(name)) return FailWith(offset, name + " is taken; choose another name");
    size_t indices = 0;
    if (Take("[")) {
      do {
        if (TakeName().empty()) return Fail(at_, "an index name in brackets, such as balance[account]");
        ++indices;
      } while (Take(","));
      if (!Take("]")) return Fail(at_, "']'");
    }
    if (!Take("=")) return Fail(at_, "'=' and the initial value of " + name);
    const std::optional<Scalar> initial = TakeConstant();
    if (!initial.has_value()) return Fail(at_, "a number, 'text', nil, true or false");
    model_.names_.push_back(name);
    model_.indices_.push_back(indices);
    model_.initial_.push_back(*initial);
  } while (Take(","));
}

// Parses `FUNCTION [REQUEST] -> ok|fail [RESPONSE]`.
void Parser::ParseHead(size_t offset) {
  Rule rule{.offset = offset, .first_branch = model_.rules_.size()};
  while (at_ < text_.size() && !IsBlank(text_[at_]) && text_[at_] != '\n') rule.function += text_[at_++];
  locals_ = {"process", "key"};
  if (AtLineEnd()) return Fail(at_, "`-> ok` or `-> fail`, and the response");
  if (!Take("->")) {
    rule.request_pattern = ParsePattern(/*is_answer=*/false);
    if (!status_.ok()) return;
    if (!Take("->")) return Fail(at_, "`-> ok` or `-> fail` after the request");
  }
  rule.is_done = Take("ok");
  if (!rule.is_done && !Take("fail")) return Fail(at_, "ok or fail");
  rule.first_response_local = locals_.size();
  if (!AtLineEnd()) rule.response_pattern = ParsePattern(/*is_answer=*/true);
  rule.locals = locals_.size();
  if (IsReserved(rule.function)) return FailWith(offset, rule.function + " cannot be a function's name");
  model_.rules_.push_back(std::move(rule));
}

// Begins another branch of the current rule.
void Parser::ParseBranch(size_t offset) {
  if (model_.rules_.empty()) return FailWith(offset, "this `or` begins a branch, but no operation is above it");
  Take("or");
  if (!AtLineEnd()) return Fail(at_, "the end of the line after `or`, and the branch in indented lines below it");
  Rule branch = model_.rules_.back();
  branch.offset = offset;
  branch.lines.clear();
  model_.rules_.push_back(std::move(branch));
}

size_t Parser::AddLocal(const std::string& name, size_t offset) {
  const auto is = [&name](const std::vector<std::string>& names) { return std::ranges::contains(names, name); };
  if (is(locals_) || is(model_.names_) || IsReserved(name)) FailWith(offset, name + " is taken; choose another name");
  locals_.push_back(name);
  return locals_.size() - 1;
}

// Parses NAME, CONSTANT, [PATTERN ...] or {NAME ...}.
Pattern Parser::ParsePattern(bool is_answer) {
  const Nesting nesting(*this);
  Pattern pattern;
  if (!status_.ok()) return pattern;
  SkipBlanks();
  const size_t offset = at_;
  if (Take("[")) {
    pattern.kind = Pattern::Kind::kList;
    while (status_.ok() && !Take("]")) pattern.parts.push_back(ParsePattern(is_answer));
    return pattern;
  }
  if (Take("{")) {
    pattern.kind = Pattern::Kind::kMap;
    while (status_.ok() && !Take("}")) {
      SkipBlanks();
      const size_t place = at_;
      pattern.keys.push_back(TakeName());
      if (pattern.keys.back().empty()) Fail(place, "the name of a field, or '}'");
      pattern.parts.push_back({.kind = Pattern::Kind::kName, .local = AddLocal(pattern.keys.back(), place)});
    }
    return pattern;
  }
  if (const std::optional<Scalar> constant = TakeConstant(); constant.has_value()) {
    pattern.kind = Pattern::Kind::kConstant;
    pattern.constant = *constant;
    return pattern;
  }
  const std::string name = TakeName();
  if (name.empty()) {
    Fail(offset, is_answer ? "a name for the response" : "a name for the request, or `->`");
    return pattern;
  }
  pattern.kind = Pattern::Kind::kName;
  pattern.local = AddLocal(name, offset);
  return pattern;
}

void Parser::ParseStep() {
  const size_t offset = at_;
  Line line;
  line.value = ParseOr();
  if (!status_.ok()) return;
  const size_t sign = at_;
  const bool adds = Take("+=");
  const bool subtracts = !adds && Take("-=");
  if (!adds && !subtracts && !Take("=")) return AddLine(std::move(line), offset);
  if (line.value.kind != Kind::kVariable) {
    return FailWith(offset, "only `state` variables can be assigned; to compare, use == instead of =");
  }
  line.target = std::move(line.value);
  line.value = ParseOr();
  line.value.is_subtracted = subtracts;
  if (adds || subtracts) line.value = Of(Kind::kSum, sign, *line.target, std::move(line.value));
  AddLine(std::move(line), offset);
}

void Parser::AddLine(Line line, size_t offset) {
  line.begin = offset;
  line.end = blanks_.second == at_ ? blanks_.first : at_;
  model_.rules_.back().lines.push_back(std::move(line));
}

// ---- Expressions ---------------------------------------------------------------------------------------

Expression Parser::ParseOr() {
  const Nesting nesting(*this);
  if (!status_.ok()) return {};
  Chain chain(Kind::kOr, ParseAnd());
  while (status_.ok() && Take("or")) chain.Add(ParseAnd());
  return chain.Finish();
}

Expression Parser::ParseAnd() {
  Chain chain(Kind::kAnd, ParseNot());
  while (status_.ok() && Take("and")) chain.Add(ParseNot());
  return chain.Finish();
}

Expression Parser::ParseNot() {
  SkipBlanks();
  const size_t offset = at_;
  if (!Take("not")) return ParseComparison();
  Expression expression{.kind = Kind::kNot, .offset = offset};
  expression.parts.push_back(ParseComparison());
  return expression;
}

Expression Parser::ParseComparison() {
  Expression left = ParseSum();
  const size_t offset = at_;
  const auto with = [&](Kind kind) { return Of(kind, offset, std::move(left), ParseSum()); };
  const auto swapped = [&](Kind kind) {
    Expression right = ParseSum();
    return Of(kind, offset, std::move(right), std::move(left));
  };
  if (!status_.ok()) return left;
  if (Take("==")) return with(Kind::kEqual);
  if (Take("!=")) return with(Kind::kUnequal);
  if (Take("<=")) return with(Kind::kLessOrEqual);
  if (Take("<")) return with(Kind::kLess);
  if (Take(">=")) return swapped(Kind::kLessOrEqual);
  if (Take(">")) return swapped(Kind::kLess);
  return left;
}

Expression Parser::ParseSum() {
  Chain chain(Kind::kSum, ParseProduct());
  while (status_.ok()) {
    SkipBlanks();
    // `+=` and `-=` are assignments, which end the sum.
    if (text_.substr(at_, 2) == "+=" || text_.substr(at_, 2) == "-=") break;
    const bool adds = Take("+");
    if (!adds && !Take("-")) break;
    chain.Add(ParseProduct(), /*is_subtracted=*/!adds);
  }
  return chain.Finish();
}

Expression Parser::ParseProduct() {
  Chain chain(Kind::kTimes, ParseOperand());
  while (status_.ok() && Take("*")) chain.Add(ParseOperand());
  return chain.Finish();
}

Expression Parser::ParseOperand() {
  SkipBlanks();
  const size_t offset = at_;
  Expression expression{.offset = offset};
  if (const std::optional<Scalar> constant = TakeConstant(); constant.has_value()) {
    expression.constant = *constant;
    return expression;
  }
  if (Take("(")) {
    expression = ParseOr();
    if (status_.ok() && !Take(")")) Fail(at_, "')'");
    return expression;
  }
  const std::string name = TakeName();
  if (name.empty()) {
    Fail(offset, "a number, 'text' or a name");
    return expression;
  }
  return ParseNamed(name, offset);
}

Expression Parser::ParseNamed(const std::string& name, size_t offset) {
  Expression expression{.offset = offset};
  if (const auto at = std::find(locals_.begin(), locals_.end(), name); at != locals_.end()) {
    expression.kind = Kind::kLocal;
    expression.number = static_cast<size_t>(at - locals_.begin());
    return expression;
  }
  const auto at = std::find(model_.names_.begin(), model_.names_.end(), name);
  if (at == model_.names_.end()) {
    FailWith(offset, "unknown name " + name + "; declare it in a line `state " + name +
                         " = ...` above, or in the operation's first line");
    return expression;
  }
  expression.kind = Kind::kVariable;
  expression.number = static_cast<size_t>(at - model_.names_.begin());
  if (Take("[")) {
    do {
      expression.parts.push_back(ParseOr());
    } while (status_.ok() && Take(","));
    if (status_.ok() && !Take("]")) Fail(at_, "']'");
  }
  const size_t wanted = model_.indices_[expression.number];
  if (expression.parts.size() != wanted) {
    FailWith(offset, name + " has " + std::to_string(wanted) + " indices in its `state` declaration, but " +
                         std::to_string(expression.parts.size()) + " here");
  }
  return expression;
}

std::optional<Scalar> Parser::TakeConstant() {
  SkipBlanks();
  if (at_ == text_.size()) return std::nullopt;
  if (Take("nil")) return Nil();
  if (Take("true")) return true;
  if (Take("false")) return false;
  const char first = text_[at_];
  if (first == '\'' || first == '"') {
    const size_t end = text_.find_first_of(std::string{first, '\n'}, at_ + 1);
    if (end == std::string_view::npos || text_[end] != first) {
      FailWith(at_, std::string("unterminated string; expected another ") + first);
      return Nil();
    }
    const std::string text(text_.substr(at_ + 1, end - at_ - 1));
    at_ = end + 1;
    return text;
  }
  const size_t digits = at_ + (first == '-' ? 1 : 0);
  if (digits >= text_.size() || !IsDigit(text_[digits])) return std::nullopt;
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text_.data() + at_, text_.data() + text_.size(), number);
  if (error != std::errc()) FailWith(at_, "this number does not fit into 64 bits");
  at_ = static_cast<size_t>(end - text_.data());
  return number;
}

}  // namespace lockstep::linearizability::declared
