// RunInWorker runs a function in a forked process, and reports how that process ended.
//
// The caller receives every byte that the worker has sent, even if the worker is killed. A watchdog in the calling
// thread ends a worker that makes no progress. Several threads may each run a worker at the same time.
#ifndef LOCKSTEP_CLI_ISOLATION_WORKER_PROCESS_H_
#define LOCKSTEP_CLI_ISOLATION_WORKER_PROCESS_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace lockstep::cli {

inline constexpr size_t kWorkerNoteBytes = 4096;
// A worker counts as stalled if its resident memory grows by more than this many bytes while it reports no progress.
inline constexpr uint64_t kStalledGrowthBytes = uint64_t{1} << 30;

// WorkerOutput selects what happens to a worker's standard error.
enum class WorkerOutput : uint8_t {
  kInherit,  // The worker writes to the caller's standard error.
  kCapture,  // The last part of the output is returned in WorkerEnd::output.
  kDiscard,  // The output is dropped, and a failing worker saves time by not printing its stack.
};

struct WorkerOptions {
  // A worker that computes or sleeps this long without progress is stalled. Time during which it waits for a CPU, for
  // the caller or in a debugger does not count, so the limit also holds on an overloaded machine.
  double stall_seconds = 3;
  WorkerOutput output = WorkerOutput::kCapture;
};

// WorkerChannel is the worker's connection to its caller.
class WorkerChannel {
 public:
  struct Shared;
  WorkerChannel(Shared& shared, int pipe) : shared_(shared), pipe_(pipe) {}

  // Appends bytes to the stream. The caller may receive them with different chunk boundaries.
  void Send(std::string_view bytes);
  // Reports progress, which resets the watchdog's timer.
  void Progress();
  // Returns kWorkerNoteBytes bytes of shared memory, initially zero, in which the worker can leave data for its caller.
  // The final content is returned in WorkerEnd::note, even after a crash.
  std::span<char> note();
  // Ends the worker as stalled, without waiting for the watchdog.
  [[noreturn]] void GiveUp();

 private:
  void Flush();

  Shared& shared_;
  const int pipe_;
};

struct WorkerEnd {
  enum class Kind : uint8_t { kReturned, kCrashed, kStalled };

  Kind kind = Kind::kReturned;
  std::string crash;   // If the worker crashed, this says how, for example "crashed with SIGABRT (...)".
  std::string output;  // After a crash or stall, the output ends with the worker's stack trace.
  std::string note;
  double longest_pause_seconds = 0;  // Holds the longest time without progress from which the worker recovered.
};

// Calls `work` in a new process, and `receive` in this thread with what it sends. Returns when the process has ended.
// Errors: ResourceExhausted if the process cannot be created.
absl::StatusOr<WorkerEnd> RunInWorker(const WorkerOptions& options, absl::FunctionRef<void(WorkerChannel&)> work,
                                      absl::FunctionRef<void(std::string_view)> receive);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ISOLATION_WORKER_PROCESS_H_
