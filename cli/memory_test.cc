#include "cli/memory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace lockstep::cli {
namespace {

TEST(MemoryTest, TheTightestCgroupOfEitherVersionCounts) {
  const std::string root = testing::TempDir() + "/cgroups";
  std::filesystem::remove_all(root);
  const auto write = [&](const std::string& name, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root + name).parent_path());
    std::ofstream(root + name) << text;
  };
  write("/proc/self/cgroup", "5:cpu:/other\n4:memory:/host/container\n0::/a/b\n");
  write("/sys/fs/cgroup/a/b/memory.max", "max\n");
  EXPECT_EQ(CgroupMemoryLeft(root), UINT64_MAX);
  write("/sys/fs/cgroup/a/memory.max", "1000\n");
  write("/sys/fs/cgroup/a/memory.current", "900\n");
  write("/sys/fs/cgroup/a/memory.stat", "anon 300\ninactive_file 600\n");
  EXPECT_EQ(CgroupMemoryLeft(root), 700u);
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "500\n");
  write("/sys/fs/cgroup/memory/memory.usage_in_bytes", "100\n");
  EXPECT_EQ(CgroupMemoryLeft(root), 400u);
}

}  // namespace
}  // namespace lockstep::cli
