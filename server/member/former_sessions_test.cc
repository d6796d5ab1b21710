#include "server/member/former_sessions.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/znodes/recovered_sessions.h"
#include "kvsm/znodes/test_state.h"

namespace lockstep::server {
namespace {

class SessionEnderTest : public testing::Test {
 protected:
  // Applies the next batches, and returns false if there are none.
  bool Step() {
    const std::vector<std::string> batches = ender_.NextBatches(*znodes_.state);
    for (const std::string& batch : batches) {
      znodes_.state->ApplySome(batch, 0, /*no_space=*/false, kvsm::Slice::Whole(znodes_.work), &znodes_);
      ender_.OnApplied();
    }
    return !batches.empty();
  }
  bool Exists(znodes::SessionId id) const { return znodes_.state->FindSession(id).has_value(); }

  znodes::TestState znodes_;
  SessionEnder ender_;
};

TEST_F(SessionEnderTest, OpensTheStandInBeforeItEndsASession) {
  ASSERT_TRUE(Step());
  EXPECT_TRUE(Exists(znodes::kStandIn.id));
  EXPECT_TRUE(Exists(1));
  ASSERT_TRUE(Step());
  EXPECT_FALSE(Exists(1));
  EXPECT_FALSE(Step());
}

TEST_F(SessionEnderTest, EndsAlthoughObserversKeepOpeningSessions) {
  znodes::SessionId last = 1;
  while (Step()) {
    ASSERT_LT(last, 5);
    znodes_.Connect(++last);
  }
  EXPECT_FALSE(Exists(1));
  EXPECT_TRUE(Exists(last));
}

}  // namespace
}  // namespace lockstep::server
