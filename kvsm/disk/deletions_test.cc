// Tests the disk engine's range tombstones, and commits that write many metadata rows. The results are compared with
// those of a state machine that uses the memory engine.
#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/cluster_version.h"
#include "kvsm/disk/database.h"
#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/testing/engines.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

constexpr LeaseId kLease = 7;

std::string Name(int key) { return "key" + std::to_string(100'000 + key); }

std::string Rest(Image& image) {
  std::string bytes;
  for (std::string piece = image.Read(300); !piece.empty(); piece = image.Read(300)) bytes += piece;
  return bytes;
}

std::string ImageOf(const std::shared_ptr<Machine>& machine) {
  Image image(machine);
  return Rest(image);
}

etcdserverpb::TxnRequest Puts(int first, int end, LeaseId lease = 0, const std::string& value = "value") {
  etcdserverpb::TxnRequest txn;
  for (int key = first; key < end; ++key) {
    etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
    put.set_key(Name(key));
    put.set_value(value);
    put.set_lease(lease);
  }
  return txn;
}

// Returns a transaction that deletes the keys in [first, end), or all keys from `first` on if `end` is 0.
etcdserverpb::TxnRequest Deletion(int first, int end = 0) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::DeleteRangeRequest& deletion = *txn.add_success()->mutable_request_delete_range();
  deletion.set_key(Name(first));
  deletion.set_range_end(end == 0 ? std::string(1, '\0') : Name(end));
  return txn;
}

class DeletionsTest : public testing::Test {
 protected:
  void SetUp() override { Begin(); }
  void Begin() {
    machine = nullptr;
    files_ = MakeFilesInMemory();
    Open();
    machine = std::make_shared<Machine>(database_->MakeEngine());
    reference = std::make_shared<Machine>(MakeEngine(EngineKind::kMemory));
    Grant();
  }
  void SetClusterVersion(uint32_t version) {
    proto::SetClusterVersion request;
    request.set_version(version);
    Apply(request, CommandKind::kSetClusterVersion);
  }
  std::string Format() const {
    std::string format;
    machine->ScanRows("\1f", [&format](std::string_view, std::string_view row) { format = row; });
    return format;
  }
  void Grant() {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(kLease);
    Apply(grant, CommandKind::kLeaseGrant);
  }
  // Simulates a crash that preserves everything that was written, including the writes of an uncommitted batch.
  void Crash() {
    LOCKSTEP_CHECK(database_->Sync()().ok());
    machine = nullptr;
    Open();
    machine = Machine::Open(database_->OpenEngine().value()).value();
  }
  // Applies a command, and returns the units of work that it took.
  uint64_t Apply(const google::protobuf::MessageLite& request, CommandKind kind = CommandKind::kTxn) {
    const std::string command = EncodeCommand(kind, 0, request.SerializeAsString());
    const uint64_t before = machine->work().done();
    std::string reply;
    std::string expected;
    while (machine->ApplySome(command, Slice(machine->work()), reply)) machine->Collect(2);
    reference->Apply(command, expected);
    EXPECT_EQ(reply, expected);
    EXPECT_TRUE(machine->EndTurn().ok());
    return machine->work().done() - before;
  }
  void ApplyAndCrash(const etcdserverpb::TxnRequest& request) {
    std::string reply;
    machine->Apply(EncodeCommand(CommandKind::kTxn, 0, request.SerializeAsString()), reply);
    machine->Collect(30);
    Crash();
  }
  uint64_t Compact(Revision revision) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(revision);
    return Apply(request, CommandKind::kCompact);
  }
  void CollectAll() const {
    while (machine->Collect(1000)) {
    }
  }
  void CheckRange(const std::string& key, const std::string& end, Revision at, int64_t limit = 0) const {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_revision(at);
    request.set_limit(limit);
    etcdserverpb::RangeResponse response;
    etcdserverpb::RangeResponse expected;
    EXPECT_EQ(machine->Range(request, response), reference->Range(request, expected));
    EXPECT_TRUE(response.SerializeAsString() == expected.SerializeAsString()) << key << " to " << end << " at " << at;
  }
  void CheckChanges(ChangePosition first, size_t count) const {
    const auto changes = [&](const Machine& of) {
      std::vector<std::string> seen;
      of.ScanChanges(first, of.revision(), [&](const VersionView& change) {
        AppendImageVersion(seen.emplace_back(), change, /*is_base=*/false);
        return seen.size() < count;
      });
      return seen;
    };
    EXPECT_EQ(changes(*machine), changes(*reference));
  }
  void CheckAll() const {
    EXPECT_TRUE(ImageOf(machine) == ImageOf(reference));
    EXPECT_EQ(machine->bytes(), reference->bytes());
    EXPECT_EQ(machine->key_count(), reference->key_count());
    EXPECT_TRUE(machine->FindLease(kLease)->keys == reference->FindLease(kLease)->keys);
  }

  std::shared_ptr<Machine> machine;
  std::shared_ptr<Machine> reference;

 private:
  void Open() {
    database_ = nullptr;
    DiskOptions options = DiskOptionsOfTests(files_);
    options.is_killed = true;
    database_ = DiskDatabase::Open(options).value();
  }

  std::shared_ptr<rocksdb::Env> files_;
  std::shared_ptr<DiskDatabase> database_;
};

