// SimulatedThreads runs the background threads of one process's storage engine, deterministically.
//
// Each job is a fiber. It runs until it waits, and a task of the simulator's scheduler resumes it. The "foreground" is
// any other code of the process, which runs on the simulator's own stack. Simulated time cannot pass there, so a
// foreground wait runs the jobs itself, in the order in which they are due, and advances only the engine's clock.
#ifndef LOCKSTEP_SIM_ROCKS_SIMULATED_THREADS_H_
#define LOCKSTEP_SIM_ROCKS_SIMULATED_THREADS_H_

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "runtime/clock.h"
#include "sim/rocks/fiber.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

class SimulatedThreads final : public std::enable_shared_from_this<SimulatedThreads> {
 public:
  // Each of RocksDB's thread pools has one thread, as in production. A job in the pool kNone gets its own thread.
  enum class Pool : uint8_t { kNone, kCompactions, kFlushes };

  explicit SimulatedThreads(ServerDisk disk) : disk_(std::move(disk)) {}

  const ServerDisk& disk() const { return disk_; }
  // Returns true once the process has ended.
  bool HasEnded() { return has_ended_ = has_ended_ || disk_.ended(); }
  bool is_in_job() const { return running_ != nullptr; }
  // Returns the storage engine's virtual time, which starts at 0.
  int64_t now_micros() const { return now_; }

  // Queues a job. If Unschedule removes it, `cancelled` is called instead of `work`.
  void Start(Pool pool, std::function<void()> work, const void* tag = nullptr, std::function<void()> cancelled = {});
  // Removes the jobs with this tag that have not started, and returns their number.
  int Unschedule(Pool pool, const void* tag);

  // WaitUntil and NotifyAll behave as in runtime::StorageEnvironment.
  bool WaitUntil(absl::FunctionRef<bool()> condition, int64_t timeout_micros);
  void NotifyAll();
  // Waits for a condition variable of RocksDB's. It may return spuriously.
  void AwaitSignal();
  // Suspends a job for the given time. Outside a job, or for the short time of a delayed write, it only advances the
  // engine's clock and runs no job, because the caller may hold RocksDB's write lock.
  void Sleep(int64_t micros);
  // In a job, lets other work run for the duration of one disk operation. Outside a job, it does nothing. The caller
  // must hold no lock.
  void AwaitDisk();
  // Records that a write has failed because the disk is full. If a foreground call into RocksDB then blocks for too
  // long on background jobs that make no progress, the simulated process is killed. Without a failed write, the same
  // situation is a deadlock and throws std::runtime_error.
  void RecordFullDisk() { is_disk_full_ = true; }

 private:
  // Wakes says which event can resume a waiting job before its due time.
  enum class Wakes : uint8_t { kNothing, kNotification, kEndOfAnyJob };
  struct Job {
    uint64_t id = 0;
    Pool pool = Pool::kNone;
    const void* tag = nullptr;
    std::function<void()> work;
    std::function<void()> cancelled;
    std::unique_ptr<Fiber> fiber;  // The fiber is null until the job starts.
    std::optional<int64_t> due;    // The due time is empty while the job runs, or waits for its pool's thread.
    Wakes wakes = Wakes::kNothing;
    runtime::TaskId task = 0;
  };

  int64_t DiskDelay();
  void Arm(Job& job, int64_t delay_micros);
  void Disarm(Job& job);
  void ArmFirst(Pool pool);
  void Wake(Wakes event);
  void RunTask(uint64_t id);
  void Run(Job& job);
  void Suspend(int64_t micros, Wakes wakes);
  // Runs the job that is due first. If no job is due by `deadline`, advances the engine's clock to `deadline`.
  void BlockForeground(int64_t deadline);
  void RecordProgress();

  const ServerDisk disk_;
  bool has_ended_ = false;
  int64_t now_ = 0;
  std::list<Job> jobs_;
  uint64_t last_id_ = 0;
  Job* running_ = nullptr;
  int64_t blocked_micros_ = 0;  // Code outside the jobs has waited this long without progress.
  // This is true if a write has found the disk full since a background job last finished or waited for the disk.
  bool is_disk_full_ = false;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_SIMULATED_THREADS_H_
