// AdmissionQueue keeps clients' writes out of the log until the log can commit them promptly.
//
// A window limits the writes in flight. It grows while they commit within a target latency, and shrinks otherwise. The
// other writes wait here, where connections take turns, and where a write costs nothing once its caller has gone. A
// write is refused if it would wait for more than half of its timeout. Commands that bypass this queue, such as lease
// renewals, therefore find a short log.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_ADMISSION_QUEUE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_ADMISSION_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "runtime/clock.h"
#include "server/etcd/service/options.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

class AdmissionQueue {
 public:
  struct Ticket {
    int64_t cost = 0;
    int64_t timeout_micros = 0;
    int64_t since_micros = 0;  // The write has been waiting, or in flight, since this time.
    bool is_probe = false;     // Hardly any other write was in flight, so the latency is that of the disks and links.
    bool overtakes = false;    // Connections without waiting writes may use an eighth of the window out of turn.
  };

  // All arguments outlive this object.
  AdmissionQueue(const Clock& clock, Scheduler& scheduler, const ServiceOptions& options);

  Ticket MakeTicket(const RpcCall& call, size_t bytes) const;
  // Returns true if the write may start at once. It is then in flight until Finish.
  bool TryStart(const Ticket& ticket);
  // Returns false if a write that cannot start at once must be refused.
  bool MayWait(const RpcCall& call, const Ticket& ticket);
  // Calls `start` in a later task, unless the call ends first or this object refuses it.
  void Wait(std::shared_ptr<RpcCall> call, const Ticket& ticket, std::function<void(const Ticket&)> start);
  // `is_delivered` is false if the write has not committed, or its caller has gone.
  void Finish(const Ticket& ticket, bool is_delivered);

 private:
  struct Waiter {
    std::shared_ptr<RpcCall> call;
    Ticket ticket;
    std::function<void(const Ticket&)> start;
    int64_t busy_micros;  // This was `busy_micros_` at its arrival.
  };

  void StartWaiters();

  const Clock& clock_;
  const ServiceOptions& options_;
  int64_t window_;
  int64_t in_flight_ = 0;
  int64_t overtaking_ = 0;  // This part of `in_flight_` has overtaken waiting writes.
  // Waits are measured on this clock, which runs only while writes finish. An outage is therefore no overload.
  int64_t busy_micros_ = 0;
  int64_t last_finish_micros_ = 0;
  int64_t idle_latency_micros_;
  int64_t overloaded_until_micros_ = INT64_MIN;
  uint64_t wasted_in_a_row_ = 0;
  std::map<uint64_t, std::deque<Waiter>> lines_;  // The key is the connection. No line is empty.
  uint64_t next_line_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_ADMISSION_QUEUE_H_
