#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <random>
#include <stdexcept>
#include <thread>

#include "extras/programs/tests/manual.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/sim_kv.h"

namespace lockstep::sim {
namespace {

namespace this_process = kv::this_process;
using namespace std::chrono_literals;
using testing::HasSubstr;

// Returns the report on a deployment whose one process runs `work`.
std::string FailureOf(const std::function<void(Deployment&)>& work, uint64_t seeds = 3) {
  const auto deploy = [&](Deployment& run) {
    run.AddClient("worker", [&](const auto&) {
      work(run);
      return 0;
    });
  };
  return Fuzz(deploy, {.seeds = seeds, .jobs = 1}).failure;
}

TEST(ProcessTest, NamesWhatCannotBeReplayed) {
  EXPECT_THAT(FailureOf([](auto&) { std::chrono::steady_clock::now(); }), HasSubstr("worker reads the real clock"));
  EXPECT_THAT(FailureOf([](auto&) { time(nullptr); }), HasSubstr("worker reads the real clock"));
  EXPECT_THAT(FailureOf([](auto&) { std::this_thread::sleep_for(1h); }), HasSubstr("blocks a real thread"));
  const auto waits_for_real = [](Deployment&) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable().wait(lock, [] { return false; });
  };
  EXPECT_THAT(FailureOf(waits_for_real),
              HasSubstr("blocks a real thread, as std::mutex, std::condition_variable and std::latch do"));
  EXPECT_THAT(FailureOf([](auto&) { std::thread([] {}).join(); }), HasSubstr("starts a real thread"));
  EXPECT_THAT(FailureOf([](auto&) { std::random_device()(); }), HasSubstr("real random number"));
  const auto logs_the_time = [](Deployment& run) {
    run.AllowRealClock();
    time(nullptr);
  };
  EXPECT_EQ(FailureOf(logs_the_time), "");
}

TEST(ProcessTest, NamesRealDiskSpaceAndUnseededRand) {
  const auto measures = [](Deployment&) { EXPECT_GT(std::filesystem::space(".").capacity, 0); };
  EXPECT_THAT(FailureOf(measures), HasSubstr("worker reads the free space of a real disk"));
  const auto logs_the_space = [&measures](Deployment& run) {
    run.AllowRealFiles();
    measures(run);
  };
  EXPECT_EQ(FailureOf(logs_the_space), "");
  const auto draws = [](Deployment&) { this_process::Log(std::to_string(std::rand())); };
  EXPECT_THAT(FailureOf(draws), HasSubstr("worker calls rand or random"));
  const auto seeds_first = [&draws](Deployment& run) {
    std::srand(this_process::Random(1000));
    draws(run);
  };
  EXPECT_EQ(FailureOf(seeds_first), "");
}

TEST(ProcessTest, ReportsCrashesExceptionsAndEndlessLoops) {
  EXPECT_THAT(FailureOf([](auto&) { std::raise(SIGSEGV); }), HasSubstr("worker crashed with"));
  EXPECT_THAT(FailureOf([](auto&) { throw std::runtime_error("\x1b!"); }), HasSubstr("\\033!, thrown in worker"));
  const auto spins = [](auto&) {
    while (true) this_process::Now();
  };
  EXPECT_THAT(FailureOf(spins), HasSubstr("worker hangs"));
}

TEST(ProcessTest, RefusesInvalidDeployments) {
  EXPECT_THAT(Fuzz([](Deployment&) {}).failure, HasSubstr("has no process"));
  EXPECT_THAT(Fuzz([](Deployment&) { this_process::Sleep(1s); }).failure, HasSubstr("must return at once"));
  EXPECT_THAT(FailureOf([](Deployment& run) { run.AddClient("worker", nullptr); }), HasSubstr("must be unique"));
  EXPECT_THAT(FailureOf([](Deployment& run) { run.AddClient("late", nullptr); }), HasSubstr("before the run starts"));
  EXPECT_THAT(FailureOf([](Deployment& run) { run.IsRunning("nobody"); }), HasSubstr("no process has the name"));
}

TEST(ProcessTest, ReportsDeadlocksAndCrashLoopsWithoutACheck) {
  const auto inverts_order = [](auto&) {
    this_process::Mutex a, b;
    const this_process::Thread other([&] { const std::lock_guard first(a), second(b); });
    const std::lock_guard first(b), second(a);
  };
  EXPECT_THAT(FailureOf(inverts_order, 30), HasSubstr("NoDeadlockProp"));
  const auto joins_under_lock = [](auto&) {
    this_process::Mutex mutex;
    const std::lock_guard lock(mutex);
    this_process::Thread([&] { const std::lock_guard again(mutex); }).Join();
  };
  EXPECT_THAT(FailureOf(joins_under_lock), HasSubstr("NoDeadlockProp"));
  EXPECT_THAT(FailureOf([](auto&) { std::exit(1); }), HasSubstr("worker keeps failing"));
}

// Returns the report on a deployment whose one process runs `work` on a client.
std::string FailureOfCalls(const std::function<void(Deployment&, kv::Client&)>& work, uint64_t seeds = 3) {
  const auto deploy = [&](Deployment& run) {
    run.AddClient("worker", [&](const auto& options) {
      work(run, *kv::Client::Connect(options).value());
      return 0;
    });
    run.Eventually("Ends", [&] { return Require(!run.IsRunning("worker"), "it runs"); });
  };
  return Fuzz(deploy, {.seeds = seeds, .jobs = 1}).failure;
}

TEST(ProcessTest, ReportsMisuse) {
  EXPECT_THAT(FailureOf([](auto&) { this_process::Mutex().unlock(); }), HasSubstr("unlocks a Mutex"));
  EXPECT_THAT(FailureOf([](auto&) { this_process::Mutex().lock(); }), HasSubstr("ends a thread that holds"));
  const auto gets_twice = [](auto&, kv::Client& client) {
    auto future = client.GetAsync("key");
    for (int i = 0; i < 2; ++i) future.Get().IgnoreError();
  };
  EXPECT_THAT(FailureOfCalls(gets_twice), HasSubstr("Future twice"));
  const auto keeps_client = [](auto&, kv::Client& client) {
    static kv::Client& first = client;
    first.Get("key").IgnoreError();
    std::exit(1);
  };
  EXPECT_THAT(FailureOfCalls(keeps_client), HasSubstr("a client of another process"));
}

TEST(ProcessTest, ReportsACancellationThatWaitsForABlockedCallback) {
  const auto cancels = [](auto&, kv::Client& client) {
    this_process::Mutex mutex;
    auto watcher = client.Watch("key");
    if (!watcher.ok()) return;
    watcher->Subscribe([&](const auto&) { const std::lock_guard lock(mutex); });
    const std::lock_guard lock(mutex);
    client.Put("key", "").IgnoreError();
    this_process::Sleep(1s);
    watcher->Cancel();
  };
  EXPECT_THAT(FailureOfCalls(cancels), HasSubstr("worker still waits for a Mutex"));
}

TEST(ProcessTest, AFailedConditionNamesTheOpenCalls) {
  const auto waits = [](auto&, kv::Client& client) { client.WaitForLeader("nobody").IgnoreError(); };
  EXPECT_THAT(FailureOfCalls(waits), HasSubstr("worker waits in WaitForLeader"));
}

TEST(ProcessTest, ConcurrentCallsOvertakeEachOther) {
  const auto trusts_order = [](Deployment& run, kv::Client& client) {
    if (!client.WaitUntilReady().ok()) return;
    auto first = client.PutAsync("key", "1");
    const auto later = client.Put("key", "2"), earlier = first.Get();
    if (later.ok() && earlier.ok() && later->revision < earlier->revision) run.Fail("Overtaken", "");
  };
  EXPECT_THAT(FailureOfCalls(trusts_order, 30), HasSubstr("Overtaken"));
}

TEST(ProcessTest, ABackupIsRestoredWithoutARealFile) {
  const std::string path = testing::TempDir() + "/backup";
  const auto restores = [&](Deployment& run, kv::Client& client) {
    const kv::ServerOptions copy{.data_dir = path + ".restored", .log = [](std::string_view) {}};
    if (!client.Put("key", "saved").ok() || !client.Backup(path).ok() || !kv::Server::Restore(path, copy).ok()) return;
    const auto server = kv::Server::Start(copy);
    if (!server.ok()) return;
    if (const auto read = (*server)->client().Get("key"); read.ok())
      run.Fail("Found", "it is " + read->record.value().value);
  };
  EXPECT_THAT(FailureOfCalls(restores, 10), HasSubstr("it is saved"));
  EXPECT_FALSE(std::filesystem::exists(path) || std::filesystem::exists(path + ".restored"));
}

// Returns the letters of two threads in the order in which they ran. Each waits while it handles an exception.
std::string RaceTwoThreads() {
  this_process::Mutex mutex;
  this_process::Condition changed;
  std::string order;
  const auto add = [&](char letter) {
    try {
      try {
        throw letter;
      } catch (char) {
        this_process::Sleep(1ms);
        throw;
      }
    } catch (char caught) {
      const std::lock_guard lock(mutex);
      const std::string before = order;
      this_process::Sleep(1ms);
      order = before + (caught == letter ? letter : '?');
      changed.NotifyOne();
    }
  };
  const this_process::Thread a([&] { add('a'); }), b([&] { add('b'); });
  std::unique_lock lock(mutex);
  changed.Wait(lock, [&] { return order.size() == 2; });
  const auto begin = this_process::Now();
  const bool holds = changed.WaitFor(lock, 5ms, [] { return false; });
  return !holds && this_process::Now() - begin >= 5ms ? order : "woke early";
}

TEST(ProcessTest, ThreadsWorkInProductionAndTakeEveryOrderInTheSimulator) {
  EXPECT_THAT(RaceTwoThreads(), testing::AnyOf("ab", "ba"));
  EXPECT_EQ(FailureOf([](auto&) { EXPECT_THAT(RaceTwoThreads(), testing::AnyOf("ab", "ba")); }, 20), "");
  for (const char* order : {"ab", "ba"}) {
    const auto seek = [order](Deployment& run) {
      if (RaceTwoThreads() == order) run.Fail("Found", order);
    };
    EXPECT_THAT(FailureOf(seek, 20), HasSubstr("Found"));
  }
}

TEST(ProcessTest, ARequestOutlivesItsProcessWhoseDestructorsDoNotRun) {
  const auto deploy = [](Deployment& run) {
    auto& device = run.AddResource<int>("device");
    run.AddClient("worker", [&](const auto&) -> int {
      const std::shared_ptr<void> guard(nullptr, [&](void*) { run.Fail("Unwound", ""); });
      const std::string text = "from the stack";
      while (true) {
        device.Call("Print", [&](int&) {
          if (!run.IsRunning("worker")) run.Fail("Late", text);
        });
      }
    });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 100, .jobs = 1}).failure, HasSubstr("from the stack"));
}

