// Tests that every kind of callback may call and destroy servers, clients and handles. Run it with --config=tsan too.
#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <optional>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

TEST(ReentrancyTest, CallbacksMayBlockAndDestroyTheServer) {
  std::promise<absl::Status> stopped;
  ServerOptions options = QuietOptions();
  options.on_stopped = [&stopped](const absl::Status& why) { stopped.set_value(why); };
  std::unique_ptr<Server> server = Must(Server::Start(options));
  Watcher watcher = Must(server->client().Watch("never"));
  LockHandle lock = Must(server->client().Lock("lock", {.ttl = std::chrono::seconds(600)}));
  std::promise<void> released;
  server->client().PutAsync("a", "1").Then([&, may_go_on = released.get_future().share()](const Result<PutResponse>&) {
    may_go_on.wait();
    EXPECT_EQ(ValueOf(server->client(), "b"), "2");
    server.reset();
  });
  Must(server->client().Put("b", "2"));
  released.set_value();
  EXPECT_EQ(stopped.get_future().get(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(watcher.Next().status()));
  EXPECT_FALSE(lock.is_held());
  options.on_stopped = nullptr;
  Must(Must(Server::Start(options))->client().Lock("lock", {.wait = false}));
}

enum class CallbackKind : uint8_t { kThen, kSubscriber, kOnLost, kOnStopping, kOnStopped };

void DestroyOwnerIn(CallbackKind kind, bool is_remote) {
  std::unique_ptr<Server> server;
  std::unique_ptr<Client> remote;
  std::atomic<bool> may_destroy = false;
  std::atomic<int> others_run = 0;
  const auto run_at_return = std::make_shared<std::promise<int>>();
  std::future<int> result = run_at_return->get_future();
  const auto destroy = [&, run_at_return](const auto&...) {
    Eventually([&] { return may_destroy.load(); });
    const bool is_running = kind < CallbackKind::kOnStopping;
    EXPECT_EQ((is_remote ? *remote : server->client()).Status().ok(), is_running);
    EXPECT_EQ(server->WaitUntilReady().ok(), is_running);
    EXPECT_EQ(server->Metrics().ok(), is_running);
    is_remote ? remote.reset() : server.reset();
    run_at_return->set_value(others_run);
  };
  ServerOptions options = QuietOptions();
  options.client_url = "http://127.0.0.1:0";
  if (kind == CallbackKind::kOnStopping) options.on_stopping = destroy;
  if (kind == CallbackKind::kOnStopped) options.on_stopped = destroy;
  server = Must(Server::Start(options));
  if (is_remote) remote = Must(Client::Connect({.endpoints = {server->client_url()}, .default_timeout = kTimeout}));
  Client& store = is_remote ? *remote : server->client();

  const auto count = [&](const auto&) { ++others_run; };
  Watcher other_watcher = Must(store.Watch("never"));
  other_watcher.Subscribe(count);
  LockHandle other_lock = Must(store.Lock("other"));
  other_lock.OnLost(count);
  store.WaitForLeaderAsync("nobody").Then(count);

  LockHandle lock = Must(store.Lock("lock"));
  Watcher watcher = Must(store.Watch(lock.key()));
  if (kind == CallbackKind::kThen) store.GetAsync("key").Then(destroy);
  if (kind == CallbackKind::kSubscriber) watcher.Subscribe(destroy);
  if (kind == CallbackKind::kOnLost) lock.OnLost(destroy);
  Must(store.Delete(lock.key()));
  if (kind >= CallbackKind::kOnStopping) server->Stop();
  may_destroy = true;
  EXPECT_EQ(result.get(), 3) << static_cast<int>(kind);
}

TEST(ReentrancyTest, AllOtherCallbacksHaveRunWhenACallbackHasDestroyedTheirOwner) {
  for (const CallbackKind kind : {CallbackKind::kThen, CallbackKind::kSubscriber, CallbackKind::kOnLost}) {
    for (const bool is_remote : {false, true}) DestroyOwnerIn(kind, is_remote);
  }
  for (const CallbackKind kind : {CallbackKind::kOnStopping, CallbackKind::kOnStopped}) DestroyOwnerIn(kind, false);
}

TEST(ReentrancyTest, TwoRunningCallbacksMayDestroyEachOthersOwners) {
  enum Victim : uint8_t { kLock, kWatcher, kServer };
  const std::pair<Victim, Victim> cases[] = {
      {kLock, kWatcher}, {kWatcher, kLock}, {kServer, kLock}, {kWatcher, kServer}};
  for (const auto& [of_loss, of_subscriber] : cases) {
    std::atomic<int> arrived = 0;
    std::atomic<int> returned = 0;
    auto server = Must(Server::Start(QuietOptions()));
    std::optional<LockHandle> lock = Must(server->client().Lock("lock"));
    std::optional<Watcher> watcher = Must(server->client().Watch(lock->key()));
    const auto destroying = [&](Victim victim) {
      return [&, victim](const auto&) {
        if (++arrived > 3) return;  // The subscriber may also learn that the server has stopped.
        Eventually([&] { return arrived >= 3; });
        if (victim == kLock) lock.reset();
        if (victim == kWatcher) watcher.reset();
        if (victim == kServer) server.reset();
        ++returned;
      };
    };
    lock->OnLost(destroying(of_loss));
    watcher->Subscribe(destroying(of_subscriber));
    Must(server->client().Delete(lock->key()));
    ++arrived;
    ASSERT_TRUE(Eventually([&] { return returned == 2; }));
  }
}

TEST(ReentrancyTest, AFutureOutlivesItsServerAndMayBeDestroyedByItsCallback) {
  std::optional<Future<Record>> future = Must(Server::Start(QuietOptions()))->client().WaitForLeaderAsync("nobody");
  future->Cancel();
  future->Then([&](const Result<Record>& result) {
    EXPECT_TRUE(absl::IsCancelled(result.status()));
    future.reset();
  });
  EXPECT_FALSE(future.has_value());
}

}  // namespace
}  // namespace lockstep::kv
