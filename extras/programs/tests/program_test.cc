// These tests cover what a program gets from kv::this_process, and scripted faults.
#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <mutex>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lockstep/sim_kv.h"

namespace lockstep::sim {
namespace {

namespace self = kv::this_process;
namespace files = self::files;
using namespace std::chrono_literals;
using self::Messenger;
using testing::HasSubstr;

// Returns the report on a run without random faults, in which `work` must return. It gets the number of the start.
std::string RunScript(const std::function<void(Deployment&, int start)>& work, const KvApplication& more = nullptr) {
  const auto deploy = [&](Deployment& run) {
    run.DisableRandomFaults();
    auto& has_returned = run.Make<bool>();
    run.AddClient("a", [&, &starts = run.Make<int>()](const auto&) {
      work(run, ++starts);
      has_returned = true;
      return 0;
    });
    if (more != nullptr) more(run);
    run.Eventually("Returns", [&] { return Require(has_returned, ""); });
  };
  return Fuzz(deploy, {.seeds = 3, .jobs = 1}).failure;
}

void InBothWorlds(const std::function<void()>& work) {
  EXPECT_EQ(RunScript([&](auto&, int) { work(); }), "");
  work();
}

TEST(ProgramTest, FilesBehaveAlikeInBothWorlds) {
  InBothWorlds([directory = testing::TempDir() + "/files/below"] {
    const std::string a = directory + "/a", b = directory + "/b";
    EXPECT_TRUE(absl::IsNotFound(files::Append(a, "x")));
    for (const absl::Status& status :
         {files::MakeDirectory(directory + "/c/"), files::Write(a, "a long text"), files::Write(a, "one"),
          files::Append(a, "two"), files::WriteAt(a, 1, "N"), files::Truncate(a, 5), files::Sync(a),
          files::Replace(b, "old"), files::Rename(a, b), files::Sync(directory)}) {
      EXPECT_EQ(status, absl::OkStatus());
    }
    EXPECT_EQ(files::Read(b).value() + files::Read(b, 2, 2).value() + files::Read(b, 9).value(), "oNetwet");
    EXPECT_THAT(files::List(directory).value(), testing::ElementsAre("b", "c"));
    for (const absl::Status& status : {files::Read(a).status(), files::Sync(a), files::Remove(a),
                                       files::List(a).status(), files::Read(a + "/../b").status()})
      EXPECT_TRUE(absl::IsNotFound(status));
    for (const absl::Status& status :
         {files::Remove(directory), files::Write(directory, ""), files::Read(directory).status(),
          files::Read(b + "/").status(), files::List(b).status(), files::Write(b + "/x", ""), files::Write(a + "/", ""),
          files::Rename(directory + "/c", b)})
      EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_TRUE(absl::IsInvalidArgument(files::Write(a + std::string(300, 'x'), "")));
    EXPECT_TRUE(files::Remove(b).ok() && files::Remove(directory + "/c").ok() && files::Remove(directory).ok());
  });
}

TEST(ProgramTest, MessagesBehaveAlikeInBothWorlds) {
  InBothWorlds([] {
    auto server = Messenger::Listen("127.0.0.1:0").value();
    const std::string address = server->address();
    EXPECT_FALSE(Messenger::Listen(address).ok());
    EXPECT_TRUE(Messenger::Create().value()->Send(address, "last words").ok());
    EXPECT_EQ(server->Receive(60s).value().bytes(), "last words");
    EXPECT_FALSE(server->Receive(0s).has_value());

    const auto client = Messenger::Create().value();
    EXPECT_TRUE(absl::IsInvalidArgument(client->Send("nowhere", "")));
    EXPECT_TRUE(absl::IsInvalidArgument(Messenger::Listen("127.0.0.1:99999").status()));
    EXPECT_TRUE(absl::IsInvalidArgument(client->Send(address, std::string(Messenger::kMessageBytesMax + 1, 'x'))));
    EXPECT_TRUE(client->Connect(address, 60s).ok());
    EXPECT_EQ(client->Call(address, "late", 10ms).outcome(), kv::Outcome::kUnknown);
    const self::Message late = server->Receive(60s).value();
    self::Thread echo([&] {
      const self::Message request = server->Receive(60s).value();
      EXPECT_TRUE(late.Reply("too late").ok() && request.Reply(request.bytes()).ok());
    });
    const std::string large(300'000, 'x');
    EXPECT_TRUE(client->Call(address, large, 60s).value() == large);
    echo.Join();
    server.reset();
    EXPECT_TRUE(late.Reply("nobody hears this").ok());
  });
}

TEST(ProgramTest, AReceiverThatDoesNotReadHoldsItsSenderBackAndLosesNothing) {
  const auto server = Messenger::Listen("127.0.0.1:0").value();
  const auto client = Messenger::Create().value();
  const auto message = [](int number) { return std::to_string(number) + std::string(1 << 20, ' '); };
  int sent = 0;
  for (int attempt = 0; attempt < 200; ++attempt, self::Sleep(1ms))
    sent += client->Send(server->address(), message(sent)).ok() ? 1 : 0;
  EXPECT_LT(sent, 100);
  self::Sleep(8s);  // By default, TcpNetwork closes a connection whose data is not taken for five seconds.
  for (int i = 0; i < sent; ++i) EXPECT_EQ(std::stoi(server->Receive(60s).value().bytes()), i);
}

TEST(ProgramTest, TimersAndTryLockBehaveAlikeInBothWorlds) {
  InBothWorlds([] {
    self::Mutex mutex;
    self::Condition changed;
    int ticks = 0;
    const auto never = self::Timer::After(1h, [] { ADD_FAILURE(); });
    const auto ticker = self::Timer::Every(1ms, [&] {
      const std::lock_guard lock(mutex);
      ++ticks;
      changed.NotifyOne();
    });
    std::unique_lock lock(mutex);
    changed.Wait(lock, [&] { return ticks >= 3; });
    self::Thread([&] { EXPECT_FALSE(mutex.try_lock()); }).Join();
    EXPECT_TRUE(std::unique_lock(mutex, std::try_to_lock).owns_lock());
  });
}

TEST(ProgramTest, AProcessIsAskedToStop) {
  const auto stop = [](Deployment& run, int start) {
    EXPECT_FALSE(self::IsStopRequested());
    if (start == 2) return;
    const auto timer = self::Timer::After(1s, [&] { run.faults().Stop("a"); });
    EXPECT_TRUE(self::WaitForStop());
    std::exit(0);
  };
  EXPECT_EQ(RunScript(stop), "");
  EXPECT_FALSE(self::WaitForStop(1ms));
  const auto timer = self::Timer::After(1ms, [] { std::raise(SIGTERM); });
  EXPECT_TRUE(self::WaitForStop());
}

TEST(ProgramTest, ACrashLosesVariablesAndWhatWasNotSynced) {
  const auto crash = [](Deployment& run, int start) {
    static self::PerProcess<int> calls;
    EXPECT_EQ(++*calls, 1);
    if (start == 1) {
      EXPECT_TRUE(files::Replace("log", "kept").ok() && files::Append("log", ", lost").ok() &&
                  files::Rename("log", "other").ok());
      self::Abort("this is no power loss");
    }
    EXPECT_EQ(files::Read(start == 2 ? "other" : "log").value(), start == 2 ? "kept, lost" : "kept");
    if (start == 2) run.faults().Crash("a");
    EXPECT_EQ(start, 3);
  };
  EXPECT_EQ(RunScript(crash), "");
}

TEST(ProgramTest, AKillKeepsWhatWasNotSyncedUntilThePowerFails) {
  const auto kill = [](Deployment& run, int start) {
    if (start == 1) {
      EXPECT_TRUE(files::Replace("log", "synced").ok() && files::Append("log", ", cached").ok());
      self::IsStopRequested();  // A handler for SIGTERM does not help.
      run.faults().Kill("a");
    }
    if (files::Read("log").value() != (start == 2 ? "synced, cached" : "synced")) run.Fail("Content", "");
    if (start == 2) run.faults().Crash("a");
  };
  EXPECT_EQ(RunScript(kill), "");
}

TEST(ProgramTest, ThePowerFailsWhileAProcessIsDown) {
  for (const auto delay : {0ms, 500ms}) {
    const auto strike = [delay](Deployment& run) {
      run.At(2s, [&run, delay] {
        run.faults().KeepDown("a", 1s);
        run.faults().Kill("a");
        if (delay == 0ms) run.faults().Crash("a");
      });
      if (delay != 0ms) run.At(2s + delay, [&run] { run.faults().Crash("a"); });
    };
    const auto write = [](Deployment& run, int start) {
      if (start > 1) return run.Fail("Restarted", "the log has '" + files::Read("log").value() + "'");
      EXPECT_TRUE(files::Replace("log", "synced").ok() && files::Append("log", ", cached").ok());
      self::Sleep(1h);
    };
    EXPECT_THAT(RunScript(write, strike), HasSubstr("the log has 'synced'"));
  }
}

TEST(ProgramTest, AProcessIsKeptDown) {
  for (const auto end : {&FaultScript::Crash, &FaultScript::Kill, &FaultScript::Stop}) {
    const auto add_others = [](Deployment& run) {
      for (const char* name : {"returns", "stays-away"})
        run.AddProcess(name, [] { return self::WaitForStop() ? 0 : 1; });
      run.Eventually("StaysAway", [&run] { return Require(!run.IsRunning("stays-away"), ""); });
    };
    const auto strike = [end](Deployment& run, int) {
      self::Sleep(2s);
      run.faults().KeepDown("returns", 20s);
      run.faults().KeepDown("stays-away", FaultScript::kForever);
      for (const char* name : {"returns", "stays-away"}) (run.faults().*end)(name);
      self::Sleep(18s);
      if (run.IsRunning("returns")) run.Fail("IsDown", "");
      self::Sleep(4s);
      if (!run.IsRunning("returns")) run.Fail("IsBack", "");
    };
    EXPECT_EQ(RunScript(strike, add_others), "");
  }
}

TEST(ProgramTest, AShutdownMayBeSlowButMustEnd) {
  const auto stops_after = [](std::chrono::seconds delay) {
    return [delay](Deployment& run) {
      run.DisableRandomFaults();
      run.AddProcess("a", [delay] {
        self::WaitForStop();
        self::Sleep(delay);
        return 0;
      });
      run.At(2s, [&run] { run.faults().Stop("a"); });
    };
  };
  EXPECT_THAT(Fuzz(stops_after(20s), {.seeds = 3, .jobs = 1}), Passes());
  EXPECT_THAT(Fuzz(stops_after(24h), {.seeds = 1, .jobs = 1}).failure,
              testing::ContainsRegex("FAILED: ShutdownFinishesProp.*a was asked to stop, and has not exited"));
}

// A writer appends records to a journal. At each start, `is_accepted` must hold for what follows the synced ones.
KvApplication WithJournal(const std::function<bool(std::string_view end)>& is_accepted) {
  return [is_accepted](Deployment& run) {
    run.AddProcess("writer", [&run, &synced = run.Make<std::string>(), is_accepted] {
      const absl::StatusOr<std::string> stored = files::Read("journal");
      if (!stored.ok() && !absl::IsNotFound(stored.status())) return 1;
      const std::string found = stored.value_or("");
      if (!found.starts_with(synced)) run.Fail("SyncedRecordsStay", "");
      if (found.starts_with(synced) && !is_accepted(found.substr(synced.size()))) run.Fail("EndIsAccepted", "");
      if (!files::Replace("journal", synced).ok()) return 1;
      for (const std::string record(100, 'r');; self::Sleep(100ms)) {
        if (!files::Append("journal", record).ok() || !files::Sync("journal").ok()) return 1;
        synced += record;
      }
    });
  };
}

TEST(ProgramTest, APowerLossLeavesZerosOrGarbageOnlyAfterWhatWasSynced) {
  const auto lacks_zeros = [](std::string_view end) { return !end.ends_with(std::string(4, '\0')); };
  const auto lacks_garbage = [](std::string_view end) {
    return std::ranges::all_of(end, [](char c) { return c == 'r' || c == '\0'; });
  };
  const FuzzOptions options{.seeds = 200, .jobs = 1};
  EXPECT_THAT(Fuzz(WithJournal(lacks_zeros), options).failure,
              testing::ContainsRegex("FAILED: EndIsAccepted.* bytes of zeros at the end of journal"));
  EXPECT_THAT(Fuzz(WithJournal(lacks_garbage), options).failure,
              testing::ContainsRegex("FAILED: EndIsAccepted.* bytes of garbage at the end of journal"));
  EXPECT_THAT(Fuzz(WithJournal([](std::string_view) { return true; }), options), Passes());
}

TEST(ProgramTest, ScriptedFaultsStrikeDisksAndClocks) {
  const auto suffer = [](Deployment& run, int) {
    run.faults().FillDisk("a", 1s);
    EXPECT_TRUE(absl::IsResourceExhausted(files::Append("log", "x")));
    const auto begin = self::Now();
    run.faults().StallDisk("a", 2s);
    EXPECT_TRUE(files::Append("log", "x").ok());
    run.faults().Pause("a", 3s);
    EXPECT_GE(self::Now() - begin, 5s);
    const auto wall = self::WallTime();
    run.faults().JumpClock("a", -1h);
    EXPECT_EQ(self::WallTime(), wall - 1h);
  };
  EXPECT_EQ(RunScript(suffer), "");
  EXPECT_THAT(RunScript([](Deployment& run, int) { run.faults().Crash("b"); }), HasSubstr("no such process"));
}

TEST(ProgramTest, AnyTwoOfManyProcessesAreCutInOneDirection) {
  constexpr int kPeers = 9;
  const auto add_peers = [](Deployment& run) {
    for (int i = 0; i < kPeers; ++i) {
      run.AddClient(std::to_string(i), [](const auto&) {
        const auto messenger = Messenger::Listen("0.0.0.0:80").value();
        while (const auto request = messenger->Receive(1h)) request->Reply("").IgnoreError();
        return 0;
      });
    }
  };
  const auto call_all = [](Deployment& run, int) {
    self::Sleep(2s);
    const auto messenger = Messenger::Create().value();
    EXPECT_EQ(messenger->Call("nobody:80", "", 1s).outcome(), kv::Outcome::kRefused);
    for (int cut = 0; cut < kPeers; ++cut, self::Sleep(3s)) {
      run.faults().Cut(std::to_string(cut), "a", 3s);
      for (int i = 0; i < kPeers; ++i) EXPECT_EQ(messenger->Call(std::to_string(i) + ":80", "", 500ms).ok(), i != cut);
    }
  };
  EXPECT_EQ(RunScript(call_all, add_peers), "");
}

TEST(ProgramTest, ACallToAResourceHasEveryOutcome) {
  const auto deploy = [](Deployment& run) {
    auto& device = run.AddResource<std::set<int>>("device");
    auto& outcomes = run.Make<std::map<int, kv::Outcome>>();
    auto& last = run.Make<int>();
    run.AddClient("a", [&, is_late = run.Sometimes("Late"), is_refused = run.Sometimes("Refused")](const auto&) {
      for (; !run.have_faults_ended(); self::Sleep(100ms)) {
        const int number = ++last;
        const auto result = device.TryCall(
            "Add", 200ms, [](auto& all, int added) { all.insert(added); }, number);
        outcomes[number] = result.outcome();
        if (result.outcome() == kv::Outcome::kRefused) is_refused();
        if (device.state().contains(number)) continue;
        self::Sleep(1s);
        if (device.state().contains(number)) is_late();
      }
      return 0;
    });
    run.Eventually("OutcomesAreTrue", [&] {
      const auto is_true = [&](const auto& call) {
        return call.second == kv::Outcome::kUnknown ||
               (call.second == kv::Outcome::kOk) == device.state().contains(call.first);
      };
      return Require(std::ranges::all_of(outcomes, is_true), "");
    });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 300, .jobs = 1}), Passes());
}

TEST(ProgramTest, AnAbortIsACrashOnlyIfItIsDeliberate) {
  EXPECT_THAT(RunScript([](auto&, int) { std::abort(); }), HasSubstr("If that is deliberate"));
  const auto deploy = [](Deployment& run) {
    run.DisableRandomFaults();
    auto& starts = run.Make<int>();
    run.AddClient("a", [&](const auto& options) {
      ++starts;
      const auto client = kv::Client::Connect(options).value();
      auto lock = client->Lock("lock", {.ttl = 2s});
      if (lock.ok()) lock->OnLost([](const absl::Status&) { std::abort(); });
      return self::WaitForStop() ? 0 : 1;
    });
    run.At(5s, [&] { run.faults().Isolate("a", 4s); });
    run.Sometimes("Restarted", [&] { return starts > 1; });
  };
  EXPECT_THAT(Fuzz(deploy, {.seeds = 3, .jobs = 1}), Passes());
}

TEST(ProgramTest, RealFilesAndSharedRecursiveMutexesAreReported) {
  const auto writes = [path = testing::TempDir() + "/real"](auto&, int) { std::ofstream(path) << "text"; };
  EXPECT_THAT(RunScript(writes), testing::ContainsRegex("a uses a real file.*/real"));
  EXPECT_EQ(RunScript(writes, &Deployment::AllowRealFiles), "");
  const auto locks = [](bool is_shared, auto&, int) {
    std::recursive_mutex mutex;
    self::Thread([&] { const std::lock_guard before(mutex); }).Join();
    const std::lock_guard lock(mutex), again(mutex);
    if (is_shared) self::Thread([&] { const std::lock_guard meanwhile(mutex); }).Join();
  };
  EXPECT_THAT(RunScript(std::bind_front(locks, true)), HasSubstr("std::recursive_mutex that another thread holds"));
  EXPECT_EQ(RunScript(std::bind_front(locks, false)), "");
}

}  // namespace
}  // namespace lockstep::sim
