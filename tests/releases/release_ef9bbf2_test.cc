// This program uses only what commit ef9bbf2 offered. Do not adapt it to later changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/releases/headers_ef9bbf2.h"

namespace {

namespace kv = lockstep::kv;
namespace sim = lockstep::sim;

void Deploy(sim::Deployment& run) {
  run.RaiseTimeScale(std::chrono::seconds(2));
  run.DisableOperator();
  run.ConfigureServers([](kv::ServerOptions&) {});
  auto& reports = run.AddResource<int>("reports");
  run.AddClient("writer", [&reports](const kv::ClientOptions& options) {
    const auto client = kv::Client::Connect(options);
    if (!client.ok()) return 1;
    while (!(*client)->Put("color", "red").ok()) kv::this_process::Sleep(std::chrono::milliseconds(100));
    reports.Call("report", [](int& count) { ++count; });
    return 0;
  });
  run.Always("NeverNegative", [&reports] { return sim::Require(reports.state() >= 0, "the count is negative"); });
  run.Eventually("Reported", [&reports] { return sim::Require(reports.state() > 0, "no write was reported"); });
}

TEST(FourthReleaseTest, AProgramIsSimulated) { EXPECT_THAT(sim::Fuzz(Deploy, {.seeds = 2, .jobs = 1}), sim::Passes()); }

}  // namespace
