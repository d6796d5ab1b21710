#include "runtime/driver/restore_progress.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/driver/stall_detector.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

class TenPieces final : public SnapshotSource {
 public:
  absl::StatusOr<std::string> Read(size_t /*bytes_wanted*/) override { return left_-- > 0 ? "piece" : ""; }

 private:
  int left_ = 10;
};

TEST(RestoreProgressTest, ARestoreIsStalledOnlyWhileItLeavesTheSnapshotUnread) {
  constexpr int64_t kTimeoutMicros = 8000;
  MemoryClock clock;
  std::vector<bool> reports;
  StallDetector stalls(clock, kTimeoutMicros, [&] { reports.push_back(stalls.is_stalled()); });
  TenPieces snapshot;
  RestoreProgressMeter progress;
  const Completion earlier = stalls.Watch([](const absl::Status&) {});
  const Completion done = stalls.Watch([](const absl::Status&) {}, [&progress] { return progress.HasAdvanced(); });
  earlier(absl::OkStatus());
  RestoreProgressMeter::Source source(snapshot, progress);
  for (int piece = 0; piece < 9; ++piece) {
    clock.Advance(kTimeoutMicros - 1);
    ASSERT_EQ(*source.Read(5), "piece");
  }
  EXPECT_TRUE(reports.empty());
  clock.Advance(2 * kTimeoutMicros);
  EXPECT_EQ(reports, std::vector{true});
  ASSERT_EQ(*source.Read(5), "piece");
  clock.Advance(kTimeoutMicros / 2);
  EXPECT_EQ(reports, (std::vector{true, false}));
  ASSERT_EQ(*source.Read(5), "");
  clock.Advance(10 * kTimeoutMicros);
  EXPECT_FALSE(stalls.is_stalled());

  done(absl::OkStatus());
  const Completion next = stalls.Watch([](const absl::Status&) {});
  clock.Advance(2 * kTimeoutMicros);
  EXPECT_EQ(reports, (std::vector{true, false, true}));
}

}  // namespace
}  // namespace lockstep::runtime
