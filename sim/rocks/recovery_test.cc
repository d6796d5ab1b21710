// These tests run DiskTables on the simulated disk, without a cluster. They run seeded sequences of commits, syncs and
// restores under faults.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "runtime/rocks/storage_environment.h"
#include "runtime/snapshot_source.h"
#include "sim/choices.h"
#include "sim/rocks/disk_tables_options.h"
#include "sim/rocks/rocksdb_hooks.h"
#include "sim/server_disk.h"

namespace lockstep::sim {
namespace {

using Rows = std::map<std::string, std::string>;

constexpr size_t kTables = 2;
constexpr Index kRows = 9;

std::string KeyAt(Index index) { return std::to_string(index % kRows); }
std::string ValueAt(Index index) { return std::to_string(index) + std::string(60, '.'); }

// Each entry sets one row in both tables.
Rows RowsAfter(Index last) {
  Rows rows;
  for (Index index = 1; index <= last; ++index) rows[KeyAt(index)] = ValueAt(index);
  return rows;
}

// A Host simulates a computer. It runs one process after another, all on the same disk.
class Host final : public runtime::DiskFaults {
 public:
  explicit Host(uint64_t seed) : choices(Choices::Seeded(seed)), process_id_(seed << 16) {}
  ~Host() override { End(); }

  absl::Status Start() {
    End();
    has_ended = has_failed = false;
    runtime::DiskTablesOptions options = SimulatedTablesOptions(
        {disk, *this, clock, ++process_id_, [this] { return has_ended; }, [this] { has_ended = true; }});
    environment = options.environment;
    options.tables = {{.name = "a"}, {.name = "b", .has_filter = true}};
    options.replaced = [] {};
    options.load = [this](runtime::SnapshotSource&) {
      for (const auto& [key, value] : RowsAfter(loaded_)) Put(key, value);
      return absl::OkStatus();
    };
    auto made = runtime::DiskTables::Make(options);
    if (!made.ok()) return made.status();
    tables = *std::move(made);
    std::vector<runtime::Note> notes;
    const auto found = tables->Open(notes);
    last = found.value_or(LogPosition{}).index;
    return found.status();
  }
  void End() {
    has_ended = true;
    tables.reset();
  }
  absl::Status Commit(Index index) {
    Put(KeyAt(index), ValueAt(index));
    return tables->Commit({index, 1}, {});
  }
  absl::Status Restore(Index index) {
    loaded_ = index;
    runtime::TextSource source("");
    return tables->Restore({index, 1}, {}, source);
  }
  Rows Read(size_t table) const {
    Rows rows;
    for (runtime::DiskRows row = tables->Rows(table); !row.is_over(); row.Next()) rows.emplace(row.key(), row.value());
    return rows;
  }

  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Strike(); }
  absl::Status OnSync(const std::string&) override { return Strike(); }
  absl::Status OnNames(const std::string&) override { return Strike(); }
  uint64_t capacity_bytes() override { return capacity; }
  int64_t DelayMicros() override { return choices.Between(1, 2000); }

  Choices choices;
  runtime::MemoryDisk disk;
  runtime::MemoryClock clock;
  std::shared_ptr<runtime::StorageEnvironment> environment;
  std::unique_ptr<runtime::DiskTables> tables;
  Index last = 0;
  uint32_t crash_ppm = 0;
  uint32_t error_ppm = 0;
  uint64_t operations = 0;
  uint64_t error_at = 0;  // The disk operation with this number fails; 0 means none.
  uint64_t crash_at = 0;  // The process crashes at the disk operation with this number; 0 means never.
  uint64_t capacity = UINT64_MAX;
  bool has_ended = false;
  bool has_failed = false;  // An operation of this process has failed with an I/O error.

 private:
  void Put(const std::string& key, const std::string& value) {
    for (size_t table = 0; table < kTables; ++table) tables->Put(table, key, value);
  }
  absl::Status Strike() {
    ++operations;
    if (choices.Chance(crash_ppm) || operations == crash_at) has_ended = true;
    if (!has_ended && !choices.Chance(error_ppm) && operations != error_at) return absl::OkStatus();
    has_failed = true;
    return absl::UnavailableError("input/output error");
  }

  uint64_t process_id_;
  Index loaded_ = 0;
};

// A Life drives one process of a Host, from its start to its end. It makes the calls that a node would make, and tracks
// which state must be durable.
class Life final {
 public:
  explicit Life(uint64_t seed) : host_(seed), donor_(seed + (1 << 20)) {
    host_.crash_ppm = seed % 2 == 0 ? 10'000 : 0;
    host_.error_ppm = seed % 3 == 0 ? 5000 : 0;
  }

