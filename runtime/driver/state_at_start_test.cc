#include "runtime/driver/state_at_start.h"

#include <gtest/gtest.h>

namespace lockstep::runtime {
namespace {

// Returns a log whose entries after `base` have these terms.
Log LogOf(LogPosition base, const std::vector<Term>& terms) {
  Log log(base, {});
  for (const Term term : terms) log.Append({term, 1, EntryKind::kCommand});
  return log;
}

std::optional<Snapshot> At(Index index, Term term) {
  std::optional<Snapshot> snapshot(std::in_place);
  snapshot->last_included = {index, term};
  return snapshot;
}

constexpr std::nullopt_t kNone = std::nullopt;

TEST(StateAtStartTest, ResumesFromAStateThatMatchesTheLog) {
  const Log log = LogOf({4, 1}, {2, 2, 3});
  for (const LogPosition state : {LogPosition{4, 1}, LogPosition{5, 2}, LogPosition{7, 3}}) {
    EXPECT_EQ(*GoesOnFrom(state, kNone, log), true);
    EXPECT_EQ(*GoesOnFrom(state, At(4, 1), log), true);
    // The snapshot (the second argument) ends at index 2, before the log's compaction point at index 4. The snapshot is
    // therefore obsolete, and the node continues from its on-disk state.
    EXPECT_EQ(*GoesOnFrom(state, At(2, 1), log), true);
  }
  EXPECT_EQ(*GoesOnFrom({}, kNone, LogOf({}, {1, 1})), true);  // The node is new.
}

TEST(StateAtStartTest, AnOlderStateThanTheSnapshotIsRestored) {
  EXPECT_EQ(*GoesOnFrom({5, 2}, At(6, 2), LogOf({4, 1}, {2, 2, 3})), false);
  EXPECT_EQ(*GoesOnFrom({2, 1}, At(6, 2), LogOf({4, 1}, {2, 2, 3})), false);
  EXPECT_EQ(*GoesOnFrom({}, At(6, 2), LogOf({4, 1}, {2, 2, 3})), false);
  // The snapshot lies beyond the end of the log, so the node discards the log and restores the snapshot.
  EXPECT_EQ(*GoesOnFrom({5, 2}, At(20, 5), LogOf({4, 1}, {2, 2, 3})), false);
  EXPECT_EQ(*GoesOnFrom({20, 5}, At(20, 5), LogOf({4, 1}, {2, 2, 3})), true);
}

TEST(StateAtStartTest, AStateOfAnotherHistoryIsRestored) {
  EXPECT_EQ(*GoesOnFrom({6, 1}, At(5, 2), LogOf({4, 1}, {2, 2, 3})), false);
  EXPECT_EQ(*GoesOnFrom({5, 1}, At(5, 2), LogOf({4, 1}, {2, 2, 3})), false);
}

TEST(StateAtStartTest, AStateThatNothingFitsIsRefused) {
  const Log log = LogOf({4, 1}, {2, 2, 3});
  const struct {
    LogPosition state;
    std::optional<Snapshot> snapshot;
    std::string says;
  } cases[] = {
      {{8, 3}, kNone, "at entry 8:3 but the log ends at 7:3"},
      {{8, 3}, At(6, 2), "at entry 8:3 but the log ends at 7:3"},
      {{3, 1}, kNone, "at entry 3:1, which the log does not have: it begins after 4:1"},
      {{3, 1}, At(2, 1), "at entry 3:1, which the log does not have: it begins after 4:1"},
      {{6, 1}, kNone, "at entry 6:1, which the log does not have"},
      {{}, kNone, "neither a state on disk nor a snapshot"},
  };
  for (const auto& wanted : cases) {
    const auto goes_on = GoesOnFrom(wanted.state, wanted.snapshot, log);
    EXPECT_EQ(goes_on.status().code(), absl::StatusCode::kDataLoss) << wanted.says;
    EXPECT_NE(goes_on.status().message().find(wanted.says), std::string::npos) << goes_on.status();
  }
}

}  // namespace
}  // namespace lockstep::runtime
