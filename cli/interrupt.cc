#include "cli/interrupt.h"

#include <csignal>

namespace lockstep::cli {
namespace {

std::atomic<bool> interrupted{false};

void Interrupt(int) { interrupted.store(true, std::memory_order_relaxed); }

void Catch(int signal, int flags) {
  struct sigaction action = {};
  action.sa_handler = Interrupt;
  action.sa_flags = flags;
  sigaction(signal, &action, nullptr);
}

}  // namespace

void CatchInterrupts() {
  Catch(SIGINT, static_cast<int>(SA_RESETHAND));
  Catch(SIGTERM, static_cast<int>(SA_RESETHAND));
}

void CatchInterruptsAndRepeatedTermination() {
  Catch(SIGINT, static_cast<int>(SA_RESETHAND));
  Catch(SIGTERM, SA_RESTART);
}

const std::atomic<bool>& Interrupted() { return interrupted; }

}  // namespace lockstep::cli
