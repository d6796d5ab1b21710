// These tests check that a running node's storage makes no file call on the event loop, where a disk that hangs would
// stop heartbeats, health checks and the transfer of leadership.
#include <gtest/gtest.h>

#include <filesystem>
#include <set>
#include <string>
#include <thread>

#include "runtime/memory/memory_entropy.h"
#include "runtime/posix/faulty_calls.h"
#include "runtime/posix/posix_files.h"
#include "runtime/snapshot_source.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"
#include "runtime/storage/wal/log.h"

namespace lockstep::runtime {
namespace {

class LoopCallsTest : public testing::TestWithParam<SyncMethod> {
 protected:
  void SetUp() override {
    std::filesystem::remove_all(root_);
    auto files = PosixFiles::Make(loop_, root_, GetParam());
    if (!files.ok() && GetParam() == SyncMethod::kIoUring) GTEST_SKIP() << "no io_uring: " << files.status();
    ASSERT_EQ(files.status(), absl::OkStatus());
    files_ = *std::move(files);
    members_.configuration.voters.insert({1, 0});
  }

  template <typename Result>
  Result Await(const std::function<void(std::function<void(Result)>)>& call) {
    std::optional<Result> result;
    loop_.Post([&] {
      call([&](Result given) {
        result = std::move(given);
        loop_.Stop();
      });
    });
    while (!result.has_value()) loop_.Run();
    return *std::move(result);
  }

  const std::string root_ = testing::TempDir() + "loop_calls_test";
  std::set<std::string> on_loop_;
  FaultyCalls calls_{[this, loop = std::this_thread::get_id()](std::string_view call, const std::string& path) {
    const bool may_wait = !path.empty() && !call.starts_with("io_uring");
    if (may_wait && std::this_thread::get_id() == loop) on_loop_.insert(std::string(call) + " " + path);
    return Fault{};
  }};
  EventLoop loop_{calls_};
  std::unique_ptr<PosixFiles> files_;
  ConfigurationEntry members_;
};

TEST_P(LoopCallsTest, TheLogWritesItsMarksAndBeginsSegmentsInTheBackground) {
  const WriteAheadLogOptions options{.identity = {1, 1, {1, 0}}, .segment_bytes = 8 << 10};
  MemoryEntropy entropy(1);
  ASSERT_EQ(WriteAheadLog::Create(*files_, entropy, options, members_), absl::OkStatus());
  const std::unique_ptr<WriteAheadLog> log = WriteAheadLog::Open(*files_, options).value().log;
  EXPECT_FALSE(std::exchange(on_loop_, {}).empty());
  Term term = 0;
  while (log->segment_count() < 2 && term < 1000) {
    log->RestInBackground();
    log->SaveVote(++term, kNoNode);
    ASSERT_EQ(Await<absl::Status>([&](auto done) { log->Commit(done); }), absl::OkStatus());
  }
  EXPECT_EQ(log->segment_count(), 2);
  EXPECT_EQ(on_loop_, std::set<std::string>());
  EXPECT_EQ(ReplayLog(*files_, options.directory, options.identity).value().index.term(), term);
}

TEST_P(LoopCallsTest, SnapshotsAreReplacedSentAndInstalledInTheBackground) {
  const auto sender = FileSnapshotStore::Open(*files_, {.directory = "sender"}).value();
  const auto receiver = FileSnapshotStore::Open(*files_, {.directory = "receiver"}).value();
  EXPECT_FALSE(std::exchange(on_loop_, {}).empty());
  const auto take = [&](Index index) {
    const auto call = [&](auto done) {
      sender->Take({index, 1}, members_, std::make_unique<TextSource>("state"), done);
    };
    return Await<absl::StatusOr<Snapshot>>(call).value();
  };
  const Snapshot older = take(5);
  take(6);
  const auto chunk = Await<absl::StatusOr<Payload>>(
      [&](auto done) { sender->ReadChunk(older.last_included, 0, static_cast<uint32_t>(older.bytes), done); });
  receiver->StoreChunk(older.last_included, 0, chunk.value(), [](const absl::Status&) {});
  ASSERT_EQ(Await<absl::Status>([&](auto done) { receiver->Install(older, done); }), absl::OkStatus());
  const auto source = receiver->OpenCurrent().value();
  EXPECT_EQ(on_loop_, std::set<std::string>());
  EXPECT_EQ(source->Read(100).value(), "state");
}

INSTANTIATE_TEST_SUITE_P(Methods, LoopCallsTest, testing::Values(SyncMethod::kThread, SyncMethod::kIoUring));

}  // namespace
}  // namespace lockstep::runtime
