// Tests that both logs tell a torn last batch from a damaged one, in new and in reused segments.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "extras/groups/shared_log/shared_log.h"
#include "gtest/gtest.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/log.h"

namespace lockstep::runtime {
namespace {

enum class LogKind : uint8_t { kOwn, kShared };
// The last batch follows another batch or a mark, or is the first of its segment.
enum class BatchPlace : uint8_t { kAfterBatch, kAfterMark, kFirst };

constexpr uint64_t kBatchSegmentBytes = 32 << 10;
constexpr uint64_t kDiskBlockBytes = 4096;

class FailingSyncs final : public DiskFaults {
 public:
  absl::Status OnSync(const std::string&) override {
    if (good_syncs-- != 0) return absl::OkStatus();
    return absl::InternalError("I/O error");
  }

  int64_t good_syncs = -1;  // After this many syncs, one fails.
};

// The parameters are the log, the place of the batch, and whether its segment is a reused file.
class LastBatchTest : public testing::TestWithParam<std::tuple<LogKind, BatchPlace, bool>> {
 protected:
  void SetUp() override {
    const auto [kind, place, is_reused] = GetParam();
    ASSERT_NO_FATAL_FAILURE(Create());
    // The first segments are filled and released. Their files come back as later segments.
    const uint32_t segment = is_reused ? 6 : 1;
    while (!HasBegun(segment)) Write({Noise(3000)}, /*compacts=*/true);
    if (place == BatchPlace::kFirst) {
      Write({Noise(kBatchSegmentBytes - 9000)}, /*compacts=*/true);
      ASSERT_FALSE(HasBegun(segment + 1));
    }
    Write({Noise(100)}, /*compacts=*/false);
    if (place == BatchPlace::kAfterMark) Mark();
    path_ = PathOf(place == BatchPlace::kFirst ? segment + 1 : segment);
    before_ = disk_.Content(path_);
    ASSERT_EQ(before_.substr(kBatchSegmentBytes / 2).find_first_not_of('\0') != std::string::npos, is_reused);
    acknowledged_ = last_;
  }

  static bool is_shared() { return std::get<LogKind>(GetParam()) == LogKind::kShared; }

  static std::string PathOf(uint32_t segment) {
    return is_shared() ? "shared-log/segment-0000000" + std::to_string(segment) : "log/" + SegmentName(segment);
  }

  bool HasBegun(uint32_t segment) const {
    return disk_.Exists(PathOf(segment)) && LoadLittle<uint32_t>(&disk_.Content(PathOf(segment))[16]) == segment;
  }

  std::string Noise(size_t bytes) {
    std::string noise(bytes, '\0');
    for (char& byte : noise) byte = static_cast<char>(1 + entropy_.Draw() % 255);
    return noise;
  }

  // Has small and large commands, and whole sectors of zeros.
  std::vector<std::string> Batch() {
    return {Noise(20), Noise(700) + std::string(1500, '\0') + Noise(100), "", Noise(5000) + std::string(4200, '\0'),
            Noise(600)};
  }

  void Create() {
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
    if (is_shared()) {
      ASSERT_TRUE(SharedLog::Create(*files_, entropy_, shared_options_).ok());
      shared_ = SharedLog::Open(*files_, clock_, shared_options_).value();
      ASSERT_TRUE(shared_->CreateReplica(1, {1, 0}, {}, {}, {}, [](const absl::Status&) {}).ok());
      clock_.Advance(1000);
    } else {
      ASSERT_TRUE(WriteAheadLog::Create(*files_, entropy_, own_options_, {}).ok());
    }
    ASSERT_EQ(Open(), absl::OkStatus());
  }

  void Close() {
    store_.reset();
    shared_.reset();
    files_.reset();
  }