  void Run() {
    constexpr int kProcesses = 5;
    for (int i = 0; i < kProcesses && !testing::Test::HasFailure(); ++i) {
      absl::Status status;
      try {
        status = RunProcess();
      } catch (const ProcessExit& exit) {
        status = exit.why;
      }
      EXPECT_TRUE(status.ok() || host_.has_ended || host_.has_failed || absl::IsResourceExhausted(status)) << status;
      host_.End();
      const uint64_t kept = host_.choices.Below(4);
      if (kept < 3) host_.disk.Crash([&] { return host_.choices.Below(3) < kept; });
    }
    host_.crash_ppm = host_.error_ppm = 0;
    host_.capacity = UINT64_MAX;
    EXPECT_EQ(Recover(), absl::OkStatus());
  }

  std::map<std::string, std::string> Files() const {
    std::map<std::string, std::string> files;
    for (const std::string& path : host_.disk.Paths()) files[path] = host_.disk.Content(path);
    return files;
  }
  uint64_t draws() const { return host_.choices.draws(); }
  Index durable() const { return durable_; }

 private:
  absl::Status Recover() {
    if (absl::Status status = host_.Start(); !status.ok()) return status;
    EXPECT_GE(host_.last, durable_);
    for (size_t table = 0; table < kTables; ++table) EXPECT_EQ(host_.Read(table), RowsAfter(host_.last)) << table;
    return Sync();
  }

  absl::Status RunProcess() {
    absl::Status status = Recover();
    for (uint64_t steps = host_.choices.Below(40); status.ok() && steps > 0 && !host_.has_ended; --steps) {
      PassTime();
      const uint64_t step = host_.choices.Below(12);
      status = step == 0 ? Restore() : step == 1 ? RestoreFiles() : step < 4 ? Sync() : Commit();
    }
    return status;
  }

  void PassTime() {
    host_.clock.Advance(host_.choices.Between(0, 3000));
    if (host_.choices.Below(host_.capacity == UINT64_MAX ? 12 : 3) != 0) return;
    host_.capacity = host_.capacity == UINT64_MAX ? host_.disk.used_bytes() + host_.choices.Below(6000) : UINT64_MAX;
  }

  // Retries a call that fails because the disk is full. The process may end between attempts.
  absl::Status Repeat(absl::FunctionRef<absl::Status()> call) {
    absl::Status status = call();
    for (uint64_t tries = host_.choices.Below(6); absl::IsResourceExhausted(status) && tries > 0; --tries) {
      PassTime();
      status = call();
    }
    return status;
  }

  absl::Status Commit() {
    ++host_.last;
    return Repeat([this] { return host_.Commit(host_.last); });
  }
  absl::Status Sync() {
    const absl::Status status = host_.tables->Sync()();
    if (status.ok()) durable_ = host_.last;
    return absl::IsResourceExhausted(status) ? absl::OkStatus() : status;
  }
  absl::Status Restore() {
    host_.last += 5;
    absl::Status status = Repeat([this] { return host_.Restore(host_.last); });
    if (status.ok()) durable_ = host_.last;
    return status;
  }
  absl::Status RestoreFiles() {
    host_.last += 5;
    EXPECT_EQ(donor_.Start(), absl::OkStatus());
    EXPECT_EQ(donor_.Restore(host_.last - 1), absl::OkStatus());
    donor_.clock.Advance(1'000'000);
    EXPECT_EQ(donor_.Commit(host_.last), absl::OkStatus());
    const auto copied = donor_.tables->Copy()();
    if (!copied.ok()) return copied.status();
    const Received received(*copied->files);
    absl::Status status = Repeat([&] {
      std::vector<runtime::Note> notes;
      return host_.tables->RestoreFiles(copied->last, received, notes);
    });
    if (status.ok()) durable_ = host_.last;
    return status;
  }

  // Received wraps another host's checkpoint and omits the path of its files, because they are on another disk.
  struct Received final : runtime::Checkpoint {
    explicit Received(const runtime::Checkpoint& from) : files(from) {}
    const std::string& form() const override { return files.form(); }
    const std::vector<Part>& parts() const override { return files.parts(); }
    absl::StatusOr<size_t> Read(size_t part, uint64_t offset, std::span<char> out) const override {
      return files.Read(part, offset, out);
    }
    const runtime::Checkpoint& files;
  };

