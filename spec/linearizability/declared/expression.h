// This file defines the syntax tree and the evaluator for the expressions of a user-defined model (declared_model.h).
//
//     or and not   == != < <= > >=   + - *   numbers, 'text', nil, true, false, names, balance[account]
//
// A value from a missing response is Unknown, and so is any result that depends on it.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPRESSION_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPRESSION_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "spec/linearizability/declared/scalar.h"
#include "spec/linearizability/declared/state_store.h"

namespace lockstep::linearizability::declared {

struct Expression {
  enum class Kind : uint8_t {
    kConstant,
    kLocal,     // Denotes a name that the request or response binds. `number` is its index.
    kVariable,  // Denotes a state variable. `parts` are its indices.
    kNot,
    kOr,
    kAnd,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    // kSum, kTimes, kOr and kAnd take any number of operands, so that a + b + c + ... does not form a deep tree.
    kSum,
    kTimes,
  };
  Kind kind = Kind::kConstant;
  size_t offset = 0;  // The expression starts at this offset in the model's file.
  Scalar constant;
  size_t number = 0;
  std::vector<Expression> parts;
  bool is_subtracted = false;  // Is true if the enclosing sum subtracts this part.
};

class Evaluation {
 public:
  // All arguments must outlive this object. `initial` holds the variables' initial values.
  Evaluation(const std::vector<Scalar>& initial, const std::vector<Scalar>& locals, const StateStore& store,
             StateId state)
      : initial_(initial), locals_(locals), store_(store), state_(state) {}

  Scalar Of(const Expression& expression);
  Slot SlotOf(const Expression& variable);

  // Returns the first evaluation error, or an empty string if there was none.
  const std::string& error() const { return error_; }
  size_t error_offset() const { return error_offset_; }

 private:
  Scalar Logic(const Expression& expression);
  Scalar Arithmetic(const Expression& expression);
  Scalar Fail(const Expression& expression, const char* wanted, const Scalar& found);

  const std::vector<Scalar>& initial_;
  const std::vector<Scalar>& locals_;
  const StateStore& store_;
  const StateId state_;
  std::string error_;
  size_t error_offset_ = 0;
};

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_EXPRESSION_H_
