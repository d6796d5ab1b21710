#include "runtime/posix/tls.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "runtime/posix/testing/test_certificates.h"

namespace lockstep::runtime {
namespace {

// Link holds both ends of a TLS connection within this process.
struct Link {
  Link(const TlsContext& calling, const TlsContext& serving, const std::string& address = "127.0.0.1:1") {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
    caller = calling.Client(sockets[0], address);
    server = serving.Server(sockets[1]);
    for (int turn = 0; turn < 10; ++turn) {
      TlsProgress progress;
      if (caller_status.ok() && !caller_is_up) Advance(*caller, caller_status, caller_is_up);
      if (server_status.ok() && !server_is_up) Advance(*server, server_status, server_is_up);
    }
  }
  ~Link() {
    caller.reset();
    server.reset();
    for (const int socket : sockets) close(socket);
  }
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  static void Advance(TlsSession& session, absl::Status& status, bool& is_up) {
    TlsProgress progress;
    const auto done = session.Handshake(&progress);
    status = done.status();
    is_up = done.ok() && *done;
  }
  bool is_up() const { return caller_is_up && server_is_up; }
  // Writes `bytes` on the client side, and returns the result of the server's read.
  absl::StatusOr<TlsProgress> Carry(const std::string& bytes) {
    const auto written = caller->Write(bytes);
    if (!written.ok()) return written.status();
    return server->Read(space);
  }

  std::array<int, 2> sockets{};
  std::unique_ptr<TlsSession> caller;
  std::unique_ptr<TlsSession> server;
  bool caller_is_up = false;
  bool server_is_up = false;
  absl::Status caller_status;
  absl::Status server_status;
  std::array<char, 1000> space{};
};

class TlsTest : public testing::Test {
 protected:
  TlsTest() { signal(SIGPIPE, SIG_IGN); }
  std::shared_ptr<TlsContext> Load(const TlsFiles& files, const TlsPolicy& policy = {}) {
    auto context = TlsContext::Load(files, policy, [this](TlsEvent event, const std::string&, const absl::Status& why) {
      events.push_back(event);
      reason = std::string(why.message());
    });
    EXPECT_TRUE(context.ok()) << context.status();
    return *std::move(context);
  }
  static std::string Folder() {
    return testing::TempDir() + "/" + testing::UnitTest::GetInstance()->current_test_info()->name();
  }

  Certificates certificates{Folder()};
  std::vector<TlsEvent> events;
  std::string reason;
};

TEST_F(TlsTest, ChangedFilesCountForNewConnections) {
  const auto server = Load(certificates.Make("server"));
  const auto caller = Load(certificates.Make("caller"));
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "server");
  certificates.Make("other");
  certificates.Run("cp other.key server.key");
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "server") << "the certificate and the key do not fit";
  EXPECT_EQ(events, std::vector{TlsEvent::kKeptOld});
  certificates.Run("cp other.pem server.pem");
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "other");
  EXPECT_EQ(events.back(), TlsEvent::kReloaded);
  const size_t told = events.size();
  certificates.Run("touch server.pem && cp server.pem same && mv same server.pem && rm server.key");
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "other");
  ASSERT_EQ(events.size(), told + 1) << "the same contents are no news, a missing file is";
  EXPECT_EQ(events.back(), TlsEvent::kKeptOld);
  EXPECT_NE(reason.find("server.key"), std::string::npos) << reason;
}

TEST_F(TlsTest, FilesThatHangHoldUpNoConnection) {
  const auto server = Load(certificates.Make("server"));
  const auto caller = Load(certificates.Make("caller"));
  certificates.Run("rm server.pem && mkfifo server.pem");
  server->Refresh();
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "server");

  certificates.Make("other");
  certificates.Run("cp other.key server.key && ln server.pem fifo && (exec 3>fifo && mv other.pem server.pem)");
  for (int i = 0; i < 60'000 && events.empty(); ++i, usleep(1000)) server->Refresh();
  EXPECT_EQ(Link(*caller, *server).caller->peer_name(), "other");
}

TEST_F(TlsTest, OnlyAVerifiedCertificateHasASubject) {
  const auto server = Load(certificates.Make("server"));
  const TlsFiles files = certificates.Make("caller");
  EXPECT_EQ(Link(*Load(files), *server).caller->peer_subject(), "CN=server");
  EXPECT_EQ(Link(*Load(files, {.verify = TlsVerify::kNever}), *server).caller->peer_subject(), "");
}

TEST_F(TlsTest, WhoeverIsRevokedIsRefusedAndCutOff) {
  TlsFiles files = certificates.Make("server");
  files.revoked = certificates.Revoke("");
  const auto server = Load(files);
  const auto guest = Load(certificates.Make("guest"));
  const auto friendly = Load(certificates.Make("friend"));
  Link of_guest(*guest, *server);
  Link of_friend(*friendly, *server);
  ASSERT_TRUE(of_guest.is_up() && of_friend.is_up()) << of_guest.server_status << of_friend.server_status;
  EXPECT_TRUE(of_guest.Carry("before").ok());
  certificates.Revoke("guest");
  EXPECT_NE(Link(*guest, *server).server_status.message().find("certificate revoked"), std::string::npos);
  while (server->Refresh()) {
  }
  EXPECT_EQ(of_guest.server->Read(of_guest.space).status().code(), absl::StatusCode::kPermissionDenied);
  EXPECT_FALSE(of_guest.Carry("after").ok());
  EXPECT_NE(reason.find("the certificate of 'guest': certificate revoked"), std::string::npos) << reason;
  EXPECT_TRUE(of_friend.Carry("after").ok());
}

