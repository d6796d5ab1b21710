#include "extras/groups/shared_log/shared_log.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "extras/groups/shared_log/format.h"
#include "gtest/gtest.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kTestSegmentBytes = 8192;

class SwitchedFaults final : public DiskFaults {
 public:
  absl::Status OnSync(const std::string&) override { return sync; }
  absl::Status OnWrite(const std::string&, uint64_t, size_t) override {
    return is_awaited ? absl::OkStatus() : frame_write;
  }
  void SetAwaited(bool awaited) override { is_awaited = awaited; }
  absl::Status OnRead(const std::string&, uint64_t offset, std::span<char> bytes) override {
    if (good_reads-- == 0 && damaged_offset - offset < bytes.size()) bytes[damaged_offset - offset] ^= 1;
    return absl::OkStatus();
  }
  uint64_t capacity_bytes() override { return capacity; }
  int64_t DelayMicros() override { return 100; }

  absl::Status sync;
  absl::Status frame_write;  // This error spares the allocation of segments.
  bool is_awaited = true;
  int64_t good_reads = -1;  // After this many reads, one is damaged at `damaged_offset`.
  uint64_t damaged_offset = 0;
  uint64_t capacity = UINT64_MAX;
};

class SharedLogTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(SharedLog::Create(*files_, entropy_, options_).ok());
    ASSERT_TRUE(Reopen().ok());
  }

  void Close() {
    stores_.clear();
    log_.reset();
    files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
  }

  absl::Status Reopen() {
    Close();
    auto opened = SharedLog::Open(*files_, clock_, options_);
    if (!opened.ok()) return opened.status();
    log_ = *std::move(opened);
    for (const uint64_t group : log_->LiveGroups()) OpenStore(group);
    return absl::OkStatus();
  }

  void OpenStore(uint64_t group) {
    SharedLog::Replica replica = log_->OpenReplica(group).value();
    stores_[group] = std::move(replica.log);
    last_[group] = replica.stored.log.last_index();
    terms_[group] = replica.stored.term;
  }

  Completion Done() {
    outcome_.reset();
    return [this](const absl::Status& status) { outcome_ = status; };
  }

  // Waits until the callback made by Done has run, unless `accepted` shows that the request was refused.
  absl::Status Await(const absl::Status& accepted = absl::OkStatus()) {
    if (!accepted.ok()) return accepted;
    clock_.RunUntil([this] { return outcome_.has_value(); });
    return outcome_.value_or(absl::DeadlineExceededError("no answer"));
  }

  absl::Status Create(uint64_t group, uint32_t incarnation = 0) {
    absl::Status status = Await(log_->CreateReplica(group, {1, incarnation}, {}, {}, {{"kind", "map"}}, Done()));
    if (status.ok()) OpenStore(group);
    return status;
  }

  void CollectEntry(uint64_t group, uint32_t bytes) {
    stores_[group]->Append({1, last_[group] + 1, {{1, bytes, EntryKind::kCommand}}, {}},
                           {MakePayload(SharedBytes(std::string(bytes, static_cast<char>('a' + group))))});
  }

  absl::Status Append(uint64_t group, uint32_t bytes, bool compacts = false) {
    CollectEntry(group, bytes);
    if (compacts) stores_[group]->Compact({last_[group] + 1, 1}, {});
    stores_[group]->Commit(Done());
    absl::Status status = Await();
    if (status.ok()) ++last_[group];
    return status;
  }

  // Writes enough entries to fill about `segments` segments. If `compacts` is true, they become garbage at once.
  void Fill(uint64_t group, uint64_t segments, bool compacts) {
    for (uint64_t i = 0; i < segments * kTestSegmentBytes / 500; ++i) ASSERT_TRUE(Append(group, 400, compacts).ok());
  }

  void Settle() { clock_.Advance(5'000'000); }

  std::string SegmentPath(uint32_t number) const {
    return shared_log::FilePath(options_.directory, shared_log::kSegmentPrefix, number);
  }

  SharedLogOptions options_{
      .cluster = 42, .process = {1, 0}, .segment_bytes = kTestSegmentBytes, .rewrite_step_bytes = 1024};
  MemoryClock clock_;
  MemoryEntropy entropy_{1};
  MemoryDisk disk_;
  SwitchedFaults faults_;
  std::unique_ptr<MemoryFiles> files_ = std::make_unique<MemoryFiles>(disk_, clock_, faults_);
  std::unique_ptr<SharedLog> log_;
  std::map<uint64_t, std::unique_ptr<LogStore>> stores_;
  std::map<uint64_t, Index> last_;
  std::map<uint64_t, Term> terms_;
  std::optional<absl::Status> outcome_;
};

