#include "cli/isolation/isolated_runner.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <cstring>
#include <memory>
#include <new>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/isolation/run_stream.h"
#include "cli/stacks/stacks.h"
#include "sim/own/user_call.h"
#include "sim/world.h"

namespace lockstep::cli {

// These are testing::Test::HasNonfatalFailure and HasFatalFailure. They are null unless the program links GoogleTest.
[[gnu::weak]] bool GoogleTestHasNonfatalFailure() __asm__("_ZN7testing4Test18HasNonfatalFailureEv");
[[gnu::weak]] bool GoogleTestHasFatalFailure() __asm__("_ZN7testing4Test15HasFatalFailureEv");

namespace {

// One call into user code may draw at most this many random numbers. Shrinking can replace all random numbers with
// 0, and a rejection sampling loop in user code would then never end.
constexpr uint64_t kDrawsPerCallMax = 1 << 22;
constexpr double kLoweredSecondsMin = 0.1;

bool HasTestFailed() {
  if (GoogleTestHasNonfatalFailure == nullptr || GoogleTestHasFatalFailure == nullptr) return false;
  return GoogleTestHasNonfatalFailure() || GoogleTestHasFatalFailure();
}

// LastCall describes a simulator run at the start of its latest call into user code. It is stored in shared memory
// (WorkerChannel::note), so that it can be read after the worker process has died.
struct LastCall {
  bool is_running;
  NodeId node;
  uint64_t steps;
  uint64_t events;
  int64_t time_micros;
  Fingerprint digest;
  decltype(sim::Counters::actions) actions;
  decltype(sim::Counters::transitions) transitions;
  sim::FaultArray<uint64_t> faults;
  uint64_t operations_invoked;
  uint64_t activities;
  std::array<char, 1024> description;  // The text is null-terminated.
};
static_assert(std::is_trivially_copyable_v<LastCall> && sizeof(LastCall) <= kWorkerNoteBytes);

// WorkerRun executes one simulated run inside the worker process, and streams it to the parent process.
class WorkerRun final : private sim::Choices::Source, private sim::UserCallListener {
 public:
  WorkerRun(WorkerChannel& channel, sim::Choices& choices)
      : channel_(channel),
        choices_(choices),
        writer_([&channel](std::string_view bytes) { channel.Send(bytes); }),
        last_(*new (channel.note().data()) LastCall()) {}

  void Run(const sim::Runner& run, const sim::Scenario& scenario, bool is_observed, const sim::Checks& checks) {
    sim::SetUserCallListener(this);
    const bool had_failed = HasTestFailed();
    sim::Choices reported = sim::Choices::FromSource(*this);
    sim::RunResult result = run(scenario, reported, is_observed ? &writer_ : nullptr, checks);
    if (!result.violation.has_value() && !had_failed && HasTestFailed()) {
      result.violation = {"TestExpectationsProp", result.steps, result.simulated_micros, kNoNode,
                          "a GoogleTest expectation failed during the run; the test's output shows which"};
    }
    writer_.OnResult(result);
  }

 private:
  uint64_t Choose(uint64_t bound) override {
    if (calls_.empty()) {
      channel_.Progress();
    } else if (++draws_in_call_ > kDrawsPerCallMax) {
      channel_.GiveUp();
    }
    writer_.OnDraw(bound);
    return choices_.Below(bound);
  }

  uint64_t ChooseFor(const sim::DrawLabel& label, uint64_t bound) override {
    if (choices_.uses_labels()) writer_.OnLabel(label);
    const sim::Choices::Scope scope(choices_, label);
    return Choose(bound);
  }

  void OnEnter(const sim::World& world, const sim::UserCall& call) override {
    calls_.push_back(&call);
    Note(world);
  }

  // Calls into user code can nest: if simulated time passes during one call, other nodes run and call user code too.
  void OnLeave(const sim::World& world) override {
    calls_.pop_back();
    if (!calls_.empty()) return Note(world);
    last_.is_running = false;
    channel_.Progress();
  }

