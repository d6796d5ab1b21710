#include "runtime/limits/memory_budget.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <numeric>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kMiB = 1 << 20;

// Client models a connection with a buffer for each direction, which it frees when it is evicted.
struct Client {
  explicit Client(const std::shared_ptr<MemoryBudget>& budget)
      : holder(std::make_shared<MemoryHolder>(budget,
                                              [this] {
                                                is_evicted = true;
                                                input.Release();
                                                output.Release();
                                              })),
        input(holder, Account::kRequests,
              [this] {
                ++wakes;
                has_reserved = input.Reserve(wanted_bytes);
              }),
        output(holder, Account::kResponses, [this] { ++wakes; }) {}

  bool Reserve(size_t bytes) { return has_reserved = input.Reserve(wanted_bytes = bytes); }

  bool is_evicted = false;
  bool has_reserved = false;
  int wakes = 0;
  size_t wanted_bytes = 0;
  std::shared_ptr<MemoryHolder> holder;
  MemoryCharge input;
  MemoryCharge output;
};

// The accounts for requests and for responses have 70 MiB each.
class MemoryBudgetTest : public testing::Test {
 protected:
  Client& Connect() { return clients.emplace_back(budget); }

  MemoryClock clock;
  const std::shared_ptr<MemoryBudget> budget = std::make_shared<MemoryBudget>(clock, MemoryLimits::Of(480 * kMiB));
  std::deque<Client> clients;
};

TEST(MemoryLimitsTest, TheAccountsFitTheTotal) {
  for (const size_t total : {size_t{0}, size_t{47}, 204 * kMiB, size_t{1} << 40}) {
    const MemoryLimits limits = MemoryLimits::Of(total);
    const size_t sum = std::accumulate(limits.bytes.begin(), limits.bytes.end(), size_t{0});
    EXPECT_LE(sum, total);
    EXPECT_GT(sum + 48, total);
  }
}

TEST_F(MemoryBudgetTest, AnUnreadStreamHoldsBackOnlyItselfUntilItDrains) {
  Client& slow = Connect();
  slow.output.Set(8 * kMiB);
  EXPECT_FALSE(slow.output.MayStart());
  EXPECT_TRUE(MemoryCharge(slow.holder, Account::kResponses).MayProduce());
  clock.Advance(60'000'000);
  EXPECT_EQ(slow.wakes, 0);
  EXPECT_FALSE(slow.is_evicted) << "nobody else needs the memory";
  slow.output.Set(0);
  clock.Advance(0);
  EXPECT_EQ(slow.wakes, 1);
}

