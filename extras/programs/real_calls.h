// A simulated program that uses the real clock, real threads, files or sockets cannot be replayed. This file's source
// defines those functions of the C library, tells a listener of each call, and then passes the call on.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_REAL_CALLS_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_REAL_CALLS_H_

#include <cstdint>

namespace lockstep::sim::app {

enum class RealCall : uint8_t { kClock, kSleep, kThread, kRandom, kSocket, kFile, kDiskSpace, kSharedRandom };

// Returns what the call does, and what to use instead.
const char* Explain(RealCall call);

class RealCallListener {
 public:
  // `path` is that of a file, or null.
  virtual void OnRealCall(RealCall call, const char* path) = 0;
  // Reports a call of srand or srandom.
  virtual void OnSeed() = 0;
  // Reports that a recursive mutex of the C library is about to be locked.
  virtual void OnRecursiveLock(const void* mutex, bool is_held) = 0;
  // If this returns, the real process aborts.
  virtual void OnAbort() = 0;
  // Reports a call of exit, quick_exit or _Exit. If it returns, the real process ends.
  virtual void OnExit(int status) = 0;

 protected:
  ~RealCallListener() = default;
};

// Sets the listener of this thread, and returns the former one. Either may be null.
RealCallListener* SetRealCallListener(RealCallListener* listener);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_REAL_CALLS_H_
