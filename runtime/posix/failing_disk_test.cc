// Tests system calls that fail, transfer fewer bytes than requested or stall. Errors must be reported, and no load may
// crash the process.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "runtime/posix/faulty_calls.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::runtime {
namespace {

class FailingDiskTest : public testing::TestWithParam<SyncMethod> {
 protected:
  FailingDiskTest() { std::filesystem::remove_all(root_); }
  ~FailingDiskTest() override { std::filesystem::remove_all(root_); }

  void SetUp() override {
    EventLoop loop;
    if (!PosixFiles::Make(loop, root_, GetParam()).ok()) GTEST_SKIP() << "the kernel offers no io_uring";
  }

  // Writes and syncs `parts`, and returns the result.
  static absl::Status Write(EventLoop& loop, File& file, std::vector<SharedBytes> parts) {
    absl::Status told = absl::UnknownError("not told");
    file.WriteAndSync(0, std::move(parts), [&](absl::Status status) {
      told = std::move(status);
      loop.Stop();
    });
    loop.Run();
    return told;
  }

  const std::string root_ = testing::TempDir() + "failing_disk_test";
};

TEST_P(FailingDiskTest, FailuresAreReported) {
  for (const auto& [error, code] :
       {std::pair(EIO, absl::StatusCode::kUnknown), std::pair(ENOSPC, absl::StatusCode::kResourceExhausted),
        std::pair(EDQUOT, absl::StatusCode::kResourceExhausted),
        std::pair(EFBIG, absl::StatusCode::kResourceExhausted)}) {
    // A block-aligned write of 4096 bytes uses direct I/O, and a write of 100 bytes uses buffered I/O.
    for (const size_t bytes : {size_t{4096}, size_t{100}}) {
      std::atomic<bool> fails = true;
      FaultyCalls calls([&fails, failure = error](std::string_view call, const std::string&) {
        const bool is_write = call == "pwritev2" || call == "fdatasync" || call == "io_uring_result";
        return Fault{.error = is_write && fails ? failure : 0};
      });
      EventLoop loop(calls);
      const auto files = *PosixFiles::Make(loop, root_, GetParam());
      const auto file = *files->Open("a", OpenMode::kCreate);
      const std::string content(bytes, 'x');
      const absl::Status status = Write(loop, *file, {SharedBytes(content)});
      EXPECT_EQ(status.code(), code) << status;
      EXPECT_NE(status.message().find(root_ + "/a: cannot "), std::string::npos) << status;
      fails = false;
      EXPECT_EQ(Write(loop, *file, {SharedBytes(content)}), absl::OkStatus());
    }
  }
}

TEST_P(FailingDiskTest, ShortWritesAndInterruptionsAreOvercome) {
  std::atomic<int> count = 0;
  FaultyCalls calls([&count](std::string_view call, const std::string&) -> Fault {
    if (call == "io_uring_enter" || call == "pwrite" || call == "pwritev" || call == "fdatasync") {
      if (++count % 3 == 0) return {.error = EINTR};
    }
    return {.bytes_max = 1000};
  });
  EventLoop loop(calls);
  const auto files = *PosixFiles::Make(loop, root_, GetParam());
  const auto file = *files->Open("a", OpenMode::kCreate);
  std::string expected;
  std::vector<SharedBytes> parts;
  for (int i = 0; i < 50; ++i) {
    parts.emplace_back(std::string(static_cast<size_t>(i) * 100, static_cast<char>('A' + i)));
    expected += parts.back().view();
  }
  EXPECT_EQ(Write(loop, *file, parts), absl::OkStatus());
  EXPECT_EQ(*ReadWholeFile(*files, "a", 1 << 20), expected);
}

// During a disk stall, work piles up: one write of 70,000 buffers, and thousands of writes behind it.
TEST_P(FailingDiskTest, AStallOfAnyLengthIsWaitedFor) {
  std::atomic<int> refusals = 20;  // Ten io_uring submissions fail with EAGAIN, and then ten completion polls do.
  FaultyCalls calls([&refusals](std::string_view call, const std::string&) -> Fault {
    const bool is_short_of_memory = call == "io_uring_enter" && refusals > 10;
    const bool is_late = call == "io_uring_peek" && refusals > 0;
    if (is_short_of_memory || is_late) {
      --refusals;
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      return {.error = EAGAIN};
    }
    if (call == "fdatasync" && refusals.exchange(0) > 0) std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return {};
  });
  EventLoop loop(calls);
  const auto files = *PosixFiles::Make(loop, root_, GetParam());
  const auto file = *files->Open("a", OpenMode::kCreate);
  constexpr int kWrites = 2000;
  std::string expected;
  std::vector<SharedBytes> parts;
  for (int i = 0; i < 70'000; ++i) {
    parts.emplace_back(std::to_string(i));
    expected += parts.back().view();
  }
  int told = 0;
  const auto done = [&](const absl::Status& status) {
    ASSERT_EQ(status, absl::OkStatus());
    if (++told == kWrites + 1) loop.Stop();
  };
  file->WriteAndSync(0, parts, done);
  for (int i = 0; i < kWrites; ++i) {
    file->WriteAndSync(expected.size(), {SharedBytes("x")}, done);
    expected += 'x';
  }
  loop.Run();
  EXPECT_EQ(told, kWrites + 1);
  EXPECT_EQ(refusals, 0);
  EXPECT_EQ(*ReadWholeFile(*files, "a", 1 << 20), expected);
}

INSTANTIATE_TEST_SUITE_P(Methods, FailingDiskTest, testing::Values(SyncMethod::kIoUring, SyncMethod::kThread));

TEST(FailingKernelTest, ALoopThatCannotBeMadeSaysSo) {
  for (const char* const call : {"epoll_create1", "eventfd", "timerfd_create", "epoll_ctl"}) {
    FaultyCalls calls(
        [call](std::string_view asked, const std::string&) { return Fault{.error = asked == call ? EMFILE : 0}; });
    const EventLoop loop(calls);
    EXPECT_EQ(loop.status().code(), absl::StatusCode::kResourceExhausted) << loop.status();
  }
}

// If epoll_ctl fails for lack of watches or memory, the event loop retries the registration later.
TEST(FailingKernelTest, FailedEpollRegistrationIsRetried) {
  int refusals = 0;
  FaultyCalls calls([&refusals](std::string_view call, const std::string&) -> Fault {
    if (call != "epoll_ctl" || refusals == 0) return {};
    return {.error = --refusals % 2 == 0 ? ENOMEM : ENOSPC};
  });
  EventLoop loop(calls);
  refusals = 3;
  const int ready = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
  bool is_told = false;
  loop.Watch(ready, 0, [&](uint32_t) {
    is_told = true;
    loop.Stop();
  });
  loop.ChangeWatch(ready, EPOLLIN);
  loop.Run();
  EXPECT_TRUE(is_told);
  EXPECT_EQ(refusals, 0);
  close(ready);
}

// A dangling link means that data is missing, so it must not be treated as an absent file.
TEST(FailingKernelTest, ALinkToNothingIsAnError) {
  const std::string root = testing::TempDir() + "link_to_nothing";
  std::filesystem::create_directories(root);
  std::filesystem::create_symlink("/nowhere/log-1", root + "/log-1");
  const absl::Status status = ListFiles(SystemCalls::Kernel(), root).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << status;
  std::filesystem::remove_all(root);
}

// The kernel kills a process that writes past `ulimit -f`, unless the process handles the signal.
TEST(FailingKernelTest, TheLimitOfFileSizesIsAnError) {
  const std::string root = testing::TempDir() + "file_size_limit";
  const auto in_a_child = [&root] {
    const rlimit limit{1 << 20, 1 << 20};
    if (setrlimit(RLIMIT_FSIZE, &limit) != 0) _exit(2);
    EventLoop loop;
    const auto files = *PosixFiles::Make(loop, root, SyncMethod::kThread);
    const absl::Status status = (*files->Open("a", OpenMode::kCreate))->Preallocate(8 << 20);
    std::fprintf(stderr, "%s\n", status.ToString().c_str());
    _exit(status.code() == absl::StatusCode::kResourceExhausted ? 0 : 1);
  };
  EXPECT_EXIT(in_a_child(), testing::ExitedWithCode(0), "file_size_limit/a: cannot reserve space.*ulimit -f");
  std::filesystem::remove_all(root);
}

// ---- File permissions.

mode_t ModeOf(const std::string& path) {
  struct stat info {};
  EXPECT_EQ(stat(path.c_str(), &info), 0) << path;
  return info.st_mode & 07777;
}

class PrivateFilesTest : public testing::Test {
 protected:
  PrivateFilesTest() { std::filesystem::remove_all(root_); }
  ~PrivateFilesTest() override { std::filesystem::remove_all(root_); }
  const std::string root_ = testing::TempDir() + "private_files_test";
};

TEST_F(PrivateFilesTest, NewFilesArePrivateWhateverTheUmask) {
  for (const mode_t mask : {mode_t{0}, mode_t{022}, mode_t{0777}}) {
    const mode_t before = umask(mask);
    EventLoop loop;
    const auto files = *PosixFiles::Make(loop, root_ + "/deep/node", SyncMethod::kThread);
    EXPECT_EQ(files->MakeDirectory("log"), absl::OkStatus());
    EXPECT_EQ(ReplaceFile(*files, "log", "a", "content"), absl::OkStatus());
    EXPECT_EQ(ReplaceFile(loop.calls(), root_, "b", "content"), absl::OkStatus());
    umask(before);
    for (const char* const folder : {"", "/deep", "/deep/node", "/deep/node/log"})
      EXPECT_EQ(ModeOf(root_ + folder), 0700u);
    EXPECT_EQ(ModeOf(root_ + "/deep/node/log/a"), 0600u);
    EXPECT_EQ(ModeOf(root_ + "/b"), 0600u);
    EXPECT_TRUE(files->exposed().empty());
    std::filesystem::remove_all(root_);
  }
}

// Earlier releases created world-readable files. Opening them must make them private.
TEST_F(PrivateFilesTest, OldFilesAndFoldersAreCorrected) {
  std::filesystem::create_directories(root_ + "/log");
  std::ofstream(root_ + "/log/a") << "content";
  chmod((root_ + "/log/a").c_str(), 0644);
  for (const char* const folder : {"", "/log"}) chmod((root_ + folder).c_str(), 0755);
  EventLoop loop;
  const auto files = *PosixFiles::Make(loop, root_, SyncMethod::kThread);
  EXPECT_EQ(*files->List("log"), std::vector<std::string>{"a"});
  EXPECT_EQ(ModeOf(root_), 0700u);
  EXPECT_EQ(ModeOf(root_ + "/log"), 0700u);
  EXPECT_EQ(ModeOf(root_ + "/log/a"), 0600u);
  EXPECT_TRUE(files->exposed().empty());
}

TEST_F(PrivateFilesTest, UncorrectablePermissionsAreReported) {
  std::filesystem::create_directories(root_);
  chmod(root_.c_str(), 0755);
  FaultyCalls somebody_elses(
      [](std::string_view call, const std::string&) { return Fault{.error = call == "chmod" ? EPERM : 0}; });
  EventLoop loop(somebody_elses);
  const auto files = *PosixFiles::Make(loop, root_, SyncMethod::kThread);
  ASSERT_EQ(files->exposed().size(), 1u);
  EXPECT_EQ(files->exposed().front().code(), absl::StatusCode::kPermissionDenied);
  EXPECT_NE(files->exposed().front().message().find(root_), std::string::npos);
  EXPECT_EQ(ReplaceFile(*files, "", "a", "content"), absl::OkStatus());

  // A directory that all users share, such as /tmp, must not be made private.
  chmod(root_.c_str(), 01777);
  EXPECT_EQ(KeepPrivate(SystemCalls::Kernel(), root_).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(KeepPrivate(SystemCalls::Kernel(), "/").code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(ModeOf(root_), 01777u);
}

}  // namespace
}  // namespace lockstep::runtime
