// The core is correct, so each of these files causes its violation itself.
#include "sim/script/assumptions.h"

#include <string>

#include "gtest/gtest.h"

namespace lockstep::sim {
namespace {

// Requires that the file violates a property. Returns true if PlayToBug blames the core.
bool BlamesTheCore(const std::string& text) {
  const Script script = ParseScript(text, "file").value();
  const sim::Setup setup = SetupOf(script).value();
  const PlayResult result = PlayFrom(setup, script, nullptr);
  EXPECT_TRUE(result.violation.has_value()) << result.status;
  return PlayToBug(setup, script).has_value();
}

TEST(AssumptionsTest, LogsThatCannotHaveComeAboutAreNoBug) {
  EXPECT_FALSE(BlamesTheCore(R"(
nodes 3
log 1 1 3
log 2 2 3
term 3 3
timeout 1
settle
heartbeat 1
settle
)"));
}

TEST(AssumptionsTest, ASecondLeaderOfAPresetTermIsNoBug) {
  EXPECT_FALSE(BlamesTheCore(R"(
nodes 3
option pre_vote 0
option check_quorum 0
log 3 2
timeout 1
settle 1 2
timeout 3
settle 2 3
)"));
}

TEST(AssumptionsTest, ATimerThatBreaksAPromiseIsNoBug) {
  EXPECT_FALSE(BlamesTheCore(R"(
nodes 3
option lease_micros 100000
timeout 1
settle
heartbeat 1
settle
partition 1 | 2 3
timeout 2
settle 2 3
timeout 3
settle 2 3
read 1 x lease
)"));
}

// A lost disk stands in for a bug: node 2 votes twice.
TEST(AssumptionsTest, PossibleLogsExcuseNothing) {
  EXPECT_TRUE(BlamesTheCore(R"(
nodes 3
option pre_vote 0
option check_quorum 0
log 1 1 2
log 3 1 1
term 2 2
term 3 2
timeout 1
settle 1 2
crash 2
lose-disk 2
restart 2
timeout 3
settle 2 3
)"));
}

}  // namespace
}  // namespace lockstep::sim
