#include "runtime/node/request_queue.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/posix/call_timeout.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kNever = CallTimeout::kMicrosMax;
constexpr size_t kWindow = 512;
constexpr size_t kWaitingMax = 1000;

// This fixture stands for a node that answers the commands "held" only after Release, and all others at once.
class RequestQueueTest : public testing::Test {
 protected:
  RequestQueueTest() {
    EXPECT_TRUE(thread_.Start([this] { queue_.AbandonAll(); }).ok());
  }
  ~RequestQueueTest() override { thread_.Stop(nullptr); }

  RequestQueue::Start MakeStart() {
    return [this](const SharedBytes& bytes, AnswerDone done) {
      if (bytes.view() == "held") {
        held_.push_back(std::move(done));
      } else {
        executed_.emplace_back(bytes.view());
        done({});
      }
      return RequestQueue::kNotCancellable;
    };
  }
  std::future<Answer> Propose(const std::string& command, int64_t timeout_micros = kNever, uint64_t group = 0) {
    return queue_.Begin<Answer>(group, SharedBytes(command), timeout_micros, MakeStart());
  }
  void OnLoop(const std::function<void()>& work) { EXPECT_TRUE(thread_.Run(work).ok()); }
  void FillWindow() {
    for (size_t i = 0; i < kWindow; ++i) Propose("held");
    OnLoop([this] { EXPECT_EQ(held_.size(), kWindow); });
  }
  void Release() {
    OnLoop([this] {
      for (const AnswerDone& done : std::exchange(held_, {})) done({});
    });
  }

  EventLoop loop_;
  LoopThread thread_{loop_};
  RequestQueue queue_{thread_, {.requests_max = kWaitingMax}, /*defers_callbacks=*/false, nullptr};
  std::vector<AnswerDone> held_;
  std::vector<std::string> executed_;
};

TEST_F(RequestQueueTest, ARequestWhoseCallerHasGoneIsNotExecuted) {
  EXPECT_FALSE(Propose("late", 0).get().ok());
  FillWindow();
  EXPECT_FALSE(Propose("impatient", 5000).get().ok());
  Release();
  EXPECT_TRUE(Propose("last").get().ok());
  EXPECT_EQ(executed_, std::vector<std::string>{"last"});
}

TEST_F(RequestQueueTest, WaitingRequestsAreBoundedKeepTheirOrderAndHoldUpNoOtherGroup) {
  FillWindow();
  std::vector<std::string> expected = {"other"};
  std::future<Answer> last;
  for (size_t i = 0; i < kWaitingMax; ++i) last = Propose(expected.emplace_back(std::to_string(i)));
  OnLoop([] {});
  EXPECT_TRUE(absl::IsResourceExhausted(Propose("excess").get().status));
  EXPECT_TRUE(Propose("other", kNever, /*group=*/1).get().ok());
  Release();
  EXPECT_TRUE(last.get().ok());
  EXPECT_EQ(executed_, expected);
}

TEST_F(RequestQueueTest, BlockingCallsAreNotRefusedBecauseOthersHaveFilledTheQueue) {
  FillWindow();
  for (size_t i = 0; i < kWaitingMax; ++i) Propose("held");
  // The first calls of these threads overtake the queue and stay in flight, so that the others must wait.
  std::vector<std::future<Answer>> answers;
  answers.reserve(kWindow / 4);
  for (size_t i = 0; i < kWindow / 4; ++i) {
    answers.push_back(
        std::async(std::launch::async, [this] { return queue_.Await(0, SharedBytes("held"), kNever, MakeStart()); }));
  }
  for (std::future<Answer>& answer : answers) answer.wait_for(std::chrono::milliseconds(1));
  for (std::future<Answer>& answer : answers) {
    while (answer.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) Release();
    EXPECT_EQ(answer.get().status, absl::OkStatus());
  }
}

}  // namespace
}  // namespace lockstep::runtime
