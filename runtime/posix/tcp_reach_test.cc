// Tests connecting and accepting with bad names, unreachable addresses and too few descriptors. The tests use real
// loopback sockets and a fake name lookup.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/posix/system_calls.h"
#include "runtime/posix/tcp_network.h"

namespace lockstep::runtime {
namespace {

class Collector final : public ConnectionHandler {
 public:
  explicit Collector(EventLoop& loop) : loop_(loop) {}
  void OnConnected() override {
    connected = true;
    loop_.Stop();
  }
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t) override {}
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    closed = why;
    loop_.Stop();
  }
  bool connected = false;
  absl::Status closed;

 private:
  EventLoop& loop_;
  std::array<char, 100> space_{};
};

// FixedNames resolves "host" to fixed addresses, and knows no other name.
class FixedNames final : public NameLookup {
 public:
  FixedNames(EventLoop& loop, std::vector<std::string> addresses) : loop_(loop), addresses_(std::move(addresses)) {}
  void Look(const std::string& host, int family, std::function<void(Found)> done) override {
    std::vector<SocketAddress> addresses;
    for (const std::string& address : addresses_) {
      const SocketAddress parsed = *ParseNumericHost(address, 0);
      if (host == "host" && parsed.family() == family) addresses.push_back(parsed);
    }
    Found found = absl::NotFoundError("no such name");
    if (!addresses.empty()) found = std::move(addresses);
    loop_.RunAfter(0, [done = std::move(done), found = std::move(found)] { done(found); });
  }

 private:
  EventLoop& loop_;
  const std::vector<std::string> addresses_;
};

