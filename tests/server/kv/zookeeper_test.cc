// Tests the embedded server's ZooKeeper ports, with real sockets and TLS.
#include <gmock/gmock.h>

#include <array>
#include <optional>
#include <thread>

#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/request.h"
#include "runtime/posix/tcp_network.h"
#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

using testing::HasSubstr;
using testing::UnorderedElementsAre;
using znodes::Error;
using znodes::JuteReader;
using znodes::JuteWriter;
using znodes::OpCode;

// ZooKeeperClient has one session, and one request in flight.
class ZooKeeperClient final : private runtime::ConnectionHandler {
 public:
  // The client uses TLS if `tls.authority` is set, and presents a certificate if `tls.certificate` is set.
  // It resumes the session of `former`, unless that is null.
  explicit ZooKeeperClient(const std::string& address, const TlsFiles& tls = {},
                           const ZooKeeperClient* former = nullptr)
      : network_(loop_, LoadContext(tls)), connection_(network_.Connect(address, *this)) {
    std::string handshake;
    const ZooKeeperClient& owner = former != nullptr ? *former : *this;
    JuteWriter(handshake).Int(0).Long(0).Int(40'000).Long(owner.session_).String(owner.password_);
    const std::string response = Exchange(handshake).value_or("");
    JuteReader in(response);
    in.Int();
    const int32_t timeout_millis = in.Int();
    session_ = in.Long();
    password_ = in.String();
    has_session_ = in.ok() && timeout_millis > 0;
  }

  bool has_session() const { return has_session_; }

  // Runs `operation` and returns its error code. Stores the response's body in `body`, if that is not null.
  Error Call(const znodes::Operation& operation, std::string* body = nullptr) {
    std::string request;
    JuteWriter(request).Int(++xid_).Int(static_cast<int32_t>(operation.op));
    znodes::EncodeRequest({operation}, request);
    const std::string response = Exchange(request).value();
    JuteReader in(response);
    EXPECT_EQ(in.Int(), xid_);
    in.Long();
    const auto error = static_cast<Error>(in.Int());
    if (body != nullptr) *body = in.rest();
    return error;
  }

  Error Create(std::string_view path, znodes::Id owner) {
    return Call({.op = OpCode::kCreate, .path = path, .acl = {{znodes::kPermitAll, owner}}});
  }
  Error Read(std::string_view path) { return Call({.op = OpCode::kGetData, .path = path}); }

  // Returns the connection's identities as "scheme:id".
  std::vector<std::string> WhoAmI() {
    std::string body;
    EXPECT_EQ(Call({.op = OpCode::kWhoAmI}, &body), Error::kOk);
    std::vector<std::string> identities;
    for (const znodes::Id& id : JuteReader(body).Ids()) {
      identities.push_back(std::string(id.scheme) + ":" + std::string(id.id));
    }
    return identities;
  }

 private:
  static std::shared_ptr<runtime::TlsContext> LoadContext(const TlsFiles& tls) {
    if (tls.authority.empty()) return nullptr;
    // TlsContext allows only gRPC clients to have no certificate, so a client without one sets `is_grpc_client`. It
    // then offers HTTP/2 in the TLS handshake, which the ZooKeeper port must ignore.
    return Must(runtime::TlsContext::Load({tls.certificate, tls.key, tls.authority, ""},
                                          {.checks_host = true, .is_grpc_client = tls.certificate.empty()}));
  }

  // Sends a frame and returns the next one, or nullopt if the connection is closed first.
  std::optional<std::string> Exchange(const std::string& payload) {
    std::string frame;
    JuteWriter(frame).String(payload);
    connection_->Write({runtime::SharedBytes(std::move(frame))});
    while (!is_closed_) {
      JuteReader in(received_);
      const std::string response(in.String());
      if (in.ok()) {
        received_ = std::string(in.rest());
        return response;
      }
      loop_.Run();
    }
    return std::nullopt;
  }

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override {
    received_.append(space_.data(), count);
    loop_.Stop();
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status&) override {
    is_closed_ = true;
    loop_.Stop();
  }

  runtime::EventLoop loop_;
  runtime::TcpNetwork network_;
  const std::unique_ptr<runtime::Connection> connection_;
  std::array<char, 4096> space_{};
  std::string received_;
  int64_t session_ = 0;
  std::string password_ = std::string(16, '\0');
  int32_t xid_ = 0;
  bool is_closed_ = false;
  bool has_session_ = false;
};

// Retries for at most kTimeout, because a new cluster refuses sessions until it has agreed on its version.
std::unique_ptr<ZooKeeperClient> OpenSession(const std::string& address, const TlsFiles& tls = {}) {
  constexpr std::chrono::milliseconds kPause(50);
  for (std::chrono::milliseconds left = kTimeout; left.count() > 0; left -= kPause) {
    auto client = std::make_unique<ZooKeeperClient>(address, tls);
    if (client->has_session()) return client;
    std::this_thread::sleep_for(kPause);
  }
  throw std::runtime_error(address + " grants no session");
}

ServerOptions WithZooKeeperPort() {
  ServerOptions options = QuietOptions();
  options.zookeeper_address = "127.0.0.1:0";
  // The long timeout keeps connections from being closed on a loaded machine.
  options.election_timeout = std::chrono::seconds(2);
  return options;
}

TEST(ZooKeeperPortTest, ZnodesSurviveARestartAndOnlyTheOptionOpensThePort) {
  ServerOptions options = WithZooKeeperPort();
  auto server = Must(Server::Start(options));
  const std::string address = server->zookeeper_address();
  EXPECT_THAT(address, testing::MatchesRegex("127.0.0.1:[1-9][0-9]*"));
  EXPECT_EQ(server->secure_zookeeper_address(), "");
  EXPECT_EQ(OpenSession(address)->Create("/kept", {"world", "anyone"}), Error::kOk);

  ServerOptions other = QuietOptions();
  other.zookeeper_address = address;
  EXPECT_THAT(Server::Start(other).status().ToString(), HasSubstr("cannot open the port for ZooKeeper clients"));

  server.reset();
  server = Must(Server::Start(options));
  EXPECT_EQ(OpenSession(server->zookeeper_address())->Read("/kept"), Error::kOk);

  server.reset();
  options.zookeeper_address = "";
  EXPECT_EQ(Must(Server::Start(options))->zookeeper_address(), "");
}

TEST(ZooKeeperPortTest, ASessionDoesNotSurviveARestore) {
  const auto server = Must(Server::Start(WithZooKeeperPort()));
  const auto session = OpenSession(server->zookeeper_address());
  EXPECT_EQ(session->Create("/kept", {"world", "anyone"}), Error::kOk);
  const std::string backup = NewDirectory() + "/backup";
  Must(server->client().Backup(backup));
  EXPECT_TRUE(ZooKeeperClient(server->zookeeper_address(), {}, session.get()).has_session());
  for (const StorageEngine engine : {StorageEngine::kMemory, StorageEngine::kDisk}) {
    ServerOptions options = WithZooKeeperPort();
    options.storage_engine = engine;
    ASSERT_EQ(Server::Restore(backup, options), absl::OkStatus());
    const auto restored = Must(Server::Start(options));
    EXPECT_EQ(OpenSession(restored->zookeeper_address())->Read("/kept"), Error::kOk);
    EXPECT_FALSE(ZooKeeperClient(restored->zookeeper_address(), {}, session.get()).has_session());
  }
}

TEST(ZooKeeperPortTest, ACertificateGivesAnX509Identity) {
  ServerOptions options = WithZooKeeperPort();
  options.secure_zookeeper_address = "127.0.0.1:0";
  const TlsFiles tls = options.client_tls = NewCertificates();
  const auto server = Must(Server::Start(options));
  const std::string secure_address = server->secure_zookeeper_address();
  const auto secure = OpenSession(secure_address, tls);
  const auto plain = OpenSession(server->zookeeper_address());
  EXPECT_THAT(secure->WhoAmI(), UnorderedElementsAre("ip:127.0.0.1", "x509:CN=root"));
  EXPECT_THAT(plain->WhoAmI(), UnorderedElementsAre("ip:127.0.0.1"));

  EXPECT_EQ(plain->Create("/ours", {"x509", "CN=root"}), Error::kOk);
  EXPECT_EQ(plain->Create("/theirs", {"x509", "CN=other"}), Error::kOk);
  EXPECT_EQ(plain->Create("/local", {"ip", "127.0.0.0/8"}), Error::kOk);
  EXPECT_EQ(secure->Read("/ours"), Error::kOk);
  EXPECT_EQ(secure->Read("/theirs"), Error::kNoAuth);
  EXPECT_EQ(secure->Read("/local"), Error::kOk);
  EXPECT_EQ(plain->Read("/ours"), Error::kNoAuth);

  TlsFiles of_another_authority = NewCertificates();
  of_another_authority.authority = tls.authority;
  EXPECT_FALSE(ZooKeeperClient(secure_address, of_another_authority).has_session());
  EXPECT_FALSE(ZooKeeperClient(secure_address, {.authority = tls.authority}).has_session());
  EXPECT_FALSE(ZooKeeperClient(secure_address).has_session());
}

TEST(ZooKeeperPortTest, WithoutAnAuthorityTlsGivesNoIdentity) {
  ServerOptions options = WithZooKeeperPort();
  options.secure_zookeeper_address = std::exchange(options.zookeeper_address, "");
  const TlsFiles tls = NewCertificates();
  options.client_tls = {.certificate = tls.certificate, .key = tls.key};
  const auto server = Must(Server::Start(options));
  EXPECT_EQ(server->zookeeper_address(), "");
  for (const TlsFiles& client_tls : {tls, TlsFiles{.authority = tls.authority}}) {
    EXPECT_THAT(OpenSession(server->secure_zookeeper_address(), client_tls)->WhoAmI(),
                UnorderedElementsAre("ip:127.0.0.1"));
  }
}

TEST(ZooKeeperPortTest, AnErrorNamesTheOption) {
  for (const char* address : {"2181", "localhost", "http://localhost:2181", "localhost:1,localhost:2"}) {
    ServerOptions options = QuietOptions();
    options.zookeeper_address = address;
    EXPECT_THAT(Server::Start(options).status().ToString(), HasSubstr("ServerOptions::zookeeper_address")) << address;
  }
  ServerOptions options = QuietOptions();
  options.secure_zookeeper_address = "127.0.0.1:0";
  EXPECT_THAT(Server::Start(options).status().ToString(), HasSubstr("ServerOptions::client_tls"));
}

}  // namespace
}  // namespace lockstep::kv
