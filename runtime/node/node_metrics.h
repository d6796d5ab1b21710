// This header declares a node's metrics in Prometheus's text format, and a small HTTP server for them.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/group/group.h"
#include "runtime/network.h"
#include "runtime/prometheus_text.h"

namespace lockstep::runtime {

struct LabelledStatus {
  PrometheusText::Labels labels;
  const NodeStatus* status = nullptr;
};

// Adds the metrics that describe a member of a group, with one sample for each of `members`.
void AddStatusMetrics(PrometheusText& page, std::span<const LabelledStatus> members);
void AddTrafficMetrics(PrometheusText& page, const std::map<NodeId, PeerTraffic>& traffic);
// Adds the number of clients that the client port has disconnected for lack of memory.
void AddClientMetrics(PrometheusText& page, uint64_t evictions);

// Returns the metrics that docs/api.md lists.
std::string MetricsOf(const Group& group);

// Answers `GET /metrics` and `GET /health`, one request for each connection. It serves at most 64 connections at a
// time, each for at most five seconds. It refuses all web pages (runtime/web_access.h).
class MetricsPort {
 public:
  struct Pages {
    std::function<std::string()> metrics;
    std::function<absl::Status()> health;
  };

  // `scheduler` and `network` outlive this object.
  MetricsPort(Scheduler& scheduler, Network& network, Pages pages);
  ~MetricsPort();
  MetricsPort(const MetricsPort&) = delete;
  MetricsPort& operator=(const MetricsPort&) = delete;

  // Starts to listen. Returns an error if `address` cannot be used.
  absl::Status Listen(const std::string& address);
  // Requires: Listen has succeeded.
  std::string address() const { return listener_->address(); }

 private:
  class Exchange;

  Scheduler& scheduler_;
  Network& network_;
  const Pages pages_;
  std::string given_address_;
  std::unique_ptr<Listener> listener_;
  std::map<uint64_t, std::unique_ptr<Exchange>> exchanges_;
  uint64_t next_exchange_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_
