#include "server/zookeeper/recovery_gate.h"

#include <memory>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "server/zookeeper/testing/test_server.h"

namespace lockstep::zookeeper {
namespace {

using znodes::CreateMode;
using znodes::kStandIn;

znodes::Request Creation(std::string_view path, CreateMode mode) {
  return {{.op = znodes::OpCode::kCreate,
           .path = path,
           .data = "",
           .acl = {{znodes::kPermitAll, {"world", "anyone"}}},
           .mode = static_cast<int32_t>(mode)}};
}

void ApplyOfRecovery(TestServer& test, const znodes::Record& record) {
  std::string batch;
  znodes::AppendBatchHeader({.owner = znodes::kRecoveryOwner}, batch);
  znodes::AppendRecord(record, batch);
  test.Apply(batch);
}

// Does to the state what --force-new-cluster does.
void Recover(TestServer& test) {
  test.tree.DisownSessions();
  ApplyOfRecovery(test,
                  znodes::Open{.is_new = true, .session = kStandIn.id, .timeout_millis = kStandIn.timeout_millis});
}

TEST(RecoveryGateTest, NoClientIsAdmittedWhileAFormerSessionHasNodes) {
  TestServer test;
  const auto holder = test.Open();
  holder->Send(Creation("/lock", CreateMode::kEphemeral));
  test.Run();
  Recover(test);
  for (const ConnectResponse& request : {holder->session, ConnectResponse{.timeout_millis = 4000}}) {
    const auto client = test.Connect();
    client->Send(ConnectFrame(request));
    test.Run();
    EXPECT_EQ(client->handler, nullptr);
    EXPECT_EQ(client->received, "");
  }
  const znodes::SessionId id = holder->session.session;
  ApplyOfRecovery(test, znodes::Expire{id, test.tree.FindSession(id).value_or(kStandIn).epoch});
  EXPECT_NE(test.Open()->session.session, 0);
}

TEST(RecoveryGateTest, NoSessionIsServedOnceARepeatedForcedStartHasOpenedTheStandIn) {
  TestServer test;
  const auto waiter = test.Open();
  ApplyOfRecovery(test,
                  znodes::Open{.is_new = true, .session = kStandIn.id, .timeout_millis = kStandIn.timeout_millis});
  test.Run();
  EXPECT_EQ(waiter->handler, nullptr);
  const auto again = test.Connect();
  again->Send(ConnectFrame(waiter->session));
  test.Run();
  EXPECT_EQ(again->received, "");
  EXPECT_NE(test.Open()->session.session, 0);
}

TEST(RecoveryGateTest, OnlyEphemeralNodesWaitForTheLongestTimeoutOfTheServer) {
  for (const int32_t timeout_millis : {10'000, 90'000}) {
    TestServer test({.session_timeout_millis_max = timeout_millis});
    Recover(test);
    EXPECT_EQ(test.Open({.session = kStandIn.id})->session.session, 0);
    test.Run(timeout_millis - 1000);
    const auto client = test.Open({.timeout_millis = 10'000});
    client->Send(Creation("/persistent", CreateMode::kPersistent));
    znodes::Request multi{{.op = znodes::OpCode::kMulti}};
    multi.steps = {Creation("/lock-", CreateMode::kEphemeralSequential)};
    client->Send(multi);
    test.Run(1000);
    EXPECT_EQ(client->TakeResponses().size(), 1U);
    EXPECT_EQ(test.tree.statistics().ephemerals, 0);
    test.Run(4000);
    EXPECT_EQ(client->TakeResponses().size(), 1U);
    EXPECT_EQ(test.tree.statistics().ephemerals, 1);
  }
}

TEST(RecoveryGateTest, ASessionThatHasSeenLostWritesIsNotResumedLater) {
  TestServer test;
  const ConnectResponse session = test.Open()->session;
  const znodes::Zxid seen = test.tree.zxid() + 1;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto client = test.Connect();
    client->Send(ConnectFrame(session, seen));
    test.Run();
    EXPECT_EQ(client->received, "");
    test.Open();
    ASSERT_GE(test.tree.zxid(), seen);
  }
}

}  // namespace
}  // namespace lockstep::zookeeper
