// Tests the daemon as a process: systemd notifications, sandboxes, resource limits and file permissions.
#include <gtest/gtest.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "runtime/posix/denied_calls.h"
#include "tests/support/daemon.h"

namespace lockstep::server {
namespace {

using tests::StartedDaemon;

class ProcessTest : public testing::Test {
 protected:
  void SetUp() override {
    char directory[] = "/tmp/lockstepd.XXXXXX";  // The path of a socket must be short.
    ASSERT_NE(mkdtemp(directory), nullptr);
    directory_ = directory;
  }
  void TearDown() override {
    chmod((directory_ + "/data").c_str(), 0700);
    std::filesystem::remove_all(directory_);
  }

  // Expects the daemon to become ready, which requires a synced write, and to exit cleanly on SIGTERM.
  void ExpectServes(const std::function<void()>& before = nullptr) {
    StartedDaemon daemon(directory_, before);
    EXPECT_EQ(daemon.NextNotice(), "READY=1") << daemon.Errors();
    daemon.Signal(SIGTERM);
    EXPECT_EQ(daemon.NextNotice(), "STOPPING=1") << daemon.Errors();
    EXPECT_EQ(daemon.Wait(), 0) << daemon.Errors();
  }
  // Expects the daemon to exit with an error message that contains `why`.
  void ExpectRefuses(const std::string& why, const std::function<void()>& before) {
    StartedDaemon daemon(directory_, before);
    EXPECT_EQ(daemon.Wait(), 1) << daemon.Errors();
    EXPECT_NE(daemon.Errors().find(why), std::string::npos) << daemon.Errors();
  }

  std::string directory_;
};

TEST_F(ProcessTest, NotifiesSystemdWhenReadyAndStopping) { ExpectServes(); }

// SIGTERM stops the daemon even while it is still waiting to join a cluster that does not respond.
TEST_F(ProcessTest, StopsDuringStartup) {
  StartedDaemon daemon(directory_, nullptr, {"--initial-cluster-state=existing"});
  daemon.AwaitCatchesSignals();
  daemon.Signal(SIGTERM);
  EXPECT_EQ(daemon.Wait(), 0) << daemon.Errors();
}

// Kernels before 5.1, gVisor and strict containers lack or forbid these system calls.
TEST_F(ProcessTest, ServesWithoutNewerSystemCalls) {
  for (const int error : {ENOSYS, EPERM}) {
    SCOPED_TRACE(error);
    ExpectServes([error] {
      if (!runtime::DenyCalls({SYS_io_uring_setup, SYS_pwritev2, SYS_fallocate}, error)) _exit(126);
    });
  }
}

TEST_F(ProcessTest, ReportsAFileSizeLimit) {
  ExpectRefuses("ulimit -f", [] {
    const rlimit limit{1 << 20, 1 << 20};
    setrlimit(RLIMIT_FSIZE, &limit);
  });
}

// A failed system call must not be mistaken for an empty directory, or the daemon would bootstrap again or advise the
// operator to do so.
TEST_F(ProcessTest, ReportsADirectoryThatCannotBeListedOrLocked) {
  ExpectServes();
  ExpectRefuses("data/member: cannot list: Cannot allocate memory", [] {
    setenv("LSAN_OPTIONS", "detect_leaks=0", 1);  // LeakSanitizer would fail, because it lists directories too.
    if (!runtime::DenyCalls({SYS_getdents64}, ENOMEM)) _exit(126);
  });
  ExpectRefuses("data: cannot lock the directory: No locks available", [] {
    if (!runtime::DenyCalls({SYS_flock}, ENOLCK)) _exit(126);
  });
  ExpectServes();
}

TEST_F(ProcessTest, ReportsAnUnreadableDirectory) {
  ExpectServes();
  ASSERT_EQ(chmod((directory_ + "/data").c_str(), 0), 0);
  ExpectRefuses("data/member/restored: cannot be examined: Permission denied", [] {
    // Root can read everything unless it drops these capabilities.
    prctl(PR_CAPBSET_DROP, CAP_DAC_OVERRIDE);
    prctl(PR_CAPBSET_DROP, CAP_DAC_READ_SEARCH);
  });
}

// The daemon's files are private under any umask, and it restricts world-readable files that an earlier release left.
TEST_F(ProcessTest, FilesAreAccessibleOnlyToTheirOwner) {
  const auto expect_private = [this] {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_ + "/data")) {
      struct stat info {};
      ASSERT_EQ(stat(entry.path().c_str(), &info), 0);
      EXPECT_EQ(info.st_mode & 0777, entry.is_directory() ? 0700u : 0600u) << entry.path();
    }
    struct stat info {};
    ASSERT_EQ(stat((directory_ + "/data").c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 0777, 0700u);
  };
  ExpectServes([] { umask(0); });
  expect_private();
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_ + "/data")) {
    if (entry.path().filename() == "member.json") continue;  // Earlier releases kept this file private too.
    chmod(entry.path().c_str(), entry.is_directory() ? 0755 : 0644);
  }
  chmod((directory_ + "/data").c_str(), 0755);
  ExpectServes();
  expect_private();
}

}  // namespace
}  // namespace lockstep::server
