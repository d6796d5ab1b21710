#include "runtime/posix/tcp_network.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <utility>

#include "runtime/posix/system_calls.h"
#include "runtime/posix/tcp_connection.h"
#include "runtime/posix/testing/test_certificates.h"

namespace lockstep::runtime {
namespace {

class Collector final : public ConnectionHandler {
 public:
  void OnConnected() override {
    connected = true;
    if (changed) changed();
  }
  std::span<char> SpaceForBytes() override { return space; }
  void OnBytes(size_t count) override {
    ++reads;
    received.append(space.data(), count);
    if (changed) changed();
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    closed = why;
    if (changed) changed();
  }

  std::array<char, 50'000> space{};
  bool connected = false;
  std::string received;
  int reads = 0;
  absl::Status closed;
  std::function<void()> changed;
};

class TcpNetworkTest : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    if (GetParam()) {
      Certificates certificates(testing::TempDir() + "/tls");
      tls_one = *TlsContext::Load(certificates.Make("one"));
      tls_two = *TlsContext::Load(certificates.Make("two"));
    }
    one = std::make_unique<TcpNetwork>(loop, tls_one);
    two = std::make_unique<TcpNetwork>(loop, tls_two);
    listener = *two->Listen("127.0.0.1:0", [this](std::unique_ptr<Connection> connection) {
      connection->SetHandler(at_two);
      accepted = std::move(connection);
      loop.Stop();
    });
  }
  template <typename Done>
  void RunUntil(const Done& done) {
    at_one.changed = at_two.changed = [this, &done] {
      if (done()) loop.Stop();
    };
    bool late = false;
    const TaskId limit = loop.RunAfter(20'000'000, [this, &late] {
      late = true;
      loop.Stop();
    });
    while (!done() && !late) loop.Run();
    EXPECT_FALSE(late) << "not within the time allowed";
    loop.Cancel(limit);
    at_one.changed = at_two.changed = nullptr;
  }
  std::unique_ptr<Connection> Connect() {
    auto connection = one->Connect(listener->address(), at_one);
    RunUntil([this] { return at_one.connected && accepted != nullptr; });
    return connection;
  }

  EventLoop loop;
  std::shared_ptr<TlsContext> tls_one;
  std::shared_ptr<TlsContext> tls_two;
  std::unique_ptr<TcpNetwork> one;
  std::unique_ptr<TcpNetwork> two;
  Collector at_one;
  Collector at_two;
  std::unique_ptr<Connection> accepted;
  std::unique_ptr<Listener> listener;
};

TEST_P(TcpNetworkTest, BytesArriveInOrderInBothDirections) {
  auto connection = Connect();
  EXPECT_EQ(connection->peer_name(), GetParam() ? "two" : "");
  EXPECT_EQ(accepted->peer_name(), GetParam() ? "one" : "");
  std::string sent;
  for (int i = 0; i < 200; ++i) {
    const std::string part(static_cast<size_t>(i * 373), static_cast<char>('a' + i % 26));
    connection->Write({SharedBytes(part), SharedBytes(std::string("|"))});
    sent += part + "|";
  }
  EXPECT_EQ(connection->unsent_bytes(), sent.size());
  accepted->Write({SharedBytes("back")});
  RunUntil([&] { return at_two.received.size() >= sent.size() && at_one.received.size() >= 4; });
  EXPECT_EQ(at_two.received, sent);
  EXPECT_EQ(at_one.received, "back");
  EXPECT_EQ(connection->unsent_bytes(), 0u);
}

TEST_P(TcpNetworkTest, ThePeersAddressAndSubjectAreKnown) {
  auto connection = Connect();
  EXPECT_EQ(connection->peer_address(), listener->address());
  EXPECT_TRUE(accepted->peer_address().starts_with("127.0.0.1:")) << accepted->peer_address();
  EXPECT_NE(accepted->peer_address(), listener->address());
  EXPECT_EQ(connection->peer_subject(), GetParam() ? "CN=two" : "");
  EXPECT_EQ(accepted->peer_subject(), GetParam() ? "CN=one" : "");
}

class SkippingClock final : public SystemCalls {
 public:
  int ClockGetTime(clockid_t clock, timespec* time) override {
    const int result = SystemCalls::ClockGetTime(clock, time);
    time->tv_sec += skipped_seconds;
    return result;
  }

  std::atomic<int> skipped_seconds = 0;
};

TEST(HandshakeTest, ASlowClientHasTwoMinutes) {
  SkippingClock clock;
  EventLoop loop(clock);
  TcpNetwork server(loop, *TlsContext::Load(Certificates(testing::TempDir() + "/slow_tls").Make("server")));
  const auto listener = *server.Listen("127.0.0.1:0", [](std::unique_ptr<Connection>) {});
  TcpNetwork plain(loop, nullptr);
  Collector client;
  const auto silent = plain.Connect(listener->address(), client);
  while (client.closed.ok() && ++clock.skipped_seconds < 1000) {
    loop.RunAfter(1000, [&loop] { loop.Stop(); });
    loop.Run();
  }
  EXPECT_GT(clock.skipped_seconds, 60);
  EXPECT_FALSE(client.closed.ok());
}

