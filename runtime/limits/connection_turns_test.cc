// These tests run the policies on a model of a member whose thread pays for receiving calls as well as for serving
// them, and of clients that behave as gRPC's do.
#include "runtime/limits/connection_turns.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <tuple>

#include "runtime/limits/admission_queue.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTimeoutMicros = 1'000'000;
constexpr int64_t kStepMicros = 1000;

struct Costs {
  int64_t receive_micros;
  int64_t serve_micros;

  double peak() const { return 1e6 / static_cast<double>(receive_micros + serve_micros); }
};

class Model {
 public:
  struct Call {
    int64_t deadline_micros;
    int64_t sent_micros = 0;
    bool is_open = true;  // The client still waits.
    bool has_arrived = false;
    bool waits = false;
  };
  // A Client queues its calls while it has no free stream, and drops or cancels them at their deadlines.
  struct Client {
    Client(Model& model, double the_rate)
        : rate(the_rate), seat(model.turns_, [this, &model](std::optional<size_t> window) {
            if (model.fixed_window_ == 0) limit = window.value_or(SIZE_MAX);
          }) {}

    double rate;
    ConnectionTurns::Seat seat;
    double due = 0;
    size_t limit = SIZE_MAX;
    size_t streams = 0;
    std::deque<int64_t> queue;
    std::deque<std::shared_ptr<Call>> sent;
    std::deque<std::shared_ptr<Call>> socket;
    int64_t answered = 0;
    int64_t failed = 0;
    int64_t latency_max_micros = 0;
  };

  // A `fixed_window` other than 0 replaces the turns.
  explicit Model(Costs costs, size_t fixed_window = 0) : costs_(costs), fixed_window_(fixed_window) {}

  Client& Connect(double rate) {
    Client& client = clients.emplace_back(*this, rate);
    if (fixed_window_ != 0) client.limit = fixed_window_;
    return client;
  }
  // Returns the answers per second in time, as a share of the peak.
  double Run(int64_t micros) {
    const int64_t before = answered_;
    for (int64_t passed = 0; passed < micros; passed += kStepMicros) {
      for (Client& client : clients) RunClient(client);
      RunMember();
      clock_.Advance(kStepMicros);
    }
    return static_cast<double>(answered_ - before) * 1e6 / static_cast<double>(micros) / costs_.peak();
  }
  size_t limited() const { return turns_.limited(); }

 private:
  struct Started {
    Client* client;
    std::shared_ptr<Call> call;
    AdmissionQueue::Turn turn;
    int64_t ready_micros;
  };

  void RunClient(Client& client) {
    const int64_t now = clock_.now_micros();
    for (client.due += client.rate * kStepMicros / 1e6; client.due >= 1; --client.due) {
      client.queue.push_back(now + kTimeoutMicros);
    }
    for (; !client.sent.empty() && client.sent.front()->deadline_micros <= now; client.sent.pop_front()) {
      Call& call = *client.sent.front();
      if (!std::exchange(call.is_open, false)) continue;
      --client.streams;
      ++client.failed;
      client.seat.OnLost();
      if (std::exchange(call.waits, false)) client.seat.OnWaitEnded(/*has_started=*/false);
      if (call.has_arrived) client.seat.OnEnded(/*is_answered=*/false);
    }
    for (; !client.queue.empty() && client.queue.front() <= now; client.queue.pop_front()) ++client.failed;
    for (; !client.queue.empty() && client.streams < client.limit; client.queue.pop_front()) {
      ++client.streams;
      client.socket.push_back(client.sent.emplace_back(std::make_shared<Call>(Call{client.queue.front(), now})));
    }
  }

  // The thread receives for a while, and then serves the calls whose round trip to the other members is complete.
  void RunMember() {
    for (budget_micros_ = std::min<int64_t>(budget_micros_, 0) + kStepMicros; budget_micros_ > 0;) {
      const int64_t before = budget_micros_;
      if (!started_.empty() && started_.front().ready_micros <= clock_.now_micros()) {
        Serve(started_.front());
        started_.pop_front();
        reading_micros_ += costs_.serve_micros;
      }
      for (size_t idle = 0; idle < clients.size() && (reading_micros_ > 0 || before == budget_micros_);) {
        const size_t number = next_client_++ % clients.size();
        idle = clients[number].socket.empty() ? idle + 1 : 0;
        if (idle == 0) Receive(number);
      }
      reading_micros_ = std::min<int64_t>(reading_micros_, 0);
      if (before == budget_micros_) return;
    }
  }

