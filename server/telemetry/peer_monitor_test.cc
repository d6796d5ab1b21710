#include "server/telemetry/peer_monitor.h"

#include <gtest/gtest.h>

#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

// Checks the log lines and metrics that an operator sees.
class PeerMonitorTest : public testing::Test {
 protected:
  template <typename Act>
  std::string Lines(const Act& act) {
    testing::internal::CaptureStderr();
    act();
    return testing::internal::GetCapturedStderr();
  }
  static absl::Status Refused() { return absl::UnavailableError("connection refused"); }

  runtime::MemoryClock clock;
  const LogLines log{LogLevel::kInfo};
  SeldomLines seldom{log, clock};
  PeerMonitor watch{log, seldom, [](NodeId id) { return "m" + std::to_string(id.number); }};
  const NodeId self{1, 0};
  const Configuration three{.voters = {{1, 0}, {2, 0}, {3, 0}}};
};

TEST_F(PeerMonitorTest, LogsDisconnectionWithReasonAndReconnection) {
  const auto lose_and_return = [this] {
    watch.OnDisconnected({2, 0}, absl::UnavailableError("reset"), true);
    for (int i = 0; i < 1000; ++i) watch.OnDisconnected({2, 0}, Refused(), false);
    watch.OnConnected({2, 0});
  };
  watch.OnConnected({2, 0});
  const std::string lines = Lines(lose_and_return);
  EXPECT_NE(lines.find(R"("msg":"lost the connection to a member","member":"m2","why":"reset")"), std::string::npos)
      << lines;
  EXPECT_NE(lines.find(R"("msg":"a member cannot be reached","member":"m2","why":"connection refused")"),
            std::string::npos)
      << lines;
  EXPECT_NE(lines.find(R"("msg":"connected","member":"m2")"), std::string::npos) << lines;
  EXPECT_EQ(std::count(lines.begin(), lines.end(), '\n'), 3) << lines;
  EXPECT_EQ(Lines([&] {
              for (int i = 0; i < 1000; ++i) lose_and_return();
            }),
            "")
      << "it flaps";
  MetricsText metrics;
  watch.AddMetrics(metrics, self, {{{2, 0}, {.sent_bytes = 5, .received_bytes = 6}}}, {});
  EXPECT_NE(metrics.text().find(R"(etcd_network_disconnected_peers_total{Local="1",Remote="2"} 1001)"),
            std::string::npos)
      << metrics.text();
}

TEST_F(PeerMonitorTest, ARemovedMemberAtTheOwnAddressIsNoConflict) {
  const std::string error = "node 1 has reached itself at the address of 3";
  watch.OnDisconnected({3, 0}, absl::PermissionDeniedError(error), false);
  EXPECT_EQ(watch.AddressConflict({}), error);
  EXPECT_EQ(watch.AddressConflict(three), error);
  EXPECT_EQ(watch.AddressConflict({.voters = {{1, 0}, {2, 0}}}), "");
}

TEST_F(PeerMonitorTest, ExportsPeerMetrics) {
  watch.OnDisconnected({2, 0}, Refused(), false);
  runtime::Durations trips;
  trips.Add(3000);
  trips.Add(20'000);
  MetricsText metrics;
  watch.AddMetrics(metrics, self, {{{2, 0}, {.sent_bytes = 5, .received_bytes = 6}}}, {{{2, 0}, trips}});
  for (const char* line :
       {"etcd_network_peer_sent_failures_total{To=\"2\"} 1", "etcd_network_peer_sent_bytes_total{To=\"2\"} 5",
        "etcd_network_peer_received_bytes_total{From=\"2\"} 6",
        "etcd_network_peer_round_trip_time_seconds_bucket{To=\"2\",le=\"0.004\"} 1",
        "etcd_network_peer_round_trip_time_seconds_bucket{To=\"2\",le=\"0.032\"} 2",
        "etcd_network_peer_round_trip_time_seconds_count{To=\"2\"} 2"}) {
    EXPECT_NE(metrics.text().find(std::string(line) + "\n"), std::string::npos) << line << "\n" << metrics.text();
  }
}

TEST_F(PeerMonitorTest, LogsTheVotersMissingForAQuorum) {
  const auto ask = [this] { watch.LogUnreachableVoters(three, self); };
  EXPECT_EQ(Lines(ask), "") << "nobody has been called yet";
  watch.OnDisconnected({2, 0}, Refused(), false);
  EXPECT_EQ(Lines(ask), "") << "two of three are enough";
  watch.OnDisconnected({3, 0}, Refused(), false);
  const std::string line = Lines(ask);
  EXPECT_NE(line.find(R"("msg":"waiting for a quorum","missing":"m2, m3")"), std::string::npos) << line;
  EXPECT_EQ(Lines(ask), "") << "not every time";
  watch.OnConnected({3, 0});
  EXPECT_EQ(Lines(ask), "");
}

}  // namespace
}  // namespace lockstep::server
