// This test covers the report of an event loop that hangs.
#include "server/member/posix/watchdog.h"

#include <gtest/gtest.h>

#include <future>
#include <string>
#include <utility>

#include "server/telemetry/metrics.h"

namespace lockstep::server {
namespace {

TEST(WatchdogTest, ReportsALoopThatHasNotComeBack) {
  std::promise<std::string> first_line;
  std::future<std::string> line = first_line.get_future();
  bool has_line = false;
  const LogLines log(LogLevel::kWarn, [&](std::string_view text) {
    if (!std::exchange(has_line, true)) first_line.set_value(std::string(text));
  });
  Watchdog watchdog(log, testing::TempDir(), /*period_micros=*/1000);
  watchdog.OnLoopRuns();
  MetricsText metrics;
  watchdog.AddMetrics(metrics);
  EXPECT_NE(metrics.text().find("\nlockstep_disk_free_bytes "), std::string::npos);
  EXPECT_NE(line.get().find(R"("msg":"blocked event loop","unfinished-after":"0.002s")"), std::string::npos);
}

}  // namespace
}  // namespace lockstep::server
