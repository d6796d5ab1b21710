#include "sim/rocks/simulated_environment.h"

#include <rocksdb/env.h>

#include <array>
#include <cstdio>
#include <string>
#include <utility>

#include "runtime/rocks/storage_environment.h"
#include "sim/rocks/rocksdb_hooks.h"
#include "sim/rocks/simulated_file_system.h"
#include "sim/rocks/simulated_threads.h"

namespace lockstep::sim {
namespace {

using Pool = SimulatedThreads::Pool;

std::string Base36(uint64_t number, size_t digits) {
  std::string text(digits, '0');
  for (; digits > 0; number /= 36) text[--digits] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"[number % 36];
  return text;
}

class SimulatedClock final : public HookedClock {
 public:
  explicit SimulatedClock(std::shared_ptr<SimulatedThreads> threads) : threads_(std::move(threads)) {}

  uint64_t NowMicros() override { return kStartMicros + static_cast<uint64_t>(threads_->now_micros()); }
  void SleepForMicroseconds(int micros) override { threads_->Sleep(micros); }
  rocksdb::Status GetCurrentTime(int64_t* seconds) override {
    *seconds = static_cast<int64_t>(NowMicros() / 1'000'000);
    return rocksdb::Status::OK();
  }
  std::string TimeToString(uint64_t seconds) override { return std::to_string(seconds); }

  void AwaitSignal() override { threads_->AwaitSignal(); }
  // RocksDB requires that the last 12 digits of a session id are not all 0.
  std::string NextSessionId() override { return Base36(++sessions_, 8) + Base36(threads_->disk().process_id + 1, 12); }

 private:
  static constexpr uint64_t kStartMicros = 1'700'000'000'000'000;

  const std::shared_ptr<SimulatedThreads> threads_;
  uint64_t sessions_ = 0;
};

// SimulatedEnv takes its file operations from the Env that it wraps, and replaces the threads, the clock and the ids.
class SimulatedEnv final : public rocksdb::EnvWrapper {
 public:
  SimulatedEnv(const std::shared_ptr<rocksdb::FileSystem>& files, std::shared_ptr<SimulatedThreads> threads,
               const std::shared_ptr<SimulatedClock>& clock)
      : EnvWrapper(rocksdb::NewCompositeEnv(files)), threads_(std::move(threads)), clock_(*clock) {
    file_system_ = files;
    system_clock_ = clock;
  }

  const char* Name() const override { return "lockstep.SimulatedEnv"; }

  void Schedule(void (*work)(void*), void* argument, Priority priority, void* tag, void (*cancelled)(void*)) override {
    threads_->Start(
        PoolOf(priority), [=] { work(argument); }, tag,
        [=] {
          if (cancelled != nullptr) cancelled(argument);
        });
  }
  int UnSchedule(void* tag, Priority priority) override { return threads_->Unschedule(PoolOf(priority), tag); }
  int GetBackgroundThreads(Priority priority) override { return priority == LOW || priority == HIGH ? 1 : 0; }
  void SetBackgroundThreads(int, Priority) override {}
  void IncBackgroundThreadsIfNeeded(int, Priority) override {}
  uint64_t GetThreadID() const override { return 1; }

  uint64_t NowMicros() override { return clock_.NowMicros(); }
  uint64_t NowNanos() override { return clock_.NowNanos(); }
  uint64_t NowCPUNanos() override { return 0; }
  void SleepForMicroseconds(int micros) override { clock_.SleepForMicroseconds(micros); }
  rocksdb::Status GetCurrentTime(int64_t* seconds) override { return clock_.GetCurrentTime(seconds); }

  std::string GenerateUniqueId() override { return clock_.NextSessionId(); }
  rocksdb::Status GetHostName(char* name, uint64_t size) override {
    std::snprintf(name, size, "simulated");
    return rocksdb::Status::OK();
  }

 private:
  static Pool PoolOf(Priority priority) { return priority == HIGH ? Pool::kFlushes : Pool::kCompactions; }

  const std::shared_ptr<SimulatedThreads> threads_;
  SimulatedClock& clock_;
};

class SimulatedEnvironment final : public runtime::StorageEnvironment {
 public:
  explicit SimulatedEnvironment(const ServerDisk& disk)
      : open_files_max_(disk.process_id % 8 == 3 ? kFewOpenFiles : 1000),
        threads_(std::make_shared<SimulatedThreads>(disk)),
        clock_(std::make_shared<SimulatedClock>(threads_)),
        env_(MakeSimulatedFileSystem(threads_), threads_, clock_) {}

  rocksdb::Env& env() override { return env_; }
  std::unique_ptr<rocksdb::Env> MakeEnv(const std::shared_ptr<rocksdb::FileSystem>& files) override {
    return std::make_unique<SimulatedEnv>(files, threads_, clock_);
  }
  int open_files_max() const override { return open_files_max_; }
  bool must_be_reproducible() const override { return true; }
  void LowerCompactionPriority() override {}

  std::jthread StartThread(std::function<void()> work) override {
    threads_->Start(Pool::kNone, std::move(work));
    return {};
  }
  void RunInParallel(size_t, absl::FunctionRef<void()> work) override { work(); }
  bool WaitUntil(absl::FunctionRef<bool()> condition, int64_t timeout_micros) override {
    return threads_->WaitUntil(condition, timeout_micros);
  }
  void NotifyAll() override { threads_->NotifyAll(); }

 private:
  // Some processes get the lowest limit that RocksDB accepts, which makes it close and reopen table files.
  const int open_files_max_;
  const std::shared_ptr<SimulatedThreads> threads_;
  const std::shared_ptr<SimulatedClock> clock_;
  SimulatedEnv env_;
};

}  // namespace

std::shared_ptr<runtime::StorageEnvironment> MakeSimulatedEnvironment(const ServerDisk& disk) {
  return std::make_shared<SimulatedEnvironment>(disk);
}

// `flush_bytes` must always start a flush long before a memtable is full. RocksDB measures a memtable's current
// memory usage through the allocator, so a flush that RocksDB triggered itself would not be deterministic.
runtime::StorageThresholds SimulatedThresholds(uint64_t variant) {
  constexpr std::array<uint64_t, 3> kFlushBytes = {700, 4000, 20'000};
  return {.table_file_bytes = 2000,
          .block_bytes = 256,
          .memtable_bytes = 256 << 10,
          .flush_bytes = kFlushBytes[variant % kFlushBytes.size()],
          .level0_files_max = variant % 2 == 0 ? 36u : 5u};
}

void ExitProcess(const absl::Status& why) { throw ProcessExit{why}; }

}  // namespace lockstep::sim
