// A member syncs the names that an earlier process has left unsynced before it relies on them.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "server/member/member_data.h"
#include "server/member/member_file.h"
#include "server/member/stale_files.h"
#include "server/sim/member/process.h"
#include "sim/swarm.h"

namespace lockstep::sim::member {
namespace {

class DurableMemberFileTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(server::WriteMemberFile(process, "data", {.cluster_id = 7, .self = {1, 0}, .name = "m1"}).ok());
    files = process.OpenDirectory("data").value();
  }

  // Returns true if the file would exist after a power loss.
  bool Survives(const std::string& path) const {
    runtime::MemoryDisk copy = disk->Clone();
    copy.Crash([] { return false; });
    return copy.Exists(path);
  }

  const Scenario scenario = DrawScenario(1, {.stack = Stack::kMember});
  Choices zeros = Choices::Replay({});
  World world{scenario, zeros, nullptr, {}};
  Context context{world};
  const std::shared_ptr<runtime::MemoryDisk> disk = std::make_shared<runtime::MemoryDisk>();
  Process process{context, 1, disk};
  std::unique_ptr<runtime::Files> files;
};

TEST_F(DurableMemberFileTest, AnInterruptedMoveOfStaleFilesIsMadeDurable) {
  ASSERT_TRUE(files->MakeDirectory("stale-1").ok() && files->Rename("member.json", "stale-1/member.json").ok());

  ASSERT_TRUE(server::MoveStaleFilesAside(process, "data", server::LogLines(server::LogLevel::kError)).ok());
  EXPECT_FALSE(Survives("data/member.json"));
  EXPECT_TRUE(Survives("data/stale-1/member.json"));
}

// This is a regression test. A process died after renaming the member file but before syncing the directory. The
// next process created a log, and a power loss then removed the member file but kept the log.
TEST_F(DurableMemberFileTest, AStartMakesTheMemberFileDurable) {
  ASSERT_TRUE(files->Rename("member.json", "unfinished").ok() && files->SyncDirectory("").ok());
  ASSERT_TRUE(files->Rename("unfinished", "member.json").ok());
  ASSERT_FALSE(Survives("data/member.json"));

  const server::LogLines log(server::LogLevel::kError);
  const server::Settings settings{.name = "m1", .data_dir = "data"};
  ASSERT_EQ(server::MemberData::Open(process, settings, log).status(), absl::OkStatus());
  EXPECT_TRUE(Survives("data/member.json"));
}

}  // namespace
}  // namespace lockstep::sim::member