  Host host_;
  Host donor_;
  Index durable_ = 0;
};

TEST(RecoveryTest, EveryStartFindsAWholeStateWithEverythingThatWasSynced) {
  Index durable = 0;
  for (uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Life life(seed);
    life.Run();
    durable += life.durable();
  }
  EXPECT_GT(durable, 300u);
}

TEST(RecoveryTest, ASeedGivesTheSameBytesOnAnyThread) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Life first(seed);
    first.Run();
    Life second(seed);
    Life third(seed);
    {
      const std::jthread one([&second] { second.Run(); });
      const std::jthread other([&third] { third.Run(); });
    }
    ASSERT_FALSE(first.Files().empty());
    EXPECT_TRUE(first.Files() == second.Files() && first.Files() == third.Files()) << seed;
    EXPECT_TRUE(first.draws() == second.draws() && first.draws() == third.draws()) << seed;
  }
}

TEST(RecoveryTest, ANewDatabaseSurvivesALossOfPower) {
  Host host(1);
  ASSERT_EQ(host.Start(), absl::OkStatus());
  ASSERT_EQ(host.Commit(1), absl::OkStatus());
  ASSERT_EQ(host.tables->Sync()(), absl::OkStatus());
  host.End();
  host.disk.Crash([] { return false; });
  ASSERT_EQ(host.Start(), absl::OkStatus());
  EXPECT_EQ(host.last, 1u);
}

// Sync must wait for its own flush, even if an earlier flush of other column families is still pending.
TEST(RecoveryTest, ASyncCoversWritesBehindAPendingFlush) {
  // Each pair of bits in `variant` selects the tables that one of the three commits writes.
  for (uint64_t variant = 0; variant < 1 << (3 * kTables); ++variant) {
    SCOPED_TRACE(variant);
    Host host(variant + 1);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    const auto commit = [&](Index index, size_t bytes) {
      for (size_t table = 0; table < kTables; ++table) {
        const bool is_selected = (variant >> ((index - 1) * kTables + table) & 1) != 0;
        if (is_selected) host.tables->Put(table, "key", std::string(bytes, '.'));
      }
      return host.tables->Commit({index, 1}, {});
    };
    ASSERT_EQ(commit(1, 1), absl::OkStatus());
    ASSERT_EQ(host.tables->Sync()(), absl::OkStatus());
    ASSERT_EQ(commit(2, 30'000), absl::OkStatus());  // This write is large enough to start a flush.
    ASSERT_EQ(commit(3, 1), absl::OkStatus());
    ASSERT_EQ(host.tables->Sync()(), absl::OkStatus());
    host.End();
    host.disk.Crash([] { return false; });
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.last, 3u);
  }
}

// A sync that is cut short counts as failed, so no later sync writes the same pages.
TEST(RecoveryTest, AStartOnAFullDiskKeepsWhatAFailedSyncHasLeft) {
  for (uint64_t crash_at = 1; crash_at < 20; ++crash_at) {
    SCOPED_TRACE(crash_at);
    Host host(1);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.Restore(5), absl::OkStatus());
    ASSERT_EQ(host.Commit(6), absl::OkStatus());
    host.crash_at = host.operations + crash_at;
    try {
      host.tables->Sync()().IgnoreError();
    } catch (const ProcessExit&) {
      EXPECT_TRUE(host.has_ended);
    }
    host.crash_at = 0;
    host.capacity = host.disk.used_bytes();
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.tables->Sync()(), absl::OkStatus());
    const Index found = host.last;
    host.End();
    host.disk.Crash([] { return false; });
    ASSERT_EQ(host.Start(), absl::OkStatus());
    EXPECT_EQ(host.last, found);
  }
}

// A restore that fails on a full disk is retried. The failed restore may already have switched the tables to the
// new state (DiskTables::Commit) without syncing it to disk, and the retry then replaces that state.
TEST(RecoveryTest, ARestoreThatMeetsAFullDiskCanBeRepeatedOrLost) {
  for (uint64_t room = 0; room < 16'000 && !HasFailure(); room += 500) {
    SCOPED_TRACE(room);
    Host host(1);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.Restore(5), absl::OkStatus());
    host.capacity = host.disk.used_bytes() + room;
    if (!host.Restore(20).ok()) host.Restore(20).IgnoreError();
    host.capacity = UINT64_MAX;
    host.clock.Advance(1'000'000);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    EXPECT_TRUE(host.last == 5 || host.last == 20) << host.last;
    for (size_t table = 0; table < kTables; ++table) EXPECT_EQ(host.Read(table), RowsAfter(host.last));
  }
}

