// Tests the embedded server's options, its life cycle, and how it coexists with the rest of its process.
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/resource.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <set>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

size_t CountSockets() {
  size_t sockets = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) sockets += entry.is_socket() ? 1 : 0;
  return sockets;
}

TEST(ServerTest, TheDefaultsAreDurableAndLeaveTheProcessAlone) {
  const size_t sockets = CountSockets();
  for (const int number : {SIGPIPE, SIGXFSZ}) signal(number, SIG_DFL);
  rlimit files_before{};
  getrlimit(RLIMIT_NOFILE, &files_before);
  const std::string directory = NewDirectory() + "/missing/parent";
  auto server = Must(Server::Start({.data_dir = directory}));
  Must(server->client().Put("color", "red", {}, kTimeout));
  EXPECT_EQ(CountSockets(), sockets);
  for (const int number : {SIGPIPE, SIGXFSZ, SIGTERM, SIGINT}) {
    struct sigaction action {};
    sigaction(number, nullptr, &action);
    EXPECT_TRUE(action.sa_handler == SIG_DFL || (number == SIGINT && action.sa_handler == SIG_IGN)) << number;
  }
  rlimit files_after{};
  getrlimit(RLIMIT_NOFILE, &files_after);
  EXPECT_EQ(files_after.rlim_cur, files_before.rlim_cur);
  EXPECT_THAT(Must(server->client().Members(kTimeout)).at(0).client_urls, testing::IsEmpty());

  ServerOptions options = QuietOptions();
  options.data_dir = directory;
  EXPECT_TRUE(absl::IsUnavailable(Server::Start(options).status())) << "the directory is in use";
  server->Stop();
  EXPECT_EQ(server->Wait(), absl::OkStatus());
  EXPECT_EQ(server->client().Put("color", "blue").outcome(), Outcome::kRefused);
  options.storage_engine = StorageEngine::kDisk;
  EXPECT_EQ(ValueOf(Must(Server::Start(options))->client(), "color"), "red");
}

TEST(ServerTest, NamesTheWrongOption) {
  const std::pair<const char*, std::function<void(ServerOptions&)>> cases[] = {
      {"data_dir", [](ServerOptions& o) { o.data_dir = ""; }},
      {"client_url", [](ServerOptions& o) { o.client_url = "127.0.0.1:0"; }},
      {"client_tls", [](ServerOptions& o) { o.client_url = "https://127.0.0.1:0"; }},
      {"peer_tls", [](ServerOptions& o) { o.peer_tls.authority = "ca.pem"; }},
      {"peer_url", [](ServerOptions& o) { o.join_existing = true; }},
      {"enable_auth", [](ServerOptions& o) { o.enable_auth = true; }},
      {"election_timeout", [](ServerOptions& o) { o.election_timeout = milliseconds(0); }},
      {"log_level", [](ServerOptions& o) { o.log_level = "loud"; }}};
  for (const auto& [name, change] : cases) {
    ServerOptions options = QuietOptions();
    change(options);
    EXPECT_THAT(Server::Start(options).status().ToString(), HasSubstr(std::string("ServerOptions::") + name));
  }
}

TEST(ServerTest, CompactsByItself) {
  ServerOptions options = QuietOptions();
  options.history_revisions = 10;
  const auto server = Must(Server::Start(options));
  for (int i = 0; i < 30; ++i) Must(server->client().Put("key", std::to_string(i)));
  EXPECT_TRUE(Eventually([&] { return absl::IsOutOfRange(server->client().Get("key", {.revision = 15}).status()); }));
  EXPECT_EQ(Must(server->client().Get("key", {.revision = 21})).record->value, "19");
}

TEST(ServerTest, ALossIsReportedWhileOtherCallbacksAreBusy) {
  const auto server = Must(Server::Start(QuietOptions()));
  Client& store = server->client();
  std::atomic<int> running = 0;
  std::promise<void> released;
  const auto block = [&running, may_return = released.get_future().share()](const auto&) {
    ++running;
    may_return.wait();
  };
  Watcher watcher = Must(store.Watch("key"));
  watcher.Subscribe(block);
  LockHandle lock = Must(store.Lock("lock", {.ttl = std::chrono::seconds(600)}));
  lock.OnLost(block);
  LeaseHandle lease = Must(store.KeepAlive(Must(store.GrantLease(std::chrono::seconds(10))).id));
  lease.OnLost(block);
  Must(store.Put("key", "value"));
  EXPECT_TRUE(Eventually([&] { return running >= 1; }));
  EXPECT_TRUE(store.RevokeLease(lock.lease()).ok());
  EXPECT_TRUE(store.RevokeLease(lease.id()).ok());
  EXPECT_TRUE(Eventually([&] { return running == 3; }));
  released.set_value();
}

