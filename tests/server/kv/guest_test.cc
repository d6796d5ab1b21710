// Tests that an embedded server copes with what its process does, and gives back what it has taken.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <string>
#include <thread>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

std::unique_ptr<Server> global_server;
std::unique_ptr<Client> global_client;

void ExitWithGlobals(StorageEngine engine, bool has_tls, bool exits_in_callback) {
  ServerOptions options = QuietOptions();
  options.storage_engine = engine;
  options.client_url = has_tls ? "https://127.0.0.1:0" : "http://127.0.0.1:0";
  if (has_tls) options.client_tls = NewCertificates();
  global_server = Must(Server::Start(options));
  global_client = Must(Client::Connect(
      {.endpoints = {global_server->client_url()}, .tls = options.client_tls, .default_timeout = kTimeout}));
  // The lock gives the client something to send while it is destroyed.
  const LockHandle lock = Must(global_client->Lock("lock"));
  if (!exits_in_callback) std::exit(0);
  global_server->client().PutAsync("key", "value").Then([](const auto&) { std::exit(0); });
  while (true) pause();
}

TEST(GuestTest, GlobalVariablesMayOwnServersAndClients) {
  testing::GTEST_FLAG(death_test_style) = "threadsafe";
  EXPECT_EXIT(ExitWithGlobals(StorageEngine::kMemory, false, false), testing::ExitedWithCode(0), "");
  EXPECT_EXIT(ExitWithGlobals(StorageEngine::kMemory, true, false), testing::ExitedWithCode(0), "");
  EXPECT_EXIT(ExitWithGlobals(StorageEngine::kDisk, false, false), testing::ExitedWithCode(0), "");
  EXPECT_EXIT(ExitWithGlobals(StorageEngine::kDisk, true, true), testing::ExitedWithCode(0), "");
}

