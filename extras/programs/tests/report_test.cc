// These tests check that a pass means something, that a failure repeats, and that its report names the cause.
#include <dlfcn.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/sim_kv.h"
#include "sim/observer.h"
#include "sim/swarm.h"

namespace lockstep::sim {
namespace {

namespace self = kv::this_process;
using namespace std::chrono_literals;
using testing::ContainsRegex;
using testing::HasSubstr;

KvApplication WithClient(const std::function<void(Deployment&, kv::Client&)>& work) {
  return [work](Deployment& run) {
    run.DisableRandomFaults();
    run.AddClient("a", [&run, work](const auto& options) {
      work(run, *kv::Client::Connect(options).value());
      return 0;
    });
  };
}

std::string ReportOn(const KvApplication& application) {
  return Fuzz(application, {.seeds = 2, .jobs = 1, .output = testing::TempDir()}).failure;
}

// Returns what a verb prints.
std::string RunVerb(const KvApplication& application, std::vector<std::string> words) {
  std::vector<char*> arguments;
  arguments.reserve(words.size());
  for (std::string& word : words) arguments.push_back(word.data());
  testing::internal::CaptureStdout();
  Main(static_cast<int>(arguments.size()), arguments.data(), application);
  return testing::internal::GetCapturedStdout();
}

TEST(ReportTest, ACampaignInWhichNothingWorksFails) {
  const auto calls_elsewhere = [](auto&, auto&) {
    EXPECT_TRUE(self::files::Write("pid", "").ok());
    kv::Client::Connect({.endpoints = {"http://elsewhere:1"}}).value()->Get("key").IgnoreError();
  };
  EXPECT_THAT(ReportOn(WithClient(calls_elsewhere)), HasSubstr("no call of the program to the store has succeeded"));
  const auto sends_elsewhere = [](auto&, auto&) {
    EXPECT_TRUE(self::Messenger::Create().value()->Send("elsewhere:1", "").ok());
  };
  EXPECT_THAT(ReportOn(WithClient(sends_elsewhere)), HasSubstr("none of its messages has arrived"));
  const auto hopes = [](Deployment& run) {
    WithClient([](auto&, auto&) {})(run);
    run.Sometimes("Easy", [] { return true; });
    run.Sometimes("Impossible", [] { return false; });
  };
  EXPECT_THAT(ReportOn(hopes), HasSubstr("no run has reached Sometimes(Impossible)."));
}

void FailWithHashOrders(Deployment& run, kv::Client& store) {
  std::string order;
  for (const int size : {5, 20, 300, 20}) {
    absl::flat_hash_set<std::string> jobs;
    absl::flat_hash_set<std::unique_ptr<int>> pointers;
    for (int i = 0; i < size; ++i) {
      jobs.insert("job/" + std::to_string(i));
      pointers.insert(std::make_unique<int>(i));
    }
    for (const std::string& job : jobs) store.Get(job).IgnoreError();
    order += *jobs.begin() + " " + std::to_string(**pointers.begin()) + " ";
  }
  run.Fail("Planted", order);
}

TEST(ReportDeathTest, HashTablesHaveTheSameOrderInANewProcess) {
  if (dlsym(RTLD_DEFAULT, "__sanitizer_get_heap_size") != nullptr) GTEST_SKIP() << "a sanitizer has its own heap";
  // This style executes the test's program anew, which then must not write the trace again.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const KvApplication application = WithClient(FailWithHashOrders);
  if (std::getenv("HAS_TRACE") == nullptr) {
    EXPECT_THAT(ReportOn(application),
                testing::AllOf(HasSubstr("FAILED: Planted"), testing::Not(ContainsRegex("differ|not the same"))));
  }
  setenv("HAS_TRACE", "1", 1);
  const auto replay = [&] { return RunVerb(application, {"test", "replay", testing::TempDir() + "/seed-1.trace"}); };
  EXPECT_EXIT(std::_Exit(replay().find("Reproduced: the same") != std::string::npos ? 0 : 1),
              testing::ExitedWithCode(0), "");
  unsetenv("HAS_TRACE");
}

TEST(ReportTest, TwoRunsThatDifferAreReportedWithTheirFirstDifference) {
  const auto uses_pid = [](auto&, kv::Client& store) {
    store.Put("same", "").IgnoreError();
    store.Put("pid", std::to_string(getpid())).IgnoreError();
  };
  EXPECT_THAT(ReportOn(WithClient(uses_pid)),
              ContainsRegex("Determinism.*one: +[0-9.]+ ms .a. Put pid.*other: [0-9.]+ ms .a. Put pid"));
}

TEST(ReportTest, LabelsShowStaleReadsWholeTransactionsExpiriesAndSides) {
  const std::string report = ReportOn(WithClient([](Deployment& run, kv::Client& store) {
    run.At(1min, [] {});
    const kv::LeaseId lease = store.GrantLease(2s).value().id;
    store.Get("owner", {.serializable = true}).IgnoreError();
    store
        .Txn({.when = {kv::Compare::Missing("lock")},
              .then = {kv::PutOp{"limit", "50", {.lease = lease}}},
              .otherwise = {kv::DeleteOp{kv::KeyRange::Prefix("old/")}}})
        .IgnoreError();
    run.faults().Cut("a", "server-1", 1s);
    self::Sleep(4s);
    run.Fail("Planted", "");
  }));
  for (const char* text :
       {"Get owner (serializable)", "Txn if version(lock) = 0 then Put limit '50' (lease ", "else Delete old/*",
        "expires; it was used for limit = '50'", "[a] cannot send to server-1", "[server-1] cannot hear a"}) {
    EXPECT_THAT(report, HasSubstr(text));
  }
}

TEST(ReportTest, LabelsShowValuesEventsAndLeasesAsTheProgramKnowsThem) {
  const std::string report = ReportOn(WithClient([](Deployment& run, kv::Client& store) {
    store.Put("empty", "").IgnoreError();
    store.Put("key", "a b", {.lease = 12345}).IgnoreError();
    store.Watch("empty", {.start_revision = 1}).value().Next(1s).IgnoreError();
    store.GrantLease(20s).IgnoreError();
    store.RemoveMember(77).IgnoreError();
    run.Fail("Planted", "");
  }));
  for (const char* text : {"Put empty '': ok", "Put key 'a b' (lease 12345): refused", "events=1 (empty = '')",
                           " (20 s left)", "RemoveMember 77: refused"}) {
    EXPECT_THAT(report, HasSubstr(text));
  }
}

TEST(ReportTest, AFailureOfProgressShowsTheRefusalOfAProcessThatItDoesNotName) {
  const auto deploy = [](Deployment& run) {
    WithClient([](auto&, kv::Client& store) {
      for (;; self::Sleep(500ms)) store.Get("other", {.revision = 1000}).IgnoreError();
    })(run);
    run.AddClient("writer", [](const auto& options) {
      return kv::Client::Connect(options).value()->Put("job/7", "new").ok() ? 0 : 1;
    });
    run.Eventually("Done", [] { return Require(false, "job/7 is not done"); });
  };
  EXPECT_THAT(ReportOn(deploy), testing::AllOf(HasSubstr("Put job/7"), HasSubstr("future revision")));
}

// A service registers once, beside a process that fills the end of the run with calls.
void RegisterOnce(Deployment& run) {
  run.AddClient("service", [](const auto& options) {
    const auto store = kv::Client::Connect(options).value();
    const auto lease = store->GrantLease(2s);
    if (!lease.ok()) return 1;
    const auto keeper = store->KeepAlive(lease->id);
    if (keeper.ok() && store->Put("service/1", "", {.lease = lease->id}).ok()) self::Sleep(24h);
    return 1;
  });
  run.AddClient("bystander", [](const auto& options) -> int {
    for (const auto store = kv::Client::Connect(options).value();; self::Sleep(500ms))
      store->Get("noise").IgnoreError();
  });
  run.Eventually("Registered", [](kv::Client& store) {
    const auto keys = store.Range(kv::KeyRange::Prefix("service"));
    return Require(keys.ok() && keys->count > 0, "the service is not registered");
  });
}

TEST(ReportTest, AShrunkFailureOfProgressTellsItsCause) {
  const FuzzResult found = Fuzz(RegisterOnce, {.seeds = 200, .jobs = 1, .output = testing::TempDir()});
  ASSERT_THAT(found.failure, testing::AllOf(HasSubstr("FAILED: Registered"), HasSubstr("HEALED")));
  const std::string trace = testing::TempDir() + "/seed-" + std::to_string(found.seeds) + ".trace";
  const std::string story = RunVerb(RegisterOnce, {"test", "shrink", trace, "--runs=20", "--seconds=600", "--jobs=1"});
  EXPECT_THAT(story, ContainsRegex("The faults that remain.*expires; it was used for service/.*Registered: after"));
}

// The counter keeps the last call of each function below from becoming a jump, which would leave no frame.
int returns = 0;

[[gnu::noinline]] void StampWithWallClock() { returns += std::time(nullptr) > 0 ? 1 : 0; }

[[gnu::noinline]] void StampWithSteadyClock() {
  std::chrono::steady_clock::now();
  ++returns;
}

[[gnu::noinline]] void FlushForever() {
  self::Sleep(24h);
  ++returns;
}

[[gnu::noinline]] void JoinFlusher(self::Thread& flusher) {
  flusher.Join();
  ++returns;
}

TEST(ReportTest, ARealCallComesWithItsStack) {
  const KvApplication wall = WithClient([](auto&, auto&) { StampWithWallClock(); });
  const auto names_the_caller = ContainsRegex("reads the real clock.*Stack:.*0x[0-9a-f]+ [a-z:]*StampWithWallClock");
  EXPECT_THAT(ReportOn(wall), testing::AllOf(names_the_caller, HasSubstr("addr2line")));
  EXPECT_THAT(RunVerb(wall, {"test", "replay", testing::TempDir() + "/seed-1.trace"}),
              testing::AllOf(names_the_caller, HasSubstr("Reproduced")));
  // This reading is only reported at the thread's next wait.
  const auto steady = [](auto&, auto&) {
    StampWithSteadyClock();
    self::Sleep(1s);
  };
  EXPECT_THAT(ReportOn(WithClient(steady)), ContainsRegex("reads the real clock.*Stack:.*StampWithSteadyClock"));
}

TEST(ReportTest, AHangingShutdownShowsWhereEachThreadWaits) {
  const auto hangs = [](Deployment& run, auto&) {
    self::Thread flusher([] { FlushForever(); });
    const auto timer = self::Timer::After(1s, [&run] { run.faults().Stop("a"); });
    self::WaitForStop();
    JoinFlusher(flusher);
  };
  EXPECT_THAT(ReportOn(WithClient(hangs)),
              testing::AllOf(HasSubstr("FAILED: ShutdownFinishesProp"), ContainsRegex("thread of a:.*FlushForever"),
                             ContainsRegex("thread of a:.*JoinFlusher")));
}

// Two of six processes take job 7 long before that is noticed. All poll, and take other jobs, until then.
void TakeAJobTwice(Deployment& run) {
  run.DisableRandomFaults();
  for (int number = 1; number <= 6; ++number) {
    run.AddClient("worker-" + std::to_string(number), [number](const auto& options) {
      const auto store = kv::Client::Connect(options).value();
      for (int round = 0; round < 100; ++round, self::Sleep(100ms)) {
        store->Get("idle").IgnoreError();
        const int job = number <= 2 && round == 10 * number ? 7 : 700 * number + round;
        store->Put("job/" + std::to_string(job), "taken").IgnoreError();
      }
      return 0;
    });
  }
  run.At(8s, [&run] { run.Fail("TakenOnce", "job 7 was taken twice"); });
}

TEST(ReportTest, ShowsTheCallsThatTouchWhatTheViolationNames) {
  EXPECT_THAT(ReportOn(TakeAJobTwice),
              testing::AllOf(HasSubstr("[worker-1] Put job/7 "), HasSubstr("[worker-2] Put job/7 "),
                             testing::Not(HasSubstr("Get idle"))));
}

TEST(ReportTest, AScriptThatPassesIsComplete) {
  const auto script = [](Deployment& run) {
    run.AddProcess("a", [] { return self::WaitForStop() ? 0 : 1; });
    run.At(2s, [&run] { run.faults().Kill("a"); });
  };
  const auto alone = [&script](Deployment& run) {
    run.DisableRandomFaults();
    script(run);
  };
  const std::vector<std::string> fuzz = {"test", "fuzz", "--seeds=1", "--jobs=1", "--output=" + testing::TempDir()};
  EXPECT_THAT(RunVerb(alone, fuzz), ContainsRegex("Faults injected:\n +processes +1 +a process crashes.*PASSED: "));
  EXPECT_THAT(RunVerb(script, fuzz), HasSubstr("PASSED, INCOMPLETE"));
  std::vector<std::string> without_faults = fuzz;
  without_faults.emplace_back("--faults=none");
  EXPECT_THAT(RunVerb(script, without_faults), HasSubstr("PASSED: "));
}

TEST(ReportTest, ACampaignWithoutTheStoreExpectsNoFaultOfItsOperator) {
  const auto alone = [](Deployment& run) { run.AddProcess("a", [] { return self::WaitForStop() ? 0 : 1; }); };
  const std::string output = "--output=" + testing::TempDir();
  testing::internal::CaptureStderr();
  const std::string report =
      RunVerb(alone, {"test", "fuzz", "--seeds=1", "--jobs=1", "--faults=wipe,stat-failure,loss", "--nodes=5", output});
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              testing::AllOf(HasSubstr(" 1 kind of fault"), HasSubstr("--faults=wipe,stat-failure has no effect"),
                             HasSubstr("--nodes has no effect")));
  EXPECT_THAT(report, testing::AllOf(HasSubstr("fault loss"), testing::Not(ContainsRegex("fault (wipe|stat)"))));
}

TEST(ReportTest, ACalmRunWithoutTheStoreSpendsNoDisturbanceOnItsOperator) {
  struct Kinds final : Observer {
    void OnLog(int64_t /*micros*/, NodeId /*node*/, std::string_view line) override {
      if (line.starts_with("a disturbance begins")) lines.append(line).append("\n");
    }

    std::string lines;
  };
  Kinds kinds;
  const Runner simulate =
      RunnerOf([](Deployment& run) { run.AddProcess("a", [] { return self::WaitForStop() ? 0 : 1; }); });
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Choices choices = Choices::Seeded(seed);
    simulate(DrawScenario(seed, {.stack = Stack::kApplication}), choices, &kinds, {});
  }
  EXPECT_THAT(kinds.lines, testing::AllOf(HasSubstr("crash"), testing::Not(ContainsRegex("wipe|membership|-copy"))));
}

