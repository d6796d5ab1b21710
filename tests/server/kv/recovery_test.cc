// Tests how an embedded server reports trouble, and how it gets out of it without an operator.
#include <gmock/gmock.h>

#include <filesystem>
#include <utility>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

using testing::HasSubstr;

void FillQuota(Client& store) {
  for (int i = 0; i < 100 && store.Put(std::to_string(i), std::string(50'000, 'x')).ok();) ++i;
  ASSERT_TRUE(Eventually([&] { return !Must(store.Alarms()).empty(); }));
}

TEST(RecoveryTest, OverwritesNeverReachTheQuota) {
  for (const StorageEngine engine : {StorageEngine::kMemory, StorageEngine::kDisk}) {
    ServerOptions options = QuietOptions();
    options.storage_engine = engine;
    options.quota_bytes = 4 << 20;
    const auto server = Must(Server::Start(options));
    int64_t revision = 0;
    for (int i = 0; i < 150; ++i) revision = Must(server->client().Put("key", std::string(100'000, 'x'))).revision;
    Must(server->client().Get("key", {.revision = revision - 3}));
  }
}

TEST(RecoveryTest, AWriteThatCanNeverFitCostsNothing) {
  ServerOptions options = QuietOptions();
  options.quota_bytes = 1 << 20;
  const auto server = Must(Server::Start(options));
  Client& store = server->client();
  const int64_t first = Must(store.Put("key", "1")).revision;
  Must(store.Put("key", "2"));
  EXPECT_EQ(store.Put("key", std::string(1'200'000, 'x')).outcome(), Outcome::kRefused);
  Must(store.Put("key", "3"));
  Must(store.Get("key", {.revision = first}));
}

TEST(RecoveryTest, AClientFollowsTheChangesOfItsOwnPassword) {
  ServerOptions options = QuietOptions();
  options.credentials = {"root", "first"};
  options.enable_auth = true;
  const auto server = Must(Server::Start(options));
  ASSERT_EQ(server->WaitUntilReady(), absl::OkStatus());
  Client& store = server->client();
  Must(store.ChangePassword("root", "second"));
  Must(store.ChangePassword("root", "third"));
  EXPECT_EQ(store.ChangePassword("root", "never", std::chrono::milliseconds(0)).outcome(), Outcome::kRefused);
  Must(store.Put("key", "value"));
}

TEST(RecoveryTest, WritesResumeAfterDeletionsOrWithALargerQuota) {
  ServerOptions options = QuietOptions();
  options.quota_bytes = 1 << 20;
  auto server = Must(Server::Start(options));
  FillQuota(server->client());
  const auto refused = server->client().Put("key", "value");
  EXPECT_TRUE(absl::IsResourceExhausted(refused.status()));
  EXPECT_EQ(refused.outcome(), Outcome::kRefused);
  Must(server->client().Delete(KeyRange::Prefix("")));
  EXPECT_TRUE(Eventually([&] { return server->client().Lock("lock").ok(); }));

  FillQuota(server->client());
  server.reset();
  options.quota_bytes *= 2;
  server = Must(Server::Start(options));
  EXPECT_TRUE(Eventually([&] { return server->client().Put("key", "value").ok(); }));
}

TEST(RecoveryTest, TheQuotaTakesNoHistoryThatTheProgramKeeps) {
  ServerOptions options = QuietOptions();
  options.quota_bytes = 1 << 20;
  options.history_revisions = 0;
  const auto server = Must(Server::Start(options));
  Client& store = server->client();
  FillQuota(store);
  const Alarm alarm{server->member_id(), Alarm::Type::kNoSpace};
  EXPECT_EQ(Must(store.Alarms()), std::vector{alarm});
  Must(store.DisarmAlarm(alarm));
  Must(store.Put("small", "value"));
  FillQuota(store);
  const int64_t revision = Must(store.Delete(KeyRange::Prefix(""))).revision;
  EXPECT_TRUE(Must(store.Get("0", {.revision = 2})).record.has_value());
  Must(store.Compact(revision));
  EXPECT_TRUE(Eventually([&] { return store.Put("key", "value").ok(); }));
}

TEST(RecoveryTest, ALostMajorityIsReportedAndSurvived) {
  std::vector<ServerOptions> cluster = ClusterOptions(2);
  auto servers = StartAll(cluster);
  Client& store = servers[0]->client();
  Must(store.Put("key", "value"));
  Watcher strict = Must(store.Watch("key", {.require_leader = true}));
  Future<WatchResponse> next = strict.NextAsync(kTimeout);
  servers[1].reset();
  EXPECT_TRUE(absl::IsDeadlineExceeded(servers[0]->WaitUntilReady(std::chrono::milliseconds(10))));
  EXPECT_TRUE(absl::IsUnavailable(next.Get().status()));
  EXPECT_EQ(Must(store.Status()).leader_id, 0u);

  const auto expect_cancellation = [](auto future) {
    future.Cancel();
    const auto result = future.Get();
    EXPECT_TRUE(absl::IsCancelled(result.status())) << result.status();
    EXPECT_EQ(result.outcome(), Outcome::kRefused);
  };
  expect_cancellation(store.PutAsync("key", "cancelled"));
  expect_cancellation(store.GetAsync("key"));
  expect_cancellation(store.MembersAsync());
  expect_cancellation(store.KeepAliveAsync(1));
  expect_cancellation(store.WatchAsync("key", {.require_leader = true}));
  expect_cancellation(store.BackupAsync(NewDirectory() + "/backup"));

  servers.clear();
  cluster[0].force_new_cluster = true;
  const auto survivor = Must(Server::Start(cluster[0]));
  EXPECT_EQ(ValueOf(survivor->client(), "key"), "value");
  EXPECT_EQ(Must(survivor->client().Members()).size(), 1u);
}

TEST(RecoveryTest, ARemovedMemberSaysSoAtEveryStart) {
  std::vector<ServerOptions> cluster = ClusterOptions(3);
  auto servers = StartAll(cluster);
  const uint64_t id = std::exchange(servers[0], nullptr)->member_id();
  Client& store = servers[1]->client();
  ASSERT_TRUE(Eventually([&] { return store.RemoveMember(id).ok() || Must(store.Members()).size() == 2; }));
  servers[0] = Must(Server::Start(cluster[0]));
  EXPECT_TRUE(Eventually([&] { return !servers[0]->client().Status().ok(); }));
  EXPECT_THAT(servers[0]->WaitUntilReady().ToString(), HasSubstr("has been removed"));
  servers.clear();
  EXPECT_THAT(Server::Start(cluster[0]).status().ToString(), HasSubstr("has been removed"));
  cluster[0].force_new_cluster = true;
  EXPECT_THAT(Server::Start(cluster[0]).status().ToString(), HasSubstr("delete its file 'removed'"));
  std::filesystem::remove(cluster[0].data_dir + "/removed");
  Must(Must(Server::Start(cluster[0]))->client().Put("key", "value"));
}

TEST(RecoveryTest, ARetriedStartAnnouncesItsNewPortOrIsRefused) {
  ServerOptions founder = ClusterOptions(2).front();
  ServerOptions neighbour = QuietOptions();
  ServerOptions alone = QuietOptions();
  alone.peer_url = neighbour.client_url = founder.peer_url;
  const auto owner_of_port = Must(Server::Start(neighbour));
  ASSERT_FALSE(Server::Start(alone).ok());
  ASSERT_FALSE(Server::Start(founder).ok());

  alone.peer_url = founder.peer_url = FreeUrls(1).front();
  EXPECT_EQ(Must(Must(Server::Start(alone))->client().Members()).at(0).peer_urls, std::vector{alone.peer_url});
  EXPECT_TRUE(absl::IsInvalidArgument(Server::Start(founder).status()));
  founder.initial_cluster[founder.name] = founder.peer_url;
  Must(Server::Start(founder));
}

TEST(RecoveryTest, LeadershipMovesThroughAnyEndpoint) {
  std::vector<ServerOptions> cluster = ClusterOptions(2);
  for (ServerOptions& options : cluster) options.client_url = "http://127.0.0.1:0";
  const auto servers = StartAll(cluster);
  const auto client = Must(Client::Connect(
      {.endpoints = {servers[0]->client_url(), servers[1]->client_url()}, .default_timeout = kTimeout}));
  for (const size_t next : {1, 0, 1}) {
    const uint64_t id = servers[next]->member_id();
    Must(client->TransferLeadership(id));
    EXPECT_TRUE(Eventually([&] { return Must(servers[next]->client().Status()).leader_id == id; }));
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(servers[0]->client().TransferLeadership(servers[0]->member_id()).status()));
}

}  // namespace
}  // namespace lockstep::kv