void ExitFromAWatchdog() {
  ServerOptions options = QuietOptions();
  options.storage_engine = StorageEngine::kDisk;
  options.on_stopped = [](const absl::Status&) { _exit(1); };
  // The handler runs after the server's own, and leaves this thread time to return from Wait.
  std::atexit([] { usleep(300'000); });
  const auto server = Must(Server::Start(options));
  Must(server->client().Put("key", "value"));
  std::thread([] { std::exit(7); }).detach();
  server->Wait().IgnoreError();
  _exit(2);
}

TEST(GuestTest, TheExitStatusIsThatOfTheThreadThatCallsExit) {
  testing::GTEST_FLAG(death_test_style) = "threadsafe";
  EXPECT_EXIT(ExitFromAWatchdog(), testing::ExitedWithCode(7), "");
}

absl::Status status_at_load;

TEST(GuestTest, APluginsInitializerIsRefusedTheDiskEngine) {
  void (*const start)() = [] {
    ServerOptions options = QuietOptions();
    EXPECT_EQ(Server::Start(options).status(), absl::OkStatus());
    options.storage_engine = StorageEngine::kDisk;
    status_at_load = Server::Start(options).status();
  };
  setenv("CALL_AT_LOAD", std::to_string(reinterpret_cast<uintptr_t>(start)).c_str(), /*replace=*/1);
  ASSERT_NE(dlopen("tests/server/kv/call_at_load.so", RTLD_NOW), nullptr) << dlerror();
  EXPECT_THAT(status_at_load.ToString(), testing::HasSubstr("after the library has been loaded"));
}

constexpr int kLargeValues = 200;

// The values fill more than two log segments, and cause snapshots and table files.
void PutLargeValues(Client& store) {
  for (int i = 0; i < kLargeValues; ++i) Must(store.Put("large" + std::to_string(i), std::string(100'000, 'v')));
}

int64_t CountLargeValues(const ServerOptions& options) {
  return Must(Must(Server::Start(options))->client().Range(KeyRange::Prefix("large"), {.count_only = true})).count;
}

class EngineGuestTest : public testing::TestWithParam<StorageEngine> {
 protected:
  EngineGuestTest() { options.storage_engine = GetParam(); }

  ServerOptions options = QuietOptions();
};

TEST_P(EngineGuestTest, AServerKeepsToADirectoryThatIsMovedAside) {
  auto server = Must(Server::Start(options));
  Must(server->client().Put("key", "old"));
  ServerOptions moved = options;
  moved.data_dir = NewDirectory() + "/moved";
  std::filesystem::rename(options.data_dir, moved.data_dir);
  Must(Must(Server::Start(options))->client().Put("key", "new"));
  PutLargeValues(server->client());
  server.reset();
  EXPECT_EQ(CountLargeValues(moved), kLargeValues);
  EXPECT_EQ(CountLargeValues(options), 0);
}

void WriteToClosedStreams(const ServerOptions& options) {
  {
    const auto server = Must(Server::Start(options));
    Must(server->client().Put("key", "value"));
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) close(stream);
    PutLargeValues(server->client());
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
      if (std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(stream)) != "/dev/null") _exit(1);
    }
  }
  _exit(CountLargeValues(options) == kLargeValues ? 0 : 2);
}

TEST_P(EngineGuestTest, NoFileTakesTheNumberOfAClosedStream) {
  testing::GTEST_FLAG(death_test_style) = "threadsafe";
  EXPECT_EXIT(WriteToClosedStreams(options), testing::ExitedWithCode(0), "");
}

INSTANTIATE_TEST_SUITE_P(Engines, EngineGuestTest, testing::Values(StorageEngine::kMemory, StorageEngine::kDisk));

std::vector<int> BlockedSignals() {
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  std::vector<int> blocked;
  for (int number = 1; number < NSIG; ++number) {
    if (sigismember(&mask, number) == 1) blocked.push_back(number);
  }
  return blocked;
}

TEST(GuestTest, CallbacksHaveTheSignalMaskOfTheServersCreator) {
  sigset_t own;
  sigemptyset(&own);
  sigaddset(&own, SIGUSR1);
  pthread_sigmask(SIG_BLOCK, &own, nullptr);
  std::promise<std::vector<int>> masks[3];
  ServerOptions options = QuietOptions();
  options.on_ready = [&] { masks[0].set_value(BlockedSignals()); };
  const auto server = Must(Server::Start(options));
  LockHandle lock = Must(server->client().Lock("lock"));
  lock.OnLost([&](const auto&) { masks[1].set_value(BlockedSignals()); });
  server->client().DeleteAsync(lock.key()).Then([&](const auto&) { masks[2].set_value(BlockedSignals()); });
  for (auto& mask : masks) EXPECT_EQ(mask.get_future().get(), BlockedSignals());
  pthread_sigmask(SIG_UNBLOCK, &own, nullptr);
}

bool HasOpen(pid_t process, const std::string& path) {
  for (const auto& entry : std::filesystem::directory_iterator("/proc/" + std::to_string(process) + "/fd")) {
    if (std::error_code closed; std::filesystem::equivalent(entry, path, closed)) return true;
  }
  return false;
}

TEST(GuestTest, AForkedChildHoldsNeitherTheDirectoryNorThePorts) {
  ServerOptions options = QuietOptions();
  options.client_url = FreeUrls(1).front();
  auto server = Must(Server::Start(options));
  ASSERT_EQ(server->WaitUntilReady(), absl::OkStatus());
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  while (child == 0) pause();
  EXPECT_FALSE(Server::Start({.data_dir = options.data_dir, .log = options.log}).ok());
  server.reset();
  EXPECT_EQ(Server::Start(options).status(), absl::OkStatus());
  // The child has no descriptor of the directory either, so the lock would also end with a crash of this process.
  EXPECT_TRUE(Eventually([&] { return !HasOpen(child, options.data_dir); }));
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
}

TEST(GuestTest, AForkedChildIsRefusedTheDiskEngineOfItsParent) {
  ServerOptions options = QuietOptions();
  options.storage_engine = StorageEngine::kDisk;
  Must(Server::Start(options));
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) _exit(absl::IsFailedPrecondition(Server::Start(options).status()) ? 0 : 1);
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
}

void StoreDamagedValues(const ServerOptions& options) {
  std::filesystem::remove_all(options.data_dir);
  auto server = Must(Server::Start(options));
  uint64_t bits = 1;
  for (int i = 0; i < 200; ++i) {
    std::string value(500, ' ');
    for (char& byte : value) byte = static_cast<char>((bits = bits * 6364136223846793005 + 1) >> 56);
    Must(server->client().Put(std::to_string(i), value));
  }
  server.reset();
  for (const auto& entry : std::filesystem::recursive_directory_iterator(options.data_dir + "/keys")) {
    if (entry.path().extension() != ".sst" || entry.file_size() < 50'000) continue;
    std::fstream(entry.path()).seekp(static_cast<std::streamoff>(entry.file_size() / 2)) << "damaged";
  }
}

TEST(GuestTest, AFailureOfTheDiskEngineStopsOnlyItsServerAndReleasesEverything) {
  ServerOptions options = QuietOptions();
  options.storage_engine = StorageEngine::kDisk;
  options.client_url = FreeUrls(1).front();
  options.configure = [](Settings& settings) { settings.checks_state_at_start = false; };
  const auto bystander = Must(Server::Start(QuietOptions()));
  const KeyRange all = KeyRange::Prefix("");
  // These calls meet the damage at different places. The last one has its keys read by background threads.
  const std::function<absl::Status(Client&)> calls[] = {
      [&](Client& store) { return store.Range(all).status(); },
      [&](Client& store) { return store.Range(all, {.serializable = true}).status(); },
      [&](Client& store) { return store.Backup(NewDirectory() + "/backup").status(); },
      [&](Client& store) {
        Result<Watcher> watcher = store.Watch(all, {.start_revision = 1});
        absl::Status status = watcher.status();
        while (status.ok()) status = watcher->Next(kTimeout).status();
        return status;
      },
      [&](Client& store) {
        Transaction txn;
        for (int i = 40; i < 160; ++i) txn.then.emplace_back(PutOp{std::to_string(i), "", {.return_previous = true}});
        const Result<TxnResponse> result = store.Txn(txn);
        EXPECT_EQ(result.outcome(), Outcome::kUnknown);
        return result.status();
      }};
  std::vector<std::unique_ptr<Server>> failed;
  for (const auto& call : calls) {
    StoreDamagedValues(options);
    Server& server = *failed.emplace_back(Must(Server::Start(options)));
    ASSERT_EQ(server.WaitUntilReady(), absl::OkStatus());
    ASSERT_TRUE(absl::IsDataLoss(call(server.client())));
    EXPECT_TRUE(absl::IsDataLoss(server.Wait()));
    EXPECT_EQ(server.client().Put("key", "value").outcome(), Outcome::kRefused);
    EXPECT_FALSE(HasOpen(getpid(), options.data_dir));
    EXPECT_FALSE(HasOpen(getpid(), options.data_dir + "/keys/LOCK"));
  }
  // A change of the engine reads all values during the start.
  StoreDamagedValues(options);
  options.storage_engine = StorageEngine::kMemory;
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(absl::IsDataLoss(Server::Start(options).status()));
  Must(bystander->client().Put("key", "value"));
}

}  // namespace
}  // namespace lockstep::kv