// The process calls `address` every 50 ms, and its calls differ only in their numbers.
int KeepCalling(const std::string& address) {
  const auto messenger = self::Messenger::Create().value();
  for (int round = 0;; ++round, self::Sleep(50ms)) messenger->Send(address, std::to_string(round)).IgnoreError();
}

TEST(ReportTest, AHangingShutdownIsToldFromItsRequestAndWithItsOwnStackFirst) {
  for (const std::string stuck : {"a", "b"}) {
    const auto deploy = [&stuck](Deployment& run) {
      run.DisableRandomFaults();
      run.AddProcess("a", [] {
        self::WaitForStop();
        for (int file = 0; file < 100; ++file) self::Log("closes file " + std::string(1 + file, 'x'));
        FlushForever();
        return 0;
      });
      run.AddProcess("b", [] {
        self::WaitForStop();
        FlushForever();
        return 0;
      });
      run.AddProcess("user", [&stuck] { return KeepCalling(stuck + ":1"); });
      run.At(2s, [&run, &stuck] { run.faults().Stop(stuck); });
    };
    EXPECT_THAT(ReportOn(deploy),
                testing::AllOf(HasSubstr("Where each thread waits:\n1 thread of " + stuck + ":"),
                               HasSubstr("[" + stuck + "] is asked to stop"), testing::Not(HasSubstr("[user]"))));
  }
}

