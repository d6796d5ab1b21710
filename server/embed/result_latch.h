// A ResultLatch hands the result of one call to the thread that waits for it, or to a callback.
#ifndef LOCKSTEP_SERVER_EMBED_RESULT_LATCH_H_
#define LOCKSTEP_SERVER_EMBED_RESULT_LATCH_H_

#include <mutex>

#include "runtime/posix/thread_primitives.h"
#include "server/embed/future.h"

namespace lockstep::kv::internal {

// The class is thread-safe. Its public methods implement those of FutureState.
class ResultLatch {
 public:
  virtual ~ResultLatch() = default;

  bool is_ready() const;
  bool Wait();
  void ExpectCallback();

 protected:
  void MarkReady();
  // Schedules the user's completion callback.
  virtual void ScheduleCallback() = 0;
  // Returns how long Wait may block.
  virtual Timeout TimeLeft() const = 0;

 private:
  void CountConsumer();

  mutable std::mutex mutex_;
  runtime::threading::Condition became_ready_;
  bool is_ready_ = false;
  bool has_callback_ = false;
  bool has_consumer_ = false;  // This is set only in the simulator.
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_RESULT_LATCH_H_