  absl::Status Open() {
    Close();
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
    if (is_shared()) {
      auto opened = SharedLog::Open(*files_, clock_, shared_options_);
      if (!opened.ok()) return opened.status();
      shared_ = *std::move(opened);
      SharedLog::Replica replica = shared_->OpenReplica(1).value();
      store_ = std::move(replica.log);
      last_ = replica.stored.log.last_index();
      torn_bytes_ = shared_->stats().torn_bytes;
    } else {
      auto opened = WriteAheadLog::Open(*files_, own_options_);
      if (!opened.ok()) return opened.status();
      store_ = std::move(opened->log);
      last_ = opened->stored.log.last_index();
      torn_bytes_ = opened->report.torn_bytes;
    }
    return absl::OkStatus();
  }

  // Opens a copy of `disk` in which the last batch's segment has `content`.
  absl::Status OpenWith(const MemoryDisk& disk, const std::string& content) {
    Close();
    disk_ = disk.Clone();
    disk_.SetContent(path_, content);
    return Open();
  }

  void Mark() { is_shared() ? shared_->Flush() : store_->Rest(); }

  // Returns once the batch has been written, but not synced.
  void BeginWrite(const std::vector<std::string>& commands, bool compacts = false) {
    for (const std::string& command : commands) {
      store_->Append({1, ++last_, {{1, static_cast<uint32_t>(command.size()), EntryKind::kCommand}}, {}},
                     {MakePayload(SharedBytes(command))});
    }
    if (compacts) store_->Compact({last_, 1}, {});
    outcome_.reset();
    store_->Commit([this](const absl::Status& status) { outcome_ = status; });
    clock_.RunUntil([&] {
      for (const std::string& path : disk_.Paths()) {
        if (disk_.Content(path).contains(commands.back())) return true;
      }
      return false;
    });
  }

  void Write(const std::vector<std::string>& commands, bool compacts = false) {
    BeginWrite(commands, compacts);
    clock_.Advance(1000);
    ASSERT_EQ(outcome_, absl::OkStatus());
  }

  // Damages each range of `bytes` that begins at a multiple of `stride`. The log must refuse, or have every entry.
  // Returns the number of refusals.
  int DamageEverywhere(uint64_t bytes, uint64_t stride) {
    const Index last = last_;
    Close();
    const MemoryDisk intact = disk_.Clone();
    int refusals = 0;
    for (uint64_t offset = 0; offset < kBatchSegmentBytes && !HasFailure(); offset += stride) {
      std::string content = intact.Content(path_);
      content.replace(offset, bytes,
                      bytes == 1 ? std::string(1, static_cast<char>(content[offset] ^ 1 << offset % 8)) : Noise(bytes));
      const absl::Status status = OpenWith(intact, content);
      EXPECT_TRUE(status.ok() ? last_ == last : absl::IsDataLoss(status))
          << bytes << " at " << offset << ": " << status;
      refusals += absl::StrContains(status.message(), path_) ? 1 : 0;
    }
    Close();
    disk_ = intact;
    last_ = last;
    return refusals;
  }

