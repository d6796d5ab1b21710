// Tests that sliced reads and commands on a cold state leave all files to their loads, and answer as the memory engine
// does.
#include "kvsm/cache_misses.h"

#include <gtest/gtest.h>
#include <rocksdb/iostats_context.h>

#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/cluster_version.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/image.h"
#include "kvsm/query.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::RangeRequest;

class CacheMissesTest : public testing::TestWithParam<uint32_t> {
 protected:
  void SetUp() override {
    Open();
    disk = std::make_shared<Machine>(database_->MakeEngine());
    for (int i = 0; i < 500; ++i) Write();
  }

  uint32_t Below(uint32_t limit) { return static_cast<uint32_t>(random_() % limit); }
  std::string Key() { return "k" + std::to_string(100 + Below(200)); }

  void Apply(CommandKind kind, const google::protobuf::MessageLite& request) {
    const std::string command = EncodeCommand(kind, 0, request.SerializeAsString());
    std::string reply;
    memory->Apply(command, reply);
    disk->Apply(command, reply);
    ASSERT_EQ(disk->EndTurn(), absl::OkStatus());
  }
  void Write() {
    if (Below(60) == 0) {
      etcdserverpb::DeleteRangeRequest deletion;
      deletion.set_key(Key());
      deletion.set_range_end(Key());
      return Apply(CommandKind::kDeleteRange, deletion);
    }
    etcdserverpb::PutRequest put;
    put.set_key(Key());
    put.set_value(std::string(Below(300), static_cast<char>('a' + Below(26))));
    Apply(CommandKind::kPut, put);
  }
  // Applies `request` to the disk's state in steps. Nothing else is written meanwhile.
  void ExpectSameReply(CommandKind kind, const google::protobuf::MessageLite& request) {
    const std::string command = EncodeCommand(kind, 0, request.SerializeAsString());
    std::string expected;
    memory->Apply(command, expected);
    std::string reply;
    Drive([&] { return disk->ApplySome(command, Slice(disk->work()), reply); }, /*may_write=*/false);
    EXPECT_EQ(reply, expected);
    const uint64_t before = rocksdb::get_iostats_context()->bytes_read;
    ASSERT_EQ(disk->EndTurn(), absl::OkStatus());
    bytes_read += rocksdb::get_iostats_context()->bytes_read - before;
  }
  etcdserverpb::PutRequest DrawPut() {
    etcdserverpb::PutRequest put;
    put.set_key(Key() + (Below(2) == 0 ? Key() : ""));
    put.set_prev_kv(Below(2) == 0);
    put.set_ignore_value(Below(8) == 0);
    if (!put.ignore_value()) put.set_value(std::string(Below(300), 'w'));
    return put;
  }
  etcdserverpb::DeleteRangeRequest DrawDeletion() {
    etcdserverpb::DeleteRangeRequest deletion;
    const uint32_t first = 100 + Below(200);
    deletion.set_key("k" + std::to_string(first));
    if (Below(3) != 0) deletion.set_range_end("k" + std::to_string(first + Below(25)));
    deletion.set_prev_kv(Below(2) == 0);
    return deletion;
  }
  void Compact() {
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(memory->revision() - 100);
    Apply(CommandKind::kCompact, compaction);
  }
  RangeRequest DrawRange() {
    RangeRequest range;
    range.set_key(Key());
    if (Below(5) != 0) range.set_range_end(Below(2) == 0 ? Key() : "l");
    if (Below(2) == 0) range.set_limit(1 + Below(30));
    if (Below(3) == 0) range.set_revision(memory->revision() - Below(90));
    if (Below(4) == 0) range.set_sort_target(Below(2) == 0 ? RangeRequest::MOD : RangeRequest::VALUE);
    if (Below(6) == 0) range.set_min_mod_revision(memory->revision() - 200);
    range.set_count_only(Below(6) == 0);
    range.set_keys_only(Below(6) == 0);
    return range;
  }

