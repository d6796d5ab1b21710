// Metrics: what Prometheus reads, under etcd's names where etcd has one.
#ifndef LOCKSTEP_SERVER_TELEMETRY_METRICS_H_
#define LOCKSTEP_SERVER_TELEMETRY_METRICS_H_

#include "runtime/prometheus_text.h"

namespace lockstep::server {

class MetricsText : public runtime::PrometheusText {
 public:
  // Adds the kernel's statistics of this process.
  void AddProcess();
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_METRICS_H_
