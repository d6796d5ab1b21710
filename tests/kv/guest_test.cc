// Tests that an embedded server copes with what its process does, and gives back what it has taken.
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "tests/kv/support.h"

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