TEST_F(MemoryBudgetTest, AShortAccountEvictsStalledConnectionsAndSparesThoseThatRead) {
  for (int i = 0; i < 10; ++i) Connect().output.Set(5 * kMiB);
  Client& reader = Connect();
  reader.output.Set(8 * kMiB);
  clock.Advance(60'000'000);
  EXPECT_EQ(budget->evictions(), 0U) << "nothing waits";
  Client& watcher = Connect();
  EXPECT_TRUE(watcher.output.MayStart());
  EXPECT_FALSE(watcher.output.MayProduce());
  for (int i = 0; i < 25; ++i) {
    reader.holder->RecordTransfer(kMiB / 8);
    clock.Advance(100'000);
  }
  EXPECT_FALSE(reader.is_evicted);
  EXPECT_EQ(budget->evictions(), 5U);
  EXPECT_EQ(watcher.wakes, 1);
  EXPECT_TRUE(watcher.output.MayProduce());
}

TEST_F(MemoryBudgetTest, ClientsThatPauseAreNotEvictedWhileOnlyTheyWait) {
  for (int i = 0; i < 12; ++i) Connect().output.Set(5 * kMiB);
  ASSERT_TRUE(budget->is_short(Account::kResponses));
  for (Client& client : clients) EXPECT_FALSE(client.output.MayProduce());
  clock.Advance(60'000'000);
  EXPECT_EQ(budget->evictions(), 0U);
}

TEST_F(MemoryBudgetTest, OneLargeResponseOnASlowLinkHoldsUpOnlyOtherLargeOnes) {
  Client& slow = Connect();
  slow.output.Set(100 * kMiB);
  EXPECT_TRUE(Connect().output.MayProduce());
  EXPECT_GT(budget->passing_bytes(Account::kResponses), kMiB * 7 / 8);
  EXPECT_FALSE(MemoryCharge(slow.holder, Account::kResponses).MayProduce());
  EXPECT_FALSE(MemoryCharge(budget, Account::kResponses).MayProduce());
  for (int i = 0; i < 3; ++i) Connect().output.Set(10 * kMiB);
  EXPECT_FALSE(Connect().output.MayProduce()) << "the exception is for a few connections";
}

TEST_F(MemoryBudgetTest, SlowUploadsDoNotHoldUpAMediumRequest) {
  while (Connect().Reserve(4 * kMiB)) continue;
  Client& waiting = clients.back();
  Client& quick = Connect();
  EXPECT_TRUE(quick.Reserve(kMiB));
  EXPECT_FALSE(quick.Reserve(kMiB));
  clients.front().input.Set(0);
  clock.Advance(0);
  EXPECT_TRUE(waiting.has_reserved);
}

TEST_F(MemoryBudgetTest, OneConnectionsUploadsLeaveRoomForTheBeginningsOfItsOthers) {
  Client& client = Connect();
  while (client.Reserve(kMiB)) continue;
  EXPECT_TRUE(client.input.Admits(budget->limits().bytes[Account::kRequests] / 2));
}

TEST_F(MemoryBudgetTest, AFloodOfOneSizeLeavesRoomForSmallerMessages) {
  for (const size_t bytes : {kMiB / 8, kMiB / 2, kMiB, 4 * kMiB}) {
    clients.clear();
    while (Connect().Reserve(bytes)) continue;
    EXPECT_TRUE(Connect().Reserve(kMiB / 16)) << bytes;
    while (Connect().output.MayProduce()) clients.back().output.Set(bytes);
    EXPECT_GT(budget->passing_bytes(Account::kResponses), kMiB / 4) << bytes;
  }
}

TEST_F(MemoryBudgetTest, UnreadStreamsPauseBeforeTheAccountIsShort) {
  for (int i = 0; i < 100; ++i) Connect();
  for (int event = 0; event < 100; ++event) {
    for (Client& client : clients) {
      if (client.output.MayProduce()) client.output.Set(client.output.bytes() + 100'000);
    }
  }
  EXPECT_FALSE(budget->is_short(Account::kResponses));
  EXPECT_GT(clients.back().output.bytes(), 100'000U);
}

TEST_F(MemoryBudgetTest, ResponsesThatExceedTheBudgetCloseTheLargestConnectionAtOnce) {
  Client& small = Connect();
  small.output.Set(20 * kMiB);
  Connect().output.Set(300 * kMiB);
  clock.Advance(0);
  EXPECT_TRUE(clients.back().is_evicted);
  EXPECT_FALSE(small.is_evicted);
}

TEST_F(MemoryBudgetTest, OneResponseMayTakeHalfOfWhatTheDataLeaves) {
  MemoryCharge data(budget, Account::kData);
  data.Set(80 * kMiB);
  ASSERT_EQ(budget->response_bytes_max(), 200 * kMiB);
  Connect().output.Set(200 * kMiB);
  clock.Advance(60'000'000);
  EXPECT_EQ(budget->evictions(), 0U);
  EXPECT_TRUE(Connect().output.MayStart());
  EXPECT_TRUE(Connect().Reserve(kMiB));
}

TEST_F(MemoryBudgetTest, AnAccountShrinksWhenTheOthersTakeMoreThanTheirShares) {
  MemoryCharge data(budget, Account::kData);
  data.Set(320 * kMiB);
  MemoryCharge response(budget, Account::kResponses);
  response.Set(150 * kMiB);
  EXPECT_EQ(budget->room(Account::kWatches), 10 * kMiB);
}

TEST_F(MemoryBudgetTest, WhatCannotWaitLeavesRoomForOthers) {
  Client& greedy = Connect();
  while (greedy.input.Admits(kMiB)) greedy.input.Set(greedy.input.bytes() + kMiB);
  EXPECT_EQ(greedy.input.bytes(), 56 * kMiB);
  EXPECT_TRUE(greedy.holder->is_congested(Account::kRequests));
  EXPECT_TRUE(Connect().input.Admits(4 * kMiB));
  greedy.input.Set(70 * kMiB);
  EXPECT_TRUE(Connect().input.Admits(MemoryBudget::kAllowanceBytes));
  EXPECT_FALSE(Connect().input.Admits(MemoryBudget::kAllowanceBytes + 1));
}

TEST_F(MemoryBudgetTest, RequestsWithinTheAllowancesOfOpenConnectionsCauseNoRefusal) {
  while (budget->room(Account::kRequests) > 0) Connect().input.Set(MemoryBudget::kAllowanceBytes);
  EXPECT_TRUE(Connect().input.Admits(56 * kMiB));
  EXPECT_FALSE(Connect().input.Admits(57 * kMiB));
  for (const Client& client : clients) client.holder->Close();
  EXPECT_FALSE(Connect().input.Admits(kMiB));
}

TEST_F(MemoryBudgetTest, LargeRequestsGetMemoryInOrderWhateverTheirSizes) {
  while (Connect().Reserve(4 * kMiB)) clients.back().input.OnReceived();
  Client& first = clients.back();
  first.wanted_bytes = 20 * kMiB;
  clients.front().input.Set(0);
  Client& second = Connect();
  EXPECT_FALSE(second.Reserve(2 * kMiB));
  clock.Advance(0);
  EXPECT_TRUE(first.has_reserved);
  first.input.OnReceived();
  clock.Advance(60'000'000);
  EXPECT_FALSE(second.has_reserved);
  EXPECT_EQ(budget->evictions(), 0U) << "these requests wait for the server";
  first.input.Set(0);
  clock.Advance(0);
  EXPECT_TRUE(second.has_reserved);
}

TEST_F(MemoryBudgetTest, TheBeginningsOfTheNextRequestsDoNotKeepReservations) {
  for (int i = 0; i < 20; ++i) {
    Client& client = Connect();
    if (!client.Reserve(4 * kMiB)) continue;
    client.input.OnReceived();
    client.input.Set(3 * kMiB);
    client.Reserve(4 * kMiB);
  }
  for (int round = 0; round < 20 && budget->waiting() > 0; ++round) {
    clock.Advance(0);
    for (Client& client : clients) {
      if (!client.input.is_waiting()) client.input.Set(0);
    }
  }
  EXPECT_EQ(budget->waiting(), 0U);
}

TEST_F(MemoryBudgetTest, ClientsThatNeverFinishTheirRequestsDelayANewOneOnlyBriefly) {
  for (int i = 0; i < 500; ++i) Connect().Reserve(4 * kMiB);
  Client& honest = Connect();
  EXPECT_FALSE(honest.Reserve(2 * kMiB));
  clock.Advance(2'100'000);
  EXPECT_TRUE(honest.has_reserved);
}

TEST_F(MemoryBudgetTest, ChargesOutliveTheirConnectionAndEndAtZero) {
  Client& client = Connect();
  MemoryCharge cancelled(client.holder, Account::kRequests);
  cancelled.Set(kMiB);
  clients.clear();
  MemoryCharge moved = std::move(cancelled);
  EXPECT_EQ(budget->used(Account::kRequests), kMiB);
  moved.Release();
  EXPECT_EQ(budget->free_bytes(), budget->limits().total_bytes);
}

}  // namespace
}  // namespace lockstep::runtime
