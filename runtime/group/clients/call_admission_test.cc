#include "runtime/group/clients/call_admission.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutMicros = 1'000'000;
constexpr int64_t kCallMicros = 500;

// The node behind the admission answers one call after another, and its group 2 answers none.
class CallAdmissionTest : public testing::Test {
 protected:
  struct Tally {
    int in_time = 0;
    int late = 0;
    int refused = 0;
    int64_t slowest_micros = 0;
  };

  absl::Status Execute(const ClientCall& call, AnswerDone done) {
    ++executed;
    if (call.group == 2) {
      stalled.push_back(std::move(done));
      return absl::OkStatus();
    }
    free_micros = std::max(free_micros, clock.now_micros()) + kCallMicros;
    clock.RunAfter(free_micros - clock.now_micros(), [done = std::move(done)] { done({}); });
    return absl::OkStatus();
  }
  void Call(uint64_t client, uint64_t group = 1) {
    const auto count = [this, client, begin = clock.now_micros()](const Answer& answer) {
      Tally& tally = tallies[client];
      const int64_t micros = clock.now_micros() - begin;
      tally.slowest_micros = std::max(tally.slowest_micros, micros);
      ++(micros > kTimeoutMicros ? tally.late : answer.ok() ? tally.in_time : tally.refused);
    };
    admission.Submit(client, nullptr, {.group = group, .timeout_micros = kTimeoutMicros}, count);
  }

  MemoryClock clock;
  int64_t free_micros = 0;
  int executed = 0;
  std::vector<AnswerDone> stalled;
  std::map<uint64_t, Tally> tallies;
  CallAdmission admission{clock, clock, 250'000,
                          [this](const ClientCall& call, AnswerDone done) { return Execute(call, std::move(done)); }};
};

TEST_F(CallAdmissionTest, AFloodIsAnsweredInTimeOrRefusedAndAQuietClientIsServed) {
  constexpr int kCapacity = 20'000;
  for (int i = 0; i < kCapacity; ++i, clock.Advance(kCallMicros)) {
    for (int times = 0; times < 10; ++times) Call(1);
    if (i % 100 == 0) Call(2);
  }
  clock.Advance(kTimeoutMicros);
  EXPECT_EQ(tallies[1].late, 0);
  EXPECT_EQ(tallies[1].in_time + tallies[1].refused, 10 * kCapacity);
  EXPECT_EQ(tallies[2].in_time, kCapacity / 100);
  EXPECT_EQ(executed, tallies[1].in_time + tallies[2].in_time);
  EXPECT_GE(executed, kCapacity);
}

TEST_F(CallAdmissionTest, TheWaitingCallsOfAClientThatHasGoneAreNotExecuted) {
  for (int i = 0; i < 1000; ++i) Call(1);
  const int started = executed;
  ASSERT_LT(started, 1000);
  admission.DropCalls(1);
  Call(2);
  clock.Advance(kTimeoutMicros);
  EXPECT_EQ(executed, started + 1);
}

TEST_F(CallAdmissionTest, AStalledGroupRefusesItsWaitingCallsInTimeAndDelaysNoOther) {
  for (int i = 0; i < 1000; ++i) Call(1, /*group=*/2);
  const int started = executed;
  Call(2);
  clock.Advance(kTimeoutMicros);
  EXPECT_EQ(tallies[1].refused, 1000 - started);
  EXPECT_EQ(tallies[2].slowest_micros, kCallMicros);
}

TEST_F(CallAdmissionTest, AReplicaThatIsDestroyedWithOpenCallsFreesTheirPlaces) {
  for (int i = 0; i < 1000; ++i) Call(1, /*group=*/2);
  stalled.clear();
  clock.Advance(0);
  EXPECT_EQ(executed, 1000);
}

}  // namespace
}  // namespace lockstep::runtime