TEST(ServerTest, FencingTokensGrowAcrossRestoresOrTheLogWarns) {
  for (const StorageEngine engine : {StorageEngine::kMemory, StorageEngine::kDisk}) {
    const std::string backup = NewDirectory() + "/backup";
    auto server = Must(Server::Start(QuietOptions()));
    const int64_t saved = Must(server->client().Put("key", "value")).revision;
    Must(server->client().Backup(backup));
    std::string log;
    const auto restore = [&](const server::RestoreOptions& how) {
      ServerOptions options = QuietOptions();
      options.storage_engine = engine;
      ServerOptions logging = options;
      logging.log_level = "warn";
      logging.log = [&log](std::string_view line) { log += line; };
      EXPECT_EQ(Server::Restore(backup, logging, how), absl::OkStatus());
      server = Must(Server::Start(options));
    };
    for (int restores = 0; restores < 2; ++restores) {
      int64_t token = 0;
      for (int i = 0; i < 3; ++i) token = Must(server->client().Lock("lock")).fencing_token();
      restore({});
      EXPECT_GT(Must(server->client().Lock("lock")).fencing_token(), token);
    }
    EXPECT_EQ(log, "");
    restore({.keep_revision = true});
    EXPECT_EQ(Must(server->client().Get("key")).revision, saved);
    EXPECT_THAT(log, HasSubstr("fencing tokens go back"));
  }
}

TEST(ServerTest, RefusesCallsBeyondItsLimit) {
  // The other members never start, so there is no quorum and no client call can succeed.
  auto server = Must(Server::Start(ClusterOptions(3).front()));
  EXPECT_TRUE(absl::IsDeadlineExceeded(server->WaitUntilReady(milliseconds(10))));
  const Result<PutResponse> timed_out = server->client().Put("key", "value", {}, milliseconds(100));
  EXPECT_TRUE(absl::IsDeadlineExceeded(timed_out.status()));
  EXPECT_EQ(timed_out.outcome(), Outcome::kRefused);
  EXPECT_TRUE(absl::IsResourceExhausted(server->client().Put("key", std::string(257 << 20, 'x')).status()));
  Future<PutResponse> open = server->client().PutAsync("key", "value");
  server.reset();
  EXPECT_TRUE(absl::IsCancelled(open.Get().status()));
}

TEST(ServerTest, ThreeMembersWithTlsServeOnEveryMemberAndAreRestored) {
  const TlsFiles tls = NewCertificates();
  std::vector<ServerOptions> cluster = ClusterOptions(3);
  for (ServerOptions& options : cluster) {
    options.peer_tls = tls;
    options.peer_url.insert(4, "s");
    for (auto& [name, url] : options.initial_cluster) url.insert(4, "s");
  }
  cluster[2].storage_engine = StorageEngine::kDisk;
  auto servers = StartAll(cluster);
  for (size_t i = 0; i < servers.size(); ++i) {
    Must(servers[i]->client().Put("writer", std::to_string(i)));
    EXPECT_EQ(ValueOf(servers[(i + 1) % 3]->client(), "writer"), std::to_string(i));
  }
  const std::string backup = NewDirectory() + "/backup";
  Must(servers[1]->client().Backup(backup));

  // A member that has lost its data directory must not rejoin, even if it has no client URL.
  servers[0].reset();
  ServerOptions forgetful = cluster[0];
  forgetful.data_dir = NewDirectory();
  EXPECT_THAT(Server::Start(forgetful).status().ToString(), HasSubstr("already been bootstrapped"));
  ServerOptions alone = QuietOptions();
  alone.data_dir = cluster[0].data_dir;
  EXPECT_THAT(Server::Start(alone).status().ToString(), HasSubstr("needs its peer URL"));
  servers.clear();

  cluster = ClusterOptions(3);
  for (const ServerOptions& options : cluster) ASSERT_EQ(Server::Restore(backup, options), absl::OkStatus());
  EXPECT_EQ(ValueOf(StartAll(cluster).back()->client(), "writer"), "2");
}