TEST(ProcessTest, ExitEndsOneProcessAndAResourceThrowsToItsCaller) {
  const auto deploy = [](Deployment& run) {
    auto& device = run.AddResource<int>("device");
    run.AddClient("worker", [&](const auto&) {
      try {
        device.Call("Print", [](int& calls) { throw ++calls; });
      } catch (int calls) {
        std::exit(calls < 3 ? 1 : 0);
      }
      return 0;
    });
    run.Eventually("Restarted", [&] { return Require(device.state() >= 3 && !run.IsRunning("worker"), ""); });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 5, .jobs = 1}), Passes());
}

TEST(ProcessTest, FaultsOutlastALongLease) {
  const auto deploy = [](Deployment& run) {
    run.AddClient("holder", [&](const auto& options) {
      const auto client = kv::Client::Connect(options).value();
      auto lock = client->Lock("lock", {.ttl = 30s});
      if (!lock.ok()) return 1;
      lock->OnLost([&](const absl::Status&) { run.Fail("Lost", ""); });
      this_process::Sleep(24h);
      return 1;
    });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 50, .jobs = 1}).failure, HasSubstr("FAILED: Lost"));
}

// Starts asynchronous calls whose callbacks block, and gives up at a random moment.
void CallCarelessly(kv::Client& client, int& open) {
  auto watcher = client.Watch("key");
  if (watcher.ok()) watcher->Subscribe([&client](const auto&) { client.Get("key").IgnoreError(); });
  auto lock = client.LockAsync("lock", {.ttl = 2s});
  for (int i = 0; i < 3; ++i) {
    ++open;
    client.PutAsync("key", "value").Then([&open](const auto&) {
      this_process::Sleep(1ms);
      --open;
    });
  }
  this_process::Sleep(1ms * this_process::Random(uint64_t{1} << this_process::Random(13)));
  if (this_process::Random(2) == 0) lock.Cancel();
}

