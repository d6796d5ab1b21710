// These tests cover the order of a session's writes, and the expiry of sessions, containers and TTL nodes.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/znodes/test_state.h"

namespace lockstep::znodes {
namespace {

class ZnodeSessions : public testing::Test, public TestState {
 protected:
  // Expects that nothing has expired at the log timestamp `millis`, but that something has just after it.
  void ExpectDueAfter(int64_t millis) {
    EXPECT_FALSE(state->HasExpired(millis));
    EXPECT_TRUE(state->HasExpired(millis + 1));
  }
  Error CreateWithTtl(std::string_view path, int64_t ttl_millis) {
    Operation create = CreateOp(path, CreateMode::kPersistentWithTtl);
    create.op = OpCode::kCreateTtl;
    create.ttl_millis = ttl_millis;
    return Send(create);
  }
  void Close() { Send({.op = OpCode::kCloseSession}); }
};

TEST_F(ZnodeSessions, OnlyTheNextWriteOfTheCurrentEpochCounts) {
  const auto write = [](int64_t in_epoch, int64_t number) {
    return Write{1, in_epoch, number, "", OpCode::kMulti, ""};
  };
  Apply({write(1, 2), write(2, 1)});
  EXPECT_EQ(responses, 0);
  Apply({write(1, 1), write(1, 1), write(1, 2)});
  EXPECT_EQ(responses, 2);
  EXPECT_EQ(error, Error::kMarshallingError);
  Connect(1);
  Apply({write(1, 3), Expire{1, 1}, write(2, 1)});
  EXPECT_EQ(responses, 3);
}

TEST_F(ZnodeSessions, OpenRefusesTakenIdsWrongPasswordsAndEndedSessions) {
  for (const Open& open :
       {Open{.is_new = true, .session = 1, .timeout_millis = 1},
        Open{.session = 1, .password = {'x'}, .timeout_millis = 1}, Open{.session = 2, .timeout_millis = 1}}) {
    epoch = -1;
    Apply({open});
    EXPECT_EQ(epoch, 0);
  }
  EXPECT_EQ(state->FindSession(1)->epoch, 1);
}

TEST_F(ZnodeSessions, ADisownedSessionCannotBeResumedOrEndedAndExpiresOnTime) {
  state->DisownSessions();
  Apply({Open{.session = 1, .timeout_millis = 1}, Expire{1, 1}, Expire{1, 2}, Write{1, 1, 1, "", OpCode::kMulti, ""}});
  EXPECT_EQ(epoch, 0);
  EXPECT_EQ(responses, 0);
  EXPECT_TRUE(state->FindSession(1).has_value());
  ExpectDueAfter(kLeaseMillis + kTimeoutMillis);
}

TEST_F(ZnodeSessions, ASessionOutlivesItsOwnersLeaseByItsTimeout) {
  ExpectDueAfter(kLeaseMillis + kTimeoutMillis);
  log_millis = 1000;
  Apply({});
  owner = 8;
  log_millis = 2000;
  Apply({});
  ExpectDueAfter(1000 + kLeaseMillis + kTimeoutMillis);
  Connect(1);
  ExpectDueAfter(2000 + kLeaseMillis + kTimeoutMillis);
}

TEST_F(ZnodeSessions, ReportsWhatIsLeftOfTheLeases) {
  EXPECT_EQ(state->LeaseLeftMillis(owner, kLeaseMillis + 1), -1);
  EXPECT_EQ(state->LeaseLeftMillis(owner + 1, 0), std::nullopt);
  EXPECT_EQ(state->LongestLeaseMillis(/*other_than=*/owner), 0);
  ++owner;
  log_millis = 500;
  Apply({});
  EXPECT_EQ(state->LongestLeaseMillis(/*other_than=*/owner), kLeaseMillis - 500);
}

TEST_F(ZnodeSessions, OnlyOlderServersAndAStoppedClockNeedAnExtension) {
  EXPECT_TRUE(state->NeedsExtension(0));
  owner = -7;
  log_millis = 500;
  Connect(1);
  EXPECT_FALSE(state->NeedsExtension(500));
  EXPECT_TRUE(state->NeedsExtension(499));
}

TEST_F(ZnodeSessions, AnExtensionGivesAFullTimeout) {
  state->ExtendLeases(50'000);
  ExpectDueAfter(53'000 + kTimeoutMillis);
}

TEST_F(ZnodeSessions, ARestoredSessionNeitherLingersNorExpiresEarly) {
  log_millis = 1'000'000'000;
  Apply({});
  ASSERT_TRUE(Load(AllRows()).ok());
  state->ExtendLeases(0);
  ExpectDueAfter(3000 + kTimeoutMillis);
}

TEST_F(ZnodeSessions, AnOwnerWithoutSessionsIsForgotten) {
  Close();
  Apply({});
  EXPECT_EQ(AllRows().size(), 5u);  // Only the head row (zxid and clock) and four system znodes remain.
}

TEST_F(ZnodeSessions, AnEndHasOneZxidAndIsInterruptedOnlyIfItIsLarge) {
  work.SetSlice(1);
  for (const int count : {10, 1000}) {
    Connect(count);
    Multi(std::vector(count, CreateOp("/e", CreateMode::kEphemeralSequential)));
    const Zxid before = state->zxid();
    const std::string batch = Batch({Expire{count, 1}});
    changes.clear();
    int interruptions = 0;
    while (state->ApplySome(batch, log_millis, no_space, kvsm::Slice(work), this)) {
      EXPECT_TRUE(state->is_in_transaction());
      EXPECT_EQ(state->zxid(), before);
      ++interruptions;
    }
    EXPECT_EQ(interruptions > 0, count == 1000);
    EXPECT_EQ(ended.back(), count);
    ASSERT_EQ(changes.size(), 2u * count);
    for (const auto& [path, zxid] : changes) EXPECT_EQ(zxid, before + 1);
    EXPECT_EQ(StatOf("/").pzxid, before + 1);
  }
}

TEST_F(ZnodeSessions, OneCommandEndsABoundedNumberOfSessions) {
  for (SessionId id = 2; id <= 1500; ++id) Connect(id);
  ExpireAt(100'000);
  EXPECT_EQ(ended.size(), 1000u);
  ExpireAt(100'000);
  EXPECT_EQ(ended.size(), 1500u);
}

TEST_F(ZnodeSessions, AContainerGoesSomeTimeAfterItsLastChild) {
  Create("/unused", CreateMode::kContainer);
  Create("/used", CreateMode::kContainer);
  EXPECT_EQ(StatOf("/used").ephemeral_owner, 0);
  Create("/used/a", CreateMode::kEphemeral);
  log_millis = 1000;
  Close();
  ExpectDueAfter(11'000);
  ExpireAt(1'000'000);
  EXPECT_FALSE(Has("/used"));
  EXPECT_TRUE(Has("/unused"));
}

TEST_F(ZnodeSessions, ATtlRunsFromTheLastSetDataAndWaitsForChildren) {
  EXPECT_EQ(CreateWithTtl("/t", 0), Error::kBadArguments);
  EXPECT_EQ(CreateWithTtl("/t", int64_t{1} << 40), Error::kBadArguments);
  EXPECT_EQ(Create("/t", CreateMode::kPersistentWithTtl), Error::kBadArguments);
  ASSERT_EQ(CreateWithTtl("/t", 100), Error::kOk);
  log_millis = 50;
  SetData("/t", "x");
  ExpectDueAfter(150);
  Create("/t/a");
  EXPECT_FALSE(state->HasExpired(1000));
  Delete("/t/a");
  ExpireAt(1000);
  EXPECT_FALSE(Has("/t"));
}

}  // namespace
}  // namespace lockstep::znodes
