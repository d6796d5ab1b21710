// AdmissionGate runs an AdmissionQueue on an event loop. It gives each request that may start a Turn, and resumes the
// waiting requests when turns end.
#ifndef LOCKSTEP_RUNTIME_ADMISSION_GATE_H_
#define LOCKSTEP_RUNTIME_ADMISSION_GATE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "runtime/admission_queue.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class AdmissionGate {
 public:
  using Ticket = AdmissionQueue::Ticket;

  // A Place keeps a request in flight until Finish is called or the place is destroyed. It may outlive the gate.
  class Place {
   public:
    Place(AdmissionGate& gate, const Ticket& ticket)
        : gate_(gate), is_alive_(gate.lifetime_.alive()), ticket_(ticket) {}
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() { Finish(/*is_delivered=*/true); }

    // `is_delivered` is false if the request has failed, or its caller has gone. Only the first call counts.
    void Finish(bool is_delivered);

   private:
    friend class AdmissionGate;
    AdmissionGate& gate_;
    std::shared_ptr<const bool> is_alive_;  // The pointer is null after Finish.
    const Ticket ticket_;
  };
  using Turn = std::shared_ptr<Place>;
  // Starts a request that has waited, or refuses it if `turn` is null. Returns true if it has started the request.
  using Resume = std::function<bool(const Turn& turn)>;

  // `clock` and `scheduler` must outlive the gate. The other arguments are those of AdmissionQueue.
  AdmissionGate(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros,
                uint64_t threshold_divisor = 1)
      : clock_(clock), queue_(election_timeout_micros, threshold_divisor), resume_timer_(scheduler) {}

  Ticket MakeTicket(uint64_t source, size_t bytes, int64_t timeout_micros) const {
    return queue_.MakeTicket(now(), source, bytes, timeout_micros);
  }
  // Returns null if the request cannot start at once. It must then be refused, unless MayWait returns true.
  Turn TryEnter(const Ticket& ticket);
  bool MayWait(const Ticket& ticket) { return queue_.MayWait(ticket); }
  void Wait(const Ticket& ticket, Resume resume);

  size_t waiting() const { return waiting_; }
  bool is_idle() const { return queue_.is_idle(); }

 private:
  int64_t now() const { return clock_.ReadMonotonic().micros; }
  void ResumeWaitersSoon();

  const Clock& clock_;
  AdmissionQueue queue_;
  size_t waiting_ = 0;
  Timer resume_timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ADMISSION_GATE_H_
