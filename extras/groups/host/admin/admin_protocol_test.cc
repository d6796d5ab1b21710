#include "extras/groups/host/admin/admin_protocol.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace lockstep::runtime {
namespace {

TEST(AdminProtocolTest, TheEncodingIsStableAndMustBeComplete) {
  const std::string bytes =
      EncodeAdminRequest({.verb = AdminVerb::kMove, .group = 7, .peers = {{{4, 1}, "a"}}, .voters = 3});
  EXPECT_EQ(bytes, std::string("\1\10\7\0\0\0\0\0\1\4\1\1a\3\0\0\0", 17));
  EXPECT_EQ(EncodeAdminRequest(DecodeAdminRequest(bytes).value()), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(DecodeAdminRequest(bytes.substr(0, size)).ok());
  EXPECT_FALSE(DecodeAdminRequest(bytes + "x").ok());
  EXPECT_FALSE(DecodeAdminRequest("\2" + bytes.substr(1)).ok());
}

TEST(AdminProtocolTest, AReportHasTheEncodingOfRelease040) {
  const ReplicaReport replica{.group = 7,
                              .needed_bytes = 5,
                              .incoming_voters = {{1, 0}},
                              .outgoing_voters = {{2, 0}},
                              .identity = 6,
                              .is_restoring = true};
  const std::string bytes =
      EncodeProcessReport({.id = {4, 1}, .replicas = {replica}, .free_bytes = 9, .known_groups = {7}});
  EXPECT_EQ(bytes, std::string("\4\4\1\0\0\1\7", 7) + std::string(21, '\0') +
                       std::string("\5\1\1\0\1\2\0\6\1\0\11\0\1\7\0\0", 16));
  EXPECT_EQ(EncodeProcessReport(DecodeProcessReport(bytes).value()), bytes);
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeProcessReport("\5" + bytes.substr(1)).status()));
}

TEST(AdminProtocolTest, AReportOfAReleaseBefore040IsRefusedWithAdvice) {
  const absl::Status status = DecodeProcessReport(std::string("\3\4\1\0\0\0\11", 7)).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status));
  EXPECT_NE(status.message().find("upgrade through 0.4.0"), std::string::npos) << status;
}

}  // namespace
}  // namespace lockstep::runtime
