#include "server/zookeeper/sim/random_client.h"

#include <string>

namespace lockstep::sim::zk {
namespace {

constexpr size_t kOpenRequestsMax = 48;
constexpr uint64_t kWriteKind = 1;
constexpr int64_t kRushPeriodMicros = 500'000;
// In one of this many runs, some bursts begin with a write so large that the server stops reading the requests behind
// it.
constexpr uint64_t kRunsPerLargeWrites = 8;
constexpr size_t kLargeBytes = 17 << 10;

}  // namespace

RandomClient::RandomClient(Context& context, uint32_t number, RequestGenerator& generator)
    : context_(context),
      generator_(generator),
      think_micros_max_(context.Pick({300'000, 150'000, 60'000})),
      burst_max_(context.Pick({1, 4, 12})),
      session_(context, number, /*follows_clusters=*/true, {.connected = [this] { OnConnected(); }}),
      timer_(context.tasks),
      rush_timer_(context.tasks) {
  Think();
  Rush(0, 0);
}

void RandomClient::Rush(uint64_t kind, int requests) {
  World& world = context_.world;
  if (requests == 0) {
    return rush_timer_.Set(kRushPeriodMicros - world.now % kRushPeriodMicros, [this] {
      const int count = context_.Pick({1, 12});
      writes_between_ = context_.OneIn(3);
      Rush(generator_.DrawKindForRush(), count);
    });
  }
  if (session_.is_connected() && session_.open_requests() < kOpenRequestsMax) {
    session_.Send(generator_.Draw(session_.ledger()->tree(), kind), nullptr);
    if (writes_between_) session_.Send(generator_.Draw(session_.ledger()->tree(), kWriteKind), nullptr);
  }
  rush_timer_.Set(world.NetworkDelay(), [=, this] { Rush(kind, requests - 1); });
}

void RandomClient::ReadSoon() {
  constexpr uint64_t kRead = 0;
  rush_timer_.Set(0, [this] { Rush(kRead, 4); });
}

void RandomClient::Think() {
  // Some bursts of requests follow each other closely, so that several batches of one session's writes are in flight.
  const bool hurries = burst_max_ == 1 ? !context_.OneIn(6) : context_.OneIn(3);
  const int64_t micros_max = hurries ? context_.world.scenario.network_delay_max_micros : think_micros_max_;
  timer_.Set(context_.world.choices.Between(100, 100 + micros_max), [this] {
    Think();
    if (session_.is_connected() && session_.open_requests() < kOpenRequestsMax) Act();
  });
}

// Sometimes sends a burst of requests and reconnects soon afterwards. Write sequence numbers restart on each
// connection, so only the session's epoch tells the server which of the two connections a write came from.
void RandomClient::OnConnected() {
  if (!session_.is_connected() || !context_.OneIn(4)) return;
  if (context_.OneIn(2)) SendBurst();
  LeaveSoon();
}

void RandomClient::SendBurst() {
  const Scenario& scenario = context_.world.scenario;
  if (scenario.seed % kRunsPerLargeWrites == 0 && !scenario.has_disturbances() && context_.OneIn(16)) {
    // The node never exists, so that no response grows.
    static const std::string kData(kLargeBytes, '.');
    session_.Send({{.op = znodes::OpCode::kSetData, .path = "/absent", .data = kData}}, nullptr);
  }
  for (int64_t count = context_.world.choices.Between(1, burst_max_); count > 0; --count) {
    session_.Send(generator_.Draw(session_.ledger()->tree()), nullptr);
  }
}

void RandomClient::LeaveSoon() {
  timer_.Set(context_.world.choices.Between(1, 4) * context_.world.NetworkDelay(), [this] {
    Think();
    if (context_.OneIn(4)) session_.FallSilent(2 * session_.timeout_micros());
    if (!session_.is_connected() || context_.OneIn(2)) return session_.Reconnect();
    session_.ReconnectCarelessly([this, ledger = session_.ledger()] { return generator_.Draw(ledger->tree()); });
  });
}

void RandomClient::Act() {
  const bool stays = session_.is_patient() && session_.open_requests() != 0;
  SendBurst();
  if (stays) return;
  // The probability is scaled to how often Act runs, so that each call site of is_due below fires about once in
  // four seconds of simulated time.
  const auto is_due = [&] { return context_.OneIn(static_cast<uint64_t>(12'000'000 / think_micros_max_)); };
  if (is_due()) {
    session_.LogIn(context_.Pick({kAlice, kAlice, kBob, kSuper}));
  } else if (is_due()) {
    session_.FallSilent(context_.world.choices.Between(0, 3 * session_.timeout_micros() / 2));
  } else if (is_due()) {
    session_.Close();
  } else if (is_due() || is_due()) {
    LeaveSoon();
  } else if (is_due()) {
    session_.HalfClose();
  }
}

void RandomClient::Stop() {
  timer_.Stop();
  rush_timer_.Stop();
  if (session_.is_connected() && session_.open_requests() != 0) return session_.Drain();
  if (session_.is_connected() && context_.OneIn(2)) session_.Close();
  session_.Stop();
}

}  // namespace lockstep::sim::zk