TEST(ServerTest, ADefaultServerGrowsIntoAClusterAndShrinks) {
  std::vector<ServerOptions> cluster = ClusterOptions(2);
  ServerOptions alone = QuietOptions();
  alone.name = cluster[0].name;
  alone.data_dir = cluster[0].data_dir;
  Must(Must(Server::Start(alone))->client().Put("key", "value"));

  const auto first = Must(Server::Start(cluster[0]));
  Client& store = first->client();
  Must(store.UpdateMember(Must(store.Members()).at(0).id, cluster[0].peer_url));
  const Member added = Must(store.AddLearner(cluster[1].peer_url));
  cluster[1].join_existing = true;
  const auto second = Must(Server::Start(cluster[1]));
  ASSERT_EQ(second->WaitUntilReady(), absl::OkStatus());
  ASSERT_TRUE(Eventually([&] { return store.PromoteMember(added.id).ok(); }));
  EXPECT_EQ(ValueOf(second->client(), "key"), "value");
  ASSERT_TRUE(Eventually([&] { return store.RemoveMember(added.id).ok(); }));
  EXPECT_TRUE(absl::IsCancelled(second->Wait()));
  EXPECT_EQ(ValueOf(store, "key"), "value");
}

TEST(ServerTest, ServesEtcdctlWithAuthenticationAndMetrics) {
  ServerOptions options = QuietOptions();
  options.client_url = "http://127.0.0.1:0";
  options.metrics_url = FreeUrls(1).front();
  options.credentials = {"root", "secret"};
  options.enable_auth = true;
  options.configure = [](server::Settings& settings) { settings.bcrypt_cost = 4; };
  for (int start = 0; start < 2; ++start) {
    const auto server = Must(Server::Start(options));
    ASSERT_EQ(server->WaitUntilReady(), absl::OkStatus());
    const std::string anonymous =
        "etcdctl --command-timeout=60s --dial-timeout=60s --endpoints=" + server->client_url();
    const std::string etcdctl = anonymous + " --user=root:secret";
    EXPECT_THAT(Shell(anonymous + " put key anonymous"), HasSubstr("user name is empty"));
    EXPECT_EQ(Shell(etcdctl + " put key outside"), "OK\n");
    EXPECT_EQ(ValueOf(server->client(), "key"), "outside");
    Must(server->client().Put("key", "inside"));
    EXPECT_EQ(Shell(etcdctl + " get key"), "key\ninside\n");
    EXPECT_THAT(Shell("curl -s --noproxy '*' " + server->metrics_url() + "/metrics"),
                HasSubstr("etcd_server_has_leader 1"));
    EXPECT_THAT(Must(server->Metrics()), HasSubstr("etcd_server_has_leader 1"));

    LockHandle lock = Must(server->client().Lock("lock"));
    tests::Process waiter({"/bin/sh", "-c", "ETCDCTL_API=3 exec " + etcdctl + " lock lock echo acquired"});
    ASSERT_TRUE(Eventually([&] { return Must(server->client().Range(KeyRange::Prefix("lock/"))).count == 2; }));
    EXPECT_THAT(waiter.TakeLines(), testing::IsEmpty());
    Must(lock.Unlock());
    EXPECT_EQ(waiter.ReadLine(60), "acquired");
    EXPECT_EQ(waiter.Wait(), 0);
  }
}

TEST(ServerTest, ServesNoAnonymousCallWhileItEnablesAuthentication) {
  ServerOptions options = QuietOptions();
  options.client_url = "http://127.0.0.1:0";
  options.credentials = {"root", "secret"};
  options.enable_auth = true;
  const auto server = Must(Server::Start(options));
  const auto anonymous = Must(Client::Connect({.endpoints = {server->client_url()}}));
  const auto root = Must(Client::Connect({.endpoints = {server->client_url()}, .credentials = options.credentials}));
  auto refused = anonymous->PutAsync("anonymous", "x", {}, kTimeout);
  auto served = root->PutAsync("root", "x", {}, kTimeout);
  // While authentication is off, any token would do.
  EXPECT_THAT(Shell("curl -s --noproxy '*' -w '\\n' -H 'Authorization: invented' -d '{\"key\":\"YQ==\"}' " +
                    server->client_url() + "/v3/kv/put"),
              HasSubstr("\"error\""));
  EXPECT_FALSE(refused.Get().ok());
  EXPECT_TRUE(served.Get().ok());
  ASSERT_EQ(server->WaitUntilReady(), absl::OkStatus());
  EXPECT_EQ(Must(server->client().Range(KeyRange::Prefix("a"))).count, 0);

  // Root may still turn authentication off.
  Must(server->client().SetAuthEnabled(false));
  Must(anonymous->Put("anonymous", "x", {}, kTimeout));
}

