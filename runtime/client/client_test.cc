// Tests the public client API against members over real sockets.
#include "runtime/client/client.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "runtime/client/multi_caller.h"
#include "runtime/group/clients/testing/fake_groups.h"
#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/node/node_thread.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/tcp_network.h"
#include "runtime/posix/testing/test_certificates.h"

namespace lockstep {
namespace {

// Member runs a node that serves clients, with the certificates in `tls` if given.
class Member {
 public:
  explicit Member(const std::optional<runtime::TlsFiles>& tls = std::nullopt)
      : directory_(testing::TempDir() + "/client_test") {
    std::filesystem::remove_all(directory_);
    runtime::NodeOptions options;
    options.driver.machine_thread = false;
    options.driver.apply_commands_max = 1024;
    options.state_check_micros = 0;
    options.log = nullptr;
    options.cluster = 42;
    options.id = {1, 0};
    options.directory = directory_;
    options.founding.emplace().voters.insert(options.id);
    options.segment_bytes = 1 << 20;
    options.tls = tls;
    node = *runtime::NodeThread::Start(options, machine_, nullptr);
    EXPECT_EQ(node->ServeClients("127.0.0.1:0"), absl::OkStatus());
    node->Run([this](runtime::Node& inner) { address = inner.client_address(); });
  }
  ~Member() {
    node.reset();
    std::filesystem::remove_all(directory_);
  }

 private:
  const std::string directory_;
  runtime::MapMachine map_;
  runtime::SessionMachine machine_{map_};