// ---- Requests ------------------------------------------------------------------------------------------

TEST_F(SharedLogTest, ADamagedReadIsNeverWrittenBack) {
  for (const bool is_new : {true, false}) {
    if (!is_new) {
      ASSERT_TRUE(Create(1).ok() && Append(1, 10).ok());
    }
    int refusals = 0;
    for (int reads = 0; reads < 12; ++reads) {
      for (faults_.damaged_offset = 0; faults_.damaged_offset < 500; faults_.damaged_offset += 3) {
        faults_.good_reads = reads;
        refusals += Reopen().ok() ? 0 : 1;
        faults_.good_reads = -1;
        last_.clear();
        ASSERT_EQ(Reopen(), absl::OkStatus()) << reads << " good reads, offset " << faults_.damaged_offset;
        ASSERT_EQ(last_[1], is_new ? 0U : 1U);
      }
    }
    EXPECT_GT(refusals, 0);
  }
}

TEST_F(SharedLogTest, TheCommitsOfOneIterationTakeOneSync) {
  for (uint64_t group = 1; group <= 20; ++group) ASSERT_TRUE(Create(group).ok());
  Settle();
  const uint64_t syncs = log_->stats().syncs;
  int committed = 0;
  for (uint64_t group = 1; group <= 20; ++group) {
    clock_.RunAfter(0, [this, group, &committed] {
      CollectEntry(group, 16);
      stores_[group]->Commit([&committed](const absl::Status& status) { committed += status.ok() ? 1 : 0; });
    });
  }
  Settle();
  EXPECT_EQ(committed, 20);
  EXPECT_EQ(log_->stats().syncs, syncs + 1);
}

TEST_F(SharedLogTest, TombstonesRefuseOldIncarnationsAndDestroyedGroups) {
  ASSERT_TRUE(Create(1, 5).ok());
  ASSERT_TRUE(Create(3).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(Create(1, 6)));
  EXPECT_TRUE(absl::IsFailedPrecondition(log_->RemoveReplica(1, Done())));
  stores_.erase(1);
  ASSERT_TRUE(log_->RemoveReplica(1, Done()).ok());
  EXPECT_TRUE(absl::IsUnavailable(log_->OpenReplica(1).status()));
  EXPECT_TRUE(absl::IsUnavailable(log_->SetMetadata(1, {{"a", "b"}}, nullptr)));
  ASSERT_TRUE(Await().ok());
  ASSERT_TRUE(Await(log_->DestroyGroup(2, Done())).ok());
  Fill(3, 10, true);
  Settle();
  ASSERT_FALSE(disk_.Exists(SegmentPath(1)));
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Create(1, 5)));
  EXPECT_TRUE(absl::IsFailedPrecondition(Create(2, 9)));
  EXPECT_TRUE(absl::IsNotFound(log_->OpenReplica(1).status()));
  EXPECT_EQ(log_->GetMetadata(1, "kind"), std::nullopt);
  EXPECT_TRUE(Create(1, 6).ok());
}