  // Empties the caches, after which the block cache has `block_cache_bytes`, unless that is 0.
  void Restart(uint64_t block_cache_bytes = 0) {
    ASSERT_EQ(database_->Sync()(), absl::OkStatus());
    disk = nullptr;
    database_ = nullptr;
    options_.thresholds.block_cache_bytes = block_cache_bytes;
    Open();
    disk = *Machine::Open(*database_->OpenEngine());
    disk->work().SetSlice(1 + Below(100));
  }

  // Repeats `step` until it returns false, possibly with writes in between, and counts what the steps and the loads do.
  void Drive(const std::function<bool()>& step, bool may_write = true) {
    CacheMisses misses;
    for (int steps = 0; steps < 100'000; ++steps) {
      {
        const CacheMisses::Scope scope(disk->work(), &misses);
        const uint64_t before = rocksdb::get_iostats_context()->bytes_read;
        const bool has_more = step();
        bytes_read += rocksdb::get_iostats_context()->bytes_read - before;
        if (!has_more) return;
      }
      if (const std::function<void()> load = misses.TakeLoad()) {
        const std::jthread loader(load);
        // The state goes on changing meanwhile.
        if (may_write && Below(8) == 0) Write();
        ++loads;
      }
      if (may_write && Below(8) == 0) Write();
    }
    FAIL() << "the steps do not end";
  }

  template <typename Request>
  void ExpectSameAnswer(const Request& request) {
    Query expected(memory, request, Asker::Member(), /*holds=*/true);
    expected.Step(Slice::Whole(memory->work()));
    Query query(disk, request, Asker::Member(), /*holds=*/true);
    Drive([&] { return query.Step(Slice(disk->work())); });
    EXPECT_EQ(query.error(), expected.error());
    EXPECT_EQ(Join(query.TakeResponse()), Join(expected.TakeResponse())) << request.DebugString();
  }
  static std::string Join(const Encoded& response) {
    std::string bytes;
    response.AppendTo(bytes);
    return bytes;
  }
  static std::string ImageOf(const std::shared_ptr<Machine>& machine) {
    std::string bytes;
    Image image(machine);
    for (std::string piece; !(piece = image.Read(1000)).empty();) bytes += piece;
    return bytes;
  }

  const std::shared_ptr<Machine> memory = std::make_shared<Machine>(MakeEngine(EngineKind::kMemory));
  std::shared_ptr<Machine> disk;
  uint64_t bytes_read = 0;  // The steps have read this much from files.
  int loads = 0;

 private:
  void Open() { database_ = *DiskDatabase::Open(options_); }

  std::mt19937 random_{GetParam()};
  DiskOptions options_ = DiskOptionsOfTests(MakeFilesInMemory());
  std::shared_ptr<DiskDatabase> database_;
};

TEST_P(CacheMissesTest, QueriesReadNoFile) {
  for (int i = 0; i < 12; ++i) {
    Restart();
    ExpectSameAnswer(DrawRange());
    etcdserverpb::TxnRequest txn;
    etcdserverpb::Compare& compare = *txn.add_compare();
    compare.set_key(Key());
    compare.set_range_end("l");
    compare.set_result(etcdserverpb::Compare::LESS);
    compare.set_version(3 + Below(5));
    for (auto* const operation : {txn.add_success(), txn.add_success(), txn.add_failure()})
      *operation->mutable_request_range() = DrawRange();
    ExpectSameAnswer(txn);
  }
  EXPECT_EQ(bytes_read, 0u);
  EXPECT_GT(loads, 0);
}

