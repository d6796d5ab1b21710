// FiberThreads runs the threads of all simulated processes on fibers. Resuming a thread is a task of its process, so
// pauses and crashes strike threads as they strike servers.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_FIBER_THREADS_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_FIBER_THREADS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "extras/programs/call_stack.h"
#include "extras/programs/lanes.h"
#include "extras/programs/real_calls.h"
#include "server/embed/simulator.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::app {

using runtime::threading::ThreadId;

// An Actor is a process across its restarts, or code outside all processes, such as a check.
struct Actor {
  Lane lane;
  member::Process* process = nullptr;
  bool has_finished = false;  // The process has exited with status 0, so it is not restarted.
  bool is_hidden = false;     // The process is neither crashed nor paused, and its calls are not reported.
  std::map<std::string, uint32_t> moments = {};  // Counts the opportunities for a fault, by the name of the call.
  bool is_check = false;                         // The process is an Eventually check, and no part of the program.
  int64_t wall_offset_millis = 0;
  int64_t full_until_micros = 0;  // Until then a script keeps the program's files from growing.
  // Holds the paths that the program has written with this_process::files since the last power loss.
  std::set<std::string> written_files = {};

  // A Life holds what ends with one process.
  struct Life {
    runtime::MemoryDisk* disk = nullptr;
    std::map<const void*, void*> locals;
    bool handles_stop = false;
    bool is_stop_requested = false;
    bool must_restart = false;  // The process is restarted whatever its exit status.
  };
  Life life = {};
};

class FiberThreads : public kv::internal::Simulator, private RealCallListener {
 public:
  // Makes this object the simulator of the calling thread until it is destroyed.
  explicit FiberThreads(World& world);
  virtual ~FiberThreads();

  // Runs the simulator's `work` on behalf of `actor`.
  void RunAs(Actor& actor, const std::function<void()>& work);
  // Runs a user's `work` outside all processes, where it cannot wait.
  void RunOutside(const std::string& name, const std::function<void()>& work);
  // Ends the threads of a dead process. Its event loops destroy their servers and clients, and no other thread runs.
  void Abandon(Actor& actor);
  // Declares that the calling thread runs an event loop, which it leaves when its process is dead.
  void BecomeLoop();
  // Runs a parked thread within the current task of its process.
  void ResumeAtOnce(ThreadId thread);
  // Ends the calling process once its thread has returned or waits.
  void Exit(int status);
  // Returns an error if a thread has been waiting for a Mutex since `micros` or earlier.
  absl::Status CheckMutexWaits(int64_t micros) const;
  // Adds to the run's violation where the threads of the program wait.
  void ShowWaitingThreads();
  void AllowRealClock() { allows_real_clock_ = true; }
  void AllowRealFiles() { allows_real_files_ = true; }
  Actor& actor() const { return *actor_; }
  // Fails the run and throws unless a thread is running.
  void RequireThread();

  absl::StatusOr<ThreadId> Start(std::function<void()> work) override;
  void Join(ThreadId thread) override;
  ThreadId CurrentId() const override;
  void Park(const void* key, std::chrono::microseconds timeout) override;
  void Unpark(const void* key) override;
  void Yield() override;
  void LockMutex(const void* mutex) override;
  bool TryLockMutex(const void* mutex) override;
  void UnlockMutex(const void* mutex) override;
  void*& LocalSlot(const void* key) override;
  bool WaitForStop(std::chrono::microseconds timeout) override;
  void RequestStop() override;
  void Abort(std::string_view why) override;
  void AllowAbort() override;
  void ReportMisuse(const std::string& what) override;

 protected:
  bool is_in_user_thread() const;
  // Fails the run if the caller may not make `call`. `earlier` is the stack of a call that has returned, or null.
  void ReportRealCall(RealCall call, const char* path, const CallStack* earlier);
  bool allows_real_clock() const { return allows_real_clock_; }
  // Returns true if the calling thread is inside a library whose real calls decide nothing.
  virtual bool IsInTrustedLibrary() const = 0;

  World& world_;

 private:
  struct FiberThread;
  struct Ownership {
    ThreadId thread = 0;
    uint64_t depth = 0;
  };

  // Parks the calling thread on `key`, which only `other` can unpark. Fails the run if that can never happen.
  void AwaitThread(ThreadId other, const void* key);
  // Fails the run because of what the calling process does in `stack`. `what` continues a sentence that begins with its
  // name.
  void FailAt(const CallStack& stack, const char* property, const std::string& what);
  void OnRealCall(RealCall call, const char* path) override { ReportRealCall(call, path, nullptr); }
  void OnRecursiveLock(const void* mutex, bool is_held) override;
  void OnSeed() override { has_seeded_ = true; }
  void OnAbort() override;
  void OnExit(int status) override;
  void RunBody(FiberThread& thread);
  int64_t DrawLatency();
  void WakeAfter(FiberThread& thread, int64_t micros);
  void Resume(FiberThread& thread);

  Actor simulator_{{"the simulator"}};
  Actor* actor_ = &simulator_;
  FiberThread* running_ = nullptr;
  CallStack* wanted_stack_ = nullptr;  // While this is set, a resumed thread only stores its stack there.
  bool allows_real_clock_ = false;
  bool allows_real_files_ = false;
  bool has_seeded_ = false;  // The run has seeded rand, whose numbers then repeat.
  ThreadId last_id_;
  std::map<ThreadId, std::unique_ptr<FiberThread>> threads_;
  std::map<const void*, Ownership> mutexes_;      // Holds the locked ones.
  std::map<const void*, ThreadId> real_lockers_;  // Holds the thread that has last locked each std::recursive_mutex.
  // These stacks stay mapped, because requests in flight and checks may point into them.
  std::vector<std::unique_ptr<FiberThread>> abandoned_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_FIBER_THREADS_H_