TEST_F(SharedLogTest, AReleasedIdStillRefusesOldIncarnations) {
  ASSERT_TRUE(Create(1, 5).ok());
  EXPECT_TRUE(absl::IsNotFound(log_->ReleaseId(1, nullptr)));
  stores_.erase(1);
  ASSERT_TRUE(Await(log_->DestroyGroup(1, Done())).ok());
  ASSERT_TRUE(Await(log_->ReleaseId(1, Done())).ok());
  ASSERT_TRUE(Reopen().ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Create(1, 5)));
  EXPECT_TRUE(Create(1, 6).ok());
}

TEST_F(SharedLogTest, RefusesInvalidRequestsAndOptions) {
  EXPECT_TRUE(absl::IsInvalidArgument(Create(0)));
  EXPECT_TRUE(absl::IsInvalidArgument(log_->DestroyGroup(0, nullptr)));
  EXPECT_TRUE(absl::IsNotFound(log_->SetMetadata(1, {{"a", "b"}}, nullptr)));
  EXPECT_TRUE(absl::IsNotFound(log_->RemoveReplica(1, nullptr)));
  EXPECT_TRUE(absl::IsInvalidArgument(log_->SetMetadata(0, {{std::string(256, 'k'), "b"}}, nullptr)));
  EXPECT_TRUE(absl::IsInvalidArgument(log_->SetMetadata(0, {{"k", std::string((1 << 20) + 1, 'v')}}, nullptr)));
  EXPECT_TRUE(absl::IsAlreadyExists(SharedLog::Create(*files_, entropy_, options_)));
  options_.process.incarnation = 1;
  EXPECT_TRUE(absl::IsFailedPrecondition(Reopen()));
  options_.directory = "elsewhere";
  EXPECT_TRUE(absl::IsNotFound(Reopen()));
  options_.segment_bytes = 100;
  EXPECT_TRUE(absl::IsInvalidArgument(Reopen()));
}

TEST_F(SharedLogTest, AReplicaReopensOnlyAfterItsLastCommit) {
  ASSERT_TRUE(Create(1).ok());
  CollectEntry(1, 10);
  stores_[1]->Commit([](const absl::Status&) { ADD_FAILURE() << "the store is gone"; });
  stores_.erase(1);
  EXPECT_TRUE(absl::IsUnavailable(log_->OpenReplica(1).status()));
  log_->AwaitPending(Done());
  ASSERT_TRUE(Await().ok());
  OpenStore(1);
  EXPECT_EQ(last_[1], 1U);
}

TEST_F(SharedLogTest, AFailedCommitDropsWhatWasCollectedAndNeverComesBack) {
  ASSERT_TRUE(Create(1).ok());
  Settle();
  faults_.sync = absl::InternalError("I/O error");
  stores_[1]->SaveVote(7, {2, 0});
  stores_[1]->Commit(Done());
  CollectEntry(1, 10);
  EXPECT_TRUE(absl::IsInternal(Await()));
  EXPECT_FALSE(stores_[1]->has_collected());
  faults_.sync = absl::OkStatus();
  ASSERT_TRUE(Append(1, 10).ok());
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(terms_[1], 0U);
  EXPECT_EQ(last_[1], 1U);
}

// ---- Space ---------------------------------------------------------------------------------------------

TEST_F(SharedLogTest, AnIdleGroupPinsNoSegment) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  Fill(1, 3, false);
  for (int round = 0; round < 100; ++round) {
    Fill(2, 2, true);
    ASSERT_LE(log_->stats().segments, 12U);
  }
  const SharedLogStats stats = log_->stats();
  EXPECT_LT(stats.rewritten_bytes * 2, stats.written_bytes);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_LT(log_->stats().replayed_bytes, 3 * stats.live_bytes + 4 * kTestSegmentBytes);
  EXPECT_EQ(log_->stats().live_bytes, stats.live_bytes);
  EXPECT_EQ(log_->Find(1).live_bytes + log_->Find(2).live_bytes, stats.live_bytes);
  EXPECT_EQ(stores_[1]->Read(1, last_[1]).value().at(0).bytes.view(), std::string(400, 'b'));
}

