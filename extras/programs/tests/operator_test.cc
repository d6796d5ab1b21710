// Tests what the operator does to the cluster under an application.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/sim_kv.h"

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

// Adds a client that writes one key again and again, and calls `on_loss` if an acknowledged write is gone.
void AddWriter(Deployment& run, const std::function<void()>& on_loss) {
  auto& acknowledged = run.Make<int64_t>();
  run.AddClient("writer", [&, on_loss](const auto& options) {
    const auto client = kv::Client::Connect(options).value();
    for (; !run.have_faults_ended(); kv::this_process::Sleep(300ms)) {
      const auto put = client->Put("key", "", {.return_previous = true});
      if (!put.ok()) continue;
      const int64_t version = put->previous ? put->previous->version : 0;
      if (version < std::exchange(acknowledged, version + 1)) on_loss();
    }
    return 0;
  });
  run.Eventually("Serves", [](kv::Client& client) { return client.Put("last", "").status(); });
}

TEST(OperatorTest, OnlyDisastersLoseWritesAndTheClusterSurvivesThem) {
  const auto fuzz = [](bool has_disasters, bool minds_loss) {
    const auto deploy = [=](Deployment& run) {
      if (has_disasters) run.AllowDisasters();
      AddWriter(run, [&run, minds_loss] {
        if (minds_loss) run.Fail("LostWrite", "");
      });
    };
    return Fuzz(deploy, {.seeds = 150, .jobs = 1});
  };
  EXPECT_THAT(fuzz(false, true), Passes());
  EXPECT_THAT(fuzz(true, true).failure, HasSubstr("LostWrite"));
  EXPECT_THAT(fuzz(true, false), Passes());
}

TEST(OperatorTest, AuthenticationIsEnabledWhateverStrikesTheFounders) {
  const auto deploy = [](Deployment& run) {
    run.ConfigureServers([](kv::ServerOptions& options) {
      options.credentials = {"root", "secret"};
      options.enable_auth = true;
    });
    AddWriter(run, [&run] { run.Fail("LostWrite", ""); });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 150, .jobs = 1}), Passes());
}

TEST(OperatorTest, AProgramThatCannotJoinIsReportedUnlessTheOperatorIsDisabled) {
  const auto deploy = [](Deployment& run) {
    for (const char* name : {"a", "b", "c"}) {
      run.AddMember(name, [](kv::ServerOptions options) {
        options.join_existing = false;
        if (const auto server = kv::Server::Start(options); server.ok()) (*server)->Wait().IgnoreError();
        return 1;
      });
    }
  };
  const FuzzResult found = Fuzz(deploy, {.seeds = 100, .jobs = 1});
  EXPECT_THAT(found.failure, HasSubstr("the operator still promotes"));
  const auto without = [&](Deployment& run) {
    run.DisableOperator();
    deploy(run);
  };
  EXPECT_THAT(Fuzz(without, {.seeds = found.seeds, .jobs = 1}), Passes());
}

}  // namespace
}  // namespace lockstep::sim
