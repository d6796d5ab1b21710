#include "server/sim/service/evidence.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "kvsm/api/kv.pb.h"

namespace lockstep::sim {
namespace {

std::string DeletionOfA() {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key("a");
  return kvsm::EncodeCommand(kvsm::CommandKind::kDeleteRange, 0, request.SerializeAsString());
}

std::string DeletionReply(int64_t deleted) {
  etcdserverpb::DeleteRangeResponse response;
  response.set_deleted(deleted);
  std::string reply;
  kvsm::EncodeReply(kvsm::Error::kNone, 7, reply);
  return reply + response.SerializeAsString();
}

TEST(EvidenceTest, NamesTheCallAndTheFieldThatDiffers) {
  EXPECT_EQ(DescribeWrongReply(DeletionOfA(), DeletionReply(1), DeletionReply(2)),
            "DeleteRange {key: \"a\"}\nexpected: {deleted: 1}\nactual:   {deleted: 2}\nmodified: deleted: 1 -> 2");
}

TEST(EvidenceTest, ShowsAnErrorAsItsText) {
  std::string refusal;
  kvsm::EncodeReply(kvsm::Error::kPermissionDenied, 7, refusal);
  EXPECT_EQ(DescribeWrongReply(DeletionOfA(), refusal, DeletionReply(1)),
            "DeleteRange {key: \"a\"}\nexpected: etcdserver: permission denied at revision 7\n"
            "actual:   {deleted: 1} at revision 7\nmodified: the error");
}

}  // namespace
}  // namespace lockstep::sim
