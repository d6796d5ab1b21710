#include "sim/process/stack_context.h"

#include <algorithm>

#include "sim/process/supervisor.h"

namespace lockstep::sim {
namespace {

// A run fails if this many tasks run without simulated time advancing.
constexpr uint64_t kTasksAtOneTimeMax = 200'000;

}  // namespace

void StackContext::RunNextTask() {
  Supervisor* next = nullptr;
  int64_t due = tasks.next_due().value_or(INT64_MAX);
  TaskList* outside = &tasks;
  for (TaskList* client : client_tasks) {
    const int64_t its_due = client->next_due().value_or(INT64_MAX);
    if (its_due >= due) continue;
    due = its_due;
    outside = client;
  }
  for (Supervisor* supervisor : supervisors) {
    const int64_t its_due = supervisor->next_due();
    if (its_due >= due) continue;
    due = its_due;
    next = supervisor;
  }
  if (due == INT64_MAX) return world.Fail("Liveness", kNoNode, "no task is left");
  tasks_at_this_time_ = due == world.now ? tasks_at_this_time_ + 1 : 0;
  if (tasks_at_this_time_ > kTasksAtOneTimeMax) {
    return world.Fail("Liveness", {next != nullptr ? next->number() : 0, 0}, "tasks run in an endless loop");
  }
  world.now = due;
  ++world.events;
  const auto stream = next == nullptr ? world.DrawAs(StreamKind::kClient, kOtherClients)
                                      : world.DrawAs(StreamKind::kServer, next->number());
  next == nullptr ? outside->RunNext() : next->RunNextTask();
  if (next != nullptr && next->process() != nullptr) next->process()->CheckNames();
  if (next == nullptr && outside != &tasks) MaybePause(*outside, 0);
  if (next != nullptr && next->can_be_stopped() && next->process()->meets_faults())
    MaybePause(next->process()->tasks(), next->number());
  for (Supervisor* supervisor : supervisors) supervisor->Reap();
}

// A pause at a random time seldom falls between a request and its response.
void StackContext::MaybePause(TaskList& paused, uint32_t server) {
  if (!world.faults_on || !has_fault(Fault::kPause) || paused.is_paused()) return;
  if (server == 0 && paused.next_due() <= world.now) return;
  // A server runs far more tasks than a client.
  if (!world.Strikes(Fault::kPause, server == 0 ? 20'000 : 500)) return;
  world.Inject(Fault::kPause, FaultPhase::kOnce, {server, 0});
  paused.PauseUntil(world.now + world.choices.Between(1, 2 * pace_micros()));
}

void StackContext::RunFaultPhase() {
  while (!world.failed() && world.now < fault_phase_end_ && world.step < world.scenario.steps_max) RunNextTask();
}

void StackContext::MeasureBeforeFaults(LoadComparison& load, const std::function<void()>& then) {
  world.faults_on = false;
  load.MeasureBefore();
  if (then != nullptr && !world.failed()) then();
  world.faults_on = true;
  fault_phase_end_ += world.now;
}

void StackContext::EndFaultPhaseSoon() { fault_phase_end_ = std::min(fault_phase_end_, world.now + pace_micros()); }

void StackContext::MaybeDrift(TaskList& clocked, uint32_t server, int64_t ppm_max) {
  if (ppm_max == 0 || !world.Strikes(Fault::kClockDrift)) return;
  const int64_t drift = Pick<int64_t>({ppm_max, -ppm_max, world.choices.Between(-ppm_max, ppm_max)});
  world.Inject(Fault::kClockDrift, FaultPhase::kOnce, {server, 0}, kNoNode, drift);
  clocked.SetDrift(drift);
}

void StackContext::Log(uint32_t server, std::string_view text) const {
  if (world.observer != nullptr && !world.over) world.observer->OnLog(world.now, {server, 0}, text);
}

}  // namespace lockstep::sim
