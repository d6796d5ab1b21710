#include "runtime/prometheus_text.h"

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace

void PrometheusText::Begin(std::string_view name, std::string_view help, std::string_view type) {
  name_ = name;
  absl::StrAppend(&text_, "# HELP ", name_, " ", View(help), "\n# TYPE ", name_, " ", View(type), "\n");
}

void PrometheusText::Line(std::string_view suffix, double value, const Labels& labels) {
  absl::StrAppend(&text_, name_, View(suffix));
  const char* before = "{";
  for (const auto& [label, text] : labels) {
    absl::StrAppend(&text_, before, View(label), "=\"", text, "\"");
    before = ",";
  }
  absl::StrAppend(&text_, labels.empty() ? " " : "} ");
  // Print integers without an exponent, so that they are easy to compare.
  if (value == static_cast<double>(static_cast<int64_t>(value))) {
    absl::StrAppend(&text_, static_cast<int64_t>(value), "\n");
  } else {
    absl::StrAppend(&text_, value, "\n");
  }
}

void PrometheusText::Value(const Durations& durations, const Labels& labels) {
  uint64_t sum = 0;
  Labels with_bound = labels;
  with_bound.emplace_back("le", "");
  for (size_t bound = 0; bound <= Durations::kBounds; ++bound) {
    sum += durations.counts()[bound];
    with_bound.back().second =
        bound == Durations::kBounds ? "+Inf" : absl::StrCat(static_cast<double>(Durations::BoundMicros(bound)) / 1e6);
    Line("_bucket", static_cast<double>(sum), with_bound);
  }
  Line("_sum", static_cast<double>(durations.total_micros()) / 1e6, labels);
  Line("_count", static_cast<double>(sum), labels);
}

}  // namespace lockstep::runtime