TEST_P(CacheMissesTest, CommandsReadNoFile) {
  for (int i = 0; i < 6; ++i) {
    Restart();
    for (int puts = 0; puts < 20; ++puts) ExpectSameReply(CommandKind::kPut, DrawPut());
    Restart();
    ExpectSameReply(CommandKind::kDeleteRange, DrawDeletion());
    Restart();
    etcdserverpb::TxnRequest txn;
    etcdserverpb::Compare& compare = *txn.add_compare();
    compare.set_key(Key());
    compare.set_range_end("l");
    compare.set_result(etcdserverpb::Compare::LESS);
    compare.set_version(100);
    *txn.add_success()->mutable_request_range() = DrawRange();
    *txn.add_success()->mutable_request_put() = DrawPut();
    *txn.add_success()->mutable_request_delete_range() = DrawDeletion();
    *txn.add_success()->mutable_request_range() = DrawRange();
    ExpectSameReply(CommandKind::kTxn, txn);
    Restart();
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(memory->revision() - 200);
    ExpectSameReply(CommandKind::kCompact, compaction);
    EXPECT_EQ(disk->bytes(), memory->bytes());
  }
  EXPECT_EQ(bytes_read, 0u);
  EXPECT_GT(loads, 0);
  EXPECT_EQ(ImageOf(disk), ImageOf(memory));
}

TEST_P(CacheMissesTest, ALeaseEndsAndReturnsWithoutReadingAFile) {
  proto::SetClusterVersion version;
  version.set_version(kClusterVersionDroppedRows);
  Apply(CommandKind::kSetClusterVersion, version);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(7);
  grant.set_ttl(100);
  etcdserverpb::LeaseRevokeRequest revocation;
  revocation.set_id(grant.id());
  for (const uint64_t divisor : {1, 200, 200, 1}) {
    ExpectSameReply(CommandKind::kLeaseGrant, grant);
    const std::string prefix = Key();
    for (int i = 0; i < 60; ++i) {
      etcdserverpb::PutRequest put;
      put.set_key(i % 10 == 0 ? Key() : prefix + Key());
      put.set_lease(grant.id());
      ExpectSameReply(CommandKind::kPut, put);
    }
    Restart();
    disk->work().SetThresholdDivisor(divisor);
    ExpectSameReply(CommandKind::kLeaseRevoke, revocation);
    Restart();
  }
  EXPECT_EQ(bytes_read, 0u);
  EXPECT_EQ(ImageOf(disk), ImageOf(memory));
}

TEST_P(CacheMissesTest, CommandsEndAlthoughTheCacheKeepsTooLittle) {
  for (const uint64_t cache_bytes : {1, 300, 3000}) {
    Restart(cache_bytes);
    for (int i = 0; i < 20; ++i) ExpectSameReply(CommandKind::kPut, DrawPut());
    for (int i = 0; i < 3; ++i) ExpectSameReply(CommandKind::kDeleteRange, DrawDeletion());
  }
  EXPECT_GT(bytes_read, 0u);
  EXPECT_EQ(ImageOf(disk), ImageOf(memory));
}

TEST_P(CacheMissesTest, QueriesEndAlthoughTheCacheKeepsTooLittle) {
  for (const uint64_t cache_bytes : {1, 300, 3000}) {
    Restart(cache_bytes);
    for (int i = 0; i < 8; ++i) ExpectSameAnswer(DrawRange());
  }
  EXPECT_GT(bytes_read, 0u);
}

TEST(CacheMissesOfAFullCache, AnAbandonedAttemptLeavesItsSliceToTheRepetition) {
  Work work;
  work.SetSlice(1);
  CacheMisses misses;
  const CacheMisses::Scope scope(work, &misses);
  const Slice slice(work);
  EXPECT_FALSE(CacheMisses::Step(work, [&] {
    if (slice.is_over()) return true;
    work.Spend(1);
    if (CacheMisses::IsAttempting(work)) throw CacheMisses::Miss();
    return false;
  }));
}

TEST(CacheMissesOfAFullCache, ALoadThatWasInVainIsRepeatedWithoutReadingAhead) {
  Work work;
  CacheMisses misses;
  const CacheMisses::Scope scope(work, &misses);
  bool is_cached = false;
  const auto read = [&] {
    if (is_cached) return;
    ASSERT_TRUE(CacheMisses::IsAttempting(work)) << "the read waits for the disk";
    throw CacheMisses::Miss{"place", [&is_cached](uint64_t units) { is_cached = units == 1; }};
  };
  for (int loads = 0; !CacheMisses::Attempt(work, read); ++loads) {
    ASSERT_LT(loads, 2);
    misses.TakeLoad()();
  }
}

