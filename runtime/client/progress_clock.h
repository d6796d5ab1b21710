// ProgressClock is the clock on which the requests of one group time out. While the oldest transfer request makes
// progress, the clock is put back, so that every pending one has its whole timeout left. That request makes progress
//
// - when it succeeds, because the others have waited behind it, and
// - while a connection works off a backlog, in which the request or its reply may be.
//
// Without transfer requests, the clock runs like the real one.
#ifndef LOCKSTEP_RUNTIME_CLIENT_PROGRESS_CLOCK_H_
#define LOCKSTEP_RUNTIME_CLIENT_PROGRESS_CLOCK_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "runtime/clock.h"

namespace lockstep::client {

class ProgressClock final : public runtime::Clock {
 public:
  // `real` must outlive this object.
  explicit ProgressClock(const runtime::Clock& real) : real_(real) {}

  Now ReadMonotonic() const override {
    Now now = real_.ReadMonotonic();
    now.micros -= behind_micros_;
    return now;
  }
  int64_t ReadWallMillis() const override { return real_.ReadWallMillis(); }

  // These two methods bracket a transfer request. Later requests have higher ids.
  void Begin(uint64_t id) { pending_[id] = starts_.insert(ReadMonotonic().micros); }
  void End(uint64_t id, bool has_succeeded) {
    const bool is_oldest = pending_.begin()->first == id;
    starts_.erase(pending_.extract(id).mapped());
    if (is_oldest) backlogs_.clear();
    if (is_oldest && has_succeeded) PutBack();
  }

  // Reports that data is moving on the connection to `address`, ahead of a ping that has waited for `wait_micros`.
  void OnBacklog(const std::string& address, int64_t wait_micros) {
    if (pending_.empty()) return;
    const int64_t now = real_.ReadMonotonic().micros;
    Backlog& backlog = backlogs_[address];
    if (backlog.round_trips == 0 || now - wait_micros > backlog.since_micros) backlog = {backlog.round_trips + 1, now};
    if (backlog.round_trips <= kRoundTripsMax) PutBack();
  }

 private:
  // A request needs a round trip each to find the leader, to open a session, to arrive and to be answered. After
  // those, the moving data is that of other requests, which must not keep a stuck one from timing out.
  static constexpr int64_t kRoundTripsMax = 4;

  // A Backlog counts the round trips of one connection for which the oldest request has waited.
  struct Backlog {
    int64_t round_trips = 0;
    int64_t since_micros = 0;  // The latest round trip began at this real time.
  };

  void PutBack() {
    if (!starts_.empty()) behind_micros_ = real_.ReadMonotonic().micros - *starts_.begin();
  }

  const runtime::Clock& real_;
  int64_t behind_micros_ = 0;
  std::multiset<int64_t> starts_;  // Holds this clock's reading at the start of each pending transfer request.
  std::map<uint64_t, std::multiset<int64_t>::iterator> pending_;
  std::map<std::string, Backlog> backlogs_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_RUNTIME_CLIENT_PROGRESS_CLOCK_H_
