// Tests loopback connections while system calls transfer partial data or break the connection.
#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "runtime/posix/event_loop.h"
#include "runtime/posix/tcp_network.h"
#include "sim/choices.h"
#include "tests/runtime/kernel/kernel_faults.h"

namespace lockstep::tests {
namespace {

using runtime::Connection;
using runtime::EventLoop;
using runtime::SharedBytes;
using runtime::TcpNetwork;

// The faults in kDelaying only delay data. Those in kBreaking also break the connection.
const std::vector<CallFault> kDelaying = {
    {{"sendmsg", "recv"}, {}, 500'000, 1},
    {{"sendmsg", "recv"}, {EAGAIN, EINTR}, 300'000, 1},
    {{"accept4"}, {ECONNABORTED, EINTR, EAGAIN, EPROTO}, 200'000, 1},
    {{"epoll_wait"}, {EINTR}, 300'000, 1},
    {{"epoll_ctl"}, {ENOMEM, ENOSPC}, 50'000, 1},
};
const std::vector<CallFault> kBreaking = {
    {{"sendmsg", "recv"}, {ECONNRESET, ETIMEDOUT, EPIPE, ENOBUFS}, 60'000, 1},
    {{"connect", "socket"}, {ECONNREFUSED, ENETUNREACH, EMFILE, ENOMEM}, 300'000, 1},
    {{"sendmsg", "recv"}, {}, 500'000, 1},
};

class Side final : public runtime::ConnectionHandler {
 public:
  void OnConnected() override { is_up = true; }
  std::span<char> SpaceForBytes() override { return space; }
  void OnBytes(size_t count) override {
    EXPECT_FALSE(is_closed);
    received.append(space.data(), count);
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    EXPECT_FALSE(is_closed);
    EXPECT_FALSE(why.ok());
    is_closed = true;
  }

  std::array<char, 3000> space{};
  std::string sent;
  std::string received;
  bool is_up = false;
  bool is_closed = false;
};

struct Result {
  bool arrived = false;
  bool closed = false;
};

// Both sides send random data. Under any fault, the received bytes must be a prefix of the sent ones.
Result ExchangeData(uint64_t seed, const std::vector<CallFault>& known) {
  sim::Choices choices = sim::Choices::Seeded(seed);
  KernelFaults faults(seed, known);
  faults.Switch(false);
  runtime::FaultyCalls calls([&faults](std::string_view call, const std::string& path) { return faults(call, path); });
  EventLoop loop(calls);
  TcpNetwork network(loop, nullptr);
  Side one;
  Side two;
  std::unique_ptr<Connection> accepted;
  const auto listener = *network.Listen("127.0.0.1:0", [&](std::unique_ptr<Connection> connection) {
    connection->SetHandler(two);
    accepted = std::move(connection);
  });
  faults.Switch(true);
  const std::unique_ptr<Connection> connection = network.Connect(listener->address(), one);
  const auto write = [&choices](Connection& to, Side& from) {
    std::vector<SharedBytes> parts;
    for (uint64_t i = choices.Below(80); i > 0; --i) {
      const auto letter = static_cast<char>('a' + choices.Below(26));
      parts.emplace_back(std::string(choices.Below(2000), letter));
      from.sent += parts.back().view();
    }
    to.Write(std::move(parts));
  };
  const auto over = [&] {
    const bool all = one.received == two.sent && two.received == one.sent;
    return one.is_closed || two.is_closed || (all && accepted != nullptr);
  };
  int turns = 0;
  std::function<void()> turn = [&] {
    if (++turns < 12) {
      if (!one.is_closed) write(*connection, one);
      if (accepted != nullptr && !two.is_closed) write(*accepted, two);
    }
    if ((turns >= 12 && over()) || turns > 20'000) return loop.Stop();
    loop.RunAfter(500, turn);
  };
  loop.RunAfter(0, turn);
  loop.Run();
  EXPECT_TRUE(two.sent.starts_with(one.received));
  EXPECT_TRUE(one.sent.starts_with(two.received));
  EXPECT_TRUE(over()) << "neither does it all arrive nor does the connection end";
  return {one.received == two.sent && two.received == one.sent, one.is_closed || two.is_closed};
}

TEST(NetworkCampaignTest, WhatPassesCostsNothingButTime) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const Result result = ExchangeData(seed, kDelaying);
    EXPECT_TRUE(result.arrived);
    EXPECT_FALSE(result.closed);
    if (HasFailure()) return;
  }
}

TEST(NetworkCampaignTest, WhatBreaksAConnectionIsToldAndNothingArrivesOutOfOrder) {
  int closed = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    closed += ExchangeData(seed, kBreaking).closed ? 1 : 0;
    if (HasFailure()) return;
  }
  EXPECT_GT(closed, 20);
}

}  // namespace
}  // namespace lockstep::tests