TEST(ServerTest, AMemberThatNeedsAuthenticationStopsInAClusterWithoutIt) {
  std::vector<ServerOptions> cluster = ClusterOptions(2);
  cluster[0].initial_cluster = {};
  const auto first = Must(Server::Start(cluster[0]));
  ASSERT_EQ(first->WaitUntilReady(), absl::OkStatus());
  Must(first->client().AddLearner(cluster[1].peer_url));
  cluster[1].join_existing = cluster[1].enable_auth = true;
  cluster[1].credentials = {"root", "secret"};
  EXPECT_THAT(Must(Server::Start(cluster[1]))->WaitUntilReady().message(), HasSubstr("whose authentication is off"));
}

TEST(ServerTest, AsksClientsForCertificates) {
  ServerOptions options = QuietOptions();
  options.client_url = "https://127.0.0.1:0";
  options.client_tls = NewCertificates();
  const auto server = Must(Server::Start(options));
  Must(Must(Client::Connect({.endpoints = {server->client_url()}, .tls = options.client_tls}))
           ->Put("a", "1", {}, kTimeout));
  const auto stranger = Must(Client::Connect(
      {.endpoints = {server->client_url()}, .tls = TlsFiles{.authority = options.client_tls.authority}}));
  EXPECT_EQ(stranger->Put("a", "2", {}, milliseconds(500)).outcome(), Outcome::kRefused);
  EXPECT_EQ(ValueOf(server->client(), "a"), "1");
}

TEST(SchedulerExampleTest, FencesTheFormerLeader) {
  EXPECT_EQ(Shell(tests::BuiltProgram("examples/scheduler") + " " + NewDirectory()),
            "first: config/interval = 60\n"
            "first: config/interval = 10\n"
            "leader: first\n"
            "store: accepted job 1\n"
            "printer: accepted job 1\n"
            "leader: second\n"
            "store: accepted job 2\n"
            "printer: accepted job 2\n"
            "store: rejected job 3\n"
            "printer: rejected job 3\n");
}

TEST(ServerTest, ARelativeSocketSurvivesAChangeOfTheWorkingDirectory) {
  const std::filesystem::path before = std::filesystem::current_path();
  // The path of the test's own directory is too long for a socket.
  std::string home = "/tmp/lockstep-XXXXXX";
  ASSERT_NE(mkdtemp(home.data()), nullptr);
  std::filesystem::current_path(home);
  ServerOptions options = QuietOptions();
  const auto client = Must(Client::Connect({.endpoints = {"unix://socket"}, .default_timeout = kTimeout}));
  std::filesystem::current_path(before);
  options.client_url = "unix://" + home + "/socket";
  const auto server = Must(Server::Start(options));
  EXPECT_TRUE(client->Put("key", "value").ok());
  std::filesystem::remove_all(home);
}

TEST(ServerTest, ARelativeDirectorySurvivesAChangeOfTheWorkingDirectory) {
  const std::filesystem::path before = std::filesystem::current_path();
  for (const StorageEngine engine : {StorageEngine::kMemory, StorageEngine::kDisk}) {
    const std::string home = NewDirectory();
    std::filesystem::create_directories(home + "/elsewhere");
    std::filesystem::current_path(home);
    ServerOptions options = QuietOptions();
    options.data_dir = "data";
    options.storage_engine = engine;
    auto server = Must(Server::Start(options));
    std::filesystem::current_path("elsewhere");
    // These values fill more than two log segments.
    for (int i = 0; i < 20; ++i) Must(server->client().Put("k" + std::to_string(i), std::string(1'000'000, 'x')));
    Must(server->client().Put("last", "stored"));
    server.reset();
    std::filesystem::current_path(home);
    EXPECT_TRUE(std::filesystem::is_empty("elsewhere"));
    EXPECT_EQ(ValueOf(Must(Server::Start(options))->client(), "last"), "stored");
  }
  std::filesystem::current_path(before);
}

}  // namespace
}  // namespace lockstep::kv
