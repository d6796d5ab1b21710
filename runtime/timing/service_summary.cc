#include "runtime/timing/service_summary.h"

#include <array>
#include <charconv>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr auto kSummaryFields = std::to_array<std::pair<const char*, int64_t ServiceSummary::*>>({
    {"served calls=", &ServiceSummary::calls},
    {" failed=", &ServiceSummary::failed},
    {" queued=", &ServiceSummary::queued},
    {" slowest-us=", &ServiceSummary::slowest_micros},
    {" blocked-us=", &ServiceSummary::blocked_micros},
});
constexpr const char* kErrorField = " error=";

}  // namespace

std::string ServiceSummary::ToText() const {
  std::string text;
  for (const auto& [name, field] : kSummaryFields) absl::StrAppend(&text, name, this->*field);
  return error.empty() ? text : absl::StrCat(text, kErrorField, error);
}

std::optional<ServiceSummary> ServiceSummary::FromText(std::string_view text) {
  constexpr int64_t kValueMax = int64_t{1} << 42;  // Sums of such values do not overflow.
  const auto consume = [&text](std::string_view prefix) {
    if (!text.starts_with(prefix)) return false;
    text.remove_prefix(prefix.size());
    return true;
  };
  ServiceSummary summary;
  for (const auto& [name, field] : kSummaryFields) {
    if (!consume(name)) return std::nullopt;
    const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), summary.*field);
    if (problem != std::errc() || summary.*field < 0 || summary.*field > kValueMax) return std::nullopt;
    text.remove_prefix(end - text.data());
  }
  if (!text.empty() && !consume(kErrorField)) return std::nullopt;
  summary.error = text;
  return summary;
}

}  // namespace lockstep::runtime
