#include "runtime/limits/connection_turns.h"

#include <algorithm>
#include <utility>

#include "core/check.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTickMicros = 5'000;
constexpr double kAverageMicros = 100'000;
constexpr double kCapacityAverages = 10;  // The estimate of the capacity falls this much more slowly.
// While receiving takes less of the time than this, calls are better off in the member, where the newest can go first.
constexpr double kReceivingShareMin = 1.0 / 16;
// All other durations are fractions of the timeout of a connection's calls. A turn lasts a long time, and a backlog of
// that much work is too long. Input that lies unread for a short time shows that the thread cannot keep up. The member
// is kept busy with work for a brief time.
constexpr int64_t Long(int64_t timeout_micros) { return timeout_micros / 2; }
constexpr int64_t Short(int64_t timeout_micros) { return timeout_micros / 16; }
constexpr int64_t Brief(int64_t timeout_micros) { return timeout_micros / 64; }
// Another turn begins once the member has had no backlog for this many ticks.
constexpr int kIdleTicks = 3;
// A paused connection may start one call this often. The head of its queue is then a call without a short deadline,
// such as a new watch, if it has one.
constexpr int64_t kOpeningMicros = 500'000;

}  // namespace

ConnectionTurns::Seat::Seat(ConnectionTurns& turns, std::function<void(std::optional<size_t>)> set_window)
    : turns_(turns), set_window_(std::move(set_window)), position_(turns.seats_.insert(turns.seats_.end(), this)) {}

ConnectionTurns::Seat::~Seat() {
  turns_.seats_.erase(position_);
  if (stage_ != Stage::kFree) --turns_.limited_;
}

void ConnectionTurns::Seat::OnCall(int64_t timeout_micros, int64_t lag_micros) {
  // The average follows the bulk of the calls, and a few long timeouts do not move it far.
  if (timeout_micros_ == 0) timeout_micros_ = timeout_micros;
  timeout_micros_ += (std::min(timeout_micros, 2 * timeout_micros_ + 16) - timeout_micros_) / 16;
  lag_micros_ = lag_micros;
  ++calls_;
  open_max_ = std::max(open_max_, ++open_);
  if (lag_micros > Short(timeout_micros_) / 2) turns_.Start();
  if (turns_.timer_.is_set()) ++recent_calls_;
}

void ConnectionTurns::Seat::OnEnded(bool is_answered) {
  // A call stops waiting before it ends.
  LOCKSTEP_CHECK(open_ > waiting_);
  --open_;
  if (is_answered) ++turns_.answered_;
}

void ConnectionTurns::Seat::OnWait() {
  ++waiting_;
  turns_.Start();
}

void ConnectionTurns::Seat::OnWaitEnded(bool has_started) {
  LOCKSTEP_CHECK(waiting_ > 0);
  --waiting_;
  if (has_started) ++turns_.started_;
}

void ConnectionTurns::Start() {
  if (timer_.is_set()) return;
  ticked_micros_ = clock_.ReadMonotonic().micros;
  answered_ = started_ = 0;
  receiving_micros_ = 0;
  timer_.Set(kTickMicros, [this] { Tick(); });
}

ConnectionTurns::Load ConnectionTurns::Measure(int64_t now) {
  const auto elapsed = static_cast<double>(std::max<int64_t>(1, now - std::exchange(ticked_micros_, now)));
  const double weight = elapsed / (elapsed + kAverageMicros);
  rate_ += weight * (static_cast<double>(std::exchange(answered_, 0)) / elapsed - rate_);
  capacity_ = std::max(rate_, capacity_ * (1 - weight / kCapacityAverages));
  receiving_share_ += weight * (static_cast<double>(std::exchange(receiving_micros_, 0)) / elapsed - receiving_share_);
  if (std::exchange(started_, 0) > 0) started_micros_ = now;

  Load load;
  size_t open = 0;
  for (Seat* const seat : seats_) {
    const bool is_paused = seat->stage_ == Seat::Stage::kPaused;
    const bool is_served = seat->stage_ == Seat::Stage::kServed;
    open += seat->open_;
    load.waiting += seat->waiting_;
    load.floods += IsFlooding(*seat) ? 1 : 0;
    load.recent_calls_max = std::max(load.recent_calls_max, seat->recent_calls_ *= 1 - weight);
    load.has_backlog |= 2 * std::exchange(seat->open_max_, seat->open_) >= seat->window_ && is_served;
    // A client that ignores its limit must not keep the others paused.
    if (!is_paused || now - seat->since_micros_ < seat->timeout_micros_) {
      load.lag_micros = std::max(load.lag_micros, seat->lag_micros_);
    }
    if (is_paused) {
      load.paused.push_back(seat);
    } else if (is_served || seat->waiting_ > 0 || seat->lag_micros_ > 0) {
      load.busy.push_back(seat);
    }
  }
  in_flight_ += weight * (static_cast<double>(open - load.waiting) - in_flight_);
  return load;
}

