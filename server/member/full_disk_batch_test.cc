#include "server/member/full_disk_batch.h"

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/testing/znode_writer.h"

namespace lockstep::server {
namespace {

using kvsm::ZnodeData;
using kvsm::ZnodeWriter;

TEST(FullDiskBatchTest, ABatchThatAddsNoDataIsLeftAlone) {
  EXPECT_EQ(RefuseNewData(ZnodeWriter().Delete("/a").Close().Batch()), std::nullopt);
  EXPECT_EQ(RefuseNewData(ZnodeWriter().Create("/a").Batch() + "?"), std::nullopt);
}

TEST(FullDiskBatchTest, RequestsThatHaveLostTheirDataFailAndTheOthersTakeEffect) {
  kvsm::Machine machine(std::make_unique<kvsm::MemoryEngine>());
  ZnodeWriter writer;
  std::string reply;
  machine.Apply(writer.Create("/kept", "old").Create("/deleted").Command(), reply);

  const std::string data(100'000, 'd');
  znodes::Request multi;
  multi.op = znodes::OpCode::kMulti;
  multi.steps = {{.op = znodes::OpCode::kSetData, .path = "/kept", .data = data}};
  writer.Create("/new", data).Set("/kept", data).Write(multi).Delete("/deleted").Open(2);
  const std::string batch = RefuseNewData(writer.Batch()).value_or("");
  EXPECT_LT(batch.size(), 1000u);
  machine.Apply(kvsm::EncodeCommand(kvsm::CommandKind::kZnodes, 0, batch), reply);
  EXPECT_EQ(ZnodeData(machine, "/new"), std::nullopt);
  EXPECT_EQ(ZnodeData(machine, "/kept"), "old");
  EXPECT_EQ(ZnodeData(machine, "/deleted"), std::nullopt);
  EXPECT_EQ(machine.znodes()->statistics().sessions, 2);
}

}  // namespace
}  // namespace lockstep::server
