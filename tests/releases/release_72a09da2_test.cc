// This program uses only what commit 72a09da2 offered. Do not adapt it to later changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/releases/headers_72a09da2.h"

namespace {

namespace self = lockstep::kv::this_process;
namespace sim = lockstep::sim;

void Deploy(sim::Deployment& run) {
  run.DisableRandomFaults();
  auto& starts = run.Make<int>();
  run.AddClient("worker", [&starts](const lockstep::kv::ClientOptions&) {
    ++starts;
    return self::WaitForStop() ? 0 : 1;
  });
  run.At(std::chrono::seconds(5), [&run] { run.faults().Crash("worker"); });
  run.Sometimes("Started", [&starts] { return starts > 0; });
  run.Eventually("Restarted", [&starts] { return sim::Require(starts > 1, "the worker has not restarted"); });
}

TEST(FifthReleaseTest, FaultsAreScripted) { EXPECT_THAT(sim::Fuzz(Deploy, {.seeds = 2, .jobs = 1}), sim::Passes()); }

TEST(FifthReleaseTest, AProgramHasFiles) {
  const std::string path = testing::TempDir() + "/color";
  ASSERT_TRUE(self::files::Replace(path, "red").ok());
  EXPECT_EQ(self::files::Read(path).value(), "red");
}

TEST(FifthReleaseTest, AnEntryIsNamedByItsIndexUntilARestore) { EXPECT_EQ(lockstep::runtime::NameOfEntry(7, 3), 7); }

}  // namespace
