#include "sim/rocks/rocksdb_hooks.h"

#include <dlfcn.h>
#include <pthread.h>
#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/check.h"

namespace lockstep::sim {
namespace {

constexpr const char* kName = "lockstep.HookedClock";

HookedClock* AsHooked(rocksdb::SystemClock* clock) {
  return clock != nullptr && std::string_view(clock->Name()) == kName ? static_cast<HookedClock*>(clock) : nullptr;
}

void RequireTriedLibrary() {
  static std::once_flag once;
  std::call_once(once, [] { RequireTriedRocksDb(rocksdb::GetRocksVersionAsString(/*with_patch=*/false)); });
}

}  // namespace

void RequireTriedRocksDb(const std::string& version) {
  if (version == "7.8" || version == "9.10" || version == "11.8") return;
  std::fprintf(stderr,
               "lockstep: the simulator relies on private classes of RocksDB, and was tried with 7.8, 9.10 and 11.8, "
               "but this is RocksDB %s. Use one of those, or compare the classes in sim/rocks/rocksdb_hooks.cc with "
               "this version's and add it there\n",
               version.c_str());
  std::_Exit(2);
}

// The hooks check the version too, but an unknown version might never call them.
HookedClock::HookedClock() { RequireTriedLibrary(); }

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

class ColumnFamilyData {
 public:
  uint32_t id;
};

template <class T, size_t kSize>
class autovector;

class DBImpl {
 public:
  struct FlushRequest {
    FlushReason reason;
    std::unordered_map<ColumnFamilyData*, uint64_t> families;
  };

  static std::string GenerateDbSessionId(Env* env);
  void GenerateFlushRequest(const autovector<ColumnFamilyData*, 8>& families, FlushReason reason,
                            FlushRequest* request);
};

void InstrumentedCondVar::Wait() {
  lockstep::sim::RequireTriedLibrary();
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
  lockstep::sim::RequireTriedLibrary();
  auto* const hooked = lockstep::sim::AsHooked(env != nullptr ? env->GetSystemClock().get() : nullptr);
  if (hooked != nullptr) return hooked->NextSessionId();
  void* const original = dlsym(RTLD_NEXT, "_ZN7rocksdb6DBImpl19GenerateDbSessionIdB5cxx11EPNS_3EnvE");
  LOCKSTEP_CHECK(original != nullptr);
  return reinterpret_cast<std::string (*)(Env*)>(original)(env);
}

// RocksDB 8 to 11 flush column families in the order of a hash map whose keys are pointers. That order depends only on
// the order of insertion if no two keys share a bucket, so the map is rebuilt with enough buckets. RocksDB 7.8 has no
// function with this signature, and so never calls the hook.
//
// dlsym finds nothing in a static program. The packaged one has the original under a second name instead
// (tools/package/static_program.bzl). The hook is weak so that any other static link uses RocksDB's function alone.
extern "C" [[gnu::weak]] void LockstepOriginalFlushRequest();

[[gnu::weak]] void DBImpl::GenerateFlushRequest(const autovector<ColumnFamilyData*, 8>& families, FlushReason reason,
                                                FlushRequest* request) {
  lockstep::sim::RequireTriedLibrary();
  using Function = void (*)(DBImpl*, const autovector<ColumnFamilyData*, 8>&, FlushReason, FlushRequest*);
  static void* const original =
      LockstepOriginalFlushRequest != nullptr
          ? reinterpret_cast<void*>(LockstepOriginalFlushRequest)
          : dlsym(RTLD_NEXT,
                  "_ZN7rocksdb6DBImpl20GenerateFlushRequestERKNS_10autovectorIPNS_16ColumnFamilyData"
                  "ELm8EEENS_11FlushReasonEPNS0_12FlushRequestE");
  LOCKSTEP_CHECK(original != nullptr);
  reinterpret_cast<Function>(original)(this, families, reason, request);

  auto& map = request->families;
  std::vector<std::pair<ColumnFamilyData*, uint64_t>> sorted(map.begin(), map.end());
  std::ranges::sort(sorted, {}, [](const auto& entry) { return entry.first->id; });
  const auto is_alone = [&map](const auto& entry) { return map.bucket_size(map.bucket(entry.first)) == 1; };
  do {
    map.clear();
    map.rehash(map.bucket_count() + 1);
    for (const auto& entry : sorted) map.insert(entry);
  } while (!std::ranges::all_of(sorted, is_alone));
}

}  // namespace rocksdb