 public:
  std::unique_ptr<runtime::NodeThread> node;
  std::string address;
};

ClientOptions ShortTimeoutOptions() {
  ClientOptions options;
  options.default_timeout = std::chrono::seconds(1);
  return options;
}

TEST(ClientTest, SupportsBlockingAndAsynchronousCalls) {
  Member member;
  Client client({member.address}, {});
  EXPECT_EQ(client.status(), absl::OkStatus());
  EXPECT_TRUE(client.Propose("a=1").ok());
  EXPECT_EQ(client.Propose("a=2").reply, "1");
  EXPECT_EQ(client.Read("a").reply, "2");
  EXPECT_EQ(client.Read("a", ReadLevel::kStale).reply, "2");
  const Answer missing = client.Read("b");
  EXPECT_EQ(missing.outcome, Outcome::kRefused);
  EXPECT_EQ(missing.why.code(), absl::StatusCode::kNotFound);

  std::atomic<int> done = 0;
  std::promise<Outcome> waited;
  for (int i = 0; i < 2000; ++i) {
    client.Propose("n=" + std::to_string(i), [&done](const Answer& answer) { done += answer.ok() ? 1 : 0; });
  }
  client.Read("n", ReadLevel::kLinearizable, [&](const Answer&) { waited.set_value(client.Propose("x=1").outcome); });
  EXPECT_EQ(waited.get_future().get(), Outcome::kRefused) << "a callback waited for its own client";
  EXPECT_TRUE(client.Propose("last=1").ok());
  EXPECT_EQ(done, 2000);
  EXPECT_EQ(client.Read("n").reply, "1999");
}

TEST(ClientTest, AddressesManyGroups) {
  runtime::EventLoop loop;
  runtime::TcpNetwork network(loop, nullptr);
  runtime::FakeGroups groups(loop);
  const std::string address = groups.Start(1, network, "127.0.0.1:0");
  groups.Start(2, network, "127.0.0.1:0");
  groups.Place(7, {1});
  groups.Place(8, {2, 1});
  const std::string large(2 << 20, 'x');
  std::thread server([&loop] { loop.Run(); });
  {
    ClientOptions options;
    options.default_timeout = std::chrono::seconds(60);
    Client client({address}, options);
    EXPECT_EQ(client.group(7).Propose("a").reply, "1");
    EXPECT_EQ(client.group(8).ProposeAsync(large).get().reply, "1");
    EXPECT_EQ(client.group(8).Read("").reply, "1");
    EXPECT_EQ(client.group(9).Propose("a").why.code(), absl::StatusCode::kNotFound);
    std::promise<std::string> posted;
    const auto call = [&posted](client::MultiCaller& caller) {
      caller.Call(7, runtime::ClientCallKind::kPropose, "b",
                  [&posted](const Answer& answer) { posted.set_value(answer.reply); });
    };
    EXPECT_EQ(client.Post(call), absl::OkStatus());
    EXPECT_EQ(posted.get_future().get(), "2");
  }
  loop.Stop();
  server.join();
  EXPECT_TRUE(groups.words(8) == std::vector{large});
}

TEST(ClientTest, DestructorCompletesPendingRequests) {
  int answers = 0;
  {
    Client client({"127.0.0.1:1"}, {});
    for (int i = 0; i < 10; ++i)
      client.Propose("a", [&answers](const Answer& answer) {
        ++answers;
        EXPECT_EQ(answer.outcome, Outcome::kRefused);
      });
  }
  EXPECT_EQ(answers, 10);
}

TEST(ClientTest, InvalidOptionsAreRejected) {
  for (const char* address : {"host", "host:0", "host:97600", ":1"}) {
    EXPECT_EQ(Client({address}, {}).status().code(), absl::StatusCode::kInvalidArgument) << address;
  }
  EXPECT_EQ(Client({}, {}).Propose("a").why.code(), absl::StatusCode::kInvalidArgument);
  ClientOptions options;
  options.window = 100'000;
  EXPECT_EQ(Client({"host:1"}, options).status().code(), absl::StatusCode::kInvalidArgument);
  options = {};
  options.requests_max = 1;
  Client client({"127.0.0.1:1"}, options);
  client.Propose("a", [](const Answer&) {});
  EXPECT_EQ(client.Propose("b").why.code(), absl::StatusCode::kResourceExhausted);
}

TEST(ClientTest, MembersRefuseToServeWhatClientsCouldNotUse) {
  Member member;
  EXPECT_EQ(member.node->ServeClients("127.0.0.1:0").code(), absl::StatusCode::kFailedPrecondition);
  runtime::MapMachine plain;
  runtime::NodeOptions options;
  options.driver.machine_thread = false;
  options.driver.apply_commands_max = 1024;
  options.state_check_micros = 0;
  options.log = nullptr;
  options.cluster = 42;
  options.id = {1, 0};
  options.directory = testing::TempDir() + "/client_test_plain";
  options.founding.emplace().voters.insert(options.id);
  const auto node = runtime::NodeThread::Start(options, plain, nullptr);
  ASSERT_TRUE(node.ok()) << node.status();
  const absl::Status status = (*node)->ServeClients("127.0.0.1:0");
  EXPECT_NE(status.message().find("SessionMachine"), absl::string_view::npos) << status;
}

TEST(ClientTest, TlsRequiresACertificateFromTheAuthority) {
  runtime::Certificates ours(testing::TempDir() + "/client_ours");
  runtime::Certificates others(testing::TempDir() + "/client_others");
  Member member(ours.Make("lockstep-node-1"));
  const auto ask = [&member](const runtime::TlsFiles& files, ClientOptions options = ShortTimeoutOptions()) {
    options.tls = TlsFiles{files.certificate, files.key, files.authority, ""};
    return Client({member.address}, options).Propose("a=1");
  };
  const runtime::TlsFiles mine = ours.Make("somebody");
  const Answer answer = ask(mine, {.default_timeout = std::chrono::seconds(60)});
  EXPECT_TRUE(answer.ok()) << answer.why;
  runtime::TlsFiles strange = others.Make("somebody");
  EXPECT_EQ(ask(strange).outcome, Outcome::kRefused);
  strange.authority = mine.authority;
  EXPECT_EQ(ask(strange).outcome, Outcome::kRefused);
  EXPECT_EQ(Client({member.address}, ShortTimeoutOptions()).Propose("a=1").outcome, Outcome::kRefused)
      << "in the clear";
}

TEST(ClientTest, ServerWithoutAMemberNameIsRejected) {
  runtime::Certificates ours(testing::TempDir() + "/client_ours");
  Member member(ours.Make("somebody-else"));
  const runtime::TlsFiles mine = ours.Make("somebody");
  ClientOptions options = ShortTimeoutOptions();
  options.tls = TlsFiles{mine.certificate, mine.key, mine.authority, ""};
  const Answer answer = Client({member.address}, options).Propose("a=1");
  EXPECT_EQ(answer.outcome, Outcome::kRefused);
  EXPECT_NE(answer.why.message().find("the certificate was issued to somebody-else"), absl::string_view::npos)
      << answer.why;
}

}  // namespace
}  // namespace lockstep
