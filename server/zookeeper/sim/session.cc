#include "server/zookeeper/sim/session.h"

#include <algorithm>
#include <utility>

namespace lockstep::sim::zk {
namespace {

// A client abandons a session that it could not resume for this many session timeouts.
constexpr int64_t kTimeoutsUntilGivingUp = 2;

}  // namespace

Session::Session(Context& context, uint32_t client, bool follows_clusters, Callbacks callbacks)
    : context_(context),
      world_(context.world),
      client_(client),
      follows_clusters_(follows_clusters),
      callbacks_(std::move(callbacks)),
      timer_(context.tasks) {
  Forget();
  timer_.Set(world_.NetworkDelay(), [this] { Tick(); });
}

void Session::Forget() {
  const zookeeper::Options& options = context_.options;
  handshake_ = {};
  const int64_t asked_max = context_.OneIn(2) ? options.session_timeout_millis_max + 200 : 1;
  handshake_.timeout_millis = static_cast<int32_t>(world_.choices.Between(1, asked_max));
  handshake_.has_read_only_flag = !context_.OneIn(4);
  timeout_micros_ = int64_t{1000} * std::clamp(handshake_.timeout_millis, options.session_timeout_millis_min,
                                               options.session_timeout_millis_max);
  // ZooKeeper's clients give up on a silent server after two thirds of the timeout. Some simulated clients give up
  // sooner, which leaves abandoned connect requests behind. Others wait much longer, and so stay with a member that
  // has lost its lease.
  silence_micros_ = timeout_micros_ * context_.Pick({8, 8, 8, 3, 36, 36}) / 12;
  is_patient_ = silence_micros_ < timeout_micros_ && context_.OneIn(3);
  ledger_ = nullptr;
  safe_until_micros_ = 0;
  watches_ = {};
  has_restored_watches_ = false;
}

void Session::AskForLongestTimeout() {
  handshake_.timeout_millis = context_.options.session_timeout_millis_max;
  timeout_micros_ = int64_t{1000} * handshake_.timeout_millis;
  silence_micros_ = timeout_micros_ * 2 / 3;
}

void Session::Tick() {
  timer_.Set(world_.choices.Between(20'000, 100'000), [this] { Tick(); });
  if (world_.now < silent_until_micros_) return;
  if (abandoned_ != nullptr && abandoned_->is_established())
    abandoned_->Send({{.op = znodes::OpCode::kExists, .path = "/"}}, nullptr);
  if (connection_ == nullptr || !connection_->is_open()) return is_draining_ ? Stop() : Connect();
  const bool waits = is_draining_ || (is_patient_ && is_connected());
  if (!waits && world_.now - connection_->heard_micros() > silence_micros_) return Reconnect();
  if (is_connected() && world_.now - sent_micros_ > silence_micros_ / 3) Send({{.op = znodes::OpCode::kPing}}, nullptr);
}

void Session::Connect() {
  if (id() != 0 && world_.now > safe_until_micros_ + kTimeoutsUntilGivingUp * timeout_micros_) Forget();
  const std::optional<Target> target = context_.pick_target(follows_clusters_ ? nullptr : ledger_);
  if (!target.has_value()) return;
  is_closing_ = false;
  Connection::Callbacks callbacks{
      .answered = [this, target](const Handshake& response) { OnAnswered(*target, response); },
      .event = callbacks_.event,
      .closed =
          [this] {
            // Some clients wait a long time before they reconnect. Meanwhile, their sessions stay alive only through
            // the member that they left, which keeps sessions alive by renewing a lease in the Raft log.
            if (id() != 0 && context_.OneIn(3)) FallSilent(world_.choices.Between(0, 2 * timeout_micros_));
            Disconnect();
          },
  };
  connection_ = std::make_unique<Connection>(context_, client_, *target, handshake_, std::move(callbacks));
}

void Session::OnAnswered(const Target& target, const Handshake& response) {
  if (response.session == 0) return Forget();
  if (id() != 0 && target.server != server_) context_.Reach(Goal::kSessionMoved);
  handshake_.session = response.session;
  handshake_.password = response.password;
  ledger_ = target.ledger;
  server_ = target.server;
  safe_until_micros_ = connection_->judge().safe_until_micros();
  sent_micros_ = world_.now;
  connection_->LogInIfRequired();
  for (const Login& login : logins_) connection_->LogIn(login);
  has_restored_watches_ = watches_.empty();
  if (!has_restored_watches_) {
    Send(watches_.ToRequest(handshake_.last_zxid), [this](const Response&) { has_restored_watches_ = true; });
  }
  if (callbacks_.connected != nullptr) callbacks_.connected();
}

void Session::Disconnect() {
  if (connection_ == nullptr) return;
  connection_->Close();
  RememberProgress();
}

void Session::RememberProgress() {
  if (!std::exchange(has_restored_watches_, false)) return;
  const Judge& judge = connection_->judge();
  watches_ = judge.watches();
  handshake_.last_zxid = judge.zxid();
  safe_until_micros_ = judge.safe_until_micros();
}

void Session::Reconnect() {
  Disconnect();
  timer_.Set(0, [this] { Tick(); });
}

void Session::ReconnectCarelessly(std::function<znodes::Request()> draw) {
  if (is_connected()) {
    RememberProgress();
    abandoned_ = std::move(connection_);
    abandoned_->Abandon();
    const int64_t delays = world_.choices.Between(0, 6);
    late_timer_.Set(delays * world_.NetworkDelay(), [this, draw = std::move(draw)] {
      if (abandoned_ != nullptr && abandoned_->is_established()) abandoned_->Send(draw(), nullptr);
    });
  }
  Reconnect();
}

void Session::FallSilent(int64_t micros) { silent_until_micros_ = std::max(silent_until_micros_, world_.now + micros); }

void Session::Send(const znodes::Request& request, Connection::Done done) {
  sent_micros_ = world_.now;
  connection_->Send(request, std::move(done));
}

void Session::Drain() {
  is_draining_ = true;
  Send({{.op = znodes::OpCode::kExists, .path = "/"}}, [this](const Response&) { Stop(); });
}

void Session::HalfClose() {
  is_closing_ = true;
  connection_->HalfClose();
}

void Session::LogIn(const Login& login) {
  if (std::ranges::count(logins_, login.credential, &Login::credential) == 0) logins_.push_back(login);
  connection_->LogIn(login);
}

void Session::Close() {
  is_closing_ = true;
  Send({{.op = znodes::OpCode::kCloseSession}}, [this](const Response&) {
    Disconnect();
    Forget();
  });
}

bool Session::is_connected() const {
  return connection_ != nullptr && connection_->is_established() && !is_closing_ && world_.now >= silent_until_micros_;
}

int64_t Session::safe_until_micros() const {
  return has_restored_watches_ ? connection_->judge().safe_until_micros() : safe_until_micros_;
}

}  // namespace lockstep::sim::zk