  void Note(const sim::World& world) {
    const sim::UserCall& call = *calls_.back();
    last_.is_running = true;
    last_.node = call.node;
    last_.steps = world.step;
    last_.events = world.events;
    last_.time_micros = world.now;
    last_.digest = world.digest.Finish();
    last_.actions = world.counters.actions;
    last_.transitions = world.counters.transitions;
    last_.faults = world.counters.faults;
    last_.operations_invoked = world.counters.operations_invoked;
    last_.activities = world.counters.activities;
    last_.description[ToString(call).copy(last_.description.data(), last_.description.size() - 1)] = '\0';
    draws_in_call_ = 0;
    channel_.Progress();
  }

  WorkerChannel& channel_;
  sim::Choices& choices_;
  RunWriter writer_;
  LastCall& last_;
  std::vector<const sim::UserCall*> calls_;
  uint64_t draws_in_call_ = 0;
};

// Returns the result of a run whose worker crashed or stalled. The violation's text contains nothing that depends on
// the computer or on the timeouts, because a replay compares that text with the recorded one.
sim::RunResult ResultOfLostRun(const sim::Scenario& scenario, const WorkerEnd& end) {
  LastCall last;
  std::memcpy(&last, end.note.data(), sizeof(last));
  last.description.back() = '\0';
  const std::string call = last.description.data();
  const bool hangs = end.kind == WorkerEnd::Kind::kStalled;
  const std::string what = hangs                                   ? "hangs (an endless loop or a deadlock)"
                           : end.kind == WorkerEnd::Kind::kCrashed ? end.crash
                                                                   : "sent a corrupted result";
  std::string evidence = absl::StrCat(last.is_running ? call : "the run", " ", what);
  const sim::StackInfo& stack = sim::InfoOf(scenario);
  if (last.is_running && hangs) evidence += stack.hang_advice;
  if (last.is_running && !hangs && what.contains("SIGABRT")) evidence += stack.abort_advice;
  if (!last.is_running && !call.empty()) {
    absl::StrAppend(&evidence, " outside your code, which may have corrupted memory. The last call was ", call);
  }
  sim::RunResult result;
  result.violation = {
      hangs ? "CallsReturnProp" : "NoCrashProp", last.steps, last.time_micros, last.node, evidence, end.output};
  result.steps = last.steps;
  result.events = last.events;
  result.simulated_micros = last.time_micros;
  result.digest = last.digest;
  result.counters.actions = last.actions;
  result.counters.transitions = last.transitions;
  result.counters.faults = last.faults;
  result.counters.operations_invoked = last.operations_invoked;
  result.counters.activities = last.activities;
  return result;
}

}  // namespace

sim::Runner Isolated(sim::Runner run, const IsolationOptions& options) {
  const auto stall_seconds = std::make_shared<std::atomic<double>>(options.worker.stall_seconds);
  return [run = std::move(run), options, stall_seconds](const sim::Scenario& scenario, sim::Choices& choices,
                                                        sim::Observer* observer, const sim::Checks& checks) {
    if (!sim::InfoOf(scenario).may_call_users_code) return run(scenario, choices, observer, checks);
    RunReader reader(choices, observer);
    const absl::StatusOr<WorkerEnd> end = RunInWorker(
        {*stall_seconds, options.worker.output},
        [&](WorkerChannel& channel) { WorkerRun(channel, choices).Run(run, scenario, observer != nullptr, checks); },
        [&](std::string_view bytes) { reader.Take(bytes); });
    sim::RunResult result;
    if (!end.ok()) {
      result.violation = {.property = "WorkerStarts",
                          .evidence = absl::StrCat(end.status().message(), ". Use fewer jobs, or run in process")};
      return result;
    }
    if (end->kind == WorkerEnd::Kind::kReturned && reader.result().has_value()) {
      std::fwrite(end->output.data(), 1, end->output.size(), stderr);
      result = *std::move(reader.result());
    } else {
      result = ResultOfLostRun(scenario, *end);
    }
    if (end->kind == WorkerEnd::Kind::kStalled && options.lowers_limit_after_hang) {
      double original = options.worker.stall_seconds;
      const double lowered = std::min(original, std::max(kLoweredSecondsMin, 10 * end->longest_pause_seconds));
      stall_seconds->compare_exchange_strong(original, lowered);
    }
    result.draws = choices.draws();
    return result;
  };
}

}  // namespace lockstep::cli