TEST(RecoveryTest, ACrashWhileAFailedCheckpointIsRemovedLeavesAWholeState) {
  Host host(1);
  ASSERT_EQ(host.Start(), absl::OkStatus());
  ASSERT_EQ(host.Restore(5), absl::OkStatus());
  const runtime::MemoryDisk before = host.disk.Clone();
  for (uint64_t error_at = 1; error_at < 30 && !HasFailure(); ++error_at) {
    SCOPED_TRACE(error_at);
    host.End();
    host.disk = before.Clone();
    ASSERT_EQ(host.Start(), absl::OkStatus());
    {
      const auto copied = host.tables->Copy()();
      ASSERT_TRUE(copied.ok()) << copied.status();
      host.error_at = host.operations + error_at;
      host.crash_at = host.error_at + 2;
      std::vector<runtime::Note> notes;
      host.tables->RestoreFiles(copied->last, *copied->files, notes).IgnoreError();
      host.has_ended = true;
    }
    host.error_at = host.crash_at = 0;
    ASSERT_EQ(host.Start(), absl::OkStatus());
    EXPECT_EQ(host.Read(0), RowsAfter(5));
  }
}

// Misread flips one bit in each read of one file of a checkpoint.
struct Misread final : runtime::Checkpoint {
  Misread(const runtime::Checkpoint& from, size_t part) : files(from), damaged(part) {}
  const std::string& form() const override { return files.form(); }
  const std::vector<Part>& parts() const override { return files.parts(); }
  absl::StatusOr<size_t> Read(size_t part, uint64_t offset, std::span<char> out) const override {
    absl::StatusOr<size_t> read = files.Read(part, offset, out);
    if (part == damaged && read.value_or(0) > 0) out[*read / 2] ^= 1;
    return read;
  }
  const runtime::Checkpoint& files;
  const size_t damaged;
};

TEST(RecoveryTest, AMisreadCheckpointDoesNotReplaceTheState) {
  Host donor(2);
  ASSERT_EQ(donor.Start(), absl::OkStatus());
  ASSERT_EQ(donor.Restore(20), absl::OkStatus());
  const auto copied = donor.tables->Copy()();
  ASSERT_TRUE(copied.ok()) << copied.status();
  for (size_t part = 0; part < copied->files->parts().size(); ++part) {
    SCOPED_TRACE(copied->files->parts()[part].name);
    // In RocksDB 9, a checkpoint includes an empty write-ahead log, which has no bit to flip.
    if (copied->files->parts()[part].bytes == 0) continue;
    Host host(1);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.Restore(5), absl::OkStatus());
    std::vector<runtime::Note> notes;
    EXPECT_FALSE(host.tables->RestoreFiles(copied->last, Misread(*copied->files, part), notes).ok());
    ASSERT_EQ(host.Start(), absl::OkStatus());
    EXPECT_EQ(host.Read(0), RowsAfter(5));
  }
}

// A failed flush must be reported at once, because there may be no next write to report it. For example, a leader
// flushes to create a checkpoint for a follower that it needs for a quorum. Until the follower has that checkpoint,
// the leader commits no entry, and so writes nothing to its tables.
TEST(RecoveryTest, AFailedFlushEndsTheProcess) {
  for (const bool copies : {false, true}) {
    Host host(1);
    ASSERT_EQ(host.Start(), absl::OkStatus());
    ASSERT_EQ(host.Commit(1), absl::OkStatus());
    host.clock.Advance(1'000'000);
    host.error_at = host.operations + 1;
    EXPECT_THROW((copies ? host.tables->Copy()().status() : host.tables->Sync()()).IgnoreError(), ProcessExit);
  }
}

TEST(RecoveryTest, TheSchedulerRunsFlushes) {
  Host host(1);
  ASSERT_EQ(host.Start(), absl::OkStatus());
  for (Index index = 1; index <= 200; ++index) ASSERT_EQ(host.Commit(index), absl::OkStatus());
  const uint64_t before = host.disk.used_bytes();
  host.clock.Advance(1'000'000);
  EXPECT_GT(host.disk.used_bytes(), before);
  ASSERT_EQ(host.Start(), absl::OkStatus());
  EXPECT_GT(host.last, 0u);
}

TEST(RecoveryTest, AWaitThatCannotEndIsReported) {
  Host host(1);
  ASSERT_EQ(host.Start(), absl::OkStatus());
  const auto wait = [&host] {
    for (int i = 0; i < 100; ++i) host.environment->WaitUntil([] { return false; }, 1'000'000);
  };
  EXPECT_THROW(wait(), std::runtime_error);
}

TEST(HooksDeathTest, AnUntriedRocksDbIsRefused) {
  EXPECT_EXIT(RequireTriedRocksDb("9.1"), testing::ExitedWithCode(2), "this is RocksDB 9.1. Use one of those");
}

}  // namespace
}  // namespace lockstep::sim