// The certificate revocation list changes while a TLS handshake is in progress.
TEST_F(TlsTest, RevocationAppliesToHandshakesInProgress) {
  TlsFiles files = certificates.Make("server");
  files.revoked = certificates.Revoke("");
  const auto server = Load(files);
  const auto guest = Load(certificates.Make("guest"));
  std::array<int, 2> sockets{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
  const auto begun = server->Server(sockets[1]);
  const auto calling = guest->Client(sockets[0], "127.0.0.1:1");
  certificates.Revoke("guest");
  server->Refresh();
  absl::Status status;
  for (int turn = 0; turn < 10 && status.ok(); ++turn) {
    TlsProgress progress;
    EXPECT_TRUE(calling->Handshake(&progress).ok());
    status = begun->Handshake(&progress).status();
  }
  EXPECT_EQ(status.code(), absl::StatusCode::kPermissionDenied);
  for (const int socket : sockets) close(socket);
}

TEST_F(TlsTest, AnotherAuthorityEndsManyConnectionsAFewAtATime) {
  const auto server = Load(certificates.Make("server"));
  const auto caller = Load(certificates.Make("caller"));
  std::vector<std::unique_ptr<Link>> links(100);
  for (auto& link : links) link = std::make_unique<Link>(*caller, *server);
  EXPECT_FALSE(server->Refresh()) << "nothing has changed";
  Certificates others(Folder() + "/others");
  certificates.Run("cp others/authority.pem authority.pem");
  int turns = 1;
  while (server->Refresh()) ++turns;
  EXPECT_GT(turns, 2);
  for (const auto& link : links) {
    EXPECT_EQ(link->server->Read(link->space).status().code(), absl::StatusCode::kPermissionDenied);
  }
}

TEST_F(TlsTest, NodesAreServersForTheirHosts) {
  const std::string here = "subjectAltName=IP:127.0.0.1,DNS:here.example\n";
  const auto server = Load(certificates.Make("server", here), {.refuses_clients = true});
  const auto node =
      Load(certificates.Make("node", here + "extendedKeyUsage=serverAuth,clientAuth"), {.checks_host = true});
  const auto client = Load(certificates.Make("client", here + "extendedKeyUsage=clientAuth"));
  for (const std::string address : {"127.0.0.1:1", "here.example:1"}) {
    const Link link(*node, *server, address);
    EXPECT_TRUE(link.is_up()) << address << link.caller_status << link.server_status;
    EXPECT_TRUE(link.server->CheckHost(address).ok());
    EXPECT_FALSE(link.server->CheckHost("127.0.0.2:1").ok());
    EXPECT_FALSE(link.server->CheckHost("example:1").ok());
  }
  for (const std::string address : {"127.0.0.2:1", "[::1]:1", "there.example:1"}) {
    EXPECT_EQ(Link(*node, *server, address).caller_status.message(),
              "the certificate of 'server' (for 127.0.0.1, here.example) is not valid for " + address);
  }
  EXPECT_EQ(Link(*client, *server).server_status.message(),
            "the certificate of 'client' (for 127.0.0.1, here.example) is one for clients alone");
}

TEST_F(TlsTest, NamesAndHostsMayBePrescribed) {
  const auto one = Load(certificates.Make("one", "subjectAltName=DNS:a.example"));
  const auto two = Load(certificates.Make("two", "subjectAltName=DNS:b.example"));
  const TlsFiles files = certificates.Make("server");
  const auto by_name = Load(files, {.common_names = {"three", "one"}});
  const auto by_host = Load(files, {.hosts = {"b.example"}});
  EXPECT_TRUE(Link(*one, *by_name).is_up());
  EXPECT_FALSE(Link(*two, *by_name).server_is_up);
  EXPECT_FALSE(Link(*one, *by_host).server_is_up);
  EXPECT_TRUE(Link(*two, *by_host).is_up());
}

// The peer can distinguish a clean shutdown from a truncated stream.
TEST_F(TlsTest, CleanShutdownIsReported) {
  const auto server = Load(certificates.Make("server"));
  const auto caller = Load(certificates.Make("caller"));
  for (const bool is_clean : {true, false}) {
    Link link(*caller, *server);
    ASSERT_TRUE(link.is_up());
    if (is_clean) link.caller->Close();
    shutdown(link.sockets[0], SHUT_WR);
    const absl::Status status = link.server->Read(link.space).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kOutOfRange);
    EXPECT_EQ(status.message().find("without a word") == std::string::npos, is_clean) << status;
  }
  EXPECT_TRUE(events.empty());
}

// A password-protected private key is refused, because a server cannot prompt for the password.
TEST_F(TlsTest, AKeyWithAPasswordIsRefused) {
  const TlsFiles files = certificates.Make("server");
  certificates.Run("openssl ec -in server.key -aes256 -passout pass:secret -out locked && mv locked server.key");
  const auto context = TlsContext::Load(files);
  EXPECT_NE(context.status().message().find("server.key"), std::string::npos) << context.status();
}

}  // namespace
}  // namespace lockstep::runtime