TEST_F(SharedLogTest, SegmentsWhoseWritesHaveAllFailedCountAsGarbageAfterARestart) {
  ASSERT_TRUE(Create(1).ok());
  Fill(1, 2, true);
  Settle();
  ASSERT_TRUE(disk_.Exists(SegmentPath(1)));
  faults_.frame_write = absl::InternalError("I/O error");
  for (int failure = 0; failure < 8; ++failure) {
    ASSERT_FALSE(Append(1, 10).ok());
    clock_.Advance(1000);
  }
  Close();
  faults_.frame_write = absl::OkStatus();
  disk_.Crash([] { return false; });
  ASSERT_TRUE(Reopen().ok());
  ASSERT_TRUE(Append(1, 10).ok());
  Settle();
  EXPECT_FALSE(disk_.Exists(SegmentPath(1)));
}

TEST_F(SharedLogTest, AnEntryLargerThanASegmentIsRewritten) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  ASSERT_TRUE(Append(1, 20 * kTestSegmentBytes).ok());
  Fill(2, 100, true);
  EXPECT_GT(log_->stats().rewritten_bytes, 20 * kTestSegmentBytes);
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(stores_[1]->Read(1, 1).value().at(0).bytes.view(), std::string(20 * kTestSegmentBytes, 'b'));
}

TEST_F(SharedLogTest, AMostlyLiveLogIsNotRewritten) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  for (int round = 0; round < 20; ++round) {
    Fill(1, 2, false);
    Fill(2, 1, true);
  }
  Settle();
  EXPECT_EQ(log_->stats().rewritten_bytes, 0U);
  ASSERT_TRUE(Append(1, 1, true).ok());
  Settle();
  EXPECT_LE(log_->stats().segments, 4U);
  log_->RemoveSpares();
  Settle();
  EXPECT_EQ(log_->stats().file_bytes, disk_.used_bytes() - disk_.Content("shared-log/newest").size());
  EXPECT_LE(log_->stats().file_bytes, 5 * kTestSegmentBytes);
}

TEST_F(SharedLogTest, RewritingProceedsInSteps) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  Fill(1, 4, false);
  Fill(2, 12, false);
  Settle();
  ASSERT_TRUE(Append(2, 1, true).ok());
  for (uint64_t before = 0; clock_.RunNext();) {
    const uint64_t rewritten = log_->stats().rewritten_bytes;
    EXPECT_LT(rewritten - std::exchange(before, rewritten), 2 * options_.rewrite_step_bytes);
  }
  EXPECT_GT(log_->stats().rewritten_bytes, 3 * kTestSegmentBytes);
}

TEST_F(SharedLogTest, ALogThatIsCompactedKeepsWorkingOnAFullDisk) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  Settle();
  faults_.capacity = disk_.used_bytes();
  EXPECT_TRUE(absl::IsResourceExhausted(Append(2, 2 * kTestSegmentBytes)));
  Fill(2, 30, true);
}

TEST_F(SharedLogTest, AFullDiskIsReportedEarlyAndLosesNothing) {
  ASSERT_TRUE(Create(1).ok());
  Settle();
  faults_.capacity = disk_.used_bytes();
  while (log_->space(0).ok()) ASSERT_TRUE(Append(1, 400).ok());
  ASSERT_TRUE(Append(1, 400).ok());
  absl::Status status;
  for (int i = 0; i < 100 && status.ok(); ++i) status = Append(1, 400);
  EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  const Index last = last_[1];
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(last_[1], last);
  Settle();
  EXPECT_FALSE(log_->space(0).ok());
  faults_.capacity = UINT64_MAX;
  Settle();
  EXPECT_TRUE(log_->space(0).ok());
  EXPECT_TRUE(Append(1, 400).ok());
}

