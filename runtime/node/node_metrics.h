// A node's metrics in Prometheus's text format, and a small HTTP server for them.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/group/group.h"
#include "runtime/network.h"

namespace lockstep::runtime {

// Returns the metrics that docs/api.md lists.
std::string MetricsOf(const Group& group);

// Answers `GET /metrics` and `GET /health`, one request for each connection. It serves at most 64 connections at a
// time, each for at most five seconds.
class MetricsPort {
 public:
  // All arguments outlive this object.
  MetricsPort(Scheduler& scheduler, Network& network, const Group& group);
  ~MetricsPort();
  MetricsPort(const MetricsPort&) = delete;
  MetricsPort& operator=(const MetricsPort&) = delete;

  // Errors: those of the address.
  absl::Status Listen(const std::string& address);
  // Requires: Listen has succeeded.
  std::string address() const { return listener_->address(); }

 private:
  class Exchange;

  Scheduler& scheduler_;
  Network& network_;
  const Group& group_;
  std::unique_ptr<Listener> listener_;
  std::map<uint64_t, std::unique_ptr<Exchange>> exchanges_;
  uint64_t next_exchange_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_METRICS_H_
