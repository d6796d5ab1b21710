#include "runtime/limits/admission_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutMicros = 1'000'000;

// A Node answers the requests that it admits at the times that `finish_micros` returns.
class Node {
 public:
  // Returns a function for a log that commits `rate` requests per second, in order.
  std::function<int64_t()> Log(int64_t rate) {
    return [this, rate] { return busy_until = std::max(busy_until, clock.now_micros()) + 1'000'000 / rate; };
  }

  void Ask(AdmissionQueue::Request request) {
    if (request.timeout_micros == 0) request.timeout_micros = kTimeoutMicros;
    const int64_t deadline = request.is_patient ? INT64_MAX : clock.now_micros() + request.timeout_micros;
    const auto start = [this, request, deadline, number = ++asked_](const AdmissionQueue::Turn& turn) {
      if (turn == nullptr) ++expired;
      if (turn == nullptr) return false;
      started.push_back(number);
      clock.RunAfter(finish_micros() - clock.now_micros(), [this, request, deadline, turn] {
        if (clock.now_micros() < deadline) ++answered[request.source];
        turn->Finish(/*is_delivered=*/clock.now_micros() < deadline);
      });
      return true;
    };
    const AdmissionQueue::Turn turn = queue.TryEnter(request);
    turn != nullptr ? static_cast<void>(start(turn)) : queue.Wait(request, start);
  }

  // Makes `count` requests at once on a link that answers any number after the same time. Returns how many succeed.
  int64_t Burst(int count, int64_t latency_micros) {
    finish_micros = [this, latency_micros] { return clock.now_micros() + latency_micros; };
    answered.clear();
    for (int i = 0; i < count; ++i) Ask({.source = 1});
    EXPECT_TRUE(clock.RunUntil([this] { return queue.is_idle(); }));
    return answered[1];
  }