// ---- Damage --------------------------------------------------------------------------------------------

TEST_F(SharedLogTest, DetectsMissingAndTruncatedSegments) {
  ASSERT_TRUE(Create(1).ok());
  Fill(1, 3, false);
  Settle();
  Close();
  const MemoryDisk intact = disk_.Clone();
  std::vector<std::string> paths = intact.Paths();
  std::erase(paths, "shared-log/newest");
  ASSERT_GE(paths.size(), 4U);
  for (size_t first = 0; first < paths.size(); ++first) {
    for (size_t last = first; last < paths.size() && last - first + 1 < paths.size(); ++last) {
      disk_ = intact.Clone();
      for (size_t i = first; i <= last; ++i) disk_.Remove(paths[i]);
      EXPECT_TRUE(absl::IsDataLoss(Reopen())) << first << " to " << last;
    }
    for (const size_t bytes : {0, 100, 4096}) {
      if (bytes == 4096 && first + 1 == paths.size()) continue;  // The preallocated segment holds nothing.
      disk_ = intact.Clone();
      disk_.SetContent(paths[first], intact.Content(paths[first]).substr(0, bytes));
      const absl::Status status = Reopen();
      EXPECT_TRUE(absl::IsDataLoss(status) && absl::StrContains(status.message(), paths[first])) << status;
    }
  }
}

TEST_F(SharedLogTest, DetectsTheLossOfSegmentsThatNoFrameHasAnnounced) {
  ASSERT_TRUE(Create(1).ok());
  Settle();
  // Segments 1 and 2 are abandoned, so no durable frame names segment 3.
  for (int failure = 0; failure < 2; ++failure) {
    faults_.frame_write = absl::InternalError("I/O error");
    ASSERT_FALSE(Append(1, 10).ok());
    faults_.frame_write = absl::OkStatus();
    clock_.Advance(1000);
  }
  ASSERT_TRUE(Append(1, 10).ok());
  Close();
  disk_.Crash([] { return false; });
  ASSERT_NE(disk_.Content(SegmentPath(3)).find("bbbbbbbbbb"), std::string::npos);
  const MemoryDisk intact = disk_.Clone();
  for (const uint32_t number : {3, 4}) disk_.Remove(SegmentPath(number));
  const absl::Status status = Reopen();
  EXPECT_TRUE(absl::IsDataLoss(status) && absl::StrContains(status.message(), SegmentPath(3) + " is missing"))
      << status;
  // The logs of earlier releases lack the file, and get it at a start.
  disk_ = intact.Clone();
  disk_.Remove("shared-log/newest");
  ASSERT_TRUE(Reopen().ok());
  EXPECT_EQ(last_[1], 1U);
  Close();
  for (const uint32_t number : {3, 4}) disk_.Remove(SegmentPath(number));
  EXPECT_TRUE(absl::IsDataLoss(Reopen()));
}

TEST_F(SharedLogTest, AFlippedBitIsDetectedOrHarmless) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Append(1, 7000).ok());
  Fill(1, 1, false);
  Settle();
  Close();
  const Index last = last_[1];
  const MemoryDisk intact = disk_.Clone();
  int detected = 0;
  for (const std::string& path : intact.Paths()) {
    for (uint64_t offset = 0; offset < intact.Content(path).size(); offset += offset < 300 ? 1 : 13) {
      Close();
      disk_ = intact.Clone();
      disk_.Damage(path, offset, 0x10);
      const absl::Status status = Reopen();
      detected += status.ok() ? 0 : 1;
      ASSERT_TRUE(status.ok() || absl::IsDataLoss(status)) << status;
      ASSERT_TRUE(!status.ok() || (last_[1] == last && stores_[1]->Read(1, last).ok())) << path << " " << offset;
    }
  }
  EXPECT_GT(detected, 1000);
}