class TcpReachTest : public testing::Test {
 protected:
  TcpReachTest() {
    good_ = std::make_unique<TcpNetwork>(loop, nullptr);
    listener_ = *good_->Listen(
        "127.0.0.1:0", [this](std::unique_ptr<Connection> connection) { accepted.push_back(std::move(connection)); });
    port = SplitAddress(listener_->address())->port;
  }
  ~TcpReachTest() override {
    for (const int fd : opened_) close(fd);
  }
  // Makes `host` drop all connection attempts, by filling the backlog of a listener that never accepts.
  void MakeSilent(const std::string& host) {
    const SocketAddress address = *ParseNumericHost(host, port);
    const int listening = Open(socket(AF_INET, SOCK_STREAM, 0));
    ASSERT_EQ(bind(listening, address.plain(), address.size), 0);
    ASSERT_EQ(listen(listening, 0), 0);
    for (int i = 0; i < 4; ++i) {
      const int waiting = Open(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
      ASSERT_TRUE(connect(waiting, address.plain(), address.size) == 0 || errno == EINPROGRESS);
    }
  }
  void RunFor(int64_t limit_micros) {
    const TaskId limit = loop.RunAfter(limit_micros, [this] { loop.Stop(); });
    loop.Run();
    loop.Cancel(limit);
  }
  std::string Reach(TcpNetwork& network, const std::string& host) {
    Collector collector(loop);
    const auto connection = network.Connect(host + ":" + std::to_string(port), collector);
    RunFor(20'000'000);
    return collector.connected ? "connected" : std::string(collector.closed.message());
  }
  TcpNetwork Knowing(const std::vector<std::string>& addresses) {
    return TcpNetwork(loop, nullptr, {}, std::make_unique<FixedNames>(loop, addresses));
  }

  EventLoop loop;
  uint16_t port = 0;
  std::vector<std::unique_ptr<Connection>> accepted;

 private:
  int Open(int fd) {
    opened_.push_back(fd);
    return fd;
  }
  std::unique_ptr<TcpNetwork> good_;
  std::unique_ptr<Listener> listener_;
  std::vector<int> opened_;
};

TEST_F(TcpReachTest, AllAddressesOfANameAreTried) {
  TcpNetwork network = Knowing({"::1", "127.0.0.3", "127.0.0.1"});
  EXPECT_EQ(Reach(network, "host"), "connected");
}

TEST_F(TcpReachTest, AnAddressThatSaysNothingIsNotWaitedFor) {
  MakeSilent("127.0.0.2");
  TcpNetwork network = Knowing({"127.0.0.2", "127.0.0.1"});
  EXPECT_EQ(Reach(network, "host"), "connected");
}

TEST_F(TcpReachTest, ErrorListsEveryAddress) {
  TcpNetwork network = Knowing({"127.0.0.3", "127.0.0.4"});
  const std::string refused = ":" + std::to_string(port) + ": cannot connect: Connection refused";
  EXPECT_EQ(Reach(network, "host"), "127.0.0.3" + refused + "; 127.0.0.4" + refused);
  EXPECT_EQ(Reach(network, "nobody"), "no such name");
}

// The host name's first address belongs to an unrelated server that accepts connections.
TEST_F(TcpReachTest, TheNextConnectionGoesToTheNextAddress) {
  TcpNetwork other(loop, nullptr);
  int strangers = 0;
  const auto listener =
      other.Listen("127.0.0.2:" + std::to_string(port), [&strangers](std::unique_ptr<Connection>) { ++strangers; });
  ASSERT_TRUE(listener.ok()) << listener.status();
  TcpNetwork network = Knowing({"127.0.0.2", "127.0.0.1"});
  EXPECT_EQ(Reach(network, "host"), "connected");
  EXPECT_EQ(Reach(network, "host"), "connected");
  for (int i = 0; i < 6000 && strangers + accepted.size() < 2; ++i) RunFor(10'000);
  EXPECT_EQ(strangers, 1);
  EXPECT_EQ(accepted.size(), 1u);
}

// FewFiles simulates descriptor exhaustion, and records socket calls.
class FewFiles final : public SystemCalls {
 public:
  int Accept4(int fd, sockaddr* address, socklen_t* size, int flags) override {
    ++accepts;
    if (!exhausted) return SystemCalls::Accept4(fd, address, size, flags);
    errno = EMFILE;
    return -1;
  }
  int SetSockOpt(int fd, int level, int name, const void* value, socklen_t size) override {
    const int result = SystemCalls::SetSockOpt(fd, level, name, value, size);
    if (result == 0) options[{level, name}] = *static_cast<const int*>(value);
    return result;
  }
  bool exhausted = false;
  int accepts = 0;
  std::map<std::pair<int, int>, int> options;
};

TEST_F(TcpReachTest, WhereDescriptorsRunOutConnectionsWait) {
  FewFiles calls;
  EventLoop other(calls);
  std::vector<absl::Status> told;
  TcpOptions options{.keepalive_seconds = 30, .unacknowledged_seconds = 0};
  options.paused = [&told](const absl::Status& status, uint32_t /*arrived*/) { told.push_back(status); };
  TcpNetwork network(other, nullptr, options);
  std::vector<std::unique_ptr<Connection>> connections;
  const auto listener = *network.Listen("127.0.0.1:0", [&](std::unique_ptr<Connection> connection) {
    connections.push_back(std::move(connection));
    other.Stop();
  });
  calls.exhausted = true;
  Collector collector(other);
  const auto connection = network.Connect(listener->address(), collector);
  while (!collector.connected) other.Run();
  other.RunAfter(1'000'000, [&] { other.Stop(); });
  other.Run();
  EXPECT_LE(calls.accepts, 20) << "not asked again at once";
  ASSERT_FALSE(told.empty());
  EXPECT_NE(told[0].message().find(listener->address() + ": Too many open files"), std::string::npos) << told[0];
  calls.exhausted = false;
  calls.options.clear();
  while (connections.empty()) other.Run();
  EXPECT_EQ((calls.options[{SOL_SOCKET, SO_KEEPALIVE}]), 1);
  EXPECT_EQ((calls.options[{IPPROTO_TCP, TCP_KEEPIDLE}]), 30);
  EXPECT_FALSE(calls.options.contains({IPPROTO_TCP, TCP_USER_TIMEOUT}));
}

}  // namespace
}  // namespace lockstep::runtime
