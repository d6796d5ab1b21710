// Turns: clients' long work, a slice of it in each turn of the node's thread.
//
//     turn 1   a b c.      a and b are short, and answered at once; c is long, or came when the turn's part was used up
//     turn 2   c.          all that waits shares one slice a turn, so that votes, heartbeats and the log wait for that
//     turn 3   .c d.       and not for whatever clients ask
//
// A write takes several turns, and would wait for a slice in each. So while other clients are served, work that has
// proved long rests after each slice.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_TURNS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_TURNS_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "kvsm/machine.h"
#include "kvsm/work.h"
#include "runtime/clock.h"
#include "server/etcd/service/kv_machine.h"

namespace lockstep::runtime {

class Turns {
 public:
  // Work is long once it has had so many slices.
  static constexpr int kLongSlices = 8;
  // In microseconds: about as long as a slice may take.
  static int64_t RestOf(const kvsm::Work& work) { return static_cast<int64_t>(work.slice() / 2); }

  Turns(Scheduler& scheduler, const KvMachine& machine) : machine_(machine), next_turn_(scheduler), go_on_(scheduler) {}

  // What may still be done in this turn, by whoever asks. It lasts as long as the turn.
  const kvsm::Slice& Now();
  // Goes on until the slice is over; true: there is more to do.
  using Step = std::function<bool(const kvsm::Slice& slice)>;
  // Runs `step` in later turns, as often as it takes. It works on `keys`, or else on the state that there is now. That
  // outlives it and counts its slices, also when a snapshot has taken its place.
  void Later(std::shared_ptr<kvsm::Machine> keys, Step step);
  void Later(Step step) { Later(machine_.state(), std::move(step)); }

  size_t waiting() const { return waiting_.size(); }

 private:
  struct Waiting {
    std::shared_ptr<kvsm::Machine> counted;
    Step step;
    int slices = 0;  // That it has had.
  };

  void GoOn();
  int64_t RestMicros();

  const KvMachine& machine_;
  std::shared_ptr<kvsm::Machine> counted_;  // Whose work `now_` counts.
  std::optional<kvsm::Slice> now_;
  std::deque<Waiting> waiting_;
  size_t long_ = 0;              // Of those that wait.
  kvsm::Revision revision_ = 0;  // After the last slice.
  int rests_left_ = 0;           // Until nobody else counts as being served.
  Timer next_turn_;
  Timer go_on_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_TURNS_H_
