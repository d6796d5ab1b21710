// A Scalar is a value in the state, the requests or the responses of a user-defined model (declared_model.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_

#include <compare>
#include <cstdint>
#include <set>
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

// Returns the constants, the `count` integers on each side of each number among them, and `count` new strings. These
// values can be equal to or less than the constants and each other in every way in which `count` values can.
inline std::set<Scalar> WithNeighbors(const std::set<Scalar>& constants, int64_t count) {
  std::set<Scalar> all = constants;
  for (int64_t step = 1; step <= count; ++step) {
    all.insert(std::string(1, '\0') + std::to_string(step));
    for (const Scalar& constant : constants) {
      const auto* const number = std::get_if<int64_t>(&constant);
      if (number != nullptr && *number <= INT64_MAX - step) all.insert(*number + step);
      if (number != nullptr && *number >= INT64_MIN + step) all.insert(*number - step);
    }
  }
  return all;
}

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_SCALAR_H_