TEST(ProcessTest, ServersAndClientsAreDestroyedAtAnyMomentAndLeaveNoCallback) {
  const auto deploy = [](Deployment& run) {
    auto& rounds = run.Make<int>();
    const auto repeat = [&](const std::function<void(int&)>& round) {
      for (int open = 0; open == 0; this_process::Sleep(200ms)) {
        round(open);
        rounds += run.have_faults_ended() ? 1 : 0;
      }
      run.Fail("CallbacksRan", "");
      return 0;
    };
    for (const char* name : {"a", "b", "c"}) {
      run.AddMember(name, [repeat](const auto& options) {
        return repeat([&](int& open) {
          if (const auto server = kv::Server::Start(options); server.ok()) CallCarelessly((*server)->client(), open);
        });
      });
    }
    run.AddClient("remote", [repeat](const auto& options) {
      return repeat([&](int& open) { CallCarelessly(*kv::Client::Connect(options).value(), open); });
    });
    run.Eventually("RoundsEnd", [&] { return Require(rounds >= 8, "the destructors hang"); });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 100, .jobs = 1}), Passes());
}

TEST(ManualTest, TheExamplePasses) {
  EXPECT_THAT(Fuzz(::Deploy, {.seeds = 50, .jobs = 1}), Passes());
  EXPECT_THAT(Fuzz(::DeployWithCrash, {.seeds = 3, .jobs = 1}), Passes());
}

}  // namespace
}  // namespace lockstep::sim
