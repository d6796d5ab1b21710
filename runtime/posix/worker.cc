#include "runtime/posix/worker.h"

#include <utility>

namespace lockstep::runtime {

Worker::~Worker() {
  is_ending_ = true;
  thread_.Finish();
}

void Worker::Add(std::function<void()> job) {
  thread_.Post([this, job = std::move(job)] {
    try {
      if (!is_ending_) job();
    } catch (const Halt&) {
      is_ending_ = true;
    }
  });
}

}  // namespace lockstep::runtime
