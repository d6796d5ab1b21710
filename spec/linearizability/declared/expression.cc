#include "spec/linearizability/declared/expression.h"

namespace lockstep::linearizability::declared {
namespace {

using Kind = Expression::Kind;

}  // namespace

Slot Evaluation::SlotOf(const Expression& variable) {
  Slot slot{variable.number, {}};
  for (const Expression& part : variable.parts) slot.second.push_back(Of(part));
  return slot;
}

Scalar Evaluation::Of(const Expression& expression) {
  switch (expression.kind) {
    case Kind::kConstant:
      return expression.constant;
    case Kind::kLocal:
      return locals_[expression.number];
    case Kind::kVariable: {
      const Slot slot = SlotOf(expression);
      for (const Scalar& part : slot.second) {
        if (IsUnknown(part)) return Unknown();
      }
      const Scalar* value = store_.Find(state_, slot);
      return value == nullptr ? initial_[expression.number] : *value;
    }
    case Kind::kNot:
    case Kind::kOr:
    case Kind::kAnd:
      return Logic(expression);
    case Kind::kSum:
    case Kind::kTimes:
      return Arithmetic(expression);
    default:
      break;
  }
  const Scalar left = Of(expression.parts[0]), right = Of(expression.parts[1]);
  if (IsUnknown(left) || IsUnknown(right)) return Unknown();
  if (expression.kind == Kind::kEqual) return left == right;
  if (expression.kind == Kind::kUnequal) return left != right;
  if (!std::holds_alternative<int64_t>(left)) return Fail(expression.parts[0], "a number", left);
  if (!std::holds_alternative<int64_t>(right)) return Fail(expression.parts[1], "a number", right);
  return expression.kind == Kind::kLess ? left < right : left <= right;
}

Scalar Evaluation::Logic(const Expression& expression) {
  // This operand value ends the evaluation: true for `or`, false for `and`.
  const bool decides = expression.kind == Kind::kOr;
  bool is_unknown = false;
  for (const Expression& part : expression.parts) {
    const Scalar value = Of(part);
    if (IsUnknown(value)) {
      is_unknown = true;
      continue;
    }
    const bool* is_true = std::get_if<bool>(&value);
    if (is_true == nullptr) return Fail(part, "true or false", value);
    if (expression.kind == Kind::kNot) return !*is_true;
    if (*is_true == decides) return decides;
  }
  return is_unknown ? Scalar(Unknown()) : Scalar(!decides);
}

Scalar Evaluation::Arithmetic(const Expression& expression) {
  const bool multiplies = expression.kind == Kind::kTimes;
  int64_t result = multiplies ? 1 : 0;
  for (const Expression& part : expression.parts) {
    const Scalar value = Of(part);
    if (IsUnknown(value)) return Unknown();
    const auto* const number = std::get_if<int64_t>(&value);
    if (number == nullptr) return Fail(part, "a number", value);
    const bool overflows = multiplies           ? __builtin_mul_overflow(result, *number, &result)
                           : part.is_subtracted ? __builtin_sub_overflow(result, *number, &result)
                                                : __builtin_add_overflow(result, *number, &result);
    if (overflows) return Fail(part, "a result of at most 64 bits", value);
  }
  return result;
}

Scalar Evaluation::Fail(const Expression& expression, const char* wanted, const Scalar& found) {
  if (error_.empty()) {
    error_ = std::string("expected ") + wanted + ", found " + InWords(found);
    error_offset_ = expression.offset;
  }
  return Unknown();
}

}  // namespace lockstep::linearizability::declared
