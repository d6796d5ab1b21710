// StepTimes measures how long a node waits for its disk, its state machine and its peers, from the steps of its core.
#ifndef LOCKSTEP_RUNTIME_TIMING_STEP_TIMES_H_
#define LOCKSTEP_RUNTIME_TIMING_STEP_TIMES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"

namespace lockstep::runtime {

class StepTimes {
 public:
  enum class Operation : uint8_t {
    kSync,       // A write of the log or the vote reaches the disk. Its wait for the sync before it does not count.
    kApply,      // The state machine applies a batch.
    kHeartbeat,  // A peer answers a heartbeat of this leader.
  };
  struct Sample {
    Operation operation = Operation::kSync;
    NodeId peer;  // This is set for a heartbeat.
    int64_t from_micros = 0;
    int64_t until_micros = 0;
    int64_t micros() const { return until_micros - from_micros; }
  };
  using Sink = std::function<void(const Sample&)>;

  // `finished` receives the operations that succeed. While very many are open, further ones are not timed.
  explicit StepTimes(Sink finished) : finished_(std::move(finished)) {}

  // Call this after each step, with the new state.
  void OnStep(int64_t now_micros, const Event& event, const State& state, const EffectSink& effects);
  // Passes the oldest unfinished operation of each kind and peer to `visit`, as if it had finished now.
  void VisitOpen(int64_t now_micros, const Sink& visit) const;
  // Forgets the unfinished operations.
  void Clear();

 private:
  // This lists unfinished operations by their ascending numbers, with the times at which they began.
  using Open = std::deque<std::pair<uint64_t, int64_t>>;

  void TakeEvent(int64_t now_micros, const Event& event);
  void TakeEffect(int64_t now_micros, const Effect& effect);
  // Finishes the operation `number`, and forgets the earlier ones.
  void Finish(Open& open, uint64_t number, Sample sample);

  const Sink finished_;
  int64_t synced_micros_ = 0;  // The last write finished at this time.
  Open syncs_;
  Open applies_;
  std::map<NodeId, Open> heartbeats_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TIMING_STEP_TIMES_H_