TEST(CacheMissesOfAFullCache, AStepThatNeedsSeveralPlacesGetsThemAllPinned) {
  Work work;
  CacheMisses misses;
  std::map<std::string, std::weak_ptr<int>> pinned;
  const auto read = [&] {
    ASSERT_TRUE(CacheMisses::IsAttempting(work)) << "the read waits for the disk";
    for (const char* place : {"a", "b", "c"}) {
      if (!pinned[place].expired()) continue;
      throw CacheMisses::Miss{place,
                              [&pinned, place, pin = std::make_shared<int>()](uint64_t) { pinned[place] = pin; }};
    }
  };
  const auto step = [&] {
    const CacheMisses::Scope scope(work, &misses);
    return CacheMisses::Attempt(work, read);
  };
  while (!step()) misses.TakeLoad()();
  for (const auto& [place, pin] : pinned) EXPECT_TRUE(pin.expired()) << place;
}

TEST_P(CacheMissesTest, AnImageReadsNoFile) {
  Compact();
  Restart();
  const std::string expected = ImageOf(memory);
  std::string bytes;
  Image image(disk, ZnodeReader::Source::kTree);
  Drive([&] {
    if (image.Seek()) return true;
    const std::string piece = image.Read(1000);
    bytes += piece;
    return !piece.empty();
  });
  EXPECT_EQ(bytes, expected);
  EXPECT_EQ(bytes_read, 0u);
  EXPECT_GT(loads, 0);
}

TEST_P(CacheMissesTest, TheCollectorReadsNoFile) {
  Compact();
  Restart();
  Drive([this] { return disk->Collect(16); });
  EXPECT_EQ(bytes_read, 0u);
  EXPECT_GT(loads, 0);
  EXPECT_EQ(ImageOf(disk), ImageOf(memory));
}

TEST(CacheMissesOfLargeValues, TheSmallestCacheKeepsThem) {
  const DiskOptions options{
      .folder = "/keys", .cache_bytes = DiskOptions::kCacheBytesMin, .memory = MakeFilesInMemory()};
  const std::shared_ptr<DiskDatabase> database = *DiskDatabase::Open(options);
  const std::unique_ptr<Engine> engine = database->MakeEngine();
  engine->Append({"key", std::string(1'500'000, 'v'), 2, 2, 1, 0, 0});
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  ASSERT_EQ(database->Sync()(), absl::OkStatus());
  CacheMisses misses;
  const auto attempt = [&] {
    const CacheMisses::Scope scope(engine->work(), &misses);
    return CacheMisses::Attempt(engine->work(),
                                [&] { engine->ScanChanges({}, kNewest, [](const VersionView&) { return true; }); });
  };
  ASSERT_FALSE(attempt());
  misses.TakeLoad()();
  EXPECT_TRUE(attempt());
}

