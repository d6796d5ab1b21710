#include "cli/hang_guard.h"

#include <unistd.h>

#include <atomic>
#include <csignal>
#include <ctime>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/choices.h"

namespace lockstep::cli {
namespace {

constexpr int kTickMillis = 100;

struct GuardedRun {
  const sim::Choices& choices;
  const std::string subject;
  const std::string advice;
  const int idle_millis_max;
  uint64_t draws = 0;
  int idle_millis = 0;
};

thread_local std::atomic<GuardedRun*> guarded_run = nullptr;

// While a ThreadTicks exists, its thread gets SIGVTALRM at intervals of its own CPU time.
class ThreadTicks {
 public:
  ThreadTicks() {
    sigevent event = {};
    event.sigev_notify = SIGEV_THREAD_ID;
    event.sigev_signo = SIGVTALRM;
    event._sigev_un._tid = gettid();
    exists_ = timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &timer_) == 0;
    constexpr timespec kTick{0, int64_t{kTickMillis} * 1'000'000};
    constexpr itimerspec kTicks{kTick, kTick};
    if (exists_) timer_settime(timer_, 0, &kTicks, nullptr);
  }
  ~ThreadTicks() {
    if (exists_) timer_delete(timer_);
    guarded_run = nullptr;
  }

 private:
  timer_t timer_ = {};
  bool exists_ = false;
};

void Report(const GuardedRun& run, std::string_view what) {
  for (const std::string_view text : {std::string_view(run.subject), what, std::string_view(run.advice)}) {
    [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
  }
}

void OnCrash(int signal) {
  if (const GuardedRun* const run = guarded_run) Report(*run, " crashes");
  raise(signal);
}

// A sanitizer's handlers stay, because they say more.
void ReportCrashes() {
  for (const int signal : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV}) {
    struct sigaction action = {};
    if (sigaction(signal, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = OnCrash;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    sigaction(signal, &action, nullptr);
  }
}

void OnCpuTick(int /*signal*/) {
  GuardedRun* const run = guarded_run;
  if (run == nullptr) return;
  const uint64_t draws = run->choices.draws();
  run->idle_millis = std::exchange(run->draws, draws) == draws ? run->idle_millis + kTickMillis : 0;
  if (run->idle_millis < run->idle_millis_max) return;
  Report(*run, " runs in an endless loop");
  _exit(1);
}

}  // namespace

sim::Runner GuardAgainstHangs(sim::Runner run, int cpu_millis) {
  struct sigaction action = {};
  action.sa_handler = OnCpuTick;
  action.sa_flags = SA_RESTART;
  sigaction(SIGVTALRM, &action, nullptr);
  ReportCrashes();
  return [run = std::move(run), cpu_millis](const sim::Scenario& scenario, sim::Choices& choices,
                                            sim::Observer* observer, const sim::Checks& checks) {
    GuardedRun guarded{choices, absl::StrCat("\nFAILED: seed ", scenario.seed),
                       absl::StrCat(". To find the cause, run the same command in a debugger with --start-seed=",
                                    scenario.seed, " --seeds=1\n"),
                       cpu_millis};
    guarded_run = &guarded;
    const ThreadTicks ticks;
    return run(scenario, choices, observer, checks);
  };
}

}  // namespace lockstep::cli