TEST(ReportTest, ACrashLoopIsToldWithItsFirstAndLastReason) {
  const auto deploy = [](Deployment& run) {
    run.DisableRandomFaults();
    run.AddProcess("store-1", [] {
      self::Log("the journal is unreadable");
      return 1;
    });
    run.AddProcess("user", [] { return KeepCalling("store-1:1"); });
    run.At(2s, [&run] { run.faults().Cut("store-1", "user", 5s); });
  };
  EXPECT_THAT(ReportOn(deploy),
              testing::AllOf(HasSubstr("FAILED: NoCrashLoopProp"), ContainsRegex("unreadable .1 of .*unreadable"),
                             testing::Not(ContainsRegex("user. Send|the process ended"))));
}

// The worker stops for good once the check has passed, which only a second quiet period can show.
TEST(ReportTest, ACheckRemembersNothingFromAnEarlierQuietPeriod) {
  const auto deploy = [](Deployment& run) {
    int& rounds = run.Make<int>(0);
    bool& has_passed = run.Make<bool>(false);
    run.AddProcess("worker", [&] {
      while (!self::WaitForStop(100ms)) rounds += has_passed ? 0 : 1;
      return 1;
    });
    run.Eventually("Works", [&, first = std::optional<int>()]() mutable {
      if (!first.has_value()) first = rounds;
      has_passed = has_passed || rounds > *first;
      return Require(rounds > *first, "the worker stands still");
    });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 40, .jobs = 1, .output = testing::TempDir()}).failure,
              testing::AllOf(HasSubstr("FAILED: Works"), HasSubstr("a disturbance begins")));
}

TEST(ReportTest, AQuietPeriodCountsAlthoughTheProgramHasSeenTheEndOfTheFaults) {
  const auto asks = [](Deployment& run) {
    run.AddProcess("a", [] { return self::WaitForStop() ? 0 : 1; });
    run.Eventually("Calm", [&run] { return Require(run.have_faults_ended(), ""); });
  };
  EXPECT_THAT(RunVerb(asks, {"test", "fuzz", "--start-seed=1", "--seeds=30", "--jobs=1", "--counters"}),
              ContainsRegex("while its clients go on' +[1-9]"));
}

}  // namespace
}  // namespace lockstep::sim
