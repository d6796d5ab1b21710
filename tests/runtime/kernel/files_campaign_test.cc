// Tests the log and small files on a real file system, while system calls fail, complete partially or lose data.
#include <fcntl.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/posix/event_loop.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/posix_files.h"
#include "runtime/storage/wal/log.h"
#include "sim/choices.h"
#include "tests/runtime/kernel/forgetful_disk.h"
#include "tests/runtime/kernel/kernel_faults.h"

namespace lockstep::tests {
namespace {

using runtime::EventLoop;
using runtime::PosixFiles;
using runtime::SyncMethod;
using runtime::WriteAheadLog;

constexpr uint64_t kSeeds = 400;

const std::vector<CallFault>& FaultsOfFiles() {
  static const std::vector<CallFault> faults = {
      {{"pwrite", "pwritev"}, {}, 500'000, 1},                                         // Short writes.
      {{"pread"}, {}, 500'000, 1},                                                     // Short reads.
      {{"pwrite", "pwritev", "pwritev2", "fallocate"}, {ENOSPC, EDQUOT}, 150'000, 6},  // A full disk.
      {{"pwrite", "pwritev"}, {EIO}, 60'000, 1},
      {{"fdatasync", "fsync"}, {EIO, ENOSPC}, 120'000, 1},  // Fails once; the next sync succeeds.
      {{"fdatasync", "fsync"}, {EIO}, 80'000, 5},
      {{"stat", "lstat", "fstat", "readdir", "opendir"}, {ENOMEM, EIO}, 100'000, 1},
      {{"open", "rename", "unlink", "mkdir"}, {ENOMEM, EMFILE, EIO}, 80'000, 1},
      {{"open", "pread", "pwrite", "pwritev", "fdatasync", "fsync", "flock"}, {EINTR}, 400'000, 1},
      {{"open_direct", "pwritev2", "fallocate"}, {EOPNOTSUPP}, 1'000'000, 1},  // An old kernel, or a plain file system.
  };
  return faults;
}

// Content is the part of the write-ahead log's state that this test writes and compares.
struct Content {
  Term term = 0;
  NodeId voted_for;
  std::vector<Term> entries;
  friend bool operator==(const Content&, const Content&) = default;
};

std::string Text(const Content& content) {
  std::string text = "term " + std::to_string(content.term) + " vote " + ToString(content.voted_for) + " entries";
  for (const Term term : content.entries) text += " " + std::to_string(term);
  return text;
}

class LogCampaign {
 public:
  LogCampaign(uint64_t seed, std::string root)
      : choices_(sim::Choices::Seeded(seed)),
        root_(std::move(root)),
        faults_(seed, FaultsOfFiles()),
        disk_([this](std::string_view call, const std::string& path) { return faults_(call, path); }) {
    options_.identity = {42, 1, {1, 0}};
    options_.segment_bytes = 12'288;
    std::filesystem::remove_all(root_);
    faults_.Switch(false);
    loop_ = std::make_unique<EventLoop>(disk_);
    files_ = *PosixFiles::Make(*loop_, root_, SyncMethod::kThread);
    EXPECT_EQ(WriteAheadLog::Create(*files_, entropy_, options_, {0, {}}), absl::OkStatus());
    EXPECT_EQ(Open(), absl::OkStatus());
  }
  ~LogCampaign() {
    Close();
    std::filesystem::remove_all(root_);
  }

  void Run() {
    for (int i = 0; i < 40 && !testing::Test::HasFailure(); ++i) {
      faults_.Switch(true);
      const uint64_t writes = 1 + choices_.Below(3);
      for (uint64_t write = 0; write < writes; ++write) IssueWrite();
      Commit();
      if (choices_.Below(6) == 0) Restart();
    }
    Restart();
  }
  uint64_t struck() const { return faults_.struck(); }

 private:
  // Issues one more write, and records what the log would hold after it.
  void IssueWrite() {
    Content next = possible_states_.back();
    const uint64_t kind = choices_.Below(8);
    if (kind < 2) {
      next.term += 1 + choices_.Below(2);
      next.voted_for = {static_cast<uint32_t>(1 + choices_.Below(3)), 0};
      log_->SaveVote(next.term, next.voted_for);
    } else if (kind == 2 && !next.entries.empty()) {
      next.entries.resize(choices_.Below(next.entries.size()));
      log_->Truncate(next.entries.size());
    } else {
      const auto bytes = static_cast<uint32_t>(1 + choices_.Below(kind == 3 ? 9000 : 600));
      next.entries.push_back(next.term);
      log_->Append({1, next.entries.size(), {{next.term, bytes, EntryKind::kCommand}}, {}},
                   {runtime::MakePayload(runtime::SharedBytes(std::string(bytes, 'c')))});
    }
    possible_states_.push_back(next);
  }

  void Commit() {
    bool told = false;
    log_->Commit([&](const absl::Status& status) {
      told = true;
      // If the commit fails, the running log applies none of the batch, but a restart may recover any prefix of it.
      if (status.ok()) possible_states_ = {possible_states_.back()};
      found_after_failure_.insert(found_after_failure_.end(), possible_states_.begin(), possible_states_.end());
      possible_states_ = {status.ok() ? possible_states_.back() : possible_states_.front()};
      if (status.ok()) found_after_failure_.clear();
      loop_->Stop();
    });
    const auto limit = loop_->RunAfter(20'000'000, [this] { loop_->Stop(); });
    loop_->Run();
    loop_->Cancel(limit);
    ASSERT_TRUE(told) << "a commit has no end";
  }

  void Close() {
    log_.reset();
    files_.reset();
    loop_.reset();
  }

  // Simulates a process crash, sometimes with a power loss. If the log then cannot be opened, it must report that and
  // delete nothing.
  void Restart() {
    Close();
    if (choices_.Below(3) != 0) disk_.LosePower(root_);
    for (int attempt = 0; attempt < 3; ++attempt) {
      faults_.Switch(attempt < 2);
      const absl::Status status = Open();
      if (status.ok()) return;
      ASSERT_NE(status.code(), absl::StatusCode::kNotFound) << status;
      ASSERT_LT(attempt, 2) << "without any fault: " << status;
      Close();
    }
  }

  absl::Status Open() {
    loop_ = std::make_unique<EventLoop>(disk_);
    auto files = PosixFiles::Make(*loop_, root_, SyncMethod::kThread);
    if (!files.ok()) return files.status();
    files_ = *std::move(files);
    auto opened = WriteAheadLog::Open(*files_, options_);
    if (!opened.ok()) return opened.status();
    log_ = std::move(opened->log);
    Content found{opened->stored.term, opened->stored.voted_for, {}};
    const Log& log = opened->stored.log;
    for (Index i = 1; i <= log.last_index(); ++i) found.entries.push_back(log.At(i).term);
    const bool possible =
        found == possible_states_.front() ||
        std::find(found_after_failure_.begin(), found_after_failure_.end(), found) != found_after_failure_.end();
    EXPECT_TRUE(possible) << "found " << Text(found) << "; acknowledged was " << Text(possible_states_.front());
    possible_states_ = {found};
    found_after_failure_.clear();
    return absl::OkStatus();
  }

  sim::Choices choices_;
  const std::string root_;
  KernelFaults faults_;
  ForgetfulDisk disk_;
  runtime::PosixEntropy entropy_;
  runtime::WriteAheadLogOptions options_;
  std::unique_ptr<EventLoop> loop_;
  std::unique_ptr<PosixFiles> files_;
  std::unique_ptr<WriteAheadLog> log_;
  // Lists the log states that a restart may recover: the acknowledged state, then the state after each pending write.
  std::vector<Content> possible_states_{Content{}};
  std::vector<Content> found_after_failure_;
};

TEST(FilesCampaignTest, TheLogKeepsWhatItHasAcknowledged) {
  uint64_t struck = 0;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    LogCampaign campaign(seed, testing::TempDir() + "/log_campaign");
    campaign.Run();
    struck += campaign.struck();
    if (HasFailure()) return;
  }
  EXPECT_GT(struck, 20 * kSeeds);
}

// A small file is replaced atomically, and is never missing.
TEST(FilesCampaignTest, ASmallFileIsAnOldOneOrTheNewOne) {
  const std::string root = testing::TempDir() + "/small_files_campaign";
  uint64_t refused = 0;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::filesystem::remove_all(root);
    sim::Choices choices = sim::Choices::Seeded(seed);
    KernelFaults faults(seed, FaultsOfFiles());
    ForgetfulDisk disk([&faults](std::string_view call, const std::string& path) { return faults(call, path); });
    faults.Switch(false);
    ASSERT_EQ(runtime::ReplaceFile(disk, root, "a", "0"), absl::OkStatus());
    std::string held = "0";
    for (int i = 1; i <= 30; ++i) {
      const std::string next(1 + choices.Below(9000), static_cast<char>('a' + i % 26));
      faults.Switch(true);
      const absl::Status status = runtime::ReplaceFile(disk, root, "a", next);
      faults.Switch(false);
      if (choices.Below(2) == 0) disk.LosePower(root);
      const auto found = runtime::ReadWhole(disk, root + "/a");
      ASSERT_TRUE(found.ok()) << found.status();
      ASSERT_TRUE(*found == next || (!status.ok() && *found == held))
          << i << ": " << found->size() << " bytes of '" << found->substr(0, 1) << "', after " << status;
      held = *found;
      refused += status.ok() ? 0 : 1;
    }
  }
  EXPECT_GT(refused, kSeeds);
}

}  // namespace
}  // namespace lockstep::tests
