#include "extras/groups/packs/pack_store.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kFirstPack = "packs/0000000000000001-0000000000000000.pack";
constexpr const char* kFirstIndex = "packs/0000000000000001-0000000000000000.index";

class CountingFaults final : public DiskFaults {
 public:
  absl::Status OnWrite(const std::string&, uint64_t, size_t bytes) override {
    written_bytes += bytes;
    return absl::OkStatus();
  }
  absl::Status OnSync(const std::string& path) override {
    ++syncs;
    return syncs_fail && path.ends_with(".pack") ? absl::InternalError("injected") : absl::OkStatus();
  }
  absl::Status OnRead(const std::string&, uint64_t, std::span<char> bytes) override {
    read_bytes += bytes.size();
    return on_read != nullptr ? std::exchange(on_read, nullptr)() : absl::OkStatus();
  }
  uint64_t capacity_bytes() override { return capacity; }

  uint64_t written_bytes = 0;
  uint64_t read_bytes = 0;
  uint64_t syncs = 0;
  bool syncs_fail = false;
  uint64_t capacity = UINT64_MAX;
  std::function<absl::Status()> on_read;  // This hook runs once, in the next read.
};

Datum MakeDatum(Index index, std::string bytes) {
  const DataReference reference{{index, 1}, static_cast<uint32_t>(bytes.size()), Crc32c(bytes)};
  return {reference, SharedBytes(std::move(bytes))};
}

class PackStoreTest : public testing::Test {
 protected:
  void SetUp() override {
    options_.pack_bytes = 4096;
    ASSERT_TRUE(Reopen().ok());
  }

  absl::Status Reopen(const std::vector<DataReference>& held = {}) {
    store_ = std::make_unique<PackStore>(files_, options_);
    return store_->Open(held);
  }

  // Stores each entry in a batch of its own.
  std::vector<Datum> StoreEntries(size_t count, size_t bytes) {
    std::vector<Datum> data;
    for (size_t i = 0; i < count; ++i) {
      ++last_index_;
      data.push_back(MakeDatum(last_index_, std::string(bytes, static_cast<char>('a' + last_index_ % 26))));
      EXPECT_TRUE(store_->Store({&data.back(), 1}).ok());
    }
    return data;
  }

  void Forget(const Datum& datum) { store_->Forget({&datum.reference, 1}); }

  bool Has(const Datum& datum) {
    const auto data = store_->Load(datum.reference);
    return data.ok() && *data == datum.data;
  }

  void CollectAll() {
    store_->EnableCollection();
    for (int step = 0; store_->NeedsCollection(); ++step) {
      ASSERT_LT(step, 100);
      const absl::Status status = store_->Collect();
      ASSERT_TRUE(status.ok()) << status;
    }
  }

  MemoryDisk disk_;
  MemoryClock clock_;
  CountingFaults faults_;
  MemoryFiles files_{disk_, clock_, faults_};
  PackStoreOptions options_;
  std::unique_ptr<PackStore> store_;
  Index last_index_ = 0;
};

TEST_F(PackStoreTest, AnUnusedStoreCreatesNothing) { EXPECT_FALSE(disk_.IsDirectory("packs")); }

TEST_F(PackStoreTest, InvalidOptionsAreRefused) {
  for (const PackStoreOptions& invalid : std::vector<PackStoreOptions>{{.directory = ""},
                                                                       {.pack_bytes = 1023},
                                                                       {.pack_bytes = (1 << 30) + 1},
                                                                       {.rewrite_live_percent = 91},
                                                                       {.step_bytes = 0}}) {
    options_ = invalid;
    EXPECT_TRUE(absl::IsInvalidArgument(Reopen()));
  }
}

TEST_F(PackStoreTest, ReadsRanges) {
  const Datum datum = MakeDatum(1, "0123456789");
  EXPECT_TRUE(absl::IsNotFound(store_->Read(datum.reference, 0, 1).status()));
  ASSERT_TRUE(store_->Store({&datum, 1}).ok());
  EXPECT_EQ(store_->Read(datum.reference, 3, 4)->view(), "3456");
  EXPECT_EQ(store_->Read(datum.reference, 10, 0)->view(), "");
  EXPECT_TRUE(absl::IsOutOfRange(store_->Read(datum.reference, UINT32_MAX, 2).status()));
  disk_.Damage(kFirstPack, disk_.Content(kFirstPack).size() - 1, 1);
  EXPECT_TRUE(absl::IsDataLoss(store_->Read(datum.reference, 3, 4).status()));
}