TEST(PeerAddressTest, AnIpv4ClientOfAnIpv6SocketHasItsIpv4Address) {
  EXPECT_EQ(ToText(UnmapIpv4(*ParseNumericHost("::ffff:127.0.0.2", 80))), "127.0.0.2:80");
  EXPECT_EQ(ToText(UnmapIpv4(*ParseNumericHost("::1", 80))), "[::1]:80");
  EXPECT_EQ(ToText(UnmapIpv4(*ParseNumericHost("127.0.0.1", 80))), "127.0.0.1:80");
}

// A read of TLS gives one record at most.
TEST_P(TcpNetworkTest, SmallPiecesTravelTogether) {
  auto connection = Connect();
  for (int i = 0; i < 500; ++i) connection->Write({SharedBytes("ten bytes.")});
  RunUntil([&] { return at_two.received.size() >= 5000; });
  EXPECT_LE(at_two.reads, 5);
}

TEST_P(TcpNetworkTest, SmallPiecesKeepTheirOrderBehindAFullSocket) {
  auto connection = Connect();
  std::string sent;
  int times_full = 0;
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 20'000; ++i) {
      const std::string piece = std::to_string(sent.size()) + std::string(i % 1000 == 0 ? 20'000 : i % 100, ' ');
      connection->Write({SharedBytes(piece)});
      sent += piece;
    }
    const size_t before = at_two.received.size();
    RunUntil([&] { return at_two.received.size() > before; });
    if (connection->unsent_bytes() > 0) ++times_full;
  }
  RunUntil([&] { return at_two.received.size() >= sent.size(); });
  EXPECT_GT(times_full, 0);
  EXPECT_TRUE(at_two.received == sent);
}

TEST_P(TcpNetworkTest, AdjacentPartsOfABlockArriveIntact) {
  auto connection = Connect();
  std::string numbers;
  while (numbers.size() < (16 << 20)) numbers += std::to_string(numbers.size());
  const SharedBytes block(std::move(numbers));
  std::string sent;
  for (size_t i = 0; i < block.size() / 1000; ++i) {
    const SharedBytes part = block.Part(i * 1000, i % 7 == 0 ? 999 : 1000);
    connection->Write({part});
    sent += part.view();
  }
  RunUntil([&] { return at_two.received.size() >= sent.size(); });
  EXPECT_TRUE(at_two.received == sent);
}

// TLS takes several records from the socket at once, and epoll does not report those.
TEST_P(TcpNetworkTest, WritesThatArriveTogetherAreAllDeliveredAcrossAPause) {
  auto connection = Connect();
  accepted->SetReadPaused(true);
  for (const char* text : {"a", "b", "c", "d"}) {
    connection->Write({SharedBytes(text)});
    while (connection->unsent_bytes() > 0) {
      loop.RunAfter(0, [this] { loop.Stop(); });
      loop.Run();
    }
  }
  RunUntil([&] {
    accepted->SetReadPaused(!at_two.received.empty());
    return !at_two.received.empty();
  });
  accepted->SetReadPaused(false);
  RunUntil([&] { return at_two.received.size() >= 4; });
  EXPECT_EQ(at_two.received, "abcd");
}

TEST_P(TcpNetworkTest, ClosingIsTold) {
  auto connection = Connect();
  accepted.reset();
  RunUntil([&] { return !at_one.closed.ok(); });
  connection->Write({SharedBytes("to nobody")});
  connection.reset();
}