void ConnectionTurns::Tick() {
  const int64_t now = clock_.ReadMonotonic().micros;
  const Load load = Measure(now);
  bool has_turn = false;
  for (Seat* const seat : load.busy) {
    seat->stage_ == Seat::Stage::kFree ? PauseIfLate(*seat, load, now) : ContinueTurn(*seat, load, now);
    seat->lag_micros_ = 0;
    has_turn = has_turn || seat->stage_ == Seat::Stage::kServed;
  }
  size_t turns = load.paused.empty() ? 0 : CountNewTurns(load, has_turn, now);
  for (Seat* const seat : load.paused) {
    seat->lag_micros_ = 0;
    if (turns > 0) {
      --turns;
      shown_micros_ = std::max(shown_micros_, now + seat->round_trip_micros_);
      Enter(*seat, Seat::Stage::kServed, now);
    } else {
      const bool opens = now - seat->opened_micros_ >= kOpeningMicros;
      if (opens) seat->opened_micros_ = now;
      SetWindow(*seat, opens ? 1 : 0);
    }
  }
  if (limited_ > 0 || load.waiting > 0 || load.lag_micros > 0) timer_.Set(kTickMicros, [this] { Tick(); });
}

bool ConnectionTurns::IsFlooding(const Seat& seat) const {
  return seat.waiting_ > AnswersIn(2 * Brief(seat.timeout_micros_));
}

void ConnectionTurns::PauseIfLate(Seat& seat, const Load& load, int64_t now) {
  const int64_t timeout = seat.timeout_micros_;
  // Calls that wait while none starts meet an outage. A sole flood has nobody to take turns with.
  const bool is_contended = now - started_micros_ < Short(timeout) && load.floods + limited_ > 1;
  const bool waits = is_contended && IsFlooding(seat) && (limited_ > 0 || load.waiting > AnswersIn(Long(timeout)));
  // Connections are read in turns, so one from which far fewer calls arrive asks for less than an equal share.
  const bool is_heavy = 4 * seat.recent_calls_ >= load.recent_calls_max;
  if ((waits || seat.lag_micros_ > Short(timeout)) && is_heavy && receiving_share_ > kReceivingShareMin) {
    Enter(seat, Seat::Stage::kPaused, now);
  }
}

void ConnectionTurns::ContinueTurn(Seat& seat, const Load& load, int64_t now) {
  const int64_t timeout = seat.timeout_micros_;
  const int64_t micros = now - seat.since_micros_;
  seat.loss_rate_ = static_cast<double>(seat.lost_) / static_cast<double>(std::max(micros, Short(timeout)) + 1);
  if (micros < Long(timeout) && seat.lag_micros_ <= Long(timeout) / 2) {
    if (2 * WindowOf(seat) > 3 * seat.window_) SetWindow(seat, WindowOf(seat));
    return;
  }
  const bool is_modest = seat.calls_ * limited_ < AnswersIn(Long(timeout));
  Enter(seat, load.paused.empty() || is_modest ? Seat::Stage::kFree : Seat::Stage::kPaused, now);
}

// While the member stays idle, each round begins twice as many turns as the last.
size_t ConnectionTurns::CountNewTurns(const Load& load, bool has_turn, int64_t now) {
  const int64_t timeout = load.paused.front()->timeout_micros_;
  const size_t waiting = now - started_micros_ > Long(timeout) ? 0 : load.waiting;
  const bool has_work =
      waiting > 0 || load.lag_micros > Brief(timeout) || (load.has_backlog && waiting == load.waiting);
  if (has_work) turns_at_once_ = 1;
  idle_ticks_ = has_work || now < shown_micros_ ? 0 : idle_ticks_ + 1;
  if (idle_ticks_ >= kIdleTicks) {
    idle_ticks_ = 0;
    return std::exchange(turns_at_once_, std::min(2 * turns_at_once_, load.paused.size()));
  }
  return !has_turn && waiting <= AnswersIn(Short(timeout)) && load.lag_micros <= Short(timeout) ? 1 : 0;
}

// A call has as much time left as its client takes to make a window of calls. So losses call for a larger window.
size_t ConnectionTurns::WindowOf(const Seat& seat) const {
  const double losses = seat.loss_rate_ * static_cast<double>(Short(seat.timeout_micros_));
  return static_cast<size_t>(in_flight_ + losses) + AnswersIn(Brief(seat.timeout_micros_)) + 1;
}

void ConnectionTurns::Enter(Seat& seat, Seat::Stage stage, int64_t now) {
  if (seat.stage_ == Seat::Stage::kFree) ++limited_;
  if (stage == Seat::Stage::kFree) --limited_;
  seat.stage_ = stage;
  LOCKSTEP_CHECK(limited_ <= seats_.size());
  seat.since_micros_ = seat.opened_micros_ = now;
  seat.calls_ = seat.lost_ = 0;
  seat.window_ = stage == Seat::Stage::kServed ? WindowOf(seat) : 0;
  seats_.splice(seats_.end(), seats_, seat.position_);
  seat.set_window_(stage == Seat::Stage::kFree ? std::nullopt : std::optional(seat.window_));
}

void ConnectionTurns::SetWindow(Seat& seat, size_t window) {
  if (std::exchange(seat.window_, window) != window) seat.set_window_(window);
}

}  // namespace lockstep::runtime
