#include "sim/rocks/rocksdb_hooks.h"

#include <dlfcn.h>
#include <pthread.h>
#include <rocksdb/env.h>

#include <string_view>

#include "core/check.h"

namespace lockstep::sim {
namespace {

constexpr const char* kName = "lockstep.HookedClock";

HookedClock* AsHooked(rocksdb::SystemClock* clock) {
  return clock != nullptr && std::string_view(clock->Name()) == kName ? static_cast<HookedClock*>(clock) : nullptr;
}

}  // namespace

const char* HookedClock::Name() const { return kName; }

}  // namespace lockstep::sim

// RocksDB does not install the headers of these classes, so the parts that the hooks use are declared here.
namespace rocksdb {

namespace port {
class Mutex {
 public:
  void Lock();
  void Unlock();
};
}  // namespace port

class InstrumentedCondVar {
 public:
  void Wait();
  void WaitInternal();

  pthread_cond_t variable;
  port::Mutex* mutex;
  void* statistics;
  SystemClock* clock;
};

class DBImpl {
 public:
  static std::string GenerateDbSessionId(Env* env);
};

void InstrumentedCondVar::Wait() {
  lockstep::sim::HookedClock* const hooked = lockstep::sim::AsHooked(clock);
  if (hooked == nullptr) return WaitInternal();
  port::Mutex& held = *mutex;
  held.Unlock();
  try {
    hooked->AwaitSignal();
  } catch (...) {  // A deadlock ends the run. RocksDB's destructors expect the mutex to be locked.
    held.Lock();
    throw;
  }
  held.Lock();
}

std::string DBImpl::GenerateDbSessionId(Env* env) {
  auto* const hooked = lockstep::sim::AsHooked(env != nullptr ? env->GetSystemClock().get() : nullptr);
  if (hooked != nullptr) return hooked->NextSessionId();
  void* const original = dlsym(RTLD_NEXT, "_ZN7rocksdb6DBImpl19GenerateDbSessionIdB5cxx11EPNS_3EnvE");
  LOCKSTEP_CHECK(original != nullptr);
  return reinterpret_cast<std::string (*)(Env*)>(original)(env);
}

}  // namespace rocksdb
