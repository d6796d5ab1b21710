#include "server/zookeeper/sim/visitors.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/files/conversion.h"
#include "server/zookeeper/four_letter_words.h"
#include "server/zookeeper/sim/evidence.h"
#include "server/zookeeper/sim/kerberos.h"
#include "server/zookeeper/sim/request_generator.h"

namespace lockstep::sim::zk {
namespace {

using znodes::OpCode;

constexpr uint32_t kVisitorClient = 255;
constexpr int32_t kBadXid = 1'000;
constexpr int64_t kProbeMicros = 2'000'000;

}  // namespace

Connection& Visitors::Connect(const Target& target, const Handshake& request,
                              std::function<void(Connection&)> established, std::function<void()> closed) {
  const auto answered = [this, index = connections_.size(), established = std::move(established)](const Handshake&) {
    if (connections_[index]->is_established() && established != nullptr) established(*connections_[index]);
  };
  return *connections_.emplace_back(
      std::make_unique<Connection>(context_, kVisitorClient, target, request,
                                   Connection::Callbacks{.answered = answered, .closed = std::move(closed)}));
}

void Visitors::Visit(const Session& other) {
  const std::optional<Target> target = context_.pick_target(other.ledger());
  if (!target.has_value()) return;
  const uint64_t kind = context_.world.choices.Below(6);
  if (kind < 2) return SendWord(*target);
  if (kind == 2 && other.id() != 0) {
    Handshake request = other.handshake();
    request.password[context_.world.choices.Below(request.password.size())] ^= 1;
    request.is_read_only = request.has_read_only_flag && context_.OneIn(2);
    Connect(*target, request, nullptr, nullptr);
  } else if (kind == 3) {
    Connect(*target, {.last_zxid = target->ledger->zxid() + 1'000'000}, nullptr,
            [this] { context_.Reach(Goal::kFutureZxidRefused); });
  } else {
    const auto was_sent = std::make_shared<bool>(false);
    const auto send = [this, was_sent](Connection& connection) {
      connection.LogInIfRequired();
      SendBadFrame(connection);
      *was_sent = true;
    };
    Connect(*target, {}, send, [this, was_sent] {
      if (*was_sent) context_.Reach(Goal::kBadFrameRefused);
    });
  }
}

void Visitors::VisitAsGuest() {
  constexpr znodes::SessionId kGuestSession = 0x6775657374;
  const std::optional<Target> target = context_.pick_target(nullptr);
  if (!target.has_value()) return;
  const auto established = [this, &ledger = *target->ledger](Connection& connection) {
    if (context_.OneIn(3)) return LogInWithKerberos(connection, ledger);
    if (context_.OneIn(2)) return LogInWithDigestMd5(connection, ledger);
    znodes::Request auth{{.op = OpCode::kAuth, .data = ""}};
    auth.scheme = context_.Pick({"ip", "ip", "ip", "ip", "ip", "x509", "sasl"});
    if (auth.scheme != "ip") return SendRefused(connection, auth);
    connection.Send(auth, nullptr);
    if (!context_.options.required_schemes.empty()) return SendRefused(connection, generator_.Draw(ledger.tree()));
    SendAndHalfClose(connection, ledger);
  };
  // The guest may have been to another member just before, and may have a read-only session from there.
  Handshake request{.last_zxid = context_.OneIn(2) ? target->ledger->zxid() : 0, .is_read_only = true};
  if (context_.OneIn(4)) {
    request.session = kGuestSession;
    request.password = kReadOnlyPassword;
  }
  Connect(*target, request, established, nullptr);
}

void Visitors::LogInWithDigestMd5(Connection& connection, const Ledger& ledger) {
  if (context_.options.sasl_passwords.empty()) return FailLogin(connection, ledger, "");
  connection.Send({{.op = OpCode::kSasl, .data = ""}}, [this, &connection, &ledger](const Response& challenge) {
    const std::string user(context_.OneIn(8) ? "nobody" : kSaslUser);
    const std::string password(context_.OneIn(4) ? "" : kSaslPassword);
    const DigestAnswer answer = AnswerChallenge(znodes::JuteReader(challenge.body).String(), user, password);
    if (user != kSaslUser || password != kSaslPassword) return FailLogin(connection, ledger, answer.token);
    context_.sasl_proofs[answer.token] = kSaslUser;
    SendToken(connection, answer.token, answer.confirmation, [this] { context_.Reach(Goal::kSaslLogin); });
    UseLogin(connection, ledger);
  });
}

void Visitors::LogInWithKerberos(Connection& connection, const Ledger& ledger) {
  const KerberosUser user = kKerberosUsers[context_.world.choices.Below(std::size(kKerberosUsers))];
  const char kind = context_.OneIn(4) ? context_.Pick({kAnonymousTicket, kExpiredTicket})
                                      : context_.Pick({kPlainTicket, kMutualTicket});
  const std::string ticket = kind + std::string(user.principal);
  if (context_.options.start_kerberos == nullptr || kind == kExpiredTicket)
    return FailLogin(connection, ledger, ticket);
  if (kind == kMutualTicket) SendToken(connection, ticket, std::string(kServerProof), [] {});
  // The server offers no security layer, and the client agrees with the same message.
  const std::string offer = Signed(ticket, std::string{1, 0, 0, 0});
  SendToken(connection, kind == kMutualTicket ? "" : ticket, offer, [=, this, &connection, &ledger] {
    if (context_.OneIn(5)) {
      return FailLogin(connection, ledger,
                       context_.Pick({Signed(ticket, std::string{4, 0, 0, 0}), Signed(ticket, "\1"), "x" + offer}));
    }
    if (kind == kAnonymousTicket || user.identity.empty()) return FailLogin(connection, ledger, offer);
    context_.sasl_proofs[offer] = user.identity;
    SendToken(connection, offer, std::nullopt, [this] { context_.Reach(Goal::kKerberosLogin); });
    UseLogin(connection, ledger);
  });
}

void Visitors::SendToken(Connection& connection, std::string_view token, std::optional<std::string> expected,
                         std::function<void()> done) {
  auto check = [this, expected = std::move(expected), done = std::move(done)](const Response& response) {
    if (znodes::JuteReader(response.body).Buffer() == expected) return done();
    std::string body;
    znodes::JuteWriter(body).Buffer(expected);
    context_.world.Fail("WellFormedResponses", kNoNode,
                        "sasl returns a wrong token" + DescribeDifference(OpCode::kSasl, {.body = body}, response));
  };
  connection.Send({{.op = OpCode::kSasl, .data = token}}, std::move(check));
}

void Visitors::UseLogin(Connection& connection, const Ledger& ledger) {
  connection.Send({{.op = OpCode::kWhoAmI}}, nullptr);
  if (context_.OneIn(6)) return FailLogin(connection, ledger, "");  // A second login must fail.
  SendAndHalfClose(connection, ledger);
}

void Visitors::FailLogin(Connection& connection, const Ledger& ledger, std::string_view token) {
  const zookeeper::Options& options = context_.options;
  if (options.has_sasl() && (!options.allows_failed_sasl || !options.required_schemes.empty())) {
    return SendRefused(connection, {{.op = OpCode::kSasl, .data = token}});
  }
  SendToken(connection, token, std::nullopt, [this] { context_.Reach(Goal::kFailedLoginTolerated); });
  connection.LogInIfRequired();
  connection.Send({{.op = OpCode::kWhoAmI}}, nullptr);
  SendAndHalfClose(connection, ledger);
}

void Visitors::SendAndHalfClose(Connection& connection, const Ledger& ledger) {
  for (int count = context_.Pick({1, 3, 8}); count > 0; --count)
    connection.Send(generator_.Draw(ledger.tree()), nullptr);
  connection.HalfClose();
}

void Visitors::SendRefused(Connection& connection, const znodes::Request& request) {
  std::string body;
  znodes::EncodeRequest(request, body);
  const int32_t xid = request.op == OpCode::kPing ? znodes::kPingXid : kBadXid;
  connection.SendBadFrame(xid, RequestFrame(xid, request.op, body), /*is_fatal=*/true);
  connection.Send({{.op = OpCode::kExists, .path = "/"}}, nullptr);
}

void Visitors::ResumeInherited(const Target& target, const Ledger* parent) {
  const auto look = [](Connection& connection) {
    connection.LogInIfRequired();
    connection.Send({{.op = OpCode::kGetChildren, .path = "/"}}, nullptr);
    connection.Send({{.op = OpCode::kCloseSession}}, nullptr);
  };
  const auto start_anew = [this, target, look](const Handshake&) { Connect(target, {}, look, nullptr); };
  for (const znodes::SessionId id : target.ledger->tree().sessions()) {
    const Ledger::Session* const session = parent == nullptr ? nullptr : parent->FindSession(id);
    if ((parent != nullptr && session == nullptr) || !target.ledger->IsInherited(id) || !context_.OneIn(3)) continue;
    const znodes::Password derived = zookeeper::files::PasswordOf(id);
    const Handshake request{
        .session = id,
        .password = session != nullptr ? session->password : std::string(derived.data(), derived.size())};
    connections_.push_back(std::make_unique<Connection>(context_, kVisitorClient, target, request,
                                                        Connection::Callbacks{.answered = start_anew}));
  }
}

// If a bad frame takes effect, the history check (Ledger) reports it as a write that no client sent.
void Visitors::SendBadFrame(Connection& connection) {
  const znodes::Request write{{.op = OpCode::kSetData, .path = "/a", .data = "visitor"}};
  if (context_.OneIn(2)) connection.Send(write, nullptr);
  std::string frame;
  std::string body;
  bool is_fatal = true;
  switch (context_.world.choices.Below(4)) {
    case 0:
      znodes::JuteWriter(frame).Int(context_.Pick({-1, INT32_MIN, INT32_MAX, 0, 7})).Long(0);
      break;
    case 1:
      znodes::EncodeRequest(
          {{.op = OpCode::kSetData, .path = "/a", .data = std::string(context_.options.request_bytes_max, 'x')}}, body);
      frame = RequestFrame(kBadXid, OpCode::kSetData, body);
      break;
    case 2:
      znodes::EncodeRequest(write, body);
      body.resize(context_.world.choices.Below(body.size()));
      frame = RequestFrame(kBadXid, write.op, body);
      is_fatal = false;
      break;
    default:
      frame = RequestFrame(kBadXid, static_cast<OpCode>(context_.Pick({0, 10, 999, -2})), "");
  }
  connection.SendBadFrame(kBadXid, std::move(frame), is_fatal);
  connection.Send({{.op = OpCode::kExists, .path = "/"}}, nullptr);
}

void Visitors::SendWord(const Target& target) {
  const std::vector<std::string> words = zookeeper::FourLetterWords();
  const std::string& word = words[context_.world.choices.Below(words.size())];
  const auto changed = [this, word, server = target.server, index = sockets_.size()] {
    Socket& socket = *sockets_[index];
    if (socket.is_open() || socket.input().empty()) return;
    context_.Reach(Goal::kWordAnswered);
    const bool is_enabled = word == "srvr" || (word == "isro" && context_.options.allows_read_only) ||
                            !context_.options.four_letter_words.empty();
    const bool is_refused = socket.input().find("not in the whitelist") != std::string::npos;
    if (is_enabled != is_refused && (word != "ruok" || is_refused || socket.input() == "imok")) return;
    context_.world.Fail("WellFormedResponses", {server, 0}, absl::StrCat(word, " returns: ", socket.input()));
  };
  sockets_.push_back(std::make_unique<Socket>(context_, context_.NewAddress(kVisitorClient), target, word, changed));
  if (context_.OneIn(2)) sockets_.back()->EndOutput();
}

void Visitors::Probe(const Target& target, bool is_calm, std::function<void(bool)> done) {
  const bool is_owed = is_calm && context_.world.checks.liveness;
  const auto finish = [=, this,
                       callback = std::make_shared<std::function<void(bool)>>(std::move(done))](bool is_served) {
    if (*callback == nullptr) return;
    if (is_owed && !is_served)
      context_.world.Fail("OutcomeKnown", {target.server, 0}, "without faults, a ZooKeeper request gets no response");
    std::exchange(*callback, nullptr)(is_served);
  };
  const auto established = [=, this](Connection& connection) {
    connection.LogInIfRequired();
    const auto mode = static_cast<int32_t>(znodes::CreateMode::kEphemeralSequential);
    connection.Send({{.op = OpCode::kCreate, .path = "/probe-", .acl = OpenAcl(), .mode = mode}}, nullptr);
    connection.Send({{.op = OpCode::kSync, .path = "/"}}, nullptr);
    connection.Send({{.op = OpCode::kGetChildren2, .path = "/"}}, nullptr);
    for (int i = 0; is_calm && i < 12; ++i) connection.Send(generator_.Draw(target.ledger->tree()), nullptr);
    connection.Send({{.op = OpCode::kCloseSession}}, [finish](const Response&) { finish(true); });
  };
  const Scenario& scenario = context_.world.scenario;
  const Handshake request{.timeout_millis = scenario.steady_load ? INT32_MAX : Handshake().timeout_millis};
  Connection& connection = Connect(target, request, established, [finish] { finish(false); });
  context_.tasks.RunAfter(kProbeMicros + 16 * scenario.round_micros(), [&connection, finish] {
    connection.Close();
    finish(false);
  });
}

void Visitors::Ping(const Target& target, std::function<void()> done) {
  World& world = context_.world;
  const auto end = [&world, server = target.server, done](const std::string& error) {
    if (!error.empty() && world.checks.liveness)
      world.Fail("ServesAtAnySpeed", {server, 0}, "without faults, " + error);
    done();
  };
  const auto established = [=, this, &world](Connection& connection) {
    connection.LogInIfRequired();
    const int64_t micros = int64_t{context_.options.lease_millis} * 3000 + 3 * world.scenario.round_micros();
    PingUntil(connection, world.now + micros, end);
  };
  Connect(target, {.timeout_millis = INT32_MAX}, established, [end] { end("a ZooKeeper port closes a connection"); });
}

void Visitors::PingUntil(Connection& connection, int64_t end_micros,
                         const std::function<void(const std::string&)>& end) {
  if (!connection.is_established()) return;
  connection.Send({{.op = OpCode::kPing}}, [=, this, &connection, sent = context_.world.now](const Response&) {
    const Scenario& scenario = context_.world.scenario;
    const int64_t lease_micros = int64_t{context_.options.lease_millis} * 1000;
    const int64_t waited = context_.world.now - sent - 2 * scenario.steady_link_micros;
    const bool is_late = waited > lease_micros / 2;
    if (!is_late && context_.world.now < end_micros) {
      context_.tasks.RunAfter(lease_micros / 8, [=, this, &connection] { PingUntil(connection, end_micros, end); });
      return;
    }
    connection.Close();
    end(is_late ? absl::StrCat("a ZooKeeper ping waits for ", waited / 1000, " ms") : "");
  });
}

}  // namespace lockstep::sim::zk
