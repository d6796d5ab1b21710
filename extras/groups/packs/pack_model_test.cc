// This test runs random operations, disk faults and crashes on a PackStore, and compares it with a model of the
// entries that it must keep.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

class RandomFaults final : public DiskFaults {
 public:
  explicit RandomFaults(Entropy& entropy) : entropy_(entropy) {}

  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Next(); }
  absl::Status OnSync(const std::string&) override { return Next(); }
  absl::Status OnNames(const std::string&) override { return Next(); }
  absl::Status OnRead(const std::string&, uint64_t, std::span<char>) override { return Next(); }
  uint64_t capacity_bytes() override { return capacity; }

  bool process_is_dead() const { return operations_left == 0; }

  int error_percent = 0;
  uint64_t capacity = UINT64_MAX;
  // Counts down the file operations until a simulated crash. At 0, nothing reaches the disk any more.
  int64_t operations_left = -1;

 private:
  absl::Status Next() {
    if (process_is_dead()) return absl::AbortedError("the process has died");
    if (operations_left > 0) --operations_left;
    if (entropy_.DrawBetween(1, 100) > error_percent) return absl::OkStatus();
    return entropy_.Draw() % 3 == 0 ? absl::ResourceExhaustedError("injected") : absl::InternalError("injected");
  }

  Entropy& entropy_;
};

struct Coverage {
  uint64_t rewritten_bytes = 0;
  uint64_t rewritten_on_full_disk = 0;
  uint64_t deaths_in_collection = 0;
  uint64_t repairs = 0;
};

class ModelRun {
 public:
  ModelRun(uint64_t seed, Coverage& coverage) : entropy_(seed), faults_(entropy_), coverage_(coverage) {
    options_.pack_bytes = Draw(1024, 6000);
    options_.step_bytes = Draw(1, 3000);
    options_.rewrite_live_percent = Draw(0, 3) == 0 ? static_cast<uint32_t>(Draw(20, 90)) : 50;
    options_.allow_missing = damages_ = Draw(0, 3) == 0;
    error_percent_ = Draw(0, 1) == 0 ? 0 : static_cast<int>(Draw(1, 15));
  }

  void Run() {
    Restart();
    for (int step = 0; step < 150 && !testing::Test::HasFailure(); ++step) {
      faults_.error_percent = error_percent_;
      if (Draw(0, 15) == 0) faults_.operations_left = static_cast<int64_t>(Draw(1, 12));
      Step();
      if (faults_.process_is_dead() || Draw(0, 30) == 0) Restart();
    }
    if (!testing::Test::HasFailure()) CheckSpaceReturns();
  }

 private:
  struct Entry {
    Datum datum;
    bool in_log = false;
    bool pinned = false;
    bool may_be_damaged = false;
  };

  uint64_t Draw(int64_t low, int64_t high) { return static_cast<uint64_t>(entropy_.DrawBetween(low, high)); }

  Datum NewDatum() {
    std::string bytes(Draw(0, Draw(0, 1) == 0 ? 60 : 1500), '\0');
    for (char& byte : bytes) byte = static_cast<char>(entropy_.Draw());
    const DataReference reference{{++last_index_, 1}, static_cast<uint32_t>(bytes.size()), Crc32c(bytes)};
    return {reference, SharedBytes(std::move(bytes))};
  }

  Entry& AnyEntry() { return std::next(entries_.begin(), Draw(0, std::ssize(entries_) - 1))->second; }

  void Step() {
    const uint64_t action = Draw(0, 19);
    if (action < 6 || entries_.empty()) return Store();
    if (action < 12) return Release();
    if (action < 17) return Collect();
    if (action == 17) return Repair();
    if (action == 18) return damages_ ? Damage() : static_cast<void>(store_->Scrub());
    faults_.capacity = faults_.capacity == UINT64_MAX ? disk_.used_bytes() + Draw(0, 600) : UINT64_MAX;
  }

  // Stores a batch of entries. The batch may repeat one that failed, or contain an entry that is stored already.
  void Store() {
    std::vector<Datum> batch = Draw(0, 1) == 0 ? failed_batch_ : std::vector<Datum>();
    for (uint64_t count = Draw(1, 4); count > 0 && batch.size() < 8; --count) batch.push_back(NewDatum());
    if (!entries_.empty() && Draw(0, 4) == 0) batch.push_back(AnyEntry().datum);
    failed_batch_ = batch;
    if (!store_->Store(batch).ok()) return;
    failed_batch_.clear();
    for (const Datum& datum : batch) {
      Entry& entry = entries_[datum.reference.position.index];
      entry.datum = datum;
      entry.in_log = true;
      entry.may_be_damaged = false;
      if (!entry.pinned && Draw(0, 2) != 0) {
        store_->Pin(datum.reference);
        entry.pinned = true;
      }
    }
  }

  void Release() {
    for (uint64_t count = Draw(1, 6); count > 0 && !entries_.empty(); --count) {
      Entry& entry = AnyEntry();
      if (std::exchange(entry.in_log, false)) {
        store_->Forget({&entry.datum.reference, 1});
      } else if (std::exchange(entry.pinned, false)) {
        store_->Unpin(entry.datum.reference);
      }
      if (!entry.pinned) entries_.erase(Index{entry.datum.reference.position.index});
    }
  }

