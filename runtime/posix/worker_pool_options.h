// WorkerPoolOptions sizes the pool of threads that runs background work.
#ifndef LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_OPTIONS_H_
#define LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_OPTIONS_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::runtime {

struct WorkerPoolOptions {
  // The pool runs this many threads. Choose about the number of cores that background work may use.
  size_t threads = 4;
  // At most this many spare threads replace blocked ones. If more jobs than that hang at once, other queues wait.
  size_t spare_threads_max = 64;
  // A job that has run for this long counts as blocked. The check is periodic, so detection can take up to twice as
  // long.
  int64_t blocked_micros = 25'000;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_WORKER_POOL_OPTIONS_H_
