// PrometheusText builds a page in Prometheus's text exposition format.
#ifndef LOCKSTEP_RUNTIME_PROMETHEUS_TEXT_H_
#define LOCKSTEP_RUNTIME_PROMETHEUS_TEXT_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/durations.h"

namespace lockstep::runtime {

class PrometheusText {
 public:
  using Labels = std::vector<std::pair<std::string_view, std::string>>;

  // Each of the following methods begins a metric family, whose samples are then added with Value.
  void Counter(std::string_view name, std::string_view help) { Begin(name, help, "counter"); }
  void Gauge(std::string_view name, std::string_view help) { Begin(name, help, "gauge"); }
  void Histogram(std::string_view name, std::string_view help) { Begin(name, help, "histogram"); }
  void Value(double value, const Labels& labels = {}) { Line("", value, labels); }
  void Value(const Durations& durations, const Labels& labels = {});
  // Each of the following methods adds a metric family with a single sample.
  void Counter(std::string_view name, std::string_view help, double value) {
    Counter(name, help);
    Value(value);
  }
  void Gauge(std::string_view name, std::string_view help, double value) {
    Gauge(name, help);
    Value(value);
  }
  void Histogram(std::string_view name, std::string_view help, const Durations& durations) {
    Histogram(name, help);
    Value(durations);
  }

  const std::string& text() const { return text_; }

 private:
  void Begin(std::string_view name, std::string_view help, std::string_view type);
  void Line(std::string_view suffix, double value, const Labels& labels);

  std::string name_;
  std::string text_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PROMETHEUS_TEXT_H_
