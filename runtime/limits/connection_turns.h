// ConnectionTurns keeps a flood of calls in the clients when merely receiving it would take much of the thread's time.
//
// A client queues the calls beyond its connection's limit, and sends the oldest first. With any fixed limit, a flooding
// client therefore sends only calls that are about to expire. So the connections whose calls wait too long are paused,
// and then served in turns: few at a time, and so promptly that they catch up with their own queues. Connections that
// ask for no more than an equal share never wait that long, and have no limit. Nothing helps a connection that alone
// makes more calls than the member can serve: its member must receive all of them to reach the recent ones.
//
// All calls must come from the event loop's thread.
#ifndef LOCKSTEP_RUNTIME_LIMITS_CONNECTION_TURNS_H_
#define LOCKSTEP_RUNTIME_LIMITS_CONNECTION_TURNS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "runtime/clock.h"

namespace lockstep::runtime {

class ConnectionTurns {
 public:
  // A Seat represents one connection. It must not outlive the ConnectionTurns.
  class Seat {
   public:
    // `set_window` tells the client how many calls it may have open beside its long-lived ones, or that it has no
    // limit.
    Seat(ConnectionTurns& turns, std::function<void(std::optional<size_t> window)> set_window);
    Seat(const Seat&) = delete;
    Seat& operator=(const Seat&) = delete;
    ~Seat();

    // Records a new call, which has spent `lag_micros` in the buffers between the client and this thread.
    void OnCall(int64_t timeout_micros, int64_t lag_micros);
    // These record that a call begins or ceases to wait for admission.
    void OnWait();
    void OnWaitEnded(bool has_started);
    // Records that a call has ended, or has turned out to be long-lived.
    void OnEnded(bool is_answered);
    // Records that a caller has given up, even if its answer is on the way.
    void OnLost() { ++lost_; }
    void SetRoundTrip(int64_t micros) { round_trip_micros_ = micros; }

   private:
    friend class ConnectionTurns;
    enum class Stage : uint8_t { kFree, kPaused, kServed };

    ConnectionTurns& turns_;
    const std::function<void(std::optional<size_t>)> set_window_;
    std::list<Seat*>::iterator position_;
    Stage stage_ = Stage::kFree;
    int64_t since_micros_ = 0;  // The stage began at this time.
    int64_t opened_micros_ = 0;
    int64_t timeout_micros_ = 0;
    int64_t lag_micros_ = 0;
    int64_t round_trip_micros_ = 0;
    size_t open_ = 0;
    size_t open_max_ = 0;  // This is the maximum since the last tick.
    size_t waiting_ = 0;
    size_t window_ = 0;
    // These two count since the stage began.
    size_t calls_ = 0;
    size_t lost_ = 0;
    double recent_calls_ = 0;  // This count of the calls fades with their age.
    double loss_rate_ = 0;     // The client lost this many calls per microsecond in its last turn.
  };

  // `clock` and `scheduler` must outlive this object.
  ConnectionTurns(const Clock& clock, Scheduler& scheduler) : clock_(clock), timer_(scheduler) {}

  // Records that the thread has spent `micros` on receiving calls.
  void OnReceived(int64_t micros) { receiving_micros_ += micros; }
  // Returns the number of connections that have a limit.
  size_t limited() const { return limited_; }

 private:
  struct Load {
    size_t waiting = 0;
    size_t floods = 0;          // Counts the connections with many waiting calls.
    std::vector<Seat*> paused;  // The first has been paused longest.
    std::vector<Seat*> busy;
    double recent_calls_max = 0;
    bool has_backlog = false;  // A connection uses the window of its turn.
    int64_t lag_micros = 0;
  };

  void Start();
  Load Measure(int64_t now);
  void Tick();
  bool IsFlooding(const Seat& seat) const;
  void PauseIfLate(Seat& seat, const Load& load, int64_t now);
  void ContinueTurn(Seat& seat, const Load& load, int64_t now);
  size_t CountNewTurns(const Load& load, bool has_turn, int64_t now);
  size_t AnswersIn(int64_t micros) const { return static_cast<size_t>(capacity_ * static_cast<double>(micros)); }
  size_t WindowOf(const Seat& seat) const;
  void Enter(Seat& seat, Seat::Stage stage, int64_t now);
  void SetWindow(Seat& seat, size_t window);

  const Clock& clock_;
  std::list<Seat*> seats_;  // The seats are in the order in which their stages began.
  size_t limited_ = 0;
  int64_t ticked_micros_ = 0;
  int64_t shown_micros_ = 0;    // The calls of the newest turn cannot arrive before this time.
  int64_t started_micros_ = 0;  // A waiting call last started at about this time.
  int idle_ticks_ = 0;
  size_t turns_at_once_ = 1;
  // These three count since the last tick.
  size_t answered_ = 0;
  size_t started_ = 0;
  int64_t receiving_micros_ = 0;
  // These are moving averages: the answers per microsecond, and the share of the time that goes to receiving.
  double rate_ = 0;
  double receiving_share_ = 0;
  double capacity_ = 0;   // This is the recent maximum of `rate_`.
  double in_flight_ = 0;  // This is the average number of calls that have been admitted.
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LIMITS_CONNECTION_TURNS_H_
