#include "runtime/peers/notice_buffer.h"

#include <gtest/gtest.h>

#include <vector>

#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kNoticeDelayMicros = 1000;

class NoticeBufferTest : public testing::Test {
 protected:
  static Envelope Wrap(MessageBody body, Term term = 3, uint64_t group = 7) {
    return {group, {{1, 0}, {2, 0}, term, std::move(body)}, {}};
  }
  static AppendEntries Commit(Index index) { return {{index, 3}, index, {}, {}}; }
  static AppendEntries EntryAfter(Index index) { return {{index, 3}, index, {{3, 0, EntryKind::kCommand}}, {}}; }
  static AppendEntriesReply Accept(Index index) { return {true, index, 0, {}}; }

  void Send(Envelope envelope) {
    if (!buffer_.Hold(envelope)) sent_.push_back(envelope);
  }
  std::vector<Envelope> TakeSent() { return std::exchange(sent_, {}); }

  MemoryClock clock_;
  std::vector<Envelope> sent_;
  NoticeBuffer buffer_{clock_, kNoticeDelayMicros, [this](const Envelope& notice) { sent_.push_back(notice); }};
};

TEST_F(NoticeBufferTest, TheNextEntriesReplaceACommitNotice) {
  Send(Wrap(Commit(5)));
  Send(Wrap(EntryAfter(5)));
  clock_.Advance(2 * kNoticeDelayMicros);
  EXPECT_EQ(TakeSent(), std::vector{Wrap(EntryAfter(5))});
}

TEST_F(NoticeBufferTest, TheNewestNoticeLeavesAtTheDeadlineOfTheFirst) {
  Send(Wrap(Commit(5)));
  clock_.Advance(kNoticeDelayMicros - 1);
  Send(Wrap(Commit(6)));
  EXPECT_TRUE(sent_.empty());
  clock_.Advance(1);
  EXPECT_EQ(TakeSent(), std::vector{Wrap(Commit(6))});
}

TEST_F(NoticeBufferTest, ANoticePrecedesEveryMessageThatDoesNotReplaceIt) {
  for (const Envelope& next : {Wrap(Heartbeat{4, 1}), Wrap(ReadReply{1, 1, true, 5}), Wrap(EntryAfter(4)),
                               Wrap(EntryAfter(5), /*term=*/4), Wrap(EntryAfter(5), /*term=*/3, /*group=*/8)}) {
    Send(Wrap(Commit(5)));
    Send(next);
    EXPECT_EQ(TakeSent(), (std::vector{Wrap(Commit(5)), next}));
  }
}

TEST_F(NoticeBufferTest, OnlyARepeatedAcknowledgementWaits) {
  Send(Wrap(Accept(5)));
  Send(Wrap(Accept(5)));
  Send(Wrap(Accept(6)));
  EXPECT_EQ(TakeSent(), (std::vector{Wrap(Accept(5)), Wrap(Accept(6))}));

  // A repeated acknowledgement is delayed but not dropped, because the original may have been lost.
  Send(Wrap(Accept(6)));
  clock_.Advance(kNoticeDelayMicros);
  EXPECT_EQ(TakeSent(), std::vector{Wrap(Accept(6))});

  // The same acknowledgement in a new term is sent at once, because the new leader has not received it yet.
  Send(Wrap(Accept(6), /*term=*/4));
  EXPECT_EQ(TakeSent(), std::vector{Wrap(Accept(6), /*term=*/4)});
}

TEST_F(NoticeBufferTest, RejectionsNeverWait) {
  const Envelope rejection = Wrap(AppendEntriesReply{false, 0, 5, {4, 3}});
  Send(rejection);
  Send(rejection);
  EXPECT_EQ(TakeSent(), (std::vector{rejection, rejection}));
}

TEST_F(NoticeBufferTest, ADelayOfZeroHoldsNothing) {
  NoticeBuffer disabled(clock_, 0, nullptr);
  Envelope notice = Wrap(Commit(5));
  EXPECT_FALSE(disabled.Hold(notice));
}

}  // namespace
}  // namespace lockstep::runtime
