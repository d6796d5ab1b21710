// StorageEnvironment is the interface between runtime/rocks and the operating system: files, threads and time.
//
// RocksDB and the code around it reach the operating system only through it. Production uses MakeSystemEnvironment. The
// simulator (sim/rocks) has an implementation on a simulated disk, whose threads the simulator's scheduler runs.
#ifndef LOCKSTEP_RUNTIME_ROCKS_STORAGE_ENVIRONMENT_H_
#define LOCKSTEP_RUNTIME_ROCKS_STORAGE_ENVIRONMENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include "absl/functional/function_ref.h"

namespace rocksdb {
class Env;
class FileSystem;
}  // namespace rocksdb

namespace lockstep::runtime {

// All methods are thread-safe.
class StorageEnvironment {
 public:
  virtual ~StorageEnvironment() = default;

  // Returns the files, the clock and the thread pools in the form that RocksDB takes.
  virtual rocksdb::Env& env() = 0;
  // Returns an Env with the same clock and thread pools, but with the given file system. It must not outlive this
  // object.
  virtual std::unique_ptr<rocksdb::Env> MakeEnv(const std::shared_ptr<rocksdb::FileSystem>& files) = 0;
  // Returns how many table files one database may keep open.
  virtual int open_files_max() const = 0;
  // Returns true if the same calls must read the same blocks in every run, whatever the addresses in memory.
  virtual bool must_be_reproducible() const { return false; }
  // Lowers the scheduling priority of the thread that runs compactions.
  virtual void LowerCompactionPriority() = 0;

  // Runs `work` on a thread of its own, or before this call returns if the system has no more threads. Returns the
  // operating system's thread, if there is one.
  virtual std::jthread StartThread(std::function<void()> work) = 0;
  // Calls `work` on this thread and on up to `helpers` others, and returns when all of these calls have returned.
  virtual void RunInParallel(size_t helpers, absl::FunctionRef<void()> work) = 0;

  // Blocks until `condition` holds or the timeout expires, and returns its last value. The condition must not block,
  // and whoever makes it true must call NotifyAll.
  virtual bool WaitUntil(absl::FunctionRef<bool()> condition, int64_t timeout_micros) = 0;
  virtual void NotifyAll() = 0;
};

// Returns an environment with the operating system's threads and clock. If `files` is null, it uses the real disk.
std::shared_ptr<StorageEnvironment> MakeSystemEnvironment(std::shared_ptr<rocksdb::Env> files = nullptr);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_STORAGE_ENVIRONMENT_H_
