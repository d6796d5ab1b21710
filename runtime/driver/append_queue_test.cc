#include "runtime/driver/append_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_log.h"

namespace lockstep::runtime {
namespace {

// The log has nine commands, each of which is its own index.
class AppendQueueTest : public testing::Test {
 protected:
  static constexpr size_t kWaitingMax = 3;

  AppendQueueTest() {
    effect::AppendLog write;
    write.first = 1;
    std::vector<Payload> payloads;
    for (Index index = 1; index <= 9; ++index) {
      write.entries.push_back({1, 1, EntryKind::kCommand});
      payloads.push_back(PayloadAt(index));
    }
    log_.Append(write, payloads);
    log_.Commit([](const absl::Status&) {});
    clock_.Advance(1);
  }

  static Payload PayloadAt(Index index) { return MakePayload(SharedBytes(std::to_string(index))); }

  void Add(uint32_t peer, Index first, Index last, Index missing) {
    AppendEntries append;
    append.previous = {first - 1, 1};
    std::vector<Payload> payloads;
    for (Index index = first; index <= last; ++index) {
      append.entries.push_back({1, 1, EntryKind::kCommand});
      if (index > missing) payloads.push_back(PayloadAt(index));
    }
    queue_->Add({0, {{1, 0}, {peer, 0}, 1, append}, payloads}, missing);
  }

  void OnSent(const Envelope& envelope) {
    sent_ += " " + std::to_string(envelope.message.dest.number) + ":";
    for (const Payload& payload : envelope.payloads) sent_ += payload.bytes.view();
  }

  MemoryClock clock_;
  MemoryLog log_{clock_, {}};
  std::string sent_;
  std::unique_ptr<AppendQueue> queue_ = std::make_unique<AppendQueue>(
      log_, kWaitingMax, AppendQueue::Callbacks{[this](const Envelope& envelope) { OnSent(envelope); }, nullptr});
};

TEST_F(AppendQueueTest, MessagesLeaveWholeAndInOrder) {
  Add(2, 1, 4, /*missing=*/2);
  Add(2, 5, 6, /*missing=*/0);
  EXPECT_EQ(sent_, "");
  EXPECT_TRUE(queue_->has_waiting({2, 0}));
  EXPECT_FALSE(queue_->has_waiting({3, 0}));
  clock_.Advance(1);
  EXPECT_EQ(sent_, " 2:1234 2:56");
  EXPECT_FALSE(queue_->has_waiting({2, 0}));
}

TEST_F(AppendQueueTest, NeitherRepetitionsNorOtherMessagesPileUp) {
  for (Index index = 1; index <= 9; ++index) {
    Add(2, index, index, index);
    Add(2, index, index, index);
  }
  Add(3, 1, 1, /*missing=*/1);
  clock_.Advance(1);
  EXPECT_EQ(sent_, " 2:1 2:2 2:3 3:1");
}

TEST_F(AppendQueueTest, AProbeThatHasGrownIsARepetition) {
  for (Index last = 2; last <= 9; ++last) Add(2, 1, last, /*missing=*/2);
  clock_.Advance(1);
  EXPECT_EQ(sent_, " 2:12");
}

TEST_F(AppendQueueTest, EntriesDoNotRepeatAnEmptyRequest) {
  Add(2, 1, 2, /*missing=*/2);
  Add(2, 3, 2, /*missing=*/0);
  Add(2, 3, 2, /*missing=*/0);
  Add(2, 3, 4, /*missing=*/0);
  clock_.Advance(1);
  EXPECT_EQ(sent_, " 2:12 2: 2:34");
}

TEST_F(AppendQueueTest, AReadMayOutlastItsMessageAndTheQueue) {
  Add(2, 1, 2, /*missing=*/2);
  queue_->Clear();
  Add(2, 3, 3, /*missing=*/3);
  clock_.Advance(1);
  Add(2, 4, 4, /*missing=*/4);
  queue_.reset();
  clock_.Advance(1);
  EXPECT_EQ(sent_, " 2:3");
}

}  // namespace
}  // namespace lockstep::runtime
