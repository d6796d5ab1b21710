#include "server/member/posix/memory_limit.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace lockstep::runtime {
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

TEST_F(MemoryLimitTest, WithoutCgroupsTheMachineIsTheLimit) {
  EXPECT_GT(MemoryLimit(root), 100'000'000U);
  EXPECT_LT(MemoryLimit(root), uint64_t{1} << 50);
}

}  // namespace
}  // namespace lockstep::runtime
