#include "spec/linearizability/format/numbers.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "absl/strings/numbers.h"

namespace lockstep::linearizability::format {

std::string CanonicalNumber(std::string_view spelled) {
  constexpr int64_t kZerosMax = 30;
  std::string digits(spelled);
  const std::string sign = digits.starts_with('-') ? "-" : "";
  if (digits.starts_with('-') || digits.starts_with('+')) digits.erase(0, 1);
  if (digits.ends_with('M') || digits.ends_with('N')) digits.pop_back();
  int32_t exponent = 0;
  if (const size_t e = digits.find_first_of("eE"); e != std::string::npos) {
    if (!absl::SimpleAtoi(digits.substr(e + 1), &exponent)) return std::string(spelled);
    digits.resize(e);
  }
  const size_t dot = std::min(digits.find('.'), digits.size());
  digits.erase(dot, 1);
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos) return std::string(spelled);
  const size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return "0";
  digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first);

  // The number is 0.DIGITS times ten to the power of `point`.
  const int64_t point = static_cast<int64_t>(dot) - static_cast<int64_t>(first) + exponent;
  if (std::abs(point) > kZerosMax) return sign + "0." + digits + "e" + std::to_string(point);
  if (point <= 0) return sign + "0." + std::string(-point, '0') + digits;
  if (point < std::ssize(digits)) return sign + digits.insert(point, 1, '.');
  return sign + digits + std::string(point - std::ssize(digits), '0');
}

std::optional<int64_t> IntegerIn(std::string_view text) {
  int64_t integer = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), integer);
  if (error != std::errc() || end != text.data() + text.size() || std::to_string(integer) != text) return std::nullopt;
  return integer;
}

}  // namespace lockstep::linearizability::format
