#include "kvsm/disk/collector.h"

#include <gtest/gtest.h>
#include <rocksdb/write_batch.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "kvsm/machine.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm {
namespace {

// Counts the removals in a batch, and those that no progress row follows.
class Removals final : public rocksdb::WriteBatch::Handler {
 public:
  rocksdb::Status PutCF(uint32_t /*family*/, const rocksdb::Slice& key, const rocksdb::Slice& /*value*/) override {
    if (View(key).ends_with(Collector::kRow)) unrecorded = 0;
    return rocksdb::Status::OK();
  }
  rocksdb::Status DeleteCF(uint32_t /*family*/, const rocksdb::Slice& /*key*/) override {
    ++all;
    ++unrecorded;
    return rocksdb::Status::OK();
  }

  int all = 0;
  int unrecorded = 0;
};

// A crash can follow any batch. If the progress lagged behind the removals, the next start would copy a deleted value
// again, and no deletion marker would hide it.
TEST(CollectorTest, EachBatchRecordsTheProgressOfItsRemovals) {
  constexpr StateNumber kFirstState = 1;
  const std::shared_ptr<DiskDatabase> database = *DiskDatabase::Open(DiskOptionsOfTests(MakeFilesInMemory()));
  Machine machine(database->MakeEngine());
  std::string reply;
  for (int i = 0; i < 20; ++i) {
    etcdserverpb::PutRequest put;
    put.set_key(std::to_string(i));
    machine.Apply(EncodeCommand(CommandKind::kPut, 0, put.SerializeAsString()), reply);
    etcdserverpb::DeleteRangeRequest deletion;
    deletion.set_key(put.key());
    machine.Apply(EncodeCommand(CommandKind::kDeleteRange, 0, deletion.SerializeAsString()), reply);
  }
  ASSERT_EQ(machine.EndTurn(), absl::OkStatus());

  rocksdb::WriteBatch batch;
  Removals removals;
  Collector collector(*database, kFirstState, batch, [&] {
    ASSERT_TRUE(batch.Iterate(&removals).ok());
    EXPECT_EQ(removals.unrecorded, 0);
    batch.Clear();
  });
  Work work;
  collector.Collect(machine.revision(), machine.revision(), /*versions_max=*/1000, work);
  EXPECT_GT(removals.all, 20);
}

}  // namespace
}  // namespace lockstep::kvsm