TEST_F(DeletionsTest, DeletionAndCompactionCostIsPerBucket) {
  Apply(Puts(0, 10'000));
  EXPECT_LT(Apply(Deletion(3, 9990)), 700U) << "there are 500 buckets";
  CheckAll();
  CollectAll();
  EXPECT_LT(Compact(machine->revision()), 20U);
  CheckAll();
}

TEST_F(DeletionsTest, TombstonesAreEquivalentToSingleDeletions) {
  constexpr int kKeys = 300;
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    Begin();
    std::mt19937 random(seed);
    const auto below = [&random](int end) { return static_cast<int>(random() % static_cast<uint32_t>(end)); };
    const auto any_write = [&] {
      etcdserverpb::TxnRequest txn;
      for (int parts = 1 + below(4) / 2; parts > 0; --parts) {
        const int first = below(kKeys);
        const int kind = below(8);
        if (kind == 0) txn.MergeFrom(Puts(first, first + 5, kLease));
        if (kind >= 1 && kind <= 4) txn.MergeFrom(Puts(first, first + below(200), 0, std::to_string(below(200))));
        if (kind >= 5) txn.MergeFrom(Deletion(first, kind == 5 ? 0 : first + below(200)));
      }
      return txn;
    };
    for (int step = 0; step < 60; ++step) {
      machine->work().SetSlice(1 + static_cast<uint64_t>(below(100)));
      Apply(any_write());
      if (below(5) == 0) Compact(machine->revision() - below(3));
      if (below(3) == 0) machine->Collect(static_cast<size_t>(below(100)));
      if (below(12) == 0) CollectAll();
      if (below(15) == 0) Crash();
      if (below(15) == 0) ApplyAndCrash(any_write());
      for (int i = 0; i < 6; ++i) {
        const Revision at = std::max({Revision{1}, machine->compact_revision(), machine->revision() - below(3)});
        CheckRange(Name(below(kKeys)), "", at);
        CheckRange(Name(below(kKeys)), Name(below(2 * kKeys)), at, below(3));
        CheckChanges({at, static_cast<uint32_t>(below(100))}, static_cast<size_t>(below(40)));
      }
      CheckAll();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
  }
}

TEST_F(DeletionsTest, RevocationCostIsPerBucketOnceAllMembersKnowDroppedRows) {
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(kLease);
  for (const uint32_t version : {kClusterVersionZnodes, kClusterVersionDroppedRows}) {
    Begin();
    SetClusterVersion(version);
    Apply(Puts(0, 5000, kLease));
    EXPECT_EQ(Apply(revoke, CommandKind::kLeaseRevoke) < 1000, version == kClusterVersionDroppedRows);
    EXPECT_EQ(Format(), version == kClusterVersionDroppedRows ? "5" : "3");
    Crash();
    CollectAll();
    EXPECT_EQ(Format(), "3");
    Crash();
    EXPECT_EQ(machine->key_count(), 0);
    EXPECT_EQ(machine->leases().bytes(), 0);
  }
}

TEST_F(DeletionsTest, RevocationByRangesIsEquivalentToSingleDeletions) {
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(kLease);
  std::mt19937 random(1);
  const auto below = [&random](int end) { return static_cast<int>(random() % static_cast<uint32_t>(end)); };
  SetClusterVersion(kClusterVersionDroppedRows);
  for (int step = 0; step < 300; ++step) {
    machine->work().SetThresholdDivisor(128);
    machine->work().SetSlice(1 + static_cast<uint64_t>(below(100)));
    const int first = below(200);
    Apply(below(3) == 0 ? Puts(first, first + 2) : Puts(first, first + below(150), kLease));
    if (std::string reply; below(10) == 0) {
      machine->Apply(EncodeCommand(CommandKind::kLeaseRevoke, 0, revoke.SerializeAsString()), reply);
      CollectAll();
      Crash();
    } else if (below(3) == 0) {
      Apply(revoke, CommandKind::kLeaseRevoke);
      Grant();
    }
    if (below(3) == 0) CollectAll();
    if (below(10) == 0) ApplyAndCrash(Puts(0, 50, kLease));
    CheckAll();
    EXPECT_EQ(machine->leases().bytes(), reference->leases().bytes());
    ASSERT_FALSE(HasFailure()) << "step " << step;
    Compact(machine->revision());
  }
}

TEST_F(DeletionsTest, AnImageKeepsTombstonesThatAreExpandedAndCollectedMeanwhile) {
  Apply(Puts(0, 6000));
  Apply(Deletion(0));
  const std::string expected = ImageOf(reference);
  Image image(machine);
  Apply(Puts(0, 1));
  Compact(machine->revision());
  CollectAll();
  EXPECT_TRUE(Rest(image) == expected);
}

TEST_F(DeletionsTest, AKeyThatIsPrefetchedWhileItsTombstoneIsExpandedStaysDeleted) {
  Apply(Puts(0, 100));
  Apply(Deletion(0));
  Crash();
  EXPECT_EQ(machine->PrefetchForCommands({{Name(90)}}), nullptr) << "it could put an old version into the cache";
  CheckRange(Name(90), "", 0);
  CollectAll();
  CheckRange(Name(90), "", 0);
}

TEST_F(DeletionsTest, LeasedKeyRowsAreWrittenEarlyAndRolledBackAfterACrash) {
  Apply(Puts(0, 2000, kLease));
  std::string reply;
  machine->Apply(EncodeCommand(CommandKind::kTxn, 0, Deletion(0).SerializeAsString()), reply);
  int left = 0;
  machine->ScanRows("K", [&left](std::string_view, std::string_view) { ++left; });
  EXPECT_LT(left, 10) << "for the end of the turn";
  Crash();
  CheckAll();
}

TEST_F(DeletionsTest, AScanPassesManyRemovedVersionsInSteps) {
  Apply(Puts(0, 10'000));
  for (int i = 0; i < 3000; ++i) Apply(Puts(0, 1));
  Apply(Deletion(2, 9998));
  Apply(Puts(1, 2));
  Compact(machine->revision());
  CollectAll();
  const uint64_t before = machine->work().done();
  CheckRange(Name(0), Name(10'000), 0);
  EXPECT_GT(machine->work().done() - before, 15U) << "4 keys, and 40,000 records that are not merged yet";
  CheckRange(Name(5000), Name(9999), 0, 1);
  CheckAll();
}

TEST_F(DeletionsTest, Format2GetsBucketWeightsAtFirstStart) {
  Apply(Puts(0, 500));
  Apply(Puts(200, 205, kLease));
  machine->ScanRows("\1c", [this](std::string_view name, std::string_view row) {
    uint64_t count = 0;
    std::string_view rest = row;
    EXPECT_TRUE(TakeVarint(rest, count));
    machine->SetRow(name, row.substr(0, row.size() - rest.size()));
  });
  machine->ScanRows("\1s", [this](std::string_view name, std::string_view) { machine->SetRow(name, {}); });
  machine->SetRow("\1f", "2");
  ASSERT_TRUE(machine->EndTurn().ok());
  Crash();
  Crash();
  EXPECT_LT(Apply(Deletion(0)), 200U);
  Compact(machine->revision());
  CheckAll();
}

TEST_F(DeletionsTest, AListAtAnOlderRevisionTakesLinearWork) {
  constexpr int kKeys = 3000;
  Apply(Puts(0, kKeys));
  const Revision listed = machine->revision();
  Apply(Deletion(100, 200));
  Apply(Puts(kKeys, kKeys + 7));
  for (const auto& store : {machine, reference}) {
    const auto count = [&](int first, int end, Revision at) {
      etcdserverpb::RangeRequest request;
      request.set_key(Name(first));
      request.set_range_end(Name(end));
      request.set_revision(at);
      request.set_limit(10);
      etcdserverpb::RangeResponse response;
      EXPECT_EQ(store->Range(request, response), Error::kNone);
      return response.count();
    };
    const uint64_t before = store->work().done();
    // Each of three members gets every third page.
    for (int first = 0; first < kKeys; first += 30) ASSERT_EQ(count(first, 9000, listed), kKeys - first);
    EXPECT_LT(store->work().done() - before, 4 * kKeys);
    EXPECT_EQ(count(30, 9000, listed + 1), kKeys - 130);
    EXPECT_EQ(count(2000, 9000, listed + 1), kKeys - 2000);
    EXPECT_EQ(count(30, 50, listed), 20);
    EXPECT_EQ(count(60, 50, listed), 0);
  }
}

}  // namespace
}  // namespace lockstep::kvsm