TEST_F(SharedLogTest, ADamagedEntryIsNotCopiedAndHoldsItsSegmentUntilItIsCompacted) {
  ASSERT_TRUE(Create(1).ok());
  ASSERT_TRUE(Create(2).ok());
  ASSERT_TRUE(Append(1, 100).ok());
  Fill(2, 1, true);  // Move past the entry's block first, because a later write to that block would repair the damage.
  disk_.Damage(SegmentPath(1), disk_.Content(SegmentPath(1)).find("bbbbbbbb"), 1);
  EXPECT_TRUE(absl::IsDataLoss(stores_[1]->Read(1, 1).status()));
  Fill(2, 10, true);
  Settle();
  EXPECT_TRUE(absl::IsDataLoss(log_->stats().rewrite_status));
  EXPECT_TRUE(disk_.Exists(SegmentPath(1)));
  ASSERT_TRUE(Append(1, 100, true).ok());
  Settle();
  EXPECT_FALSE(disk_.Exists(SegmentPath(1)));
  EXPECT_TRUE(Reopen().ok());
}

// A mark is the empty frame that Flush writes. Recovery discards a torn mark and the intact frame after it. That
// frame must not become valid again when an identical mark is later written at the same offset.
TEST_F(SharedLogTest, AFrameBehindATornMarkDoesNotComeBack) {
  ASSERT_TRUE(Create(1).ok());
  Settle();
  ASSERT_TRUE(Append(1, 8).ok());
  // The second entry's frame ends where the mark fills a sector.
  const size_t used = disk_.Content(SegmentPath(1)).find("bbbbbbbb") + 8;
  const size_t mark = 2 * kSectorBytes - shared_log::kFrameHeaderBytes;
  ASSERT_TRUE(Append(1, static_cast<uint32_t>(mark - used - shared_log::FirstPayloadOffset(1))).ok());
  log_->Flush();
  ASSERT_TRUE(Append(1, 8).ok());
  Close();
  std::string content = disk_.Content(SegmentPath(1));
  disk_.SetContent(SegmentPath(1),
                   content.replace(mark, shared_log::kFrameHeaderBytes, shared_log::kFrameHeaderBytes, '\0'));
  for (int restart = 0; restart < 2; ++restart) {
    ASSERT_TRUE(Reopen().ok());
    EXPECT_EQ(last_[1], 2U);
  }
}

TEST_F(SharedLogTest, RefusesAnotherLogsSegmentInThePlaceOfOneThatFailedWritesHaveSkipped) {
  ASSERT_TRUE(Create(1).ok());
  Settle();
  for (int failure = 0; failure < 2; ++failure) {
    faults_.sync = absl::InternalError("I/O error");
    ASSERT_FALSE(Append(1, 10).ok());
    faults_.sync = absl::OkStatus();
    Settle();
  }
  ASSERT_TRUE(Append(1, 10).ok());
  Close();
  ASSERT_NE(disk_.Content(SegmentPath(3)).find("bbbbbbbbbb"), std::string::npos);
  std::string content = disk_.Content(SegmentPath(1));
  shared_log::FileHeader header = shared_log::DecodeFileHeader(content).value();
  ++header.salt;
  header.segment = 2;
  disk_.SetContent(SegmentPath(2),
                   content.replace(0, shared_log::kFileHeaderBytes, shared_log::EncodeFileHeader(header)));
  EXPECT_TRUE(absl::IsFailedPrecondition(Reopen()));
}

TEST_F(SharedLogTest, RefusesAnUnknownVersion) {
  Close();
  std::string content = disk_.Content(SegmentPath(1));
  content[8] = 2;
  StoreLittle(&content[60], Crc32c(std::string_view(content).substr(0, 60)));
  disk_.SetContent(SegmentPath(1), content);
  EXPECT_TRUE(absl::IsFailedPrecondition(Reopen()));
}

}  // namespace
}  // namespace lockstep::runtime
