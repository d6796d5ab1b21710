// Tests that the connections to members tell a frozen peer from a slow link.
#include "runtime/client/port_connection.h"

#include <gtest/gtest.h>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/peers/outgoing.h"

namespace lockstep::client {
namespace {

using runtime::SharedBytes;

// This network's sockets buffer all bytes at once, and their peer says nothing after its greeting.
class SilentPeerTest : public testing::Test, public runtime::Network {
 protected:
  struct Socket final : runtime::Connection {
    Socket(runtime::Scheduler& scheduler, runtime::ConnectionHandler& owner) : timer(scheduler), handler(owner) {}
    void SetHandler(runtime::ConnectionHandler& /*handler*/) override {}
    void Write(std::vector<SharedBytes> /*parts*/) override {
      timer.Set(0, [this] { handler.OnProgress(); });
    }
    size_t unsent_bytes() const override { return 0; }
    std::string peer_name() const override { return ""; }

    runtime::Timer timer;
    runtime::ConnectionHandler& handler;
  };

  std::unique_ptr<runtime::Connection> Connect(const std::string& /*address*/,
                                               runtime::ConnectionHandler& handler) override {
    clock_.RunAfter(0, [this, &handler] {
      handler.OnConnected();
      for (const char byte : greeting_) {
        handler.SpaceForBytes()[0] = byte;
        handler.OnBytes(1);
      }
    });
    return std::make_unique<Socket>(clock_, handler);
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& /*address*/,
                                                            Accept /*accept*/) override {
    return absl::UnimplementedError("this network only connects");
  }

  void Greet(const std::vector<SharedBytes>& parts) {
    for (const SharedBytes& part : parts) greeting_ += part.view();
  }
  std::string AwaitLoss() {
    clock_.RunUntil([this] { return !loss_.empty(); }, 60'000'000);
    return std::exchange(loss_, "");
  }

  runtime::MemoryClock clock_;
  runtime::MemoryEntropy entropy_{1};
  std::string greeting_;
  std::string loss_;
  const std::function<void(const absl::Status&)> lost_ = [this](const absl::Status& why) {
    loss_ = std::string(why.message());
  };
};

TEST_F(SilentPeerTest, AClientDoesNotTakeItsOwnPingsForProgress) {
  Greet(EncodeClientMessage(runtime::ClientWelcome{.version = 1}));
  Greet(EncodeClientMessage(runtime::ClientMemberStatus{}));
  const MemberConnectionOptions options;
  PortConnection connection(clock_, entropy_, *this, "member:1", options, {.member_status = [] {}, .lost = lost_});
  clock_.Advance(1000);
  ASSERT_TRUE(connection.is_up()) << loss_;
  EXPECT_EQ(AwaitLoss(), "no answer for 2500 ms");
}

TEST_F(SilentPeerTest, CallsBehindAnUnansweredPingDoNotExtendTheWait) {
  Greet(EncodeClientMessage(runtime::ClientWelcome{.version = 1}));
  Greet(EncodeClientMessage(runtime::ClientMemberStatus{}));
  const MemberConnectionOptions options;
  PortConnection connection(clock_, entropy_, *this, "member:1", options, {.member_status = [] {}, .lost = lost_});
  clock_.Advance(options.ping_micros + 1000);
  for (int call = 0; call < 100 && connection.is_up(); ++call) {
    connection.Send({.id = 1, .bytes = SharedBytes(std::string(100'000, 'x'))}, "");
    clock_.Advance(options.ping_micros);
  }
  EXPECT_EQ(loss_, "no answer for 2500 ms");
}

TEST_F(SilentPeerTest, AMemberWaitsNoLongerForAPingBehindData) {
  Greet({runtime::EncodeHelloReply({.version = runtime::kProtocolVersion})});
  runtime::Outgoing outgoing(clock_, entropy_, *this, "member:1",
                             {.unsent_bytes_max = 1,
                              .reconnect_min_micros = 10,
                              .reconnect_max_micros = 10,
                              .ping_micros = 100'000,
                              .silence_micros = 1'000'000},
                             {.connected = [] {}, .lost = lost_, .trouble = [](const auto&, bool) {}});
  for (const int bytes : {100'000, 100'000, 10}) {
    outgoing.Send({SharedBytes(std::string(bytes, 'x'))}, /*urgent=*/false);
    EXPECT_EQ(AwaitLoss(), "no answer for 1100 ms");
  }
}

}  // namespace
}  // namespace lockstep::client
