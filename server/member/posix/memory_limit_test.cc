#include "server/member/posix/memory_limit.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace lockstep::server {
namespace {

class MemoryLimitTest : public testing::Test {
 protected:
  void Write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  }

  const std::string root = testing::TempDir() + testing::UnitTest::GetInstance()->current_test_info()->name();
};

TEST_F(MemoryLimitTest, TakesTheSmallestLimitAmongTheAncestors) {
  Write("/proc/self/cgroup", "0::/pods/pod/container\n");
  Write("/sys/fs/cgroup/pods/pod/container/memory.max", "max\n");
  Write("/sys/fs/cgroup/pods/pod/memory.max", "3000000\n");
  Write("/sys/fs/cgroup/pods/memory.max", "5000000\n");
  EXPECT_EQ(MemoryLimit(root), 3'000'000U);
}

TEST_F(MemoryLimitTest, HonorsMemoryHigh) {
  Write("/proc/self/cgroup", "0::/service\n");
  Write("/sys/fs/cgroup/service/memory.max", "5000000\n");
  Write("/sys/fs/cgroup/service/memory.high", "4000000\n");
  EXPECT_EQ(MemoryLimit(root), 4'000'000U);
}

// Inside a container, only the root of the cgroup hierarchy is mounted.
TEST_F(MemoryLimitTest, ReadsCgroupV1) {
  Write("/proc/self/cgroup", "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "4000000\n");
  EXPECT_EQ(MemoryLimit(root), 4'000'000U);
}

TEST_F(MemoryLimitTest, TheLastReadingHoldsWhileNoDescriptorIsLeft) {
  Write("/proc/self/cgroup", "0::/service\n");
  Write("/sys/fs/cgroup/service/memory.max", "5000000\n");
  ASSERT_EQ(MemoryLimit(root), 5'000'000U);
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const uint64_t limit = MemoryLimit(root);
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(limit, 5'000'000U);
  Write("/sys/fs/cgroup/service/memory.max", "6000000\n");
  EXPECT_EQ(MemoryLimit(root), 6'000'000U);
}

TEST_F(MemoryLimitTest, AFileThatCannotBeReadIsAnErrorAndRaisesNoLimit) {
  const std::string file = "/sys/fs/cgroup/service/memory.max";
  Write("/proc/self/cgroup", "0::/service\n");
  Write(file, "5000000\n");
  ASSERT_EQ(MemoryLimit(root), 5'000'000U);
  Write(file, "");
  for (const bool is_directory : {false, true}) {
    if (is_directory) std::filesystem::remove(root + file);
    if (is_directory) std::filesystem::create_directory(root + file);
    EXPECT_NE(ReadCgroupLimit(root).ToString().find(file), std::string::npos);
    EXPECT_EQ(MemoryLimit(root), 5'000'000U);
  }
}

TEST_F(MemoryLimitTest, WithoutCgroupsTheMachineIsTheLimit) {
  EXPECT_GT(MemoryLimit(root), 100'000'000U);
  EXPECT_LT(MemoryLimit(root), uint64_t{1} << 50);
}

}  // namespace
}  // namespace lockstep::server