  const WriteAheadLogOptions own_options_{.identity = {42, 1, {1, 0}}, .segment_bytes = kBatchSegmentBytes};
  const SharedLogOptions shared_options_{.segment_bytes = kBatchSegmentBytes, .mark_micros = 1'000'000'000};
  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  MemoryDisk disk_;
  FailingSyncs faults_;
  std::unique_ptr<MemoryFiles> files_;
  std::unique_ptr<SharedLog> shared_;
  std::unique_ptr<LogStore> store_;
  std::optional<absl::Status> outcome_;
  Index last_ = 0;
  uint64_t torn_bytes_ = 0;

  std::string path_;        // The last batch goes to this segment,
  std::string before_;      // which had this content,
  Index acknowledged_ = 0;  // and the log ended here.
};

TEST_P(LastBatchTest, DamageToABitASectorOrABlockLosesNothing) {
  Write(Batch());
  EXPECT_GT(DamageEverywhere(1, 29), 400);
  EXPECT_GT(DamageEverywhere(kSectorBytes, kSectorBytes), 23);
  EXPECT_GE(DamageEverywhere(kDiskBlockBytes, kDiskBlockBytes), 3);
}

TEST_P(LastBatchTest, ABatchThatAStartHasRecoveredIsProtectedWithoutItsSeal) {
  BeginWrite(Batch());
  Close();
  std::string content = disk_.Content(path_);
  const size_t seal = content.rfind("SEAL", kBatchSegmentBytes * 3 / 4) - 4;
  ASSERT_EQ(OpenWith(disk_, content.replace(seal, kSectorBytes, before_, seal, kSectorBytes)), absl::OkStatus());
  ASSERT_EQ(last_, acknowledged_ + 5);
  Close();
  disk_.Crash([] { return false; });
  EXPECT_GT(DamageEverywhere(1, 499), 23);
}

TEST_P(LastBatchTest, ALostSectorIsATornWriteAndIsReported) {
  BeginWrite(Batch());
  Close();
  const MemoryDisk written = disk_.Clone();
  int truncations = 0;
  for (uint64_t offset = 0; offset < kBatchSegmentBytes; offset += kSectorBytes) {
    std::string content = written.Content(path_);
    ASSERT_EQ(OpenWith(written, content.replace(offset, kSectorBytes, before_, offset, kSectorBytes)),
              absl::OkStatus());
    ASSERT_GE(last_, acknowledged_);
    if (last_ == acknowledged_ + 5) continue;
    EXPECT_GT(torn_bytes_, 0U) << offset;
    ++truncations;
  }
  EXPECT_GT(truncations, 10);
}

TEST_P(LastBatchTest, AShortWriteIsATornWrite) {
  BeginWrite(Batch());
  Close();
  const MemoryDisk written = disk_.Clone();
  for (uint64_t cut = 0; cut < kBatchSegmentBytes * 3 / 4; cut += 61) {
    ASSERT_EQ(OpenWith(written, written.Content(path_).substr(0, cut) + before_.substr(cut)), absl::OkStatus()) << cut;
    ASSERT_GE(last_, acknowledged_);
  }
}

// Each write has what the previous power loss has left as its old content, and some starts are interrupted too.
TEST_P(LastBatchTest, RepeatedPowerLossesAndFailedSyncsNeedNoOperator) {
  const auto lose_power = [this] {
    Close();
    const uint64_t odds = 2 << entropy_.Draw() % 5;
    disk_.Crash([&] { return entropy_.Draw() % odds != 0; });
  };
  for (int round = 0; round < 60; ++round) {
    BeginWrite(Batch(), /*compacts=*/true);
    if (round % 3 == 0) {
      faults_.good_syncs = 0;
      clock_.Advance(1000);
    } else {
      lose_power();
    }
    faults_.good_syncs = static_cast<int64_t>(entropy_.Draw() % 6);
    if (!Open().ok() && entropy_.Draw() % 2 == 0) lose_power();
    faults_.good_syncs = -1;
    ASSERT_EQ(Open(), absl::OkStatus()) << round;
    ASSERT_GE(last_, acknowledged_);
    if (round % 2 == 0) Write({Noise(1 + entropy_.Draw() % 5000)});
    acknowledged_ = last_;
  }
}

// The seal of this batch has several sectors.
TEST_P(LastBatchTest, ALargeBatchIsToldApartToo) {
  const std::string command = Noise(200'000);
  BeginWrite({command});
  Close();
  for (const std::string& path : disk_.Paths()) {
    if (disk_.Content(path).contains(command)) path_ = path;
  }
  const MemoryDisk written = disk_.Clone();
  for (const size_t offset : {1024, 100'352, 199'168}) {
    std::string content = written.Content(path_);
    content[offset] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(OpenWith(written, content))) << offset;
    EXPECT_EQ(OpenWith(written, content.replace(offset, kSectorBytes, kSectorBytes, '\0')), absl::OkStatus());
    EXPECT_EQ(last_, acknowledged_);
  }
}

INSTANTIATE_TEST_SUITE_P(BothLogs, LastBatchTest,
                         testing::Combine(testing::Values(LogKind::kOwn, LogKind::kShared),
                                          testing::Values(BatchPlace::kAfterBatch, BatchPlace::kAfterMark,
                                                          BatchPlace::kFirst),
                                          testing::Bool()));

}  // namespace
}  // namespace lockstep::runtime
