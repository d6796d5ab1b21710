// These tests cover what LogLines keeps for the recording.
#include "server/telemetry/log_lines.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace lockstep::server {
namespace {

TEST(LogLinesTest, KeepsWarningsAndErrorsAtAnyLevelWithoutTheirPrivateFields) {
  std::string written;
  const LogLines log(LogLevel::kError, [&written](std::string_view line) { written += line; });
  log.Info("fine");
  log.Warn("odd", {{"a", "1"}, {"b", "2"}});
  log.Error("bad", {LogLines::Private("key", "hidden"), {"c", "3"}});
  EXPECT_EQ(log.TakeNotes(), (std::vector<runtime::LogNote>{{false, "odd", "a: 1; b: 2"}, {true, "bad", "c: 3"}}));
  EXPECT_TRUE(log.TakeNotes().empty());
  EXPECT_TRUE(written.contains(R"("key":"hidden")")) << written;
}

TEST(LogLinesTest, CountsTheRestOfAFlood) {
  const LogLines log(LogLevel::kError);
  for (int i = 0; i < 10'000; ++i) log.Warn("again");
  const std::vector<runtime::LogNote> notes = log.TakeNotes();
  ASSERT_LT(notes.size(), 1000u);
  EXPECT_EQ(notes.back(), runtime::LogNote::ForLeftOut(10'000 - (notes.size() - 1)));
}

}  // namespace
}  // namespace lockstep::server
