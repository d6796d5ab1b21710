// A Scalar is a value in the state, the requests or the responses of a user-defined model (declared_model.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_

#include <compare>
#include <cstdint>
#include <string>
#include <variant>

namespace lockstep::linearizability::declared {

// Unknown stands for a value from a missing response. It may equal anything.
struct Unknown {
  friend auto operator<=>(const Unknown&, const Unknown&) = default;
};
struct Nil {
  friend auto operator<=>(const Nil&, const Nil&) = default;
};

using Scalar = std::variant<Unknown, Nil, bool, int64_t, std::string>;

inline bool IsUnknown(const Scalar& value) { return std::holds_alternative<Unknown>(value); }

// Formats a value in the model's syntax: nil, true, 5, 'text'.
inline std::string InWords(const Scalar& value) {
  if (const auto* integer = std::get_if<int64_t>(&value)) return std::to_string(*integer);
  if (const auto* text = std::get_if<std::string>(&value)) return "'" + *text + "'";
  if (const auto* is_true = std::get_if<bool>(&value)) return *is_true ? "true" : "false";
  return IsUnknown(value) ? "an unknown value" : "nil";
}

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_
