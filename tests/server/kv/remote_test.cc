// Tests failover, TLS and login of the remote client against clusters of real processes.
#include <gmock/gmock.h>
#include <signal.h>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

using testing::HasSubstr;

class RemoteTest : public testing::TestWithParam<std::string> {
 protected:
  static std::string program() { return GetParam() == "etcd" ? kEtcdPath : LockstepdPath(); }
};

TEST_P(RemoteTest, AWatchMissesNothingWhileEachMemberFails) {
  DaemonCluster cluster(program(), 3);
  const auto client = Must(Client::Connect({.endpoints = cluster.client_urls(), .default_timeout = kTimeout}));
  Must(client->WaitUntilReady());
  Watcher watcher = Must(client->Watch("counter"));
  // Each write is conditional on the key's version, so retrying a write that already took effect changes nothing.
  int64_t version = 0;
  const auto write = [&](int count) {
    const int64_t last = version + count;
    for (int attempts = 0; version < last; ++attempts) {
      ASSERT_LT(attempts, 100);
      const Transaction increment{.when = {Compare::Version("counter", Relation::kEqual, version)},
                                  .then = {PutOp{"counter", std::to_string(version + 1)}}};
      if (client->Txn(increment, std::chrono::seconds(2)).ok()) ++version;
    }
  };
  write(5);
  // A stopped process keeps its connections open, so the client can detect the failure only by a timeout.
  cluster.Signal(0, SIGSTOP);
  write(5);
  std::vector<std::string> events = TakeEvents(watcher, 10);
  cluster.Signal(0, SIGCONT);
  for (const size_t member : {1, 2}) {
    cluster.Kill(member);
    write(5);
    cluster.Start(member);
    Must(Must(Client::Connect({.endpoints = {cluster.client_urls()[member]}}))->WaitUntilReady(kTimeout));
  }
  for (const std::string& event : TakeEvents(watcher, 10)) events.push_back(event);
  ASSERT_EQ(events.size(), 20u);
  for (size_t i = 0; i < events.size(); ++i) EXPECT_EQ(events[i], "counter=" + std::to_string(i + 1));
}

TEST_P(RemoteTest, LogsInOverTls) {
  const TlsFiles tls = NewCertificates();
  DaemonCluster cluster(program(), 1, tls.certificate, tls.key);
  ClientOptions options{.endpoints = cluster.client_urls(),
                        .tls = {.authority = tls.authority},
                        .credentials = {"root", "secret"},
                        .default_timeout = kTimeout};
  const auto client = Must(Client::Connect(options));
  Must(client->WaitUntilReady());
  Must(client->Put("key", "before"));
  const std::string etcdctl =
      "etcdctl --command-timeout=60s --cacert=" + tls.authority + " --endpoints=" + options.endpoints[0];
  ASSERT_THAT(Shell(etcdctl + " user add root:secret && " + etcdctl + " auth enable"),
              HasSubstr("Authentication Enabled"));
  Watcher watcher = Must(Must(Client::Connect(options))->Watch("key"));
  watcher = Must(client->Watch("key"));
  // A restart of etcd invalidates its authentication tokens.
  cluster.Kill(0);
  cluster.Start(0);
  Must(client->WaitUntilReady());
  Must(client->Put("key", "after"));
  EXPECT_THAT(TakeEvents(watcher, 1), testing::ElementsAre("key=after"));

  options.credentials.password = "wrong";
  const Result<PutResponse> denied = Must(Client::Connect(options))->Put("key", "denied");
  EXPECT_THAT(denied.status().ToString(), HasSubstr("authentication failed"));
  EXPECT_EQ(denied.outcome(), Outcome::kRefused);

  options.tls.authority = NewCertificates().authority;
  const Result<PutResponse> untrusted =
      Must(Client::Connect(options))->Put("key", "untrusted", {}, std::chrono::seconds(2));
  EXPECT_THAT(untrusted.status().ToString(), HasSubstr("certificate"));
  EXPECT_EQ(untrusted.outcome(), Outcome::kRefused);
}

INSTANTIATE_TEST_SUITE_P(Servers, RemoteTest, testing::Values("lockstepd", "etcd"),
                         [](const auto& server) { return server.param; });

TEST(ConnectTest, RefusesWrongOptions) {
  const std::string url = FreeUrls(1).front();
  const std::string secure = "https" + url.substr(4);
  for (const ClientOptions& options : {ClientOptions{},
                                       {.endpoints = {url.substr(7)}},
                                       {.endpoints = {url, secure}},
                                       {.endpoints = {url}, .tls = {.authority = "ca.pem"}},
                                       {.endpoints = {secure}, .tls = {.certificate = "cert.pem"}},
                                       {.endpoints = {secure}, .tls = {.authority = "missing.pem"}}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect(options).status()));
  }
}

}  // namespace
}  // namespace lockstep::kv
