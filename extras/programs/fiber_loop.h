// FiberLoop is the event loop of a program's node or client. Each of its tasks is a task of the process, and runs on
// the simulated thread that has called Run. A task may therefore wait, which holds up only this loop.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_FIBER_LOOP_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_FIBER_LOOP_H_

#include <cstdint>
#include <memory>
#include <string>

#include "extras/programs/fiber_threads.h"
#include "runtime/posix/simulator.h"
#include "runtime/task_queue.h"

namespace lockstep::sim::app {

class Kernel;

class FiberLoop final : public runtime::ProgramLoop, private runtime::Clock, private runtime::Scheduler {
 public:
  // The loop belongs to the calling process. `owner` outlives it.
  FiberLoop(member::Context& context, Kernel& kernel, const runtime::EventLoop& owner);
  ~FiberLoop() override;

  // Cuts the loop off from its process, which is dead. A crash runs no destructor, so the loop may never be destroyed.
  void Abandon();

  runtime::Clock& clock() override { return *this; }
  runtime::Scheduler& scheduler() override { return *this; }
  std::unique_ptr<runtime::Network> OpenNetwork(std::shared_ptr<runtime::TlsContext> tls) override;
  runtime::EventLoop* real() override { return nullptr; }
  void Post(runtime::Task task) override;
  void Run() override;
  void Stop() override;
  absl::StatusOr<std::unique_ptr<runtime::Files>> OpenDirectory(const std::string& path) override;
  absl::StatusOr<std::shared_ptr<void>> LockDirectory(const std::string& path) override;
  bool HasContent(const std::string& path) override;

 private:
  Now ReadMonotonic() const override { return process_ == nullptr ? Now() : process_->tasks().ReadMonotonic(); }
  int64_t ReadWallMillis() const override { return process_ == nullptr ? 0 : process_->tasks().ReadWallMillis(); }
  runtime::TaskId RunAfter(int64_t delay_micros, runtime::Task task) override;
  void Cancel(runtime::TaskId id) override { tasks_.Cancel(id); }
  // Makes sure that an idle thread in Run is resumed when it has something to do.
  void ScheduleWakeup();
  void DropTasks();

  Kernel& kernel_;
  const runtime::EventLoop& owner_;
  Actor& actor_;
  const uint64_t process_id_;
  member::Process* process_;  // This is null once the process has ended.
  runtime::TaskQueue tasks_;
  ThreadId idle_thread_ = 0;
  runtime::Timer wakeup_;
  int64_t wakeup_micros_ = 0;
  bool is_stopped_ = false;
  bool is_abandoned_ = false;
  ProcessNetwork network_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_FIBER_LOOP_H_
