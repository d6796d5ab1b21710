// Runs random operations on an object group under crashes, power losses, damage and I/O errors.
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <string>

#include "absl/strings/str_cat.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/objects/testing/object_cluster.h"

namespace lockstep::runtime::objects {
namespace {

constexpr int kKeys = 6;
constexpr int kSteps = 80;

int SeedCount() {
  const char* const text = std::getenv("SEEDS");
  return text != nullptr ? static_cast<int>(std::strtol(text, nullptr, 10)) : 20;
}

class ObjectFaultsTest : public ObjectCluster, public testing::WithParamInterface<int> {
 protected:
  ObjectFaultsTest() {
    entropy_ = MemoryEntropy(static_cast<uint64_t>(GetParam()));
    objects_.maintenance_micros = entropy_.DrawBetween(20'000, 300'000);
    objects_.reclaim_micros = entropy_.DrawBetween(0, kSecond);
    objects_.compaction_delay_micros = entropy_.DrawBetween(0, kSecond / 4);
    objects_.fetch_timeout_micros = kSecond / 2;
    objects_.upload_timeout_micros = 5 * kSecond;
    objects_.scrub_interval_micros = 5 * kSecond;
  }

  uint32_t DrawProcess() { return static_cast<uint32_t>(entropy_.DrawBetween(1, 3)); }
  bool OneIn(uint64_t count) { return entropy_.Draw() % count == 0; }

  void Crash(uint32_t at) {
    processes_.erase(at);
    if (OneIn(2)) return;
    disks_[at].log.Crash([this] { return OneIn(2); });
    disks_[at].data.Crash([this] { return OneIn(2); });
  }

  // Restarts a process with I/O errors switched off, because a replica that cannot read its disk does not start.
  void Restart(uint32_t at) {
    data_faults_[at].fails = nullptr;
    Start(at);
    ASSERT_EQ(At(at).CheckRunning(kGroup), absl::OkStatus());
    // Check that the replica's own disk holds every chunk of the snapshot that it has just restored. It has not
    // contacted a peer yet, so it cannot have fetched any.
    for (int key = 0; key < kKeys; ++key) {
      const std::string name = absl::StrCat(key);
      if (EntriesOf(ReplicaAt(at), name).has_value()) {
        ASSERT_TRUE(Stores(at, name)) << name << " at " << at;
      }
    }
  }

  // Puts or deletes a random object, and retries until the outcome is known.
  void Write() {
    const std::string key = absl::StrCat(entropy_.DrawBetween(0, kKeys - 1));
    const bool deletes = OneIn(3);
    const auto size = static_cast<size_t>(entropy_.DrawBetween(0, 4000));
    for (int attempt = 0; attempt < 20; ++attempt) {
      const absl::Status status = deletes ? Delete(key) : Put(key, size);
      if (status.ok() || (deletes && absl::IsNotFound(status))) return;
      for (auto& [at, faults] : data_faults_) faults.fails = nullptr;
      clock_.Advance(kSecond / 2);
    }
    FAIL() << "The group accepts no writes.";
  }

  void Step() {
    const uint32_t at = DrawProcess();
    const int64_t choice = entropy_.DrawBetween(0, 19);
    if (choice < 9) return Write();
    if (choice < 11) return SendChunks(entropy_.Draw(), RandomBytes(900)).IgnoreError();
    if (choice < 14) return clock_.Advance(entropy_.DrawBetween(0, 3 * kSecond));
    if (choice == 14) {
      // Only one disk is ever damaged, and only in an object that all replicas have and that is never deleted.
      Damage(2, "permanent", static_cast<size_t>(entropy_.DrawBetween(0, 5)) * kTestChunkBytes);
    } else if (choice == 15) {
      data_faults_[at].fails = [this] { return OneIn(10); };
    } else if (choice == 16) {
      data_faults_[at].delay_micros = entropy_.DrawBetween(100, 50'000);
    } else {
      CrashOrRestart(at);
    }
  }

  // At most one process stays down. A restarted process is often killed again while it catches up.
  void CrashOrRestart(uint32_t at) {
    for (uint32_t down = 1; down <= 3; ++down) {
      if (processes_.contains(down)) continue;
      Restart(down);
      if (OneIn(2)) return;
      clock_.RunUntil([&] { return RaftAt(down).incoming.has_value(); }, 2 * kSecond);
      clock_.Advance(entropy_.DrawBetween(0, 8 * data_faults_[down].delay_micros));
      at = down;
    }
    Crash(at);
  }
};

TEST_P(ObjectFaultsTest, NothingIsLostAndAllSpaceReturns) {
  Begin();
  ASSERT_EQ(Put("permanent", 6 * kTestChunkBytes), absl::OkStatus());
  clock_.Advance(kSecond);
  for (int step = 0; step < kSteps && !HasFailure(); ++step) Step();
  for (uint32_t at = 1; at <= 3; ++at) {
    data_faults_[at].fails = nullptr;
    if (!processes_.contains(at)) Restart(at);
  }
  Settle();
  Settle();
  ASSERT_FALSE(HasFailure());
  for (uint32_t at = 1; at <= 3; ++at) ExpectModelAt(at);
  while (!model_.empty()) ASSERT_EQ(Delete(std::string(model_.begin()->first)), absl::OkStatus());
  Settle();
  for (uint32_t at = 1; at <= 3; ++at) {
    EXPECT_EQ(StatusAt(at).packs.live_entries, 0U) << at;
    EXPECT_LE(disks_[at].data.used_bytes(), objects_.packs.pack_bytes) << at;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ObjectFaultsTest, testing::Range(0, SeedCount()));

}  // namespace
}  // namespace lockstep::runtime::objects