// This is how "echo request | nc -N" behaves.
TEST_P(TcpNetworkTest, AClientThatClosesItsSendingHalfGetsItsResponse) {
  std::array<int, 2> sockets{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
  TcpConnection client(loop, &at_one);
  TcpConnection server(loop, &at_two);
  std::unique_ptr<TlsSession> client_tls = GetParam() ? tls_one->Client(sockets[0], "127.0.0.1:1") : nullptr;
  TlsSession* const session = client_tls.get();
  client.Begin(sockets[0], std::move(client_tls), nullptr);
  server.Begin(sockets[1], GetParam() ? tls_two->Server(sockets[1]) : nullptr, nullptr);
  RunUntil([this] { return at_one.connected && at_two.connected; });
  if (session != nullptr) {
    ASSERT_TRUE(session->Write("request").ok());
    session->Close();
  } else {
    ASSERT_EQ(send(sockets[0], "request", 7, 0), 7);
  }
  ASSERT_EQ(shutdown(sockets[0], SHUT_WR), 0);
  bool has_responded = false;
  RunUntil([&] {
    if (!at_two.received.empty() && !std::exchange(has_responded, true)) server.Write({SharedBytes("response")});
    return !at_one.closed.ok();
  });
  EXPECT_EQ(at_one.received, "response");
}

TEST_P(TcpNetworkTest, NobodyAnswers) {
  const std::string address = listener->address();
  listener.reset();
  auto connection = one->Connect(address, at_one);
  RunUntil([&] { return !at_one.closed.ok(); });
  EXPECT_EQ(at_one.closed.code(), absl::StatusCode::kUnavailable);
}

TEST_P(TcpNetworkTest, NamesAreLookedUp) {
  const std::string address = "localhost" + listener->address().substr(listener->address().rfind(':'));
  auto connection = one->Connect(address, at_one);
  RunUntil([&] { return at_one.connected || !at_one.closed.ok(); });
  EXPECT_TRUE(at_one.connected || at_one.closed.code() == absl::StatusCode::kUnavailable) << at_one.closed;
  auto nonsense = one->Connect("nonsense", at_two);
  RunUntil([&] { return !at_two.closed.ok(); });
  EXPECT_NE(at_two.closed.message().find("HOST:PORT"), std::string::npos) << at_two.closed;
}

TEST_P(TcpNetworkTest, AnAddressIsTakenOnce) {
  EXPECT_FALSE(one->Listen(listener->address(), nullptr).ok());
  EXPECT_FALSE(one->Listen("127.0.0.1", nullptr).ok());
}

INSTANTIATE_TEST_SUITE_P(ClearAndTls, TcpNetworkTest, testing::Bool());

TEST(TlsNetworkTest, StrangersAreRefused) {
  const std::string folder = testing::TempDir();
  Certificates ours(folder + "/ours");
  Certificates theirs(folder + "/theirs");
  EventLoop loop;
  TcpNetwork server(loop, *TlsContext::Load(ours.Make("server")));
  TcpNetwork stranger(loop, *TlsContext::Load(theirs.Make("stranger")));
  TcpNetwork in_the_clear(loop, nullptr);
  bool accepted = false;
  auto listener = *server.Listen("127.0.0.1:0", [&accepted](std::unique_ptr<Connection>) { accepted = true; });
  for (TcpNetwork* network : {&stranger, &in_the_clear}) {
    Collector collector;
    collector.changed = [&] {
      if (!collector.closed.ok()) loop.Stop();
    };
    auto connection = network->Connect(listener->address(), collector);
    connection->Write({SharedBytes("hello")});
    loop.Run();
    EXPECT_FALSE(collector.closed.ok());
  }
  EXPECT_FALSE(accepted);
}

TEST(TlsNetworkTest, AFileThatIsNoneIsNamed) {
  const auto context = TlsContext::Load({"/nowhere/one.pem", "/nowhere/one.key", "/nowhere/authority.pem"});
  EXPECT_NE(context.status().message().find("/nowhere/one.pem"), std::string::npos) << context.status();
}

// A server for clients: they need not show a certificate, and may come in the clear where that is accepted.
TEST(TlsPolicyTest, ClientsMayComeWithoutACertificateOrInTheClear) {
  Certificates certificates(testing::TempDir() + "/tls_policy");
  const TlsFiles files = certificates.Make("server");
  const auto reach = [&](const TlsPolicy& server, std::shared_ptr<TlsContext> client) {
    EventLoop loop;
    TcpNetwork serving(loop, *TlsContext::Load(files, server));
    TcpNetwork asking(loop, std::move(client));
    Collector at_server;
    Collector at_client;
    std::unique_ptr<Connection> accepted;
    const auto listener = *serving.Listen("127.0.0.1:0", [&](std::unique_ptr<Connection> connection) {
      connection->SetHandler(at_server);
      accepted = std::move(connection);
      accepted->Write({SharedBytes("hello")});
    });
    const auto connection = asking.Connect(listener->address(), at_client);
    connection->Write({SharedBytes("x")});
    at_client.changed = [&] {
      if (!at_client.received.empty() || !at_client.closed.ok()) loop.Stop();
    };
    loop.RunAfter(20'000'000, [&loop] { loop.Stop(); });
    loop.Run();
    return at_client.received;
  };
  const auto unverified = *TlsContext::Load(certificates.Make("client"), {.verify = TlsVerify::kNever});
  const auto stranger = *TlsContext::Load(Certificates(testing::TempDir() + "/tls_stranger").Make("stranger"),
                                          {.verify = TlsVerify::kNever});
  EXPECT_EQ(reach({.verify = TlsVerify::kAlways}, unverified), "hello");
  EXPECT_EQ(reach({.verify = TlsVerify::kAlways}, stranger), "");
  EXPECT_EQ(reach({.verify = TlsVerify::kNever}, stranger), "hello");
  EXPECT_EQ(reach({.verify = TlsVerify::kIfShown}, nullptr), "") << "in the clear";
  EXPECT_EQ(reach({.verify = TlsVerify::kIfShown, .accepts_plain = true}, nullptr), "hello");
  EXPECT_EQ(reach({.verify = TlsVerify::kIfShown, .accepts_plain = true}, unverified), "hello");
}

}  // namespace
}  // namespace lockstep::runtime