TEST_F(PackStoreTest, WritesEachByteOnceAndStartsWithoutReadingTheData) {
  options_.pack_bytes = 2 << 20;
  ASSERT_TRUE(Reopen().ok());
  constexpr uint64_t kTotalBytes = 100 * (64 << 10);
  const std::vector<Datum> data = StoreEntries(100, 64 << 10);
  EXPECT_LT(faults_.written_bytes, kTotalBytes * 101 / 100);
  EXPECT_EQ(store_->stats().written_bytes, faults_.written_bytes);
  // There is one sync per batch, one per new pack's directory entry, and one for the file that reserves space for
  // garbage collection.
  EXPECT_EQ(faults_.syncs, 100u + 4 + 1);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_LT(faults_.read_bytes, kTotalBytes / 50);
  for (const Datum& datum : data) EXPECT_TRUE(Has(datum));
}

TEST_F(PackStoreTest, ABatchTakesOneSync) {
  StoreEntries(1, 10);
  faults_.syncs = 0;
  const std::vector<Datum> batch{MakeDatum(2, "a"), MakeDatum(3, "b"), MakeDatum(4, "")};
  ASSERT_TRUE(store_->Store(batch).ok());
  EXPECT_EQ(faults_.syncs, 1u);
}

TEST_F(PackStoreTest, NothingIsCollectedBeforeTheMachineHasPinned) {
  const std::vector<Datum> data = StoreEntries(20, 500);
  ASSERT_TRUE(Reopen({data[19].reference}).ok());
  EXPECT_FALSE(store_->NeedsCollection());
  EXPECT_TRUE(store_->Collect().ok());
  store_->Pin(data[0].reference);
  store_->Pin(data[0].reference);
  store_->Unpin(data[0].reference);
  CollectAll();
  EXPECT_TRUE(Has(data[0]));
  EXPECT_TRUE(Has(data[19]));
  EXPECT_FALSE(Has(data[10]));
}

TEST_F(PackStoreTest, MissingDataRefusesTheStartUnlessItCanBeRepaired) {
  const std::vector<Datum> data = StoreEntries(10, 500);
  disk_.Remove(kFirstPack);
  EXPECT_TRUE(absl::IsDataLoss(Reopen({data[0].reference})));
  options_.allow_missing = true;
  ASSERT_TRUE(Reopen({data[0].reference}).ok());
  EXPECT_EQ(store_->ListMissing(10), std::vector{data[0].reference});
  for (const std::string& path : disk_.Paths()) disk_.Remove(path);
  EXPECT_TRUE(absl::IsDataLoss(Reopen({data[0].reference})));
}

TEST_F(PackStoreTest, ADamagedByteCostsAtMostOneEntry) {
  const std::vector<Datum> data = StoreEntries(4, 20);
  const std::string intact = disk_.Content(kFirstPack);
  for (size_t offset = 0; offset < intact.size(); ++offset) {
    disk_.SetContent(kFirstPack, intact);
    disk_.Remove(kFirstIndex);
    disk_.Damage(kFirstPack, offset, 0x10);
    ASSERT_TRUE(Reopen().ok());
    for (size_t i = 0; i < data.size(); ++i) {
      EXPECT_EQ(Has(data[i]), offset < 16 || (offset - 16) / (36 + 20) != i) << offset;
    }
  }
}

TEST_F(PackStoreTest, TheIndexAndTheHeadersReplaceEachOther) {
  const std::vector<Datum> data = StoreEntries(10, 500);
  const std::string index = disk_.Content(kFirstIndex);
  disk_.Damage(kFirstIndex, 20, 1);
  ASSERT_TRUE(Reopen({data[0].reference}).ok());
  EXPECT_EQ(disk_.Content(kFirstIndex), index);
  disk_.Damage(kFirstPack, 20, 1);
  ASSERT_TRUE(Reopen({data[0].reference}).ok());
  EXPECT_TRUE(Has(data[0]));
}

