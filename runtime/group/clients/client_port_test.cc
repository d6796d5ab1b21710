#include "runtime/group/clients/client_port.h"

#include <gtest/gtest.h>

#include "runtime/group/clients/testing/test_port.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kMiB = 1 << 20;

std::shared_ptr<TestPeer> OpenAndGreet(TestPort& port) {
  std::shared_ptr<TestPeer> peer = port.Open();
  peer->Send(TestPort::Encode(ClientHello{}));
  return peer;
}

TEST(ClientPortTest, StopsReadingFromAClientThatDoesNotRead) {
  const std::string ping(EncodeFrameHead(FrameKind::kPing, "", 0).view());
  for (const std::string& request : {ping, TestPort::Encode(ClientCall{})}) {
    TestPort port({}, 1000);
    const auto peer = OpenAndGreet(port);
    for (int i = 0; i < 200'000 && peer->Send(request) > 0; ++i) port.clock().Advance(0);
    EXPECT_TRUE(peer->is_paused);
    EXPECT_LE(peer->unread_bytes, kMiB);
    peer->Drain();
    EXPECT_EQ(peer->Send(request), request.size());
  }
}

TEST(ClientPortTest, AllocatesNoLargeFrameBeforeTheHello) {
  TestPort port({});
  const auto peer = port.Open();
  peer->Send(EncodeFrameHead(FrameKind::kClient, "", 100 * kMiB).view());
  EXPECT_LT(peer->handler->SpaceForBytes().size(), kMiB);
}

TEST(ClientPortTest, UnfinishedCallsOfAllClientsShareOneBudget) {
  int reports = 0;
  TestPort port({.buffer_bytes_max = 64 * kMiB, .on_eviction = [&reports](const absl::Status&) { ++reports; }});
  std::vector<std::shared_ptr<TestPeer>> peers;
  for (int i = 0; i < 100; ++i) {
    peers.push_back(OpenAndGreet(port));
    peers.back()->Send(EncodeFrameHead(FrameKind::kClient, "", 2 * kMiB).view());
  }
  port.clock().Advance(500'000);
  EXPECT_EQ(std::ranges::count_if(peers, [](const auto& peer) { return peer->handler != nullptr; }), 100);
  EXPECT_EQ(std::ranges::count_if(peers, [](const auto& peer) { return !peer->is_paused; }), 4);
  const std::string call = TestPort::Encode(ClientCall{.bytes = SharedBytes(std::string(2 * kMiB, 'x'))});
  const auto sender = OpenAndGreet(port);
  std::string_view rest = call;
  for (int second = 0; second < 300 && !rest.empty(); ++second, port.clock().Advance(1'000'000)) {
    rest.remove_prefix(sender->Send(rest));
  }
  EXPECT_EQ(port.calls(), 1) << "stalled clients make room";
  EXPECT_EQ(reports, std::ranges::count_if(peers, [](const auto& peer) { return peer->handler == nullptr; }));
}

TEST(ClientPortTest, ManyClientsWithLargeCallsTakeTurns) {
  TestPort port({.buffer_bytes_max = 16 * kMiB});
  const std::string call = TestPort::Encode(ClientCall{.bytes = SharedBytes(std::string(kMiB / 2, 'x'))});
  std::vector<std::pair<std::shared_ptr<TestPeer>, std::string_view>> senders;
  while (senders.size() < 50) senders.emplace_back(OpenAndGreet(port), call);
  for (int round = 0; round < 1000; ++round, port.clock().Advance(1000)) {
    for (auto& [peer, rest] : senders) rest.remove_prefix(peer->Send(rest.substr(0, 50'000)));
  }
  EXPECT_EQ(port.calls(), 50);
}

}  // namespace
}  // namespace lockstep::runtime
