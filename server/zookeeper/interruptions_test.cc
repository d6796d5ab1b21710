// Tests what elections, pauses and stalled disks do to sessions and their connections.
#include <functional>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "server/zookeeper/testing/test_server.h"

namespace lockstep::zookeeper {
namespace {

// Returns for how long a silent session of 10 s lasts, if `interrupt` is called after every 3 s of normal service.
int64_t MillisUntilExpiry(const std::function<void(TestServer&)>& interrupt) {
  TestServer test;
  const int64_t begin = test.clock.ReadWallMillis();
  test.Open({.timeout_millis = 10'000});
  for (int tenth = 1; tenth < 1000 && test.tree.statistics().sessions > 0; ++tenth) {
    test.Run(100);
    if (tenth % 30 == 0) interrupt(test);
  }
  return test.clock.ReadWallMillis() - begin;
}

bool AnswersPing(TestServer& test, TestClient& client) {
  client.Send(znodes::Request{{.op = znodes::OpCode::kPing}});
  test.Run();
  return !client.TakeResponses().empty();
}

std::string BatchOf(const znodes::BatchHeader& header, const znodes::Open& open) {
  std::string batch;
  znodes::AppendBatchHeader(header, batch);
  znodes::AppendRecord(open, batch);
  return batch;
}

TEST(ZooKeeperInterruptionsTest, ANewLeaderOrASnapshotRestartsNoTimeout) {
  EXPECT_NEAR(MillisUntilExpiry([](TestServer& test) { test.server.OnLeaderChanged(); }), 10'300, 300);
  EXPECT_NEAR(MillisUntilExpiry([](TestServer& test) { test.server.OnStateReplaced(); }), 10'300, 300);
}

TEST(ZooKeeperInterruptionsTest, TheTimeoutStopsWhileThereIsNoLeader) {
  const auto elect = [](TestServer& test) {
    test.replica_status.why_unavailable = "no leader";
    test.Run(1000);
    test.replica_status.why_unavailable = "";
  };
  EXPECT_NEAR(MillisUntilExpiry(elect), 13'300, 300);
}

TEST(ZooKeeperInterruptionsTest, AStallExtendsASessionByAtMostItsLength) {
  int stalls = 0;
  const int64_t millis = MillisUntilExpiry([&stalls](TestServer& test) {
    ++stalls;
    test.is_cut_off = true;
    test.Run(5000);
    test.is_cut_off = false;
  });
  EXPECT_EQ(stalls, 2);
  EXPECT_GE(millis, 10'000 + stalls * 3000);
  EXPECT_LE(millis, 10'000 + stalls * 5000);
}

TEST(ZooKeeperInterruptionsTest, AStalledMemberSendsItsClientsAwayAndExpiresThemOnlyIfOthersServe) {
  for (const bool others_serve : {false, true}) {
    TestServer test;
    const auto client = test.Open({.timeout_millis = 10'000});
    test.replica_status = {.why_unavailable = "stalled", .is_stalled = true};
    test.is_cut_off = !others_serve;
    test.Run(300);
    EXPECT_EQ(client->handler, nullptr);
    test.Run(9600);
    EXPECT_EQ(test.tree.statistics().sessions, 1);
    test.Run(1000);
    test.is_cut_off = false;
    test.Run();
    EXPECT_EQ(test.tree.statistics().sessions, others_serve ? 0 : 1);
  }
}

TEST(ZooKeeperInterruptionsTest, AShortSessionWaitsForAnElectionWhileItCanStillMove) {
  TestServer test;
  test.timeout_micros = 5'000'000;
  const auto client = test.Open({.timeout_millis = 4000});
  test.is_cut_off = true;
  test.Run(3900);
  EXPECT_NE(client->handler, nullptr);
  test.Run(700);
  EXPECT_EQ(client->handler, nullptr);
}

TEST(ZooKeeperInterruptionsTest, AnElectionFailsAConnectRequestOnlyIfItsBatchFails) {
  for (const bool is_lost : {false, true}) {
    TestServer test;
    test.is_cut_off = true;
    const auto client = test.Open();
    test.server.OnLeaderChanged();
    test.Run(500);
    if (is_lost) {
      for (const TestServer::Submission& submission : std::exchange(test.submitted, {})) submission.done(false);
    }
    test.is_cut_off = false;
    test.Run(500);
    EXPECT_EQ(client->handler == nullptr, is_lost);
    EXPECT_EQ(client->TakeConnectResponse().has_value(), !is_lost);
  }
}

TEST(ZooKeeperInterruptionsTest, RenewalsThatAllComeTooLateStillLetResponsesOut) {
  for (const int32_t timeout_millis : {4000, 10'000}) {
    TestServer test;
    const auto client = test.Open({.timeout_millis = timeout_millis});
    test.is_cut_off = true;
    size_t responses = 0;
    for (int tenth = 0; tenth < 100 && client->handler != nullptr; ++tenth) {
      client->Send(znodes::Request{{.op = znodes::OpCode::kPing}});
      test.Run(100);
      for (; !test.submitted.empty() && test.clock.ReadWallMillis() - test.submitted.front().log_millis >= 3000;
           test.submitted.pop_front()) {
        test.Apply(test.submitted.front().batch);
      }
      responses += client->TakeResponses().size();
    }
    // A renewal covers 1.75 s, so it is known 1.25 s after its end. That is too late for the short session.
    EXPECT_NEAR(responses, timeout_millis == 4000 ? 18 : 86, 2);
  }
}

// An election could keep the entries of the gap, and lose the batches after it.
TEST(ZooKeeperInterruptionsTest, LookingAheadDoesNotPassAGapInTheLease) {
  for (const bool has_gap : {false, true}) {
    TestServer test;
    const auto client = test.Open({.timeout_millis = 30'000});
    test.is_cut_off = true;
    test.Run(3000);
    if (has_gap) test.submitted.clear();
    test.hears_leader = true;
    test.Run(1000);
    EXPECT_EQ(AnswersPing(test, *client), !has_gap);
  }
}

TEST(ZooKeeperInterruptionsTest, ASessionThatMovesOutlastsALongerLeaseOfItsEarlierServer) {
  for (const bool crashes : {false, true}) {
    TestServer test;
    const ConnectResponse session{.timeout_millis = 4000, .session = 5};
    test.Apply(BatchOf({.owner = 7, .lease_millis = 10'000}, {.is_new = true, .session = 5, .timeout_millis = 4000}));
    ASSERT_EQ(test.Open(session)->session.session, 5);
    test.is_cut_off = crashes;
    test.Run(13'900);
    EXPECT_FALSE(test.tree.HasExpired(test.clock.ReadWallMillis()));
    EXPECT_EQ(test.tree.statistics().sessions, 1);
    test.Run(600);
    EXPECT_TRUE(crashes ? test.tree.HasExpired(test.clock.ReadWallMillis()) : test.tree.statistics().sessions == 0);
  }
}

}  // namespace
}  // namespace lockstep::zookeeper
