// StreamReplay answers the draws of a run from those of another run, whose code or scenario may have been different.
//
// A draw gets the first unused value that was recorded for its stream and bound at the same time. So the same code
// repeats the run exactly. Failing that, it gets the oldest value that is due, so that a source that is late still does
// what it did. Any other draw is new: it injects no fault, and a new message or file operation takes the least time.
#ifndef LOCKSTEP_SIM_STREAM_REPLAY_H_
#define LOCKSTEP_SIM_STREAM_REPLAY_H_

#include <cstdint>
#include <map>
#include <span>
#include <utility>

#include "sim/choices.h"

namespace lockstep::sim {

class StreamReplay final : public Choices::Source {
 public:
  static constexpr uint32_t kAlignments = 16;

  // A draw that comes before its recorded time looks like a new one. With `alignment` 0, it counts as new. Each higher
  // alignment doubles the time by which a draw may be early, and answers new draws with other random numbers.
  // Requires: alignment < kAlignments.
  StreamReplay(std::span<const LabelledDraw> draws, uint32_t alignment);

  uint64_t Choose(uint64_t bound) override { return random_.Below(bound); }
  uint64_t ChooseFor(const DrawLabel& label, uint64_t bound) override;

 private:
  struct Track {
    std::multimap<int64_t, uint64_t> unused;  // The key is the time.
    int64_t matched_micros = -1;              // A draw has matched at this time, so no earlier value is due.
  };

  const int64_t early_micros_max_;
  Choices random_;
  int64_t end_micros_ = 0;
  std::map<std::pair<uint32_t, uint64_t>, Track> tracks_;  // The key is the stream and the bound.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_STREAM_REPLAY_H_
