#include "extras/programs/fiber_loop.h"

#include <utility>

#include "extras/programs/kernel.h"
#include "extras/programs/loop_files.h"
#include "extras/programs/loop_network.h"

namespace lockstep::sim::app {

FiberLoop::FiberLoop(member::Context& context, Kernel& kernel, const runtime::EventLoop& owner)
    : kernel_(kernel),
      owner_(owner),
      actor_(kernel.actor()),
      process_id_(kernel.ProcessId()),
      process_(actor_.process),
      wakeup_(process_->tasks()),
      network_(context, *this, actor_.lane.server, is_abandoned_) {
  network_.SetName(actor_.lane.name);
  kernel.AtProcessEnd(this, [this] { Abandon(); });
}

FiberLoop::~FiberLoop() {
  if (process_ == nullptr) return;
  kernel_.CancelAtProcessEnd(this);
  // A task may own a connection, which must not outlive the network.
  DropTasks();
  Abandon();
}

void FiberLoop::DropTasks() {
  while (tasks_.next_due().has_value()) tasks_.TakeFirst();
}

void FiberLoop::Abandon() {
  is_abandoned_ = true;
  idle_thread_ = 0;
  wakeup_.Stop();
  network_.Disconnect();
  process_ = nullptr;
}

runtime::TaskId FiberLoop::RunAfter(int64_t delay_micros, runtime::Task task) {
  const int64_t now = ReadMonotonic().micros;
  const runtime::TaskId id =
      delay_micros > 0 ? tasks_.Add(now + delay_micros, std::move(task)) : tasks_.AddDue(now, std::move(task));
  ScheduleWakeup();
  return id;
}

void FiberLoop::Post(runtime::Task task) {
  // A static variable can keep this loop for longer than `kernel_` exists.
  runtime::Simulator* const simulator = runtime::Simulator::Current();
  if (simulator != nullptr && simulator->ProcessId() != process_id_) {
    simulator->ReportMisuse(
        "uses a node or a client outside the process that has created it, or after that has ended. Create it in main, "
        "and let the process record what a check needs in an object from Deployment::Make");
  }
  RunAfter(0, std::move(task));
}

void FiberLoop::ScheduleWakeup() {
  if (idle_thread_ == 0) return;
  const int64_t now = ReadMonotonic().micros;
  const int64_t due = is_stopped_ ? now : tasks_.next_due().value_or(INT64_MAX);
  if (due == INT64_MAX || (wakeup_.is_set() && wakeup_micros_ <= due)) return;
  wakeup_micros_ = due;
  wakeup_.Set(due - now, [this] { kernel_.ResumeAtOnce(std::exchange(idle_thread_, 0)); });
}

void FiberLoop::Run() {
  kernel_.RequireThread();
  while (!std::exchange(is_stopped_, false)) {
    idle_thread_ = kernel_.CurrentId();
    ScheduleWakeup();
    kernel_.Park(nullptr, runtime::threading::kWaitMax);
    if (tasks_.next_due().value_or(INT64_MAX) <= ReadMonotonic().micros) tasks_.TakeFirst()();
  }
}

void FiberLoop::Stop() {
  is_stopped_ = true;
  ScheduleWakeup();
}

std::unique_ptr<runtime::Network> FiberLoop::OpenNetwork(std::shared_ptr<runtime::TlsContext> /*tls*/) {
  return std::make_unique<LoopNetwork>(kernel_, scheduler(), network_.Open());
}

absl::StatusOr<std::unique_ptr<runtime::Files>> FiberLoop::OpenDirectory(const std::string& path) {
  return OpenLoopFiles(kernel_, owner_, path);
}

absl::StatusOr<std::shared_ptr<void>> FiberLoop::LockDirectory(const std::string& path) {
  if (absl::Status status = OpenDirectory(path).status(); !status.ok()) return status;
  return process_->LockDirectory(FullPath(path));
}

bool FiberLoop::HasContent(const std::string& path) { return process_->HasContent(FullPath(path)).value_or(false); }

}  // namespace lockstep::sim::app
