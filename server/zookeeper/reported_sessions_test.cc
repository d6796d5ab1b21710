// Tests that a server's failure does not restart the timeouts of its silent sessions, and ends no session early.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "server/zookeeper/silence_report.h"
#include "server/zookeeper/testing/test_server.h"

namespace lockstep::zookeeper {
namespace {

// Two servers apply one log. The first has a client with a session of 10 s.
class ReportedSessionsTest : public testing::Test {
 protected:
  ReportedSessionsTest() {
    owner_.is_cut_off = other_.is_cut_off = true;
    client_ = owner_.Open({.timeout_millis = 10'000});
    Run(50);
    client_->session = client_->TakeConnectResponse().value_or(ConnectResponse());
  }

  void Commit(const std::string& batch) {
    owner_.Apply(batch);
    other_.Apply(batch);
  }
  // The owner's batches stay in its `submitted` while it `has_failed_`.
  void Run(int64_t millis) {
    for (; millis > 0; millis -= 50) {
      owner_.Run(50);
      other_.Run(50);
      for (const auto& submission : std::exchange(other_.submitted, {})) Commit(submission.batch);
      if (has_failed_) continue;
      for (const auto& submission : std::exchange(owner_.submitted, {})) Commit(submission.batch);
    }
  }
  void Ping() { client_->Send(znodes::Request{{.op = znodes::OpCode::kPing}}); }
  bool is_alive() const { return other_.tree.statistics().sessions == 1; }

  TestServer owner_;
  TestServer other_{{}, /*seed=*/2};
  std::shared_ptr<TestClient> client_;
  bool has_failed_ = false;
};

TEST_F(ReportedSessionsTest, ASessionWithoutAConnectionExpiresOnTime) {
  Run(1000);
  client_->handler->OnClosed(absl::UnavailableError("reset"));
  Run(1000);
  has_failed_ = true;
  Run(7900);
  EXPECT_TRUE(is_alive());
  Run(1200);
  EXPECT_FALSE(is_alive());
}

TEST_F(ReportedSessionsTest, ASessionThatHasMissedAPingExpiresOnTime) {
  Run(5000);
  has_failed_ = true;
  Run(4900);
  EXPECT_TRUE(is_alive());
  Run(1200);
  EXPECT_FALSE(is_alive());
  Run(3000);
  const int batches = other_.batches_applied;
  Run(10'000);
  EXPECT_EQ(other_.batches_applied, batches) << "a server without clients is quiet again";
}

TEST_F(ReportedSessionsTest, ServersDoNotKeepEachOtherBusyOnceTheirSessionsHaveExpired) {
  other_.Open({.timeout_millis = 10'000});
  Run(15'000);
  const int batches = other_.batches_applied;
  Run(10'000);
  EXPECT_EQ(other_.batches_applied, batches);
}

TEST_F(ReportedSessionsTest, AnAnsweredClientKeepsItsWholeTimeout) {
  Run(8000);
  Ping();
  Run(50);
  EXPECT_EQ(client_->TakeResponses().size(), 1U);
  has_failed_ = true;
  Run(10'000);
  EXPECT_TRUE(is_alive());
}

TEST_F(ReportedSessionsTest, AClientIsNotAnsweredIfTheRetractionComesAfterTheLease) {
  Run(5000);
  has_failed_ = true;
  Ping();
  Run(2500);
  has_failed_ = false;
  Run(100);
  EXPECT_TRUE(client_->TakeResponses().empty());
  EXPECT_EQ(client_->handler, nullptr);

  client_ = other_.Open(client_->session);
  Run(10'000);
  EXPECT_TRUE(is_alive()) << "the client has resumed its session";
}

TEST_F(ReportedSessionsTest, ALostRetractionIsRepeated) {
  Run(5000);
  Ping();
  owner_.Run();
  owner_.submitted.clear();
  Run(1000);
  EXPECT_EQ(client_->TakeResponses().size(), 1U);
}

class OvertakenReportTest : public ReportedSessionsTest, public testing::WithParamInterface<bool> {};

// The parameter says whether the other server has forgotten the retraction.
TEST_P(OvertakenReportTest, HasNoEffect) {
  Run(3900);
  has_failed_ = true;
  Run(600);
  const auto late = std::exchange(owner_.submitted, {});
  has_failed_ = false;
  Run(2000);
  Ping();
  Run(50);
  ASSERT_EQ(client_->TakeResponses().size(), 1U);
  if (GetParam()) other_.server.OnStateReplaced();
  has_failed_ = true;
  for (const auto& submission : late) Commit(submission.batch);
  Run(10'000);
  EXPECT_TRUE(is_alive());
}

INSTANTIATE_TEST_SUITE_P(Snapshots, OvertakenReportTest, testing::Bool());

TEST(SilenceReportTest, OnlyAWholeReportOfTheKnownFormatIsRead) {
  std::string bytes = EncodeSilenceReport({.number = 3, .clock_millis = 4, .sessions = {{5, 6, 7}}});
  EXPECT_EQ(EncodeSilenceReport(DecodeSilenceReport(bytes).value_or(SilenceReport())), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(DecodeSilenceReport(bytes.substr(0, size)));
  EXPECT_FALSE(DecodeSilenceReport(bytes + "x"));
  bytes[3] = 2;
  EXPECT_FALSE(DecodeSilenceReport(bytes));
}

}  // namespace
}  // namespace lockstep::zookeeper