TEST_F(PackStoreTest, AStoredPackIsNotMistakenForRecords) {
  const Datum inner = StoreEntries(1, 50)[0];
  const Datum outer = MakeDatum(2, disk_.Content(kFirstPack));
  disk_.Remove(kFirstPack);
  ASSERT_TRUE(Reopen().ok());
  ASSERT_TRUE(store_->Store({&outer, 1}).ok());
  disk_.Damage(kFirstPack, 20, 1);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_FALSE(store_->Contains(inner.reference));
}

TEST_F(PackStoreTest, ARecordWhoseSyncFailedIsDurableOnceAStartHasFoundIt) {
  const Datum datum = MakeDatum(1, std::string(2000, 'x'));
  faults_.syncs_fail = true;
  ASSERT_FALSE(store_->Store({&datum, 1}).ok());
  EXPECT_FALSE(store_->Contains(datum.reference));
  faults_.syncs_fail = false;
  disk_.Remove(kFirstIndex);  // Simulates a crash before the pack's index file was written.
  ASSERT_TRUE(Reopen().ok());
  ASSERT_TRUE(store_->Contains(datum.reference));
  disk_.Crash([] { return false; });
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Has(datum));
}

TEST_F(PackStoreTest, TheScrubFindsDamageAndPutRepairsIt) {
  options_.step_bytes = 1000;
  ASSERT_TRUE(Reopen().ok());
  const std::vector<Datum> data = StoreEntries(20, 500);
  disk_.Damage(kFirstPack, 16 + 5 * 536 + 100, 1);
  int steps = 1;
  while (!store_->Scrub()) ASSERT_LT(++steps, 100);
  EXPECT_EQ(steps, 10);
  EXPECT_EQ(store_->ListMissing(10), std::vector{data[5].reference});
  const Datum wrong{data[5].reference, data[6].data};
  EXPECT_TRUE(absl::IsInvalidArgument(store_->Put({&wrong, 1})));
  ASSERT_TRUE(store_->Put({&data[5], 1}).ok());
  EXPECT_TRUE(store_->ListMissing(10).empty());
  disk_.Crash([] { return false; });
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Has(data[5]));
}

TEST_F(PackStoreTest, ADamagedLiveEntryKeepsItsPack) {
  const std::vector<Datum> data = StoreEntries(8, 500);
  for (size_t i = 2; i < data.size(); ++i) Forget(data[i]);
  disk_.Damage(kFirstPack, 100, 1);
  CollectAll();
  EXPECT_TRUE(disk_.Exists(kFirstPack));
  ASSERT_TRUE(store_->Put({data.data(), 1}).ok());
  CollectAll();
  EXPECT_FALSE(disk_.Exists(kFirstPack));
  EXPECT_TRUE(Has(data[0]) && Has(data[1]));
}

TEST_F(PackStoreTest, ADamagedCopyDoesNotSupersedeAnIntactOne) {
  // The second copy is in the pack of the first, in a sealed pack, or in an earlier batch of the last pack.
  for (const auto& [before, after] : {std::pair(0, 1), {7, 7}, {7, 1}}) {
    const Datum datum = MakeDatum(++last_index_, std::string(500, '!'));
    ASSERT_TRUE(store_->Put({&datum, 1}).ok());
    StoreEntries(before, 500);
    ASSERT_TRUE(store_->Put({&datum, 1}).ok());
    StoreEntries(after, 500);
    std::string newest;
    for (const std::string& path : disk_.Paths()) {
      if (disk_.Content(path).find(datum.data.view()) != std::string::npos) newest = path;
    }
    disk_.Damage(newest, disk_.Content(newest).rfind(datum.data.view()), 1);
    for (int start = 0; start < 2; ++start) {
      ASSERT_TRUE(Reopen({datum.reference}).ok());
      EXPECT_TRUE(start > 0 || store_->stats().damaged_reads == 1);
      CollectAll();
      EXPECT_TRUE(Has(datum)) << before << ", " << after;
    }
    Forget(datum);
    CollectAll();
  }
}

TEST_F(PackStoreTest, AReadFollowsAnEntryThatMovesMeanwhile) {
  const std::vector<Datum> data = StoreEntries(8, 500);
  for (size_t i = 1; i < data.size(); ++i) Forget(data[i]);
  faults_.on_read = [this] {
    CollectAll();
    return absl::NotFoundError("the pack has been removed");
  };
  EXPECT_TRUE(Has(data[0]));
  EXPECT_FALSE(disk_.Exists(kFirstPack));
  EXPECT_EQ(store_->stats().damaged_reads, 0u);
}

