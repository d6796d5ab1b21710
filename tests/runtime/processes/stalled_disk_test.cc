// Checks that a leader on a frozen file system transfers leadership, and rejoins as a follower after the thaw.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <linux/fs.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "tests/runtime/processes/replicas.h"

namespace lockstep::tests {
namespace {

// Volume is a loop-mounted file system that can be frozen. Writes to it then block until it is thawed.
class Volume {
 public:
  // Requires root, loop devices and mkfs.ext4. Otherwise mounted() is false.
  Volume(const std::string& image, std::string path) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    const std::string make = "truncate -s 64M '" + image + "' && mkfs.ext4 -q '" + image + "' && mount -o loop '" +
                             image + "' '" + path_ + "' && rmdir '" + path_ + "/lost+found'";
    mounted_ = std::system(("(" + make + ") >/dev/null 2>&1").c_str()) == 0;
  }
  ~Volume() {
    if (!mounted_) return;
    Thaw();
    umount2(path_.c_str(), MNT_DETACH);
  }
  Volume(const Volume&) = delete;
  Volume& operator=(const Volume&) = delete;

  bool mounted() const { return mounted_; }
  bool Freeze() { return frozen_ = Control(FIFREEZE); }
  void Thaw() {
    if (frozen_) frozen_ = !Control(FITHAW);
  }

 private:
  bool Control(unsigned long request) const {
    const int fd = open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return false;
    const bool done = ioctl(fd, request, 0) == 0;
    close(fd);
    return done;
  }

  const std::string path_;
  bool mounted_ = false;
  bool frozen_ = false;
};

class StalledDiskTest : public testing::Test {
 protected:
  void SetUp() override {
    signal(SIGPIPE, SIG_IGN);
    directory_ = testing::TempDir() + "/stalled_disk";
    // A private mount namespace hides these mounts from other processes, and removes them when the test ends.
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
      GTEST_SKIP() << "no file system can be mounted here";
    }
    replicas_ = std::make_unique<Replicas>(
        Replicas::Options{BuiltProgram("tests/runtime/processes/chaos"), directory_, 500'000, 1 << 20, nullptr});
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      const std::string name = directory_ + "/" + std::to_string(number);
      volumes_[number - 1] = std::make_unique<Volume>(name + ".img", name);
      if (!volumes_[number - 1]->mounted()) GTEST_SKIP() << "no file system in a file can be mounted here";
    }
    replicas_->StartAll();
  }
  void TearDown() override {
    // Thaw the volumes first, because a process that is blocked on a frozen file system cannot exit.
    for (const auto& volume : volumes_) {
      if (volume != nullptr) volume->Thaw();
    }
    replicas_.reset();
    for (auto& volume : volumes_) volume.reset();
    std::filesystem::remove_all(directory_);
  }

  // Writes `value` on any node that accepts it. Returns that leader, or 0 if the test's deadline passes first.
  uint32_t Write(const std::string& value) {
    while (std::chrono::steady_clock::now() < end_) {
      for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
        if (replicas_->Ask(number, "put k " + value, 5).ok()) return number;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return 0;
  }

  // This deadline expires before the test runner's timeout. If the runner killed the test while a file system was
  // frozen, the node processes would stay blocked forever.
  const std::chrono::steady_clock::time_point end_ = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  std::string directory_;
  std::unique_ptr<Replicas> replicas_;
  std::unique_ptr<Volume> volumes_[Replicas::kCount];
};

TEST_F(StalledDiskTest, ItHandsOverAndFollowsOnceItsDiskWorksAgain) {
  const uint32_t first = Write("before");
  ASSERT_NE(first, 0u);
  Volume& stalled = *volumes_[first - 1];
  ASSERT_TRUE(stalled.Freeze());
  // While the old leader's disk is frozen, another node must lead and serve writes.
  for (int i = 1; i <= 20; ++i) {
    const uint32_t leader = Write("meanwhile" + std::to_string(i));
    ASSERT_NE(leader, 0u) << "no write is answered while the leader's disk stands still";
    EXPECT_NE(leader, first);
  }
  stalled.Thaw();
  std::string found;
  while (found != "meanwhile20" && std::chrono::steady_clock::now() < end_) {
    found = replicas_->Ask(first, "stale k").text;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  EXPECT_EQ(found, "meanwhile20") << "it does not catch up once its disk works again";
  EXPECT_NE(Write("after"), 0u);
}

}  // namespace
}  // namespace lockstep::tests