  void Collect() {
    const uint64_t before = store_->stats().rewritten_bytes;
    const bool was_full = faults_.capacity < disk_.used_bytes() + 36;
    const bool has_work = store_->NeedsCollection();
    store_->Collect().IgnoreError();
    const uint64_t rewritten = store_->stats().rewritten_bytes - before;
    coverage_.rewritten_bytes += rewritten;
    if (was_full) coverage_.rewritten_on_full_disk += rewritten;
    if (has_work && faults_.process_is_dead()) ++coverage_.deaths_in_collection;
  }

  void Repair() {
    for (const DataReference& reference : store_->ListMissing(3)) {
      Entry& entry = entries_.at(reference.position.index);
      if (!store_->Put({&entry.datum, 1}).ok()) continue;
      EXPECT_TRUE(store_->Contains(reference));
      coverage_.repairs += std::exchange(entry.may_be_damaged, false) ? 1 : 0;
    }
  }

  // Flips a byte in the header or the data of one copy of an entry. All other entries must remain readable.
  void Damage() {
    Entry& entry = AnyEntry();
    const std::string_view data = entry.datum.data.view();
    if (data.size() < 16) return;
    for (const std::string& path : disk_.Paths()) {
      const size_t at = disk_.Content(path).rfind(data);
      if (at == std::string::npos || !path.ends_with(".pack")) continue;
      const size_t offset = Draw(0, 1) == 0 ? at - Draw(1, 36) : at + Draw(0, std::ssize(data) - 1);
      disk_.Damage(path, offset, 0x20);
      entry.may_be_damaged = true;
    }
  }

  // Restarts the store. Its recovery may itself fail or be interrupted a few times.
  void Restart() {
    for (int attempt = 0;; ++attempt) {
      store_.reset();
      files_.reset();
      if (Draw(0, 1) == 0) disk_.Crash([this] { return entropy_.Draw() % 2 == 0; });
      const bool is_faultless = attempt == 3 || Draw(0, 1) == 0;
      faults_.error_percent = is_faultless ? 0 : error_percent_;
      faults_.operations_left = is_faultless ? -1 : static_cast<int64_t>(Draw(1, 80));
      files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
      options_.salt = Draw(0, 1);
      store_ = std::make_unique<PackStore>(*files_, options_);
      std::vector<DataReference> held;
      for (const auto& [index, entry] : entries_) {
        if (entry.in_log) held.push_back(entry.datum.reference);
      }
      const absl::Status status = store_->Open(held);
      if (status.ok()) break;
      ASSERT_FALSE(is_faultless) << status;
    }
    faults_.error_percent = 0;
    faults_.operations_left = -1;
    // EnableCollection has not been called since the restart, so Collect must not free anything.
    EXPECT_TRUE(store_->Collect().ok());
    for (const auto& [index, entry] : entries_) {
      if (entry.pinned) store_->Pin(entry.datum.reference);
    }
    store_->EnableCollection();
    CheckEntries();
  }

  void CheckEntries() {
    for (const auto& [index, entry] : entries_) {
      const auto data = store_->Load(entry.datum.reference);
      EXPECT_EQ(store_->Contains(entry.datum.reference), data.ok()) << "entry " << index;
      if (!data.ok() && entry.may_be_damaged) continue;
      ASSERT_TRUE(data.ok()) << data.status();
      ASSERT_TRUE(*data == entry.datum.data) << "entry " << index;
    }
    EXPECT_EQ(store_->stats().live_entries, entries_.size());
  }

  void CollectAll() {
    for (int step = 0; store_->NeedsCollection(); ++step) {
      ASSERT_LT(step, 2000);
      ASSERT_TRUE(store_->Collect().ok());
    }
  }

  void CheckSpaceReturns() {
    faults_.error_percent = 0;
    faults_.operations_left = -1;
    faults_.capacity = UINT64_MAX;
    CheckEntries();
    for (size_t i = 0; i < entries_.size(); ++i) Repair();
    CollectAll();
    CheckEntries();
    const PackStoreStats stats = store_->stats();
    EXPECT_EQ(stats.missing_entries, 0u);
    EXPECT_LE(stats.disk_bytes, stats.live_bytes * 100 / options_.rewrite_live_percent + options_.pack_bytes / 16);
    while (!entries_.empty()) Release();
    CollectAll();
    EXPECT_EQ(store_->stats().disk_bytes, 0u);
    for (const std::string& path : disk_.Paths()) EXPECT_FALSE(path.ends_with(".pack") || path.ends_with(".index"));
  }

  MemoryEntropy entropy_;
  RandomFaults faults_;
  Coverage& coverage_;
  PackStoreOptions options_;
  bool damages_ = false;
  int error_percent_ = 0;
  MemoryDisk disk_;
  MemoryClock clock_;
  std::unique_ptr<MemoryFiles> files_;
  std::unique_ptr<PackStore> store_;
  std::map<Index, Entry> entries_;  // Holds the live entries that the store has acknowledged.
  std::vector<Datum> failed_batch_;
  Index last_index_ = 0;
};

TEST(PackModelTest, LiveEntriesSurviveAndSpaceReturns) {
  const char* const seeds = std::getenv("SEEDS");
  const uint64_t count = seeds != nullptr ? std::strtoull(seeds, nullptr, 10) : 600;
  Coverage coverage;
  for (uint64_t seed = 1; seed <= count; ++seed) {
    ModelRun(seed, coverage).Run();
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
  EXPECT_GT(coverage.rewritten_bytes, 0u);
  EXPECT_GT(coverage.rewritten_on_full_disk, 0u);
  EXPECT_GT(coverage.deaths_in_collection, 0u);
  EXPECT_GT(coverage.repairs, 0u);
}

}  // namespace
}  // namespace lockstep::runtime