  void Receive(size_t number) {
    Client& client = clients[number];
    const std::shared_ptr<Call> call = client.socket.front();
    client.socket.pop_front();
    budget_micros_ -= costs_.receive_micros;
    reading_micros_ -= costs_.receive_micros;
    turns_.OnReceived(costs_.receive_micros);
    client.seat.OnCall(kTimeoutMicros, clock_.now_micros() - call->sent_micros);
    call->has_arrived = true;
    if (!call->is_open) client.seat.OnEnded(/*is_answered=*/false);
    const auto start = [this, &client, call](const AdmissionQueue::Turn& turn) {
      started_.push_back({&client, call, turn, clock_.now_micros() + 3 * kStepMicros});
    };
    // As with grpc-go, the member does not learn how long the call has waited in the client.
    const AdmissionQueue::Request request{.source = number, .timeout_micros = kTimeoutMicros};
    if (const AdmissionQueue::Turn turn = admission_.TryEnter(request)) return start(turn);
    call->waits = call->is_open;
    if (call->waits) client.seat.OnWait();
    admission_.Wait(request, [&client, call, start](const AdmissionQueue::Turn& turn) {
      if (!std::exchange(call->waits, false)) return false;
      client.seat.OnWaitEnded(/*has_started=*/turn != nullptr);
      if (turn != nullptr) start(turn);
      return turn != nullptr;
    });
  }

  void Serve(const Started& started) {
    Client& client = *started.client;
    budget_micros_ -= costs_.serve_micros;
    started.turn->Finish(/*is_delivered=*/started.call->is_open);
    if (!std::exchange(started.call->is_open, false)) return;
    client.seat.OnEnded(/*is_answered=*/true);
    --client.streams;
    ++client.answered;
    ++answered_;
    const int64_t latency = clock_.now_micros() + kTimeoutMicros - started.call->deadline_micros;
    client.latency_max_micros = std::max(client.latency_max_micros, latency);
  }

  const Costs costs_;
  const size_t fixed_window_;
  MemoryClock clock_;
  ConnectionTurns turns_{clock_, clock_};
  AdmissionQueue admission_{clock_, clock_, /*election_timeout_micros=*/250'000,
                            costs_.serve_micros > 100 ? 16 : AdmissionQueue::kUsualWindow,
                            /*is_fixed=*/costs_.serve_micros > 100};
  std::deque<Started> started_;
  size_t next_client_ = 0;
  int64_t budget_micros_ = 0;
  int64_t reading_micros_ = 0;
  int64_t answered_ = 0;

 public:
  std::deque<Client> clients;
};

constexpr Costs kCheapCalls{.receive_micros = 25, .serve_micros = 25};

// The parameters are the microseconds for receiving and for serving a call, the multiple of the peak that is offered,
// and the number of connections.
using FloodTest = testing::TestWithParam<std::tuple<int64_t, int64_t, int, int>>;

TEST_P(FloodTest, KeepsTheGoodputServesAQuietClientAndEnds) {
  const auto [receive_micros, serve_micros, times, connections] = GetParam();
  const Costs costs{receive_micros, serve_micros};
  Model model(costs);
  for (int i = 0; i < connections; ++i) model.Connect(times * costs.peak() / connections);
  const Model::Client& quiet = model.Connect(10);
  EXPECT_GE(model.Run(30'000'000), 0.8);
  EXPECT_EQ(quiet.failed, 0);
  EXPECT_LE(quiet.latency_max_micros, 100'000);
  const auto [least, most] =
      std::ranges::minmax_element(model.clients.begin(), model.clients.end() - 1, {}, &Model::Client::answered);
  EXPECT_GE(3 * least->answered, most->answered);

  for (Model::Client& client : model.clients) client.rate = costs.peak() / 2 / connections;
  model.Run(4'000'000);
  EXPECT_EQ(model.limited(), 0U);
  EXPECT_GE(model.Run(1'000'000), 0.49);
}

INSTANTIATE_TEST_SUITE_P(Floods, FloodTest,
                         testing::Values(std::tuple(25, 25, 3, 10), std::tuple(25, 25, 10, 20),
                                         std::tuple(25, 25, 10, 100), std::tuple(10, 90, 3, 10),
                                         std::tuple(10, 90, 10, 10), std::tuple(10, 90, 2, 1),
                                         std::tuple(10, 1000, 3, 10), std::tuple(10, 1000, 10, 10),
                                         std::tuple(10, 1000, 10, 1)));

TEST(ConnectionTurnsTest, AFixedLimitLosesMostOfTheGoodput) {
  Model model(kCheapCalls, /*fixed_window=*/64);
  for (int i = 0; i < 10; ++i) model.Connect(kCheapCalls.peak() * 3 / 10);
  model.Run(2'000'000);
  EXPECT_LE(model.Run(2'000'000), 0.2);
}

TEST(ConnectionTurnsTest, ABurstThatCanBeServedInTimeIs) {
  Model model(kCheapCalls);
  for (int i = 0; i < 10; ++i) model.Connect(kCheapCalls.peak() * 8 / 10);
  model.Run(100'000);
  for (Model::Client& client : model.clients) client.rate = 0;
  model.Run(2'000'000);
  for (const Model::Client& client : model.clients) EXPECT_EQ(client.failed, 0);
}

}  // namespace
}  // namespace lockstep::runtime
