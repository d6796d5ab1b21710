#include "cli/isolation/crash_handler.h"

#include <execinfo.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <string_view>

#include "absl/debugging/symbolize.h"
#include "absl/strings/str_cat.h"

namespace lockstep::cli {
namespace {

struct FatalSignal {
  int number;
  const char* description;
};
constexpr std::array<FatalSignal, 6> kFatalSignals = {{
    {SIGABRT, "SIGABRT (a failed assertion, abort(), or a corrupted heap)"},
    {SIGSEGV, "SIGSEGV (a segmentation fault or a stack overflow)"},
    {SIGBUS, "SIGBUS (an invalid memory access)"},
    {SIGFPE, "SIGFPE (an integer division by zero)"},
    {SIGILL, "SIGILL (an illegal instruction or a trap)"},
    {SIGTRAP, "SIGTRAP (a trap)"},
}};

std::atomic<int>* received_signal = nullptr;
bool handler_prints_stack = false;

void WriteToStderr(std::string_view text) {
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

// This function allocates nothing, because the heap may be corrupted or locked.
void PrintStack() {
  constexpr int kHandlerFrames = 2;  // The top two frames are the signal handler and the kernel's trampoline.
  std::array<void*, kHandlerFrames + 14> frames;
  const int count = backtrace(frames.data(), static_cast<int>(frames.size()));
  WriteToStderr("Stack:\n");
  for (int i = kHandlerFrames; i < count; ++i) {
    // A return address may point past the end of the calling function, so the symbol lookup uses the byte before it.
    const char* const address = static_cast<const char*>(frames[i]) - (i == kHandlerFrames ? 0 : 1);
    std::array<char, 160> name;
    if (!absl::Symbolize(address, name.data(), static_cast<int>(name.size()))) continue;
    WriteToStderr("  ");
    WriteToStderr(name.data());
    WriteToStderr("\n");
  }
}

[[gnu::flatten]] void HandleFatalSignal(int signal) {
  int none = 0;
  if (received_signal->compare_exchange_strong(none, signal) && handler_prints_stack) PrintStack();
  raise(signal);
}

}  // namespace

void PrepareCrashHandler() {
  void* frame = nullptr;
  backtrace(&frame, 1);
}

void InstallCrashHandler(std::atomic<int>& signal, bool prints_stack) {
  received_signal = &signal;
  handler_prints_stack = prints_stack;
  const rlimit no_core = {0, 0};
  setrlimit(RLIMIT_CORE, &no_core);
  static std::array<char, 256 << 10> handler_stack;
  const stack_t stack = {.ss_sp = handler_stack.data(), .ss_flags = 0, .ss_size = handler_stack.size()};
  sigaltstack(&stack, nullptr);
  struct sigaction action = {};
  action.sa_handler = HandleFatalSignal;
  action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND | SA_NODEFER);
  for (const FatalSignal& fatal : kFatalSignals) sigaction(fatal.number, &action, nullptr);
}

std::string DescribeSignal(int signal) {
  for (const FatalSignal& fatal : kFatalSignals) {
    if (fatal.number == signal) return fatal.description;
  }
  return signal == SIGKILL ? "SIGKILL (perhaps the system ran out of memory)" : absl::StrCat("signal ", signal);
}

}  // namespace lockstep::cli
