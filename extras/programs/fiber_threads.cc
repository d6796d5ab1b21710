#include "extras/programs/fiber_threads.h"

#include <cxxabi.h>

#include <algorithm>
#include <set>
#include <stdexcept>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "extras/programs/repeatable_heap.h"
#include "sim/invariant.h"
#include "sim/own/user_call.h"
#include "sim/rocks/fiber.h"
#include "sim/server_disk.h"

namespace lockstep::sim::app {

namespace {

// The tasks of all event loops run on the simulator's own stack, so they share this id with the loops' threads.
constexpr ThreadId kLoopId = 1;
constexpr size_t kThreadsMax = 10'000;
constexpr std::chrono::hours kForever(24 * 10);

// The Itanium C++ ABI keeps this for each thread. A fiber needs its own, because it may wait in a catch block.
struct ExceptionState {
  void* caught = nullptr;
  unsigned uncaught = 0;
};

void SwapExceptionState(ExceptionState& other) {
  std::swap(*reinterpret_cast<ExceptionState*>(abi::__cxa_get_globals()), other);
}

}  // namespace

struct FiberThreads::FiberThread {
  ThreadId id;
  Actor& actor;
  std::function<void()>* work;  // Only the thread itself deletes this, because a crash runs no destructor.
  std::unique_ptr<Fiber> fiber = nullptr;
  const void* key = nullptr;
  ThreadId awaited = 0;
  int64_t locking_since = INT64_MAX;
  runtime::TaskId wakeup = 0;
  bool is_loop = false;
  bool may_abort = false;
  ExceptionState exceptions = {};
};

FiberThreads::FiberThreads(World& world) : world_(world), last_id_(kLoopId) {
  SetCurrent(this);
  SetRealCallListener(this);
}

FiberThreads::~FiberThreads() {
  SetRealCallListener(nullptr);
  SetCurrent(nullptr);
}

void FiberThreads::RunAs(Actor& actor, const std::function<void()>& work) {
  const absl::Cleanup restore = [this, outer = std::exchange(actor_, &actor)] { actor_ = outer; };
  work();
}

void FiberThreads::RunOutside(const std::string& name, const std::function<void()>& work) {
  Actor outside{{name}};
  CallUser(world_, {.function = name.c_str()}, [&] {
    const RepeatableHeap::Scope heap(true);
    RunAs(outside, work);
  });
}

void FiberThreads::Abandon(Actor& actor) {
  for (ThreadId id = 0; threads_.upper_bound(id) != threads_.end();) {
    FiberThread& thread = *threads_.upper_bound(id)->second;
    id = thread.id;
    if (&thread.actor != &actor) continue;
    if (thread.is_loop) RunAs(actor, [&] { Resume(thread); });
    if (auto left = threads_.extract(id)) abandoned_.push_back(std::move(left.mapped()));
  }
}

void FiberThreads::BecomeLoop() {
  running_->is_loop = true;
  RepeatableHeap::Scope::Leave();
}

bool FiberThreads::is_in_user_thread() const { return running_ != nullptr && !running_->is_loop; }

void FiberThreads::RequireThread() {
  if (running_ != nullptr) return;
  const std::string why =
      "waits, uses a file or starts a thread outside the threads of a process. The declaration, checks, operations of "
      "resources and log callbacks must return at once";
  ReportMisuse(why);
  throw std::logic_error(why);
}

absl::StatusOr<ThreadId> FiberThreads::Start(std::function<void()> work) {
  if (actor_->process == nullptr) RequireThread();
  if (threads_.size() + abandoned_.size() >= kThreadsMax) {
    const std::string why =
        absl::StrCat("a simulated run has at most ", kThreadsMax, " threads, with those that crashed");
    world_.Fail("ValidDeploymentProp", kNoNode, why);
    return absl::ResourceExhaustedError(why);
  }
  const ThreadId id = ++last_id_;
  threads_[id] = std::make_unique<FiberThread>(FiberThread{id, *actor_, new std::function<void()>(std::move(work))});
  WakeAfter(*threads_[id], DrawLatency());
  return id;
}

void FiberThreads::RunBody(FiberThread& thread) {
  const Lane& lane = thread.actor.lane;
  const auto fail = [&](const char* what) {
    world_.Fail("UncaughtException", {lane.server, 0}, absl::StrCat(Readable(what, 1000), ", thrown in ", lane.name));
  };
  try {
    const std::unique_ptr<std::function<void()>> work(thread.work);
    (*work)();
  } catch (const ProcessExit&) {
    return;  // Process::Exit has already recorded that the process exited.
  } catch (const InvariantError& error) {
    world_.Fail("InternalInvariant", {lane.server, 0}, error.what());
  } catch (const std::exception& error) {
    fail(error.what());
  } catch (...) {
    fail("an object that is not a std::exception");
  }
}

void FiberThreads::Resume(FiberThread& thread) {
  if (thread.fiber == nullptr) thread.fiber = std::make_unique<Fiber>([this, &thread] { RunBody(thread); });
  const Lane& lane = thread.actor.lane;
  const UserCallScope scope(world_, {.function = lane.name.c_str(), .node = {lane.server, 0}});
  thread.key = nullptr;
  thread.wakeup = 0;
  running_ = &thread;
  SwapExceptionState(thread.exceptions);
  const bool has_returned = [&thread] {
    const RepeatableHeap::Scope heap(!thread.is_loop);
    return thread.fiber->Resume();
  }();
  SwapExceptionState(thread.exceptions);
  running_ = nullptr;
  if (!has_returned) return;
  if (std::ranges::any_of(mutexes_, [&](const auto& mutex) { return mutex.second.thread == thread.id; })) {
    ReportMisuse("ends a thread that holds a Mutex");
  }
  Unpark(&thread);
  threads_.erase(ThreadId{thread.id});
}

void FiberThreads::ResumeAtOnce(ThreadId thread) { Resume(*threads_.at(thread)); }

// The latency of a wakeup decides the order of threads, and makes time pass in a loop that never sleeps.
int64_t FiberThreads::DrawLatency() { return world_.over ? 0 : world_.choices.Between(10, 200); }

void FiberThreads::WakeAfter(FiberThread& thread, int64_t micros) {
  TaskList& tasks = thread.actor.process->tasks();
  if (thread.wakeup != 0) tasks.Cancel(thread.wakeup);
  thread.wakeup = tasks.RunAfter(micros, [this, &thread] { Resume(thread); });
}

void FiberThreads::Join(ThreadId thread) {
  while (thread != CurrentId() && threads_.contains(thread)) AwaitThread(thread, threads_[thread].get());
}

void FiberThreads::AwaitThread(ThreadId other, const void* key) {
  RequireThread();
  ThreadId last = other;
  while (threads_.contains(last) && threads_[last]->awaited != 0) last = threads_[last]->awaited;
  if (last == running_->id && !world_.failed()) {
    world_.Fail("NoDeadlockProp", {actor_->lane.server, 0},
                "threads of " + actor_->lane.name + " wait for each other in Mutex::lock or Thread::Join");
    ShowWaitingThreads();
  } else if (!threads_.contains(other) || &threads_[other]->actor != actor_) {
    ReportMisuse(
        "waits for a Mutex or a Thread of another process, or of one that has crashed. Keep neither in a static "
        "variable");
  } else {
    running_->awaited = other;
  }
  Park(key, kForever);
}

void FiberThreads::LockMutex(const void* mutex) {
  Yield();
  if (running_ != nullptr) running_->locking_since = world_.now;
  while (mutexes_.try_emplace(mutex, Ownership{CurrentId()}).first->second.thread != CurrentId()) {
    AwaitThread(mutexes_[mutex].thread, mutex);
  }
  if (running_ != nullptr) running_->locking_since = INT64_MAX;
  ++mutexes_[mutex].depth;
}

bool FiberThreads::TryLockMutex(const void* mutex) {
  Yield();
  Ownership& ownership = mutexes_.try_emplace(mutex, Ownership{CurrentId()}).first->second;
  if (ownership.thread != CurrentId()) return false;
  ++ownership.depth;
  return true;
}

absl::Status FiberThreads::CheckMutexWaits(int64_t micros) const {
  for (const auto& [id, thread] : threads_) {
    if (thread->locking_since <= micros)
      return absl::AbortedError("a thread of " + thread->actor.lane.name + " still waits for a Mutex");
  }
  return absl::OkStatus();
}

void FiberThreads::UnlockMutex(const void* mutex) {
  if (mutexes_[mutex].thread != CurrentId()) return ReportMisuse("unlocks a Mutex that the thread does not hold");
  if (--mutexes_[mutex].depth != 0) return;
  mutexes_.erase(mutex);
  Unpark(mutex);
}

void FiberThreads::ReportMisuse(const std::string& what) { FailAt(CallStack::Capture(), "ValidDeploymentProp", what); }

// Stacks go to the violation's output, which neither the digest nor a trace includes.
void FiberThreads::FailAt(const CallStack& stack, const char* property, const std::string& what) {
  if (world_.failed()) return;
  world_.Fail(property, {actor_->lane.server, 0}, absl::StrCat(actor_->lane.name, " ", what));
  const RepeatableHeap::Scope elsewhere(false);
  if (world_.violation.has_value()) world_.violation->output = DescribeStacks({{"Stack:", stack}});
}

void FiberThreads::ShowWaitingThreads() {
  if (!world_.violation.has_value()) return;
  const RepeatableHeap::Scope elsewhere(false);
  std::map<CallStack, std::map<std::string, int>> waiters;
  std::set<CallStack> ordinary;  // A process that is not stuck waits there too.
  for (const auto& [id, thread] : threads_) {
    if (thread->fiber == nullptr || thread->is_loop || thread->actor.is_hidden) continue;
    CallStack stack;
    if (thread.get() == running_) {
      stack = CallStack::Capture();
    } else {
      wanted_stack_ = &stack;
      thread->fiber->Resume();
      wanted_stack_ = nullptr;
    }
    ++waiters[stack][thread->actor.lane.name];
    const bool is_stuck = running_ != nullptr ? &thread->actor == actor_ : thread->actor.life.is_stop_requested;
    if (!is_stuck) ordinary.insert(stack);
  }
  const auto count = [](std::string* out, const auto& waiter) {
    absl::StrAppend(out, waiter.second, waiter.second == 1 ? " thread of " : " threads of ", waiter.first);
  };
  std::vector<TitledStack> stacks;
  stacks.reserve(waiters.size());
  for (const auto& [stack, names] : waiters) stacks.push_back({absl::StrJoin(names, ", ", count) + ":", stack});
  std::stable_partition(stacks.begin(), stacks.end(),
                        [&](const TitledStack& titled) { return !ordinary.contains(titled.stack); });
  if (!stacks.empty()) world_.violation->output = "Where each thread waits:\n" + DescribeStacks(stacks);
}

ThreadId FiberThreads::CurrentId() const { return is_in_user_thread() ? running_->id : kLoopId; }

void FiberThreads::Park(const void* key, std::chrono::microseconds timeout) {
  RequireThread();
  running_->key = key;
  if (timeout < kForever) WakeAfter(*running_, timeout.count() + DrawLatency());
  Fiber& fiber = *running_->fiber;
  for (fiber.Suspend(); wanted_stack_ != nullptr; fiber.Suspend()) *wanted_stack_ = CallStack::Capture();
}

void FiberThreads::Unpark(const void* key) {
  for (const auto& [id, thread] : threads_) {
    if (thread->key != key) continue;
    thread->key = nullptr;
    thread->awaited = 0;
    WakeAfter(*thread, thread->is_loop ? 0 : DrawLatency());
  }
}

void FiberThreads::Yield() {
  if (is_in_user_thread()) Park(nullptr, {});
}

void FiberThreads::Exit(int status) {
  if (!actor_->is_hidden) Log(absl::StrCat("exits with status ", status));
  actor_->has_finished = status == 0 && !actor_->life.must_restart;
  actor_->process->ExitAtOnce();
}

void FiberThreads::OnExit(int status) {
  if (!is_in_user_thread()) return;
  Exit(status);
  Park(nullptr, kForever);
}

void*& FiberThreads::LocalSlot(const void* key) {
  if (actor_->process == nullptr)
    ReportMisuse("uses a PerProcess variable outside a process; share records with checks through Deployment::Make");
  return actor_->life.locals[key];
}

bool FiberThreads::WaitForStop(std::chrono::microseconds timeout) {
  Actor::Life& life = actor_->life;
  life.handles_stop = true;
  life.is_stop_requested || timeout.count() == 0 ? Yield() : Park(&life.is_stop_requested, timeout);
  return life.is_stop_requested;
}

void FiberThreads::RequestStop() {
  actor_->life.is_stop_requested = true;
  Unpark(&actor_->life.is_stop_requested);
}

void FiberThreads::Abort(std::string_view why) {
  RequireThread();
  Log("aborts: " + std::string(why));
  actor_->process->Kill();
  Park(nullptr, kForever);
}

void FiberThreads::AllowAbort() {
  if (is_in_user_thread()) running_->may_abort = true;
}

void FiberThreads::OnAbort() {
  if (is_in_user_thread() && running_->may_abort) Abort("it has lost a lease or a lock");
}

void FiberThreads::ReportRealCall(RealCall call, const char* path, const CallStack* earlier) {
  const bool is_of_files = call == RealCall::kFile || call == RealCall::kDiskSpace;
  // The declaration and the checks may use real files.
  const bool is_users = is_in_user_thread() || (actor_ != &simulator_ && actor_->process == nullptr && !is_of_files);
  if (!is_users || (call == RealCall::kClock && allows_real_clock_) || (is_of_files && allows_real_files_)) return;
  if (call == RealCall::kSharedRandom && has_seeded_) return;
  if (IsInTrustedLibrary()) return;
  FailAt(earlier != nullptr ? *earlier : CallStack::Capture(), "DeterministicProp",
         Explain(call) + (path == nullptr ? "" : ": " + Readable(path, 200)));
  if (running_ != nullptr) Park(nullptr, kForever);
}

// All simulated threads are one thread to the C library.
void FiberThreads::OnRecursiveLock(const void* mutex, bool is_held) {
  if (!is_in_user_thread() || std::exchange(real_lockers_[mutex], running_->id) == running_->id || !is_held) return;
  ReportMisuse(
      "locks a std::recursive_mutex that another thread holds, which would not exclude it here; use "
      "kv::this_process::Mutex");
  Park(nullptr, kForever);
}

}  // namespace lockstep::sim::app
