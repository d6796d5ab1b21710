#include "extras/programs/real_calls.h"

#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <string_view>
#include <utility>

namespace lockstep::sim::app {

namespace {

thread_local RealCallListener* real_call_listener = nullptr;

// A sanitizer's interceptor must see the call. It comes after this file's definition only if it is a shared library.
void* FindOriginal(const char* interceptor, const char* name) {
  void* const intercepted = dlsym(RTLD_DEFAULT, interceptor);
  return intercepted != nullptr ? intercepted : dlsym(RTLD_NEXT, name);
}

void ReportCall(RealCall call) { real_call_listener->OnRealCall(call, nullptr); }

// Libraries read what describes the computer, and the handler of a crash reads symbols on a stack of its own.
void ReportFile(const char* path) {
  const std::string_view name = path == nullptr ? "" : path;
  for (const char* prefix :
       {"/proc/", "/sys/", "/dev/null", "/dev/std", "/etc/localtime", "/usr/share/zoneinfo/", "/usr/lib/ssl/"}) {
    if (name.starts_with(prefix)) return;
  }
  if (stack_t stack{}; sigaltstack(nullptr, &stack) == 0 && (stack.ss_flags & SS_ONSTACK) != 0) return;
  real_call_listener->OnRealCall(name == "/dev/urandom" || name == "/dev/random" ? RealCall::kRandom : RealCall::kFile,
                                 path);
}

void ReportLock(const pthread_mutex_t* mutex) {
  if ((mutex->__data.__kind & 3) == PTHREAD_MUTEX_RECURSIVE)
    real_call_listener->OnRecursiveLock(mutex, mutex->__data.__count != 0);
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
      return "opens a real socket; use kv::this_process::Messenger, or model the other side with "
             "Deployment::AddResource";
    case RealCall::kFile:
      return "uses a real file; use kv::this_process::files, or Deployment::AllowRealFiles if it never changes or is "
             "only a log";
    case RealCall::kDiskSpace:
      return "reads the free space of a real disk; handle the errors of kv::this_process::files instead, or use "
             "Deployment::AllowRealFiles if it is only logged";
    case RealCall::kSharedRandom:
      return "calls rand or random, whose numbers depend on the runs before this one; use kv::this_process::Random";
  }
  return "";
}

RealCallListener* SetRealCallListener(RealCallListener* listener) {
  return std::exchange(real_call_listener, listener);
}

// The definitions are weak, so that a program may have its own.
// NOLINTBEGIN(bugprone-macro-parentheses)
#define LOCKSTEP_HOOK(report, Result, Hook, symbol, parameters, arguments)       \
  [[gnu::weak]] Result Hook parameters __asm__(symbol);                          \
  Result Hook parameters {                                                       \
    if (real_call_listener != nullptr) report;                                   \
    static void* const original = FindOriginal("__interceptor_" symbol, symbol); \
    return reinterpret_cast<decltype(&Hook)>(original) arguments;                \
  }
// NOLINTEND(bugprone-macro-parentheses)

LOCKSTEP_HOOK(ReportCall(RealCall::kClock), int, ClockGetTime, "clock_gettime", (clockid_t id, timespec* now),
              (id, now))
LOCKSTEP_HOOK(ReportCall(RealCall::kClock), int, GetTimeOfDay, "gettimeofday", (timeval * now, void* zone), (now, zone))
LOCKSTEP_HOOK(ReportCall(RealCall::kClock), time_t, GetTime, "time", (time_t * now), (now))
LOCKSTEP_HOOK(ReportCall(RealCall::kSleep), int, NanoSleep, "nanosleep", (const timespec* span, timespec* left),
              (span, left))
LOCKSTEP_HOOK(ReportCall(RealCall::kSleep), int, ClockNanoSleep, "clock_nanosleep",
              (clockid_t id, int flags, const timespec* span, timespec* left), (id, flags, span, left))
LOCKSTEP_HOOK(ReportCall(RealCall::kSleep), int, MicroSleep, "usleep", (useconds_t micros), (micros))
LOCKSTEP_HOOK(ReportCall(RealCall::kSleep), unsigned, SecondSleep, "sleep", (unsigned seconds), (seconds))
LOCKSTEP_HOOK(ReportCall(RealCall::kThread), int, CreateThread, "pthread_create",
              (pthread_t * thread, const pthread_attr_t* attributes, void* (*work)(void*), void* argument),
              (thread, attributes, work, argument))
LOCKSTEP_HOOK(ReportCall(RealCall::kRandom), unsigned, DrawFromDevice, "_ZNSt13random_device9_M_getvalEv",
              (void* device), (device))
LOCKSTEP_HOOK(ReportCall(RealCall::kRandom), ssize_t, GetRandom, "getrandom",
              (void* bytes, size_t size, unsigned flags), (bytes, size, flags))
LOCKSTEP_HOOK(ReportCall(RealCall::kSharedRandom), int, DrawInteger, "rand", (), ())
LOCKSTEP_HOOK(ReportCall(RealCall::kSharedRandom), int64_t, DrawLong, "random", (), ())
LOCKSTEP_HOOK(real_call_listener->OnSeed(), void, SeedIntegers, "srand", (unsigned seed), (seed))
LOCKSTEP_HOOK(real_call_listener->OnSeed(), void, SeedLongs, "srandom", (unsigned seed), (seed))
LOCKSTEP_HOOK(ReportCall(RealCall::kDiskSpace), int, StatDisk, "statvfs", (const char* path, void* status),
              (path, status))
LOCKSTEP_HOOK(ReportCall(RealCall::kDiskSpace), int, StatLargeDisk, "statvfs64", (const char* path, void* status),
              (path, status))
LOCKSTEP_HOOK(ReportCall(RealCall::kSocket), int, OpenSocket, "socket", (int domain, int type, int protocol),
              (domain, type, protocol))
LOCKSTEP_HOOK(real_call_listener->OnExit(status), void, Exit, "exit", (int status), (status))
LOCKSTEP_HOOK(real_call_listener->OnExit(status), void, QuickExit, "quick_exit", (int status), (status))
LOCKSTEP_HOOK(real_call_listener->OnExit(status), void, ExitAtOnce, "_Exit", (int status), (status))
LOCKSTEP_HOOK(real_call_listener->OnAbort(), void, Abort, "abort", (), ())
LOCKSTEP_HOOK(ReportLock(mutex), int, LockMutex, "pthread_mutex_lock", (pthread_mutex_t * mutex), (mutex))
LOCKSTEP_HOOK(ReportLock(mutex), int, TryLockMutex, "pthread_mutex_trylock", (pthread_mutex_t * mutex), (mutex))
LOCKSTEP_HOOK(ReportFile(path), int, OpenFile, "open", (const char* path, int flags, mode_t mode), (path, flags, mode))
LOCKSTEP_HOOK(ReportFile(path), int, OpenLargeFile, "open64", (const char* path, int flags, mode_t mode),
              (path, flags, mode))
LOCKSTEP_HOOK(ReportFile(path), int, OpenFileAt, "openat", (int at, const char* path, int flags, mode_t mode),
              (at, path, flags, mode))
LOCKSTEP_HOOK(ReportFile(path), int, OpenLargeFileAt, "openat64", (int at, const char* path, int flags, mode_t mode),
              (at, path, flags, mode))
LOCKSTEP_HOOK(ReportFile(path), int, CreateFile, "creat", (const char* path, mode_t mode), (path, mode))
LOCKSTEP_HOOK(ReportFile(path), int, CreateTemporary, "mkstemp", (char* path), (path))
LOCKSTEP_HOOK(ReportFile(path), void*, OpenStream, "fopen", (const char* path, const char* mode), (path, mode))
LOCKSTEP_HOOK(ReportFile(path), void*, OpenLargeStream, "fopen64", (const char* path, const char* mode), (path, mode))
LOCKSTEP_HOOK(ReportFile(path), void*, OpenDirectory, "opendir", (const char* path), (path))
LOCKSTEP_HOOK(ReportFile(path), int, CreateDirectory, "mkdir", (const char* path, mode_t mode), (path, mode))
LOCKSTEP_HOOK(ReportFile(path), int, StatFile, "stat", (const char* path, void* status), (path, status))
LOCKSTEP_HOOK(ReportFile(path), int, AccessFile, "access", (const char* path, int mode), (path, mode))
LOCKSTEP_HOOK(ReportFile(path), int, RenameFile, "rename", (const char* path, const char* to), (path, to))
LOCKSTEP_HOOK(ReportFile(path), int, UnlinkFile, "unlink", (const char* path), (path))
LOCKSTEP_HOOK(ReportFile(path), int, RemoveFile, "remove", (const char* path), (path))

#undef LOCKSTEP_HOOK

}  // namespace lockstep::sim::app
