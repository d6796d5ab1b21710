// This interface gives a program time, random numbers, threads, messages, files and its own end. In production they are
// the operating system's. In the simulator (lockstep/sim_kv.h) they are those of a simulated process, so the same
// source runs in both.
//
// Any thread may call any function.
#ifndef LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
#define LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

// A ProcessSlot is the part of PerProcess that does not depend on its type.
class ProcessSlot {
 public:
  void* Find(void* (*make)());

 private:
  std::once_flag once_;
  void* value_ = nullptr;
};

}  // namespace lockstep::kv::internal

namespace lockstep::kv::this_process {

// Returns the monotonic time, which keeps counting during a pause. Times of different processes cannot be compared.
std::chrono::microseconds Now();
// Returns the time since 1970. It may jump, and differs between computers.
std::chrono::milliseconds WallTime();
void Sleep(std::chrono::duration<double> duration);
// Returns a number below `bound`, or 0 if `bound` is 0. It is not fit for cryptography.
uint64_t Random(uint64_t bound);
// Writes a line to standard error, or to the process's lane in the simulator.
void Log(std::string_view line);

// Returns true as soon as the process has been asked to stop, or false after `timeout`. From the first call on, SIGTERM
// and SIGINT are such a request, and end the process only when they are repeated.
bool WaitForStop(std::chrono::duration<double> timeout = std::chrono::duration<double>::max());
inline bool IsStopRequested() { return WaitForStop({}); }
void RequestStop();
// Logs `why` and aborts the process. The simulator counts that as a crash, and not as a violation.
[[noreturn]] void Abort(std::string_view why);

// A Thread runs `work` concurrently. Its destructor waits until `work` has returned.
class Thread {
 public:
  Thread();
  // Throws std::runtime_error if no thread can be started.
  explicit Thread(std::function<void()> work);
  Thread(Thread&& other) noexcept;
  Thread& operator=(Thread&& other) noexcept;
  ~Thread();

  void Join();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// A Mutex works with std::lock_guard and std::unique_lock. It is recursive, and may be held during a call or a Sleep.
class Mutex {
 public:
  void lock();
  bool try_lock();
  void unlock();

 private:
  std::recursive_mutex mutex_;
};

// A Condition works like std::condition_variable_any. `lock` must be held, and `holds` is called only while it is.
class Condition {
 public:
  Condition();
  ~Condition();

  template <typename Lock, typename Predicate>
  void Wait(Lock& lock, Predicate holds) {
    WaitFor(lock, std::chrono::duration<double>::max(), std::ref(holds));
  }
  // Returns false if `holds` is still false after `timeout`.
  template <typename Lock, typename Predicate>
  bool WaitFor(Lock& lock, std::chrono::duration<double> timeout, Predicate holds) {
    return Await({[&lock] { lock.lock(); }, [&lock] { lock.unlock(); }}, timeout,
                 [&holds] { return static_cast<bool>(holds()); });
  }
  void NotifyOne();
  void NotifyAll();

 private:
  struct State;
  struct AnyLock {
    std::function<void()> lock;
    std::function<void()> unlock;
  };
  bool Await(const AnyLock& lock, std::chrono::duration<double> timeout, const std::function<bool()>& holds);

  const std::unique_ptr<State> state_;
};

// A Timer runs `work` on a thread of its own. Its destructor cancels it, and waits if `work` is running.
class Timer {
 public:
  // These throw std::runtime_error if no thread can be started. `interval` lies between two runs, and before the first.
  [[nodiscard]] static Timer After(std::chrono::duration<double> delay, std::function<void()> work);
  [[nodiscard]] static Timer Every(std::chrono::duration<double> interval, std::function<void()> work);

  Timer() = default;
  Timer(Timer&&) noexcept = default;
  Timer& operator=(Timer&& other) noexcept;
  ~Timer() { Cancel(); }

  void Cancel();

 private:
  struct State;
  Timer(std::chrono::duration<double> delay, bool repeats, std::function<void()> work);

  std::shared_ptr<State> state_;
  Thread thread_;
};

// A global or static PerProcess<T> replaces such a variable of type T. Each simulated process gets a T of its own, and
// a new one after each start. The T is created at its first use, and never destroyed.
template <typename T>
class PerProcess {
 public:
  T& operator*() {
    return *static_cast<T*>(slot_.Find([]() -> void* { return new T(); }));
  }
  T* operator->() { return &**this; }

