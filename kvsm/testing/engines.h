// Every kind of engine, for tests that hold for all of them: ValuesIn(kAllEngines), MakeEngine(GetParam()).
#ifndef LOCKSTEP_KVSM_TESTING_ENGINES_H_
#define LOCKSTEP_KVSM_TESTING_ENGINES_H_

#include <cstdint>
#include <memory>
#include <string>

#include "core/check.h"
#include "kvsm/disk/database.h"
#include "kvsm/engine.h"
#include "kvsm/memory/memory_engine.h"

namespace lockstep::kvsm {

enum class EngineKind : uint8_t { kMemory, kDisk };
inline constexpr EngineKind kAllEngines[] = {EngineKind::kMemory, EngineKind::kDisk};

// Stretches are short, and little is sorted at a time, so that there are many.
inline DiskOptions DiskOptionsOfTests(std::shared_ptr<rocksdb::Env> memory) {
  return {.folder = "/keys",
          .cache_bytes = DiskOptions::kCacheBytesMin,
          .memory = std::move(memory),
          .counted_keys_max = 20,
          .unwritten_rows_max = 3,
          .loaded_bytes_max = 2000};
}

inline std::unique_ptr<Engine> MakeEngine(EngineKind kind) {
  if (kind == EngineKind::kMemory) return std::make_unique<MemoryEngine>();
  static const std::shared_ptr<DiskDatabase> database = [] {
    DiskOptions options = DiskOptionsOfTests(MakeFilesInMemory());
    options.lasts = false;
    auto opened = DiskDatabase::Open(options);
    LOCKSTEP_CHECK(opened.ok());
    return *std::move(opened);
  }();
  return database->MakeEngine();
}

// The names of a suite's instances.
inline constexpr auto kEngineName = [](const auto& info) {
  return std::string(info.param == EngineKind::kMemory ? "Memory" : "Disk");
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_TESTING_ENGINES_H_