TEST(CacheMissesOfLargeValues, ALoadPinsWhatDoesNotFitIntoTheCache) {
  DiskOptions options{.folder = "/keys", .cache_bytes = DiskOptions::kCacheBytesMin, .memory = MakeFilesInMemory()};
  options.thresholds.block_cache_bytes = 50'000;
  const std::shared_ptr<DiskDatabase> database = *DiskDatabase::Open(options);
  const std::unique_ptr<Engine> engine = database->MakeEngine();
  for (Revision revision = 2; revision < 8; ++revision) {
    engine->Append({"key", std::string(100'000, 'v'), 2, revision, revision - 1, 0, 0});
  }
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  ASSERT_EQ(database->Sync()(), absl::OkStatus());
  CacheMisses misses;
  ChangePosition next;
  const auto visit = [&next](const VersionView& change) {
    next = {change.mod_revision + 1, 0};
    return true;
  };
  for (int loads = 0; loads < 20 && next.revision < 8; ++loads) {
    {
      const CacheMisses::Scope scope(engine->work(), &misses);
      const uint64_t before = rocksdb::get_iostats_context()->bytes_read;
      CacheMisses::Attempt(engine->work(), [&] { engine->ScanChanges(next, kNewest, visit); });
      ASSERT_EQ(rocksdb::get_iostats_context()->bytes_read, before);
    }
    if (const std::function<void()> load = misses.TakeLoad()) load();
  }
  EXPECT_EQ(next.revision, 8);
}

// The keys of this state take several times its block cache, and all of them are in one bucket.
class CacheMissesOfAHeavyBucket : public testing::Test {
 protected:
  static constexpr int kKeys = 200;
  static constexpr size_t kValueBytes = 100'000;

  void SetUp() override {
    options_.thresholds.block_cache_bytes = 5 << 20;
    database_ = *DiskDatabase::Open(options_);
    engine = database_->MakeEngine();
    std::mt19937 random(1);
    std::string value(kValueBytes, ' ');
    for (char& byte : value) byte = static_cast<char>(random());
    engine->BeginLoad();
    for (int i = 0; i < kKeys; ++i) engine->LoadBase({Key(i), value, 2, 2, 1, 0, 0});
    ASSERT_EQ(engine->EndLoad([](const VersionView&) { return true; }), absl::OkStatus());
    Restart();
  }
  void Restart() {
    ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
    ASSERT_EQ(database_->Sync()(), absl::OkStatus());
    engine = nullptr;
    database_ = nullptr;
    database_ = *DiskDatabase::Open(options_);
    engine = *database_->OpenEngine();
  }
  static std::string Key(int number) { return "k" + std::to_string(1000 + number); }

  // Repeats `read` until it is complete. It must read no file, and its loads must read the state only a few times.
  void ReadThroughLoads(absl::FunctionRef<void()> read) {
    const uint64_t& bytes_read = rocksdb::get_iostats_context()->bytes_read;
    const uint64_t bytes_max = bytes_read + 3 * kKeys * kValueBytes;
    CacheMisses misses;
    while (true) {
      const uint64_t before = bytes_read;
      const CacheMisses::Scope scope(engine->work(), &misses);
      const bool is_complete = CacheMisses::Attempt(engine->work(), read);
      ASSERT_EQ(bytes_read, before) << "the attempt waits for the disk";
      if (is_complete && !misses.needs_load()) return;
      misses.TakeLoad()();
      ASSERT_LT(bytes_read, bytes_max);
    }
  }

  std::unique_ptr<Engine> engine;

 private:
  DiskOptions options_{.folder = "/keys",
                       .cache_bytes = DiskOptions::kCacheBytesMin,
                       .memory = MakeFilesInMemory(),
                       .counted_keys_max = 2 * kKeys};
  std::shared_ptr<DiskDatabase> database_;
};

TEST_F(CacheMissesOfAHeavyBucket, ACountReadsNoFile) {
  int64_t count = 0;
  ReadThroughLoads([&] { count = engine->Count(KeyRange::Between(Key(7), Key(190)), kNewest); });
  EXPECT_EQ(count, 183);
  Restart();
  ReadThroughLoads([&] { count = engine->Count(KeyRange::From(Key(150)), kNewest); });
  EXPECT_EQ(count, 50);
}

TEST_F(CacheMissesOfAHeavyBucket, ASplitReadsNoFile) {
  for (int i = 0; i <= kKeys; ++i) {
    CacheMisses misses;
    const CacheMisses::Scope scope(engine->work(), &misses);
    engine->Append({Key(kKeys - 2) + Key(i), "v", 3 + i, 3 + i, 1, 0, 0});
  }
  CacheMisses misses;
  const uint64_t& bytes_read = rocksdb::get_iostats_context()->bytes_read;
  // Each put continues the split that an earlier one has left.
  for (int i = 0; i < 20; ++i) {
    const uint64_t before = bytes_read;
    const CacheMisses::Scope scope(engine->work(), &misses);
    engine->Append({Key(kKeys - 3) + Key(i), "v", 1000 + i, 1000 + i, 1, 0, 0});
    ASSERT_EQ(bytes_read, before);
    if (const std::function<void()> load = misses.TakeLoad()) load();
  }
  EXPECT_EQ(engine->Count(KeyRange::Between(Key(1), "l"), kNewest), 2 * kKeys + 20);
}

TEST_F(CacheMissesOfAHeavyBucket, ScansOfItsDeletedKeysReadThemOnlyAFewTimes) {
  uint32_t sub = 0;
  std::string next;
  const auto ignore = [](const VersionView&) { return true; };
  KeyRange all = KeyRange::From("").WithValues(false);
  ASSERT_FALSE(engine->DeleteSome(all, 3, sub, Slice::Whole(engine->work()), ignore, next));
  Restart();
  ChangePosition position{3, 0};
  ReadThroughLoads([&] {
    engine->ScanChanges(position, kNewest, [&position](const VersionView& change) {
      EXPECT_EQ(change.key, Key(static_cast<int>(position.sub++)));
      return true;
    });
  });
  EXPECT_EQ(position.sub, uint32_t{kKeys});
}

// RocksDB passes the values of purged keys within one call, until it has compacted their tables.
TEST_F(CacheMissesOfAHeavyBucket, AScanOfItsPurgedKeysReadsNoFile) {
  for (uint32_t i = 0; i < kKeys; ++i) engine->Append({Key(static_cast<int>(i)), {}, 0, 3, 0, 0, i});
  engine->Append({"z", "v", 4, 4, 1, 0, 0});
  ASSERT_FALSE(engine->CompactSome(4, Slice::Whole(engine->work())));
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  engine->EndCollectionDelay();
  for (int i = 0; engine->Collect(1000); ++i) ASSERT_LT(i, 100);
  Restart();
  std::string next;
  std::string found;
  ReadThroughLoads([&] {
    const std::string from = next;
    const auto visit = [&found](const VersionView& version) { return !found.append(version.key).empty(); };
    engine->ScanSome(KeyRange::From(from), kNewest, Slice::Whole(engine->work()), visit, &next);
  });
  EXPECT_EQ(found, "z");
}

TEST(CacheMissesOfManyRows, APrefixIsReusedWithoutReadingAFile) {
  DiskOptions options{.folder = "/keys", .cache_bytes = DiskOptions::kCacheBytesMin, .memory = MakeFilesInMemory()};
  options.thresholds.block_cache_bytes = 1 << 20;
  const std::shared_ptr<DiskDatabase> database = *DiskDatabase::Open(options);
  const std::unique_ptr<Engine> engine = database->MakeEngine();
  for (int i = 0; i < 30'000; ++i) engine->SetRow("lease/" + std::to_string(i), std::string(100, 'v'));
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  engine->DropRows("lease/");
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  ASSERT_EQ(database->Sync()(), absl::OkStatus());
  CacheMisses misses;
  for (int loads = 0;; ++loads) {
    ASSERT_LT(loads, 100);
    const uint64_t before = rocksdb::get_iostats_context()->bytes_read;
    const CacheMisses::Scope scope(engine->work(), &misses);
    const bool is_reused = engine->ReuseRows("lease/");
    ASSERT_EQ(rocksdb::get_iostats_context()->bytes_read, before);
    if (is_reused) break;
    misses.TakeLoad()();
  }
  ASSERT_EQ(engine->EndTurn(), absl::OkStatus());
  engine->ScanRows("lease/", [](std::string_view name, std::string_view) { ADD_FAILURE() << name; });
}

INSTANTIATE_TEST_SUITE_P(Seeds, CacheMissesTest, testing::Range(1u, 7u));

}  // namespace
}  // namespace lockstep::kvsm
