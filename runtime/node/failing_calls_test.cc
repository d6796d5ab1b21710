// Fails each system call in turn while a node opens its files. The node must report an error or recover all its data.
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>

#include "runtime/group/data_directory.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/faulty_calls.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::runtime {
namespace {

constexpr Index kEntries = 40;
constexpr Term kTerm = 7;
constexpr NodeId kVotedFor{2, 0};
constexpr LogPosition kSnapshot{10, kTerm};

class OnePiece final : public SnapshotSource {
 public:
  absl::StatusOr<std::string> Read(size_t) override { return std::exchange(piece_, ""); }

 private:
  std::string piece_ = "state";
};

class FailingCallsTest : public testing::Test {
 protected:
  FailingCallsTest() {
    std::filesystem::remove_all(root_);
    Fill();
  }
  ~FailingCallsTest() override { std::filesystem::remove_all(root_); }

  static DataDirectoryOptions Options() {
    DataDirectoryOptions options{.identity = {42, 1, {1, 0}}, .segment_bytes = 4096};
    options.founding.emplace().voters = {{1, 0}, {2, 0}, {3, 0}};
    return options;
  }

  // Writes a vote, entries in several segments, and a snapshot.
  void Fill() {
    EventLoop loop;
    const auto files = *PosixFiles::Make(loop, root_, SyncMethod::kThread);
    const DataDirectory data = *OpenDataDirectory(*files, entropy_, Options());
    data.log->SaveVote(kTerm, kVotedFor);
    for (Index i = 1; i <= kEntries; ++i) {
      data.log->Append({1, i, {{kTerm, 500, EntryKind::kCommand}}, {}},
                       {MakePayload(SharedBytes(std::string(500, 'c')))});
      data.log->Commit([&loop](const absl::Status& status) {
        ASSERT_EQ(status, absl::OkStatus());
        loop.Stop();
      });
      loop.Run();
    }
    data.snapshots->Take(kSnapshot, {0, *Options().founding}, std::make_unique<OnePiece>(),
                         [&loop](const absl::StatusOr<Snapshot>& taken) {
                           ASSERT_EQ(taken.status(), absl::OkStatus());
                           loop.Stop();
                         });
    loop.Run();
  }

  // Opens the files as a node does. If that succeeds, checks that the data is complete.
  absl::Status Open(const FaultyCalls::Decide& decide) {
    FaultyCalls calls(decide);
    EventLoop loop(calls);
    const auto files = PosixFiles::Make(loop, root_, SyncMethod::kThread);
    if (!files.ok()) return files.status();
    const auto lock = LockFolder(root_, calls);
    if (!lock.ok()) return lock.status();
    const auto data = OpenDataDirectory(**files, entropy_, Options());
    if (!data.ok()) return data.status();
    EXPECT_FALSE(data->is_new);
    EXPECT_EQ(data->stored.log.last_index(), kEntries);
    EXPECT_EQ(data->stored.term, kTerm);
    EXPECT_EQ(data->stored.voted_for, kVotedFor);
    EXPECT_TRUE(data->snapshots->current().has_value() && data->snapshots->current()->last_included == kSnapshot);
    return absl::OkStatus();
  }

  const std::string root_ = testing::TempDir() + "/failing_calls_test";
  PosixEntropy entropy_;
};

bool IsOnFiles(std::string_view call, const std::string& path) { return !path.empty() || call == "readdir"; }

TEST_F(FailingCallsTest, OneCallFails) {
  constexpr std::array kErrors{ENOMEM, EIO, EACCES, ENXIO, EMFILE};
  int refused = 0;
  std::atomic<bool> is_reached = true;
  for (size_t number = 0; is_reached; ++number) {
    is_reached = false;
    std::atomic<size_t> seen = 0;
    std::string which;
    const int error = kErrors[number % kErrors.size()];
    const absl::Status status = Open([&](std::string_view call, const std::string& path) -> Fault {
      if (!IsOnFiles(call, path) || seen++ != number) return {};
      is_reached = true;
      which = std::string(call) + " " + path;
      return {.error = error};
    });
    SCOPED_TRACE(which + " fails with " + std::to_string(error) + ": " + status.ToString());
    EXPECT_NE(status.code(), absl::StatusCode::kNotFound);
    refused += status.ok() ? 0 : 1;
    // The failed attempt must not have destroyed anything.
    ASSERT_EQ(Open([](std::string_view, const std::string&) { return Fault(); }), absl::OkStatus());
    if (HasFailure()) return;
  }
  EXPECT_GT(refused, 20);
}

TEST_F(FailingCallsTest, ACallAlwaysFails) {
  for (const char* const failing : {"stat", "readdir", "opendir", "open", "fstat", "pread", "flock", "fsync"}) {
    SCOPED_TRACE(failing);
    const absl::Status status = Open(
        [failing](std::string_view call, const std::string&) { return Fault{.error = call == failing ? ENOMEM : 0}; });
    EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted) << status;
  }
}

TEST_F(FailingCallsTest, InterruptionsAndShortReadsAreOvercome) {
  std::atomic<int> count = 0;
  const absl::Status status = Open([&count](std::string_view call, const std::string& path) -> Fault {
    const bool may_be_interrupted = call == "open" || call == "pread" || call == "flock" || call == "fsync";
    if (!path.empty() && may_be_interrupted && ++count % 2 == 1) return {.error = EINTR};
    return {.bytes_max = 100};
  });
  EXPECT_EQ(status, absl::OkStatus());
}

}  // namespace
}  // namespace lockstep::runtime