 private:
  internal::ProcessSlot slot_;
};

// ---- Messages.

class Message {
 public:
  const std::string& bytes() const { return bytes_; }
  // Answers a Call, now or later. The reply may be lost. For a message from Send, it does nothing.
  // Errors: InvalidArgument if `bytes` is too long.
  absl::Status Reply(const std::string& bytes) const;

 private:
  friend class Messenger;
  std::string bytes_;
  std::function<void(const std::string&)> reply_;
};

// A Messenger carries messages between the processes of one program: over TCP in production, and over the simulated
// links in the simulator (lockstep/sim_kv.h). It has neither encryption nor authentication.
//
// A message arrives whole, and at most once. Those from one messenger to one address keep their order while their
// connection lasts. If it breaks, some are lost, and older ones may still arrive after newer ones.
class Messenger {
 public:
  static constexpr size_t kMessageBytesMax = 4 << 20;

  // Returns a messenger that also receives at `address`, which is "host:port". With the port 0, a free one is chosen.
  static absl::StatusOr<std::unique_ptr<Messenger>> Listen(const std::string& address);
  // Returns a messenger that only sends and calls.
  static absl::StatusOr<std::unique_ptr<Messenger>> Create();
  // Waits up to two seconds for unsent messages. Requires: no other thread is in a method.
  ~Messenger();

  // Returns where the messenger listens.
  const std::string& address() const;

  // Waits until a messenger answers at `address`. Send and Call connect by themselves.
  absl::Status Connect(const std::string& address, std::chrono::duration<double> timeout);
  // Queues a message, and does not wait for the network.
  // Errors: InvalidArgument if it is too long; ResourceExhausted if 16 MiB are queued for that address.
  absl::Status Send(const std::string& address, const std::string& bytes);
  // Sends a message, and waits for its reply. After an error, the outcome says whether it can have arrived.
  // Errors: those of Send; DeadlineExceeded; Unavailable if the connection fails, or the other process stands still for
  // five seconds.
  Result<std::string> Call(const std::string& address, const std::string& bytes, std::chrono::duration<double> timeout);
  // Returns the next message, or nothing after `timeout`. While 16 MiB wait here, the rest waits at the senders.
  std::optional<Message> Receive(std::chrono::duration<double> timeout);

 private:
  class Shared;
  static absl::StatusOr<std::unique_ptr<Messenger>> Start(const std::optional<std::string>& address);
  Messenger();

  const std::shared_ptr<Shared> shared_;
};

}  // namespace lockstep::kv::this_process

namespace lockstep::kv::this_process::files {

// These functions give a program files on its own computer. In the simulator (lockstep/sim_kv.h), each process has a
// disk of its own, which stalls, fails and fills up.
//
// A change survives the end of the process. Only Sync makes it survive a loss of power: that of the file for its bytes,
// and that of its directory for its name. After a failed Sync, write the bytes again: a later Sync does not cover them.
//
// Any thread may call any function, and all of them block. Errors name the path: NotFound; ResourceExhausted if the
// disk is full; others if it fails. A write that fails may have written a part.

// Returns at most `bytes_max` bytes from `offset` on.
absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset = 0, size_t bytes_max = SIZE_MAX);

// These three create a missing file. Write empties an existing one first.
absl::Status Write(const std::string& path, std::string_view bytes);
absl::Status WriteAt(const std::string& path, uint64_t offset, std::string_view bytes);
absl::Status Append(const std::string& path, std::string_view bytes);

// Makes the bytes of a file, or the names in a directory, durable.
absl::Status Sync(const std::string& path);
// Sets the size of a file, and syncs it.
absl::Status Truncate(const std::string& path, uint64_t bytes);
// Gives a file new content atomically and durably, by way of the file `path` + ".new".
absl::Status Replace(const std::string& path, std::string_view bytes);

// Renames atomically. A file with the new name is removed.
absl::Status Rename(const std::string& from, const std::string& to);
// Removes a file or an empty directory.
absl::Status Remove(const std::string& path);
// Creates a directory and those above it durably, unless they exist.
absl::Status MakeDirectory(const std::string& path);
// Returns the names of the files and directories in a directory, in ascending order.
absl::StatusOr<std::vector<std::string>> List(const std::string& path);

}  // namespace lockstep::kv::this_process::files

#endif  // LOCKSTEP_SERVER_EMBED_THIS_PROCESS_H_
