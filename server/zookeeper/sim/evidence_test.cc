#include "server/zookeeper/sim/evidence.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/request.h"

namespace lockstep::sim::zk {
namespace {

std::string DataOfVersion(int32_t version) {
  znodes::Stat stat;
  stat.version = version;
  std::string body;
  znodes::JuteWriter(body).Buffer("x").NodeStat(stat);
  return body;
}

TEST(ZooKeeperEvidenceTest, NamesTheFieldThatDiffers) {
  const std::string expected = DataOfVersion(3);
  const std::string actual = DataOfVersion(4);
  const std::string text = DescribeDifference(znodes::OpCode::kGetData, {.body = expected}, {.body = actual});
  EXPECT_TRUE(text.starts_with("\nexpected: result: Ok, data: \"x\", czxid: 0, ")) << text;
  EXPECT_TRUE(text.ends_with("\nmodified: version: 3 -> version: 4")) << text;
}

TEST(ZooKeeperEvidenceTest, NamesAnError) {
  EXPECT_EQ(DescribeDifference(znodes::OpCode::kDelete, {.error = znodes::Error::kNoNode}, {}),
            "\nexpected: result: NoNode\nactual:   result: Ok\nmodified: result: NoNode -> result: Ok");
}

TEST(ZooKeeperEvidenceTest, NamesTheRequestsOfABatchWithTheirModes) {
  std::string create, batch;
  znodes::EncodeRequest({{.op = znodes::OpCode::kCreate, .path = "/lock-", .mode = 3}}, create);
  znodes::AppendBatchHeader({.owner = 1}, batch);
  EXPECT_EQ(DescribeBatch(batch), "renew a server's lease");
  znodes::AppendRecord(znodes::Write{.session = 0xa1, .op = znodes::OpCode::kCreate, .body = create}, batch);
  znodes::AppendRecord(znodes::Expire{.session = 0xb2}, batch);
  EXPECT_EQ(DescribeBatch(batch), "session a1: create /lock- (ephemeral sequential); session b2 expires");
  batch.pop_back();
  EXPECT_EQ(DescribeBatch(batch), "a malformed batch");
}

}  // namespace
}  // namespace lockstep::sim::zk