  MemoryClock clock;
  AdmissionQueue queue{clock, clock, /*election_timeout_micros=*/250'000};
  std::function<int64_t()> finish_micros;
  int64_t busy_until = 0;
  std::map<uint64_t, int64_t> answered;
  std::vector<int64_t> started;
  int64_t expired = 0;

 private:
  int64_t asked_ = 0;
};

TEST(AdmissionQueueTest, ReleasedPlacesHoldUpNobody) {
  Node node;
  std::vector<AdmissionQueue::Turn> lost;
  while (AdmissionQueue::Turn turn = node.queue.TryEnter({.timeout_micros = kTimeoutMicros}))
    lost.push_back(std::move(turn));
  node.finish_micros = node.Log(1000);
  node.Ask({.source = 1});
  node.queue.ReleasePlaces();
  node.clock.Advance(2000);
  EXPECT_EQ(node.answered[1], 1);
  lost.clear();
  EXPECT_TRUE(node.queue.is_idle());
}

TEST(AdmissionQueueTest, TenfoldOverloadKeepsTheGoodputAndServesAQuietSource) {
  for (const bool is_ordered : {false, true}) {
    for (const int64_t rate : {200, 1000, 5000}) {
      SCOPED_TRACE(testing::Message() << rate << (is_ordered ? " ordered" : ""));
      Node node;
      node.finish_micros = node.Log(rate);
      for (int millis = 0; millis < 25'000; ++millis) {
        if (millis == 15'000) node.answered.clear();
        for (int i = 0; i < rate / 100; ++i) node.Ask({.source = 1, .is_ordered = is_ordered});
        if (millis % 100 == 0) node.Ask({.source = 2});
        node.clock.Advance(1000);
      }
      EXPECT_GE(node.answered[1], 9 * rate);
      EXPECT_GE(node.answered[2], 95);
    }
  }
}

TEST(AdmissionQueueTest, EveryBurstThatCanBeServedInTimeIs) {
  for (const int times : {2, 5, 50}) {
    Node node;
    node.finish_micros = node.Log(10'000);
    const int millis = 950 / (times - 1);
    for (int i = 0; i < millis; ++i, node.clock.Advance(1000)) {
      for (int j = 0; j < 10 * times; ++j) node.Ask({.source = 1});
    }
    node.clock.Advance(2 * kTimeoutMicros);
    EXPECT_EQ(node.answered[1], millis * 10 * times) << times;
  }
}

TEST(AdmissionQueueTest, ALongLinkServesALargeBurstAtOnce) {
  Node node;
  node.queue.SetIdleLatency(300'000);
  EXPECT_EQ(node.Burst(10'000, 300'000), 10'000);
}

TEST(AdmissionQueueTest, OrderedRequestsKeepTheirOrderUnderOverload) {
  Node node;
  node.finish_micros = node.Log(2000);
  for (int i = 0; i < 30'000; ++i, node.clock.Advance(100)) node.Ask({.source = 1, .is_ordered = true});
  EXPECT_GT(node.expired, 0);
  EXPECT_TRUE(std::ranges::is_sorted(node.started));
}

TEST(AdmissionQueueTest, SourcesGetEqualSharesOfTheCostWhateverTheirSizes) {
  Node node;
  node.finish_micros = node.Log(2000);
  for (int i = 0; i < 50'000; ++i, node.clock.Advance(100)) {
    node.Ask({.source = 1});
    node.Ask({.source = 2, .bytes = 48 << 10});
  }
  EXPECT_NEAR(static_cast<double>(node.answered[1]) / static_cast<double>(node.answered[2]), 4, 1);
}

TEST(AdmissionQueueTest, ARequestWithoutADeadlineOutlastsAFloodOfItsOwnSource) {
  Node node;
  node.finish_micros = node.Log(2000);
  int64_t patient = 0;
  for (int i = 0; i < 50'000; ++i, node.clock.Advance(100)) {
    node.Ask({.source = 1});
    const AdmissionQueue::Request request{.source = 1, .timeout_micros = kTimeoutMicros, .is_patient = true};
    if (i == 20'000)
      node.queue.Wait(request, [&patient](const auto& turn) { return (patient += turn != nullptr) > 0; });
  }
  EXPECT_EQ(patient, 1);
}

TEST(AdmissionQueueTest, RequestsWithoutDeadlinesExpireOnlyIfNothingSucceeds) {
  Node node;
  node.finish_micros = node.Log(2000);
  for (int i = 0; i < 10'000; ++i) node.Ask({.source = 1, .is_patient = true});
  node.clock.Advance(6 * kTimeoutMicros);
  EXPECT_EQ(node.answered[1], 10'000);
  node.busy_until = node.clock.now_micros() + 100 * kTimeoutMicros;
  for (int i = 0; i < 10'000; ++i) node.Ask({.source = 1, .is_patient = true});
  node.clock.Advance(2 * kTimeoutMicros);
  EXPECT_EQ(node.queue.waiting(), 0U);
}

TEST(AdmissionQueueTest, ASlowRequestThatIsLargerThanTheWindowDoesNotCloseIt) {
  Node node;
  ASSERT_EQ(node.Burst(1, 1000), 1);
  node.finish_micros = [&] { return node.clock.now_micros() + 200'000; };
  node.Ask({.source = 1, .bytes = size_t{1} << 30});
  EXPECT_EQ(node.Burst(10, 1000), 11);
}

TEST(AdmissionQueueTest, AnOutageRefusesNothing) {
  Node node;
  node.finish_micros = node.Log(100'000);
  node.busy_until = node.clock.now_micros() + 800'000;
  for (int i = 0; i < 4000; ++i, node.clock.Advance(250)) node.Ask({.source = 1});
  EXPECT_EQ(node.answered[1], 4000);
}

TEST(AdmissionQueueTest, AfterAnOutageAndAPauseALongLinkServesAsManyAsBefore) {
  Node node;
  ASSERT_EQ(node.Burst(400, 300'000), 400);
  ASSERT_EQ(node.Burst(80, 2'000'000), 0);
  node.clock.Advance(250'000);
  EXPECT_EQ(node.Burst(400, 300'000), 400);
}

TEST(AdmissionQueueTest, AfterAnOutageALongLinkServesAsManyAsBeforeWithoutAPause) {
  Node node;
  ASSERT_EQ(node.Burst(400, 300'000), 400);
  ASSERT_EQ(node.Burst(80, 2'000'000), 0);
  EXPECT_EQ(node.Burst(400, 300'000), 400);
}

TEST(AdmissionQueueTest, TheWindowOpensAgainIfTheLinkIsLongerAfterAnOutage) {
  Node node;
  ASSERT_EQ(node.Burst(400, 1000), 400);
  ASSERT_EQ(node.Burst(80, 2'000'000), 0);
  node.Burst(400, 300'000);
  EXPECT_EQ(node.Burst(400, 300'000), 400);
}

TEST(AdmissionQueueTest, ManySourcesWithOneRequestEachAreNotAllServedTooLate) {
  Node node;
  node.finish_micros = node.Log(/*rate=*/100);
  const auto count_answers = [&node](uint64_t first) {
    return std::distance(node.answered.lower_bound(first), node.answered.end());
  };
  // Ten times the capacity arrives for a minute.
  for (uint64_t source = 1; source <= 60'000; ++source, node.clock.Advance(1000)) node.Ask({.source = source});
  EXPECT_GT(count_answers(30'001), 2400);
}

TEST(AdmissionQueueTest, ServesAfterTheClockHasSteppedBack) {
  Node node;
  node.queue.SetIdleLatency(-15'000);
  EXPECT_EQ(node.Burst(10, /*latency_micros=*/1000), 10);
}

TEST(AdmissionQueueTest, LargeRequestsShareTheSyncsOfASlowDiskButDoNotFillASlowLink) {
  for (const bool is_link_slow : {false, true}) {
    Node node;
    int64_t latency_max = 0;
    const auto link = node.Log(10);
    node.finish_micros = [&] {
      const int64_t micros = is_link_slow ? link() : node.clock.now_micros() + 200'000;
      latency_max = std::max(latency_max, micros - node.clock.now_micros());
      return micros;
    };
    const int64_t begun = node.clock.now_micros();
    for (uint64_t source = 1; source <= 100; ++source) {
      node.Ask({.source = source,
                .bytes = 300'000,
                .is_patient = true,
                .bytes_ahead_max = 200'000,
                .prompt_micros = 500'000});
    }
    ASSERT_TRUE(node.clock.RunUntil([&node] { return node.queue.is_idle(); }, 60 * kTimeoutMicros));
    EXPECT_EQ(node.answered.size(), 100U);
    EXPECT_LE(latency_max, 1'100'000);
    EXPECT_LE(node.clock.now_micros() - begun, is_link_slow ? 10'100'000 : 3'000'000);
  }
}

TEST(AdmissionQueueTest, CopiesInFlightAreChargedAndWaitOnlyWhileMemoryIsShort) {
  constexpr size_t kPoolBytes = 100 << 20;
  constexpr size_t kWriteBytes = 1 << 20;
  for (const size_t unused_bytes : {kPoolBytes, size_t{20} << 20}) {
    Node node;
    const auto memory = std::make_shared<MemoryBudget>(node.clock, MemoryLimits{.total_bytes = kPoolBytes});
    MemoryCharge responses(memory, Account::kResponses);
    responses.Set(kPoolBytes - unused_bytes);
    node.queue.ChargeTo(memory);
    size_t peak_bytes = 0;
    node.finish_micros = [&] {
      peak_bytes = std::max(peak_bytes, memory->used(Account::kWork));
      return node.clock.now_micros() + 10'000;
    };
    for (uint64_t source = 1; source <= 8; ++source)
      node.Ask({.source = source, .bytes = kWriteBytes, .logged_bytes = kWriteBytes});
    EXPECT_EQ(node.queue.waiting() == 0, unused_bytes == kPoolBytes);
    ASSERT_TRUE(node.clock.RunUntil([&node] { return node.queue.is_idle(); }, kTimeoutMicros));
    EXPECT_EQ(node.answered.size(), 8U);
    EXPECT_GT(peak_bytes, 2 * kWriteBytes);
    EXPECT_LE(peak_bytes, unused_bytes);
    EXPECT_EQ(memory->used(Account::kWork), 0U);
  }
}

TEST(AdmissionQueueTest, ARequestThatNeedsAShortLogGetsItsTurnInAFlood) {
  Node node;
  node.finish_micros = node.Log(10'000);
  for (int i = 0; i < 5000; ++i) node.Ask({.source = 1, .bytes = 2000, .is_patient = true});
  node.Ask({.source = 2, .bytes = 40'000, .is_patient = true, .bytes_ahead_max = 10'000});
  node.clock.RunUntil([&node] { return node.queue.waiting() > 0 && !node.queue.has_waiting(2); }, kTimeoutMicros);
  EXPECT_LT(node.started.size(), 1000U);
  const auto behind = static_cast<size_t>(node.started.end() - std::ranges::find(node.started, 5001));
  EXPECT_LE(node.queue.in_flight() - behind, 5U);
  node.clock.Advance(kTimeoutMicros);
  EXPECT_EQ(node.answered[1] + node.answered[2], 5001);
}

}  // namespace
}  // namespace lockstep::runtime
