#include "extras/adapters/protocol.h"

#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace lockstep::sim::adapter {
namespace {

using ::testing::HasSubstr;

TEST(AdapterProtocolTest, AGreetingAllowsTheFaultsOfItsFeatures) {
  const absl::StatusOr<Greeting> greeting = ParseGreeting("lockstep-adapter 1 mine transfer reorder");
  ASSERT_TRUE(greeting.ok());
  EXPECT_EQ(greeting->name, "mine");
  for (const Fault fault : {Fault::kCrash, Fault::kTransfer, Fault::kReorder}) EXPECT_TRUE(greeting->Allows(fault));
  for (const Fault fault : {Fault::kDuplicate, Fault::kMembership}) EXPECT_FALSE(greeting->Allows(fault));
}

TEST(AdapterProtocolTest, AWrongGreetingIsExplained) {
  for (const auto& [line, expected] : {std::pair("hello", "lockstep-adapter 1 NAME"),
                                       {"lockstep-adapter 2 mine", "version 1"},
                                       {"lockstep-adapter 1", "NAME"},
                                       {"lockstep-adapter 1 mine reads", "instead of \"reads\""},
                                       {"lockstep-adapter 1 mine joint", "the feature members"}}) {
    EXPECT_THAT(std::string(ParseGreeting(line).status().message()), HasSubstr(expected));
  }
}

TEST(AdapterProtocolTest, AResponseIsParsed) {
  AdapterOutput output;
  ASSERT_TRUE(ParseOutput("send 2 abc Vote for me\nwrite entry 4 2 members 1,2/3/1 xyz\nput term 2 1\ndone 9 refused\n"
                          "state 2 candidate 3 1500\n",
                          output)
                  .ok());
  ASSERT_EQ(output.effects.size(), 4);
  EXPECT_EQ(output.effects[0].bytes, "abc");
  EXPECT_EQ(output.effects[0].label, "Vote for me");
  EXPECT_EQ(ToString(output.effects[1].record.members), "(1 2)&&(1) learners (3)");
  EXPECT_EQ(output.effects[1].record.line, "entry 4 2 members 1,2/3/1 xyz");
  EXPECT_EQ(output.effects[2].record.vote, 1);
  EXPECT_EQ(output.effects[3].answer, Answer::kFailed);
  EXPECT_EQ(output.role, Role::kCandidate);
  EXPECT_EQ(output.wake_millis, 1500);
}

TEST(AdapterProtocolTest, AMalformedLineIsQuotedAndExplained) {
  for (const auto& [line, expected] : {std::pair("", "one of send, write"),
                                       {"starting up", "wrote \"starting up\"; expected one of send"},
                                       {"state", "state TERM ROLE COMMIT WAKE"},
                                       {"send 2", "BYTES as the next word"},
                                       {"sync 1 2", "the end of the line instead of \"2\""},
                                       {"sync -1", "ID to be an integer"},
                                       {"sync 1\r", "no tab or carriage return"},
                                       {"write entry 0 1 noop", "INDEX to be an integer from 1 to 1000000"},
                                       {"write entry 1 1 members 1,8", "each node of MEMBERS"},
                                       {"put vote 1", "one of term, entry"},
                                       {"state 1 boss 0 0", "instead of \"boss\""},
                                       {"state 1 leader 0 0", "nothing after this line"}}) {
    AdapterOutput output;
    const absl::Status status = ParseOutput(std::string(line) + "\nstate 0 follower 0 0\n", output);
    EXPECT_THAT(std::string(status.message()), HasSubstr(expected)) << line;
  }
}

}  // namespace
}  // namespace lockstep::sim::adapter
