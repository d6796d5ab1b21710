#include "sim/application/real_calls.h"

#include <dlfcn.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

namespace lockstep::sim::app {

namespace {

thread_local RealCallListener* real_call_listener = nullptr;

// A sanitizer's interceptor must see the call. It comes after this file's definition only if it is a shared library.
void* FindOriginal(const char* interceptor, const char* name) {
  void* const intercepted = dlsym(RTLD_DEFAULT, interceptor);
  return intercepted != nullptr ? intercepted : dlsym(RTLD_NEXT, name);
}

}  // namespace

const char* Explain(RealCall call) {
  switch (call) {
    case RealCall::kClock:
      return "reads the real clock; use kv::this_process::Now or WallTime, or Deployment::AllowRealClock if the time "
             "is only logged";
    case RealCall::kSleep:
      return "blocks a real thread by sleeping; use kv::this_process::Sleep";
    case RealCall::kThread:
      return "starts a real thread; use kv::this_process::Thread";
    case RealCall::kRandom:
      return "draws a real random number; use kv::this_process::Random";
    case RealCall::kSocket:
      return "opens a real socket; model the other side with Deployment::AddResource";
  }
  return "";
}

void SetRealCallListener(RealCallListener* listener) { real_call_listener = listener; }

// The definitions are weak, so that a program may have its own.
// NOLINTBEGIN(bugprone-macro-parentheses)
#define LOCKSTEP_HOOK(report, Result, Hook, symbol, parameters, arguments)       \
  [[gnu::weak]] Result Hook parameters __asm__(symbol);                          \
  Result Hook parameters {                                                       \
    if (real_call_listener != nullptr) real_call_listener->report;               \
    static void* const original = FindOriginal("__interceptor_" symbol, symbol); \
    return reinterpret_cast<decltype(&Hook)>(original) arguments;                \
  }
// NOLINTEND(bugprone-macro-parentheses)

LOCKSTEP_HOOK(OnRealCall(RealCall::kClock), int, ClockGetTime, "clock_gettime", (clockid_t id, timespec* now),
              (id, now))
LOCKSTEP_HOOK(OnRealCall(RealCall::kClock), int, GetTimeOfDay, "gettimeofday", (timeval * now, void* zone), (now, zone))
LOCKSTEP_HOOK(OnRealCall(RealCall::kClock), time_t, GetTime, "time", (time_t * now), (now))
LOCKSTEP_HOOK(OnRealCall(RealCall::kSleep), int, NanoSleep, "nanosleep", (const timespec* span, timespec* left),
              (span, left))
LOCKSTEP_HOOK(OnRealCall(RealCall::kSleep), int, ClockNanoSleep, "clock_nanosleep",
              (clockid_t id, int flags, const timespec* span, timespec* left), (id, flags, span, left))
LOCKSTEP_HOOK(OnRealCall(RealCall::kSleep), int, MicroSleep, "usleep", (useconds_t micros), (micros))
LOCKSTEP_HOOK(OnRealCall(RealCall::kSleep), unsigned, SecondSleep, "sleep", (unsigned seconds), (seconds))
LOCKSTEP_HOOK(OnRealCall(RealCall::kThread), int, CreateThread, "pthread_create",
              (pthread_t * thread, const pthread_attr_t* attributes, void* (*work)(void*), void* argument),
              (thread, attributes, work, argument))
LOCKSTEP_HOOK(OnRealCall(RealCall::kRandom), unsigned, DrawFromDevice, "_ZNSt13random_device9_M_getvalEv",
              (void* device), (device))
LOCKSTEP_HOOK(OnRealCall(RealCall::kRandom), ssize_t, GetRandom, "getrandom",
              (void* bytes, size_t size, unsigned flags), (bytes, size, flags))
LOCKSTEP_HOOK(OnRealCall(RealCall::kSocket), int, OpenSocket, "socket", (int domain, int type, int protocol),
              (domain, type, protocol))
LOCKSTEP_HOOK(OnExit(status), void, Exit, "exit", (int status), (status))
LOCKSTEP_HOOK(OnExit(status), void, QuickExit, "quick_exit", (int status), (status))
LOCKSTEP_HOOK(OnExit(status), void, ExitAtOnce, "_Exit", (int status), (status))

#undef LOCKSTEP_HOOK

}  // namespace lockstep::sim::app
