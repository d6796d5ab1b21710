// These helpers run a test on every kind of engine. Use ValuesIn(kAllEngines) and MakeEngine(GetParam()).
#ifndef LOCKSTEP_KVSM_TESTING_ENGINES_H_
#define LOCKSTEP_KVSM_TESTING_ENGINES_H_

#include <cstdint>
#include <memory>
#include <string>

#include "core/check.h"
#include "kvsm/disk/database.h"
#include "kvsm/engine.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/memory/poisoning_engine.h"

namespace lockstep::kvsm {

enum class EngineKind : uint8_t { kMemory, kDisk, kPoisoning };
inline constexpr EngineKind kAllEngines[] = {EngineKind::kMemory, EngineKind::kDisk, EngineKind::kPoisoning};

// Tests divide every size threshold (Work::Threshold) by this number, so that a few small keys take the code paths
// for large data.
inline constexpr uint64_t kThresholdDivisorOfTests = 1024;

// Returns disk engine options with small key-count buckets and small sort buffers, so that a test with only a few keys
// already uses many buckets and buffers.
inline DiskOptions DiskOptionsOfTests(std::shared_ptr<rocksdb::Env> memory) {
  return {.folder = "/keys",
          .cache_bytes = DiskOptions::kCacheBytesMin,
          .memory = std::move(memory),
          .counted_keys_max = 20,
          .unwritten_rows_max = 3,
          .loaded_bytes_max = 2000,
          .thresholds = DiskThresholds::Tiny()};
}

inline std::unique_ptr<Engine> MakeDiskEngineOfTests() {
  static const std::shared_ptr<DiskDatabase> database = [] {
    DiskOptions options = DiskOptionsOfTests(MakeFilesInMemory());
    options.is_persistent = false;
    auto opened = DiskDatabase::Open(options);
    LOCKSTEP_CHECK(opened.ok());
    return *std::move(opened);
  }();
  return database->MakeEngine();
}

inline std::unique_ptr<Engine> MakeEngine(EngineKind kind) {
  std::unique_ptr<Engine> engine = kind == EngineKind::kMemory ? MemoryStorage().MakeEngine()
                                   : kind == EngineKind::kDisk ? MakeDiskEngineOfTests()
                                                               : PoisoningStorage().MakeEngine();
  engine->work().SetThresholdDivisor(kThresholdDivisorOfTests);
  return engine;
}

// Names the instances of a parameterized test suite.
inline constexpr auto kEngineName = [](const auto& info) {
  return std::string(info.param == EngineKind::kMemory ? "Memory"
                     : info.param == EngineKind::kDisk ? "Disk"
                                                       : "Poisoning");
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_TESTING_ENGINES_H_
