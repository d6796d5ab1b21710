// Metrics: what Prometheus reads, under etcd's names where etcd has one.
#ifndef LOCKSTEP_SERVER_TELEMETRY_METRICS_H_
#define LOCKSTEP_SERVER_TELEMETRY_METRICS_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/durations.h"

namespace lockstep::runtime {

// Text in Prometheus's format.
class MetricsText {
 public:
  using Labels = std::vector<std::pair<std::string_view, std::string>>;

  // One family begins; values of it follow.
  void Counter(std::string_view name, std::string_view help) { Begin(name, help, "counter"); }
  void Gauge(std::string_view name, std::string_view help) { Begin(name, help, "gauge"); }
  void Histogram(std::string_view name, std::string_view help) { Begin(name, help, "histogram"); }
  void Value(double value, const Labels& labels = {}) { Line("", value, labels); }
  void Value(const Durations& durations, const Labels& labels = {});
  // A family of one value.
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
  // What the kernel knows of this process.
  void AddProcess();

  const std::string& text() const { return text_; }

 private:
  void Begin(std::string_view name, std::string_view help, std::string_view type);
  void Line(std::string_view suffix, double value, const Labels& labels);

  std::string name_;
  std::string text_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_TELEMETRY_METRICS_H_
