// AdmissionQueue keeps requests away from a node until the node can answer them promptly.
//
// A window limits the requests in flight. It grows while they finish within a target latency, and shrinks otherwise.
// The other requests wait here until their deadlines, and their sources get equal shares by cost. Commands that bypass
// this queue, such as lease renewals, therefore find a short log. A window that an outage has closed opens again with
// the first prompt answer, or after an election timeout without requests.
//
// A source's earliest deadline goes first, which serves every burst that can be served. While the source's requests
// are being lost, its latest deadline goes first instead, because that request can still succeed.
//
// All calls must come from the event loop's thread.
#ifndef LOCKSTEP_RUNTIME_LIMITS_ADMISSION_QUEUE_H_
#define LOCKSTEP_RUNTIME_LIMITS_ADMISSION_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::runtime {

class AdmissionQueue {
 public:
  // The window starts with room for this many small requests, so that slow disks and links get large batches.
  static constexpr int64_t kUsualWindow = 512;

  struct Request {
    uint64_t source = 0;
    size_t bytes = 0;
    size_t logged_bytes = 0;  // This part of `bytes` is copied on its way through the log.
    int64_t timeout_micros = 0;
    // If true, the caller has no deadline. The request then goes first after its timeout, and expires only if no other
    // request has succeeded for that long.
    bool is_patient = false;
    // If true, the source's requests start in the order of their arrival. Those that can no longer succeed
    // then expire early.
    bool is_ordered = false;
    // The request starts only while at most this many bytes are in flight. When its turn has come, the others wait too.
    size_t bytes_ahead_max = SIZE_MAX;
    // While such requests finish within this time and others wait, that bound doubles with each round trip, up to
    // half of the usual window.
    int64_t prompt_micros = 0;
    // The queue keeps a copy while the request waits or has a Place, so that one of its users can count its own.
    std::shared_ptr<const void> tag = nullptr;
  };

  // A Place keeps a request in flight until Finish is called or the place is destroyed. It may outlive the queue.
  class Place {
   public:
    Place(AdmissionQueue& queue, const Request& request, int64_t deadline_micros, int64_t now);
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place() { Finish(/*is_delivered=*/true); }

    // `is_delivered` is false if the request has failed, or its caller has gone. Only the first call counts.
    void Finish(bool is_delivered);

   private:
    friend class AdmissionQueue;
    AdmissionQueue& queue_;
    std::shared_ptr<const bool> is_alive_;  // The pointer is null after Finish.
    const Request request_;
    const int64_t deadline_micros_;
    const int64_t started_micros_;
    const int64_t cost_;
    bool is_probe_ = false;  // Hardly any other request was in flight, so the latency is that of the disks and links.
    bool overtakes_ = false;
  };
  using Turn = std::shared_ptr<Place>;
  // Starts a request that has waited, or ends it if `turn` is null because it has expired. Returns false if it has not
  // started the request, for example because the caller has gone.
  using Resume = std::function<bool(const Turn& turn)>;

  // `clock` and `scheduler` must outlive the queue. Set `is_fixed` if the requests share one thread, so that a larger
  // window would only make all of them slower.
  AdmissionQueue(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros,
                 int64_t usual_window = kUsualWindow, bool is_fixed = false);

  // Charges the copies of the requests in flight to `memory`. While it is short, fewer requests are in flight.
  // Requires: the queue is idle.
  void ChargeTo(std::shared_ptr<MemoryBudget> memory);

  // Returns true until a request has succeeded. A flood that comes first would hide the latency of the idle cluster, so
  // the owner should then pass its own estimate to SetIdleLatency.
  bool lacks_idle_latency() const { return last_delivery_micros_ == 0 && is_idle(); }
  void SetIdleLatency(int64_t micros);

  // Returns null if the request cannot start at once. It must then wait.
  Turn TryEnter(const Request& request);
  // `resume` is called once, in a later task. The caller bounds the memory of the waiting requests.
  void Wait(const Request& request, Resume resume);
  // Stops counting the requests in flight, whose answers may never come. Their places then have no effect.
  void ReleasePlaces();

  size_t waiting() const { return waiting_; }
  bool has_waiting(uint64_t source) const { return lines_.contains(source); }
  size_t in_flight() const { return places_; }
  bool is_idle() const { return waiting_ == 0 && places_ == 0; }

 private:
  struct Waiter {
    Request request;
    int64_t deadline_micros;
    Resume resume;
  };
  struct Line {
    std::multimap<int64_t, Waiter> waiters;  // The key is the deadline, or 0 for an ordered request.
    size_t newest_first = 0;                 // The line's losses have earned this many turns for its latest deadlines.
    std::multimap<int64_t, uint64_t>::iterator rank;
  };

  int64_t now() const { return clock_.ReadMonotonic().micros; }
  int64_t target_micros() const;
  int64_t CostOf(const Request& request) const;
  bool HasTooMuchAhead(const Request& request) const;
  void Finish(const Place& place, bool is_delivered);
  // Removes `place` from the requests in flight.
  void Vacate(const Place& place);
  void CountLoss(uint64_t source);
  void ResumeWaitersSoon();
  void ResumeWaiters();
  bool HasExpired(const Waiter& waiter, int64_t now) const;
  void Expire();
  // Removes a waiter from the line of `source`, and returns it.
  Waiter Take(uint64_t source, Line& line, std::multimap<int64_t, Waiter>::iterator at);

  const Clock& clock_;
  const int64_t election_timeout_micros_;
  const int64_t usual_window_;
  const bool is_fixed_;
  int64_t window_;
  // This was the window at the last prompt answer, or is 0 if answers have slowed down since. Overload announces itself
  // in that way, and an outage does not.
  int64_t proven_window_ = 0;
  int64_t in_flight_ = 0;
  int64_t overtaking_ = 0;    // This part of `in_flight_` has overtaken waiting requests.
  size_t bytes_in_turn_ = 0;  // The requests in flight that have not overtaken any have this size.
  size_t earned_bytes_ = 0;   // Prompt answers have raised each Request::bytes_ahead_max by this much.
  size_t places_ = 0;
  size_t waiting_ = 0;
  int64_t last_finish_micros_ = 0;
  int64_t last_delivery_micros_ = 0;
  int64_t last_latency_micros_ = 0;
  int64_t idle_latency_micros_;
  bool knows_idle_latency_ = false;
  uint64_t wasted_in_a_row_ = 0;
  std::map<uint64_t, Line> lines_;  // The key is the source. No line is empty.
  // Lists the sources that wait, by the cost that they have been served. A new one starts level with the first.
  std::multimap<int64_t, uint64_t> ranks_;
  std::shared_ptr<MemoryBudget> memory_;  // The pointer may be null.
  MemoryCharge copies_;
  Timer resume_timer_;
  Timer expiry_timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LIMITS_ADMISSION_QUEUE_H_
