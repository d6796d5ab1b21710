// Tests the fallbacks for kernels, sandboxes and file systems that lack newer system calls.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <filesystem>

#include "runtime/posix/denied_calls.h"
#include "runtime/posix/faulty_calls.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/worker.h"

namespace lockstep::runtime {
namespace {

// Makes `call` always fail with `error`.
FaultyCalls::Decide Without(const std::string& call, int error) {
  return
      [call, error](std::string_view asked, const std::string&) { return Fault{.error = asked == call ? error : 0}; };
}

class UnsupportedCallsTest : public testing::Test {
 protected:
  UnsupportedCallsTest() { std::filesystem::remove_all(root_); }
  ~UnsupportedCallsTest() override { std::filesystem::remove_all(root_); }

  // Makes aligned and unaligned synced writes, and reads the data back.
  static void WriteAndRead(EventLoop& loop, const std::string& root, SyncMethod method) {
    const auto files = PosixFiles::Make(loop, root, method);
    ASSERT_EQ(files.status(), absl::OkStatus());
    const auto file = *(*files)->Open("a", OpenMode::kCreate);
    std::string expected;
    int told = 0;
    for (int i = 0; i < 6; ++i) {
      const std::string piece(i < 4 ? 4096 : 100, static_cast<char>('a' + i));
      file->WriteAndSync(expected.size(), {SharedBytes(piece)}, [&loop, &told](const absl::Status& status) {
        EXPECT_EQ(status, absl::OkStatus());
        if (++told == 6) loop.Stop();
      });
      expected += piece;
    }
    loop.Run();
    EXPECT_EQ(*ReadWholeFile(**files, "a", 1 << 20), expected);
  }

  const std::string root_ = testing::TempDir() + "/unsupported_calls_test";
};

// gVisor's pwritev2 does not support RWF_DSYNC, and some file systems reject O_DIRECT.
TEST_F(UnsupportedCallsTest, WritesOfAThreadAreSyncedAnotherWay) {
  for (const char* const call : {"pwritev2", "open_direct"}) {
    std::atomic<int> asked = 0;
    FaultyCalls calls([&](std::string_view name, const std::string&) {
      if (name != call) return Fault();
      ++asked;
      return Fault{.error = name == "pwritev2" ? EOPNOTSUPP : EINVAL};
    });
    EventLoop loop(calls);
    WriteAndRead(loop, root_, SyncMethod::kThread);
    EXPECT_EQ(asked, 1) << call << ": what is unsupported is asked for once";
  }
}

TEST_F(UnsupportedCallsTest, WritesGoOnWithoutIoUring) {
  for (const char* const call : {"io_uring_setup", "io_uring_enter", "io_uring_result"}) {
    for (const int error : {ENOSYS, EPERM, EINVAL, EOPNOTSUPP}) {
      SCOPED_TRACE(std::string(call) + ": " + std::to_string(error));
      FaultyCalls calls(Without(call, error));
      EventLoop loop(calls);
      WriteAndRead(loop, root_, SyncMethod::kBest);
    }
  }
  for (const int error : {ENOMEM, EMFILE}) {
    FaultyCalls calls(Without("io_uring_setup", error));
    EventLoop loop(calls);
    WriteAndRead(loop, root_, SyncMethod::kBest);
    EXPECT_EQ(PosixFiles::Make(loop, root_, SyncMethod::kIoUring).status().code(), absl::StatusCode::kUnavailable);
  }
}

TEST_F(UnsupportedCallsTest, SpaceIsReservedWithoutFallocate) {
  for (const int error : {EOPNOTSUPP, ENOSYS, EPERM}) {
    FaultyCalls calls(Without("fallocate", error));
    EventLoop loop(calls);
    const auto files = *PosixFiles::Make(loop, root_, SyncMethod::kThread);
    const auto file = *files->Open("a", OpenMode::kCreate);
    ASSERT_EQ(file->Write(0, "kept"), absl::OkStatus());
    ASSERT_EQ(file->Preallocate(3'000'000), absl::OkStatus());
    ASSERT_EQ(file->Sync(), absl::OkStatus());
    EXPECT_EQ(*file->Size(), 3'000'000u);
    struct stat info {};
    ASSERT_EQ(stat((root_ + "/a").c_str(), &info), 0);
    EXPECT_GE(info.st_blocks * 512, 2'900'000) << "it has the space, and not only the length";
    std::string begin(5, '?');
    ASSERT_TRUE(file->Read(0, begin).ok());
    EXPECT_EQ(begin, std::string("kept\0", 5));
  }
}

TEST_F(UnsupportedCallsTest, AFileSystemWithoutLocksIsNamed) {
  for (const int error : {ENOLCK, EOPNOTSUPP, ENOSYS}) {
    FaultyCalls calls(Without("flock", error));
    const absl::Status status = LockFolder(root_, calls).status();
    EXPECT_NE(status.message().find(root_ + ": cannot lock the directory"), std::string::npos) << status;
    EXPECT_NE(status.message().find("NFS"), std::string::npos) << status;
  }
}

TEST_F(UnsupportedCallsTest, WithoutThreadsTheCallerWorks) {
  // Emulate a process that has reached its thread limit, by making the clone calls fail in a child process.
  const auto in_a_child = [] {
    if (!DenyCalls({SYS_clone, SYS_clone3}, EAGAIN)) _exit(2);
    int done = 0;
    Worker worker;
    worker.Add([&done] { ++done; });
    worker.Add([&done] { ++done; });
    _exit(done == 2 ? 0 : 1);
  };
  EXPECT_EXIT(in_a_child(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace lockstep::runtime