TEST_F(PackStoreTest, AFullDiskLosesNothingAndThinPacksAreStillRewritten) {
  const std::vector<Datum> data = StoreEntries(40, 500);
  faults_.capacity = disk_.used_bytes();
  const Datum next = MakeDatum(100, std::string(3000, 'n'));
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(absl::IsResourceExhausted(store_->Store({&next, 1})));
  EXPECT_LE(store_->stats().packs, 6u);
  ASSERT_TRUE(Reopen().ok());
  for (size_t i = 0; i < data.size(); i += 3) store_->Pin(data[i].reference);
  CollectAll();
  EXPECT_TRUE(store_->Store({&next, 1}).ok());
  EXPECT_TRUE(disk_.Exists("packs/reserve"));
  for (size_t i = 0; i < data.size(); i += 3) EXPECT_TRUE(Has(data[i]));
}

TEST_F(PackStoreTest, AllSpaceReturns) {
  for (const Datum& datum : StoreEntries(30, 500)) Forget(datum);
  CollectAll();
  EXPECT_TRUE(disk_.Paths().empty());
}

TEST_F(PackStoreTest, AnUnknownVersionIsRefusedAndLeftAlone) {
  std::string header = "LSTPPACK";
  AppendLittle<uint32_t>(header, 2);
  AppendLittle(header, Crc32c(header));
  StoreEntries(1, 10);
  disk_.SetContent(kFirstPack, header + "future");
  EXPECT_TRUE(absl::IsFailedPrecondition(Reopen()));
  EXPECT_EQ(disk_.Content(kFirstPack), header + "future");
}

// This test checks the exact bytes of format version 1, which every later release must be able to read.
TEST_F(PackStoreTest, Version1IsStable) {
  const Datum datum = MakeDatum(7, "data");
  ASSERT_TRUE(store_->Store({&datum, 1}).ok());
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(absl::BytesToHexString(disk_.Content(kFirstPack)),
            "4c5354505041434b0100000003bc0670"
            "4c5370720700000000000000010000000000000004000000d17dd8ae00000000cc059d4f"
            "64617461");
  EXPECT_EQ(absl::BytesToHexString(disk_.Content(kFirstIndex)),
            "4c53545050494458010000000700000000000000010000000000000004000000d17dd8ae10000000003df69437");
}

TEST_F(PackStoreTest, APackThatIsPutBackAfterAnyTruncationIsReadAgain) {
  options_.allow_missing = true;
  const std::vector<Datum> data = StoreEntries(4, 20);
  const std::string intact = disk_.Content(kFirstPack);
  for (size_t size = 0; size < intact.size(); ++size) {
    disk_.Remove(kFirstIndex);
    disk_.SetContent(kFirstPack, intact.substr(0, size));
    ASSERT_TRUE(Reopen().ok());
    EXPECT_EQ(disk_.Content(kFirstPack), intact.substr(0, size));
    disk_.SetContent(kFirstPack, intact);
    ASSERT_TRUE(Reopen().ok());
    for (const Datum& datum : data) ASSERT_TRUE(Has(datum)) << size;
  }
}

TEST_F(PackStoreTest, APackThatMayHoldAMissingEntryIsKept) {
  options_.allow_missing = true;
  const Datum datum = StoreEntries(1, 20)[0];
  disk_.Damage(kFirstPack, 20, 1);
  ASSERT_TRUE(Reopen({datum.reference}).ok());
  CollectAll();
  EXPECT_TRUE(disk_.Exists(kFirstPack));
  EXPECT_FALSE(disk_.Exists(kFirstIndex));
  ASSERT_TRUE(store_->Put({&datum, 1}).ok());
  CollectAll();
  EXPECT_FALSE(disk_.Exists(kFirstPack));
}

TEST_F(PackStoreTest, APackThatIsPutBackWhileTheStoreRunsIsKept) {
  options_.allow_missing = true;
  const std::vector<Datum> data = StoreEntries(2, 20);
  const std::string intact = disk_.Content(kFirstPack);
  disk_.SetContent(kFirstPack, intact.substr(0, 16 + 36 + 20));
  ASSERT_TRUE(Reopen({data[1].reference}).ok());
  disk_.SetContent(kFirstPack, intact);
  CollectAll();
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(Has(data[1]));
}

}  // namespace
}  // namespace lockstep::runtime
