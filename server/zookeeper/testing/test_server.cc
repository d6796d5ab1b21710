#include "server/zookeeper/testing/test_server.h"

#include <algorithm>
#include <utility>

#include "core/check.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper {
namespace {

std::string WithLength(std::string_view frame) {
  std::string bytes;
  znodes::JuteWriter(bytes).String(frame);
  return bytes;
}

class TestConnection final : public runtime::Connection {
 public:
  explicit TestConnection(std::shared_ptr<TestClient> client) : client_(std::move(client)) {}
  ~TestConnection() override { client_->handler = nullptr; }

  void SetHandler(runtime::ConnectionHandler& handler) override { client_->handler = &handler; }
  void Write(std::vector<runtime::SharedBytes> parts) override {
    for (const runtime::SharedBytes& part : parts)
      (client_->reads ? client_->received : client_->unread) += part.view();
  }
  size_t unsent_bytes() const override { return client_->unread.size(); }
  void SetReadPaused(bool paused) override { client_->is_read_paused = paused; }
  std::string peer_name() const override { return ""; }
  std::string peer_address() const override { return client_->address; }
  std::string peer_subject() const override { return client_->subject; }

 private:
  const std::shared_ptr<TestClient> client_;
};

}  // namespace

std::string RequestFrame(int32_t xid, const znodes::Request& request) {
  std::string frame;
  znodes::JuteWriter(frame).Int(xid).Int(static_cast<int32_t>(request.op));
  znodes::EncodeRequest(request, frame);
  return WithLength(frame);
}

std::string ConnectFrame(const ConnectResponse& session, znodes::Zxid last_zxid_seen, bool has_flag) {
  std::string frame;
  znodes::JuteWriter out(frame);
  out.Int(0).Long(last_zxid_seen).Int(session.timeout_millis).Long(session.session);
  out.String({session.password.data(), session.password.size()});
  if (has_flag) out.Bool(false);
  return WithLength(frame);
}

void TestClient::Send(std::string_view bytes) {
  while (!bytes.empty() && handler != nullptr) {
    const std::span<char> space = handler->SpaceForBytes();
    const size_t count = bytes.copy(space.data(), space.size());
    bytes.remove_prefix(count);
    handler->OnBytes(count);
  }
}

std::optional<std::string> TestClient::TakeFrame() {
  znodes::JuteReader in(received);
  std::string frame(in.String());
  if (!in.ok()) return std::nullopt;
  received.erase(0, kLengthBytes + frame.size());
  return frame;
}

std::optional<ConnectResponse> TestClient::TakeConnectResponse() {
  const std::optional<std::string> frame = TakeFrame();
  if (!frame.has_value()) return std::nullopt;
  znodes::JuteReader in(*frame);
  ConnectResponse response;
  in.Int();
  response.timeout_millis = in.Int();
  response.session = in.Long();
  LOCKSTEP_CHECK(in.String().copy(response.password.data(), response.password.size()) == response.password.size());
  return response;
}

std::vector<TestResponse> TestClient::TakeResponses() {
  std::vector<TestResponse> responses;
  for (std::optional<std::string> frame = TakeFrame(); frame.has_value(); frame = TakeFrame()) {
    znodes::JuteReader in(*frame);
    TestResponse& response = responses.emplace_back();
    response.xid = in.Int();
    response.zxid = in.Long();
    response.error = static_cast<znodes::Error>(in.Int());
    response.body = in.rest();
    LOCKSTEP_CHECK(in.ok());
  }
  return responses;
}

void TestClient::StartReading() {
  reads = true;
  received += std::exchange(unread, {});
  if (handler != nullptr) handler->OnProgress();
}

TestServer::TestServer(const Options& options, uint64_t seed, size_t pool_bytes)
    : entropy(seed),
      pool(pool_bytes == 0
               ? nullptr
               : std::make_shared<runtime::MemoryBudget>(clock, runtime::MemoryLimits{.total_bytes = pool_bytes})),
      server(
          clock, clock, entropy, *this, options,
          [this](std::string_view, const absl::Status& why) { drops.push_back(why); }, pool) {
  if (pool != nullptr) shared_writes.ChargeTo(pool);
}

std::shared_ptr<TestClient> TestServer::Connect(std::shared_ptr<TestClient> client) {
  if (client == nullptr) client = std::make_shared<TestClient>();
  server.Accept(std::make_unique<TestConnection>(client));
  return client;
}

std::shared_ptr<TestClient> TestServer::Open(const ConnectResponse& session) {
  std::shared_ptr<TestClient> client = Connect();
  client->Send(ConnectFrame(session));
  Run();
  client->session = client->TakeConnectResponse().value_or(ConnectResponse());
  return client;
}

void TestServer::Submit(std::string batch, std::function<void(bool)> done) {
  LOCKSTEP_CHECK(znodes::IsWellFormedBatch(batch));
  submitted.push_back({std::move(batch), std::move(done), clock.ReadWallMillis()});
}

void TestServer::ConfirmLeader(std::function<void(bool)> done) {
  clock.RunAfter(1, [this, done = std::move(done)] { done(hears_leader); });
}

void TestServer::VisitUnapplied(BatchVisitor visit) const {
  for (const Submission& submission : submitted) {
    if (!visit(submission.batch, submission.log_millis)) return;
  }
}

void TestServer::Run(int64_t millis) {
  constexpr int64_t kStepMillis = 25;
  for (int64_t left = millis; left > 0; left -= kStepMillis) {
    clock.Advance(std::min(left, kStepMillis) * 1000);
    while (!is_cut_off && !(submitted.empty() && awaiting_fresh.empty())) {
      for (const Submission& submission : std::exchange(submitted, {})) {
        Apply(submission.batch);
        submission.done(true);
      }
      for (const std::function<void(bool)>& done : std::exchange(awaiting_fresh, {})) done(true);
      clock.Advance(0);
    }
  }
}

void TestServer::Apply(std::string_view batch) {
  while (tree.ApplySome(batch, clock.ReadWallMillis(), /*no_space=*/false, kvsm::Slice(work), &server.observer())) {
    if (between_slices) between_slices();
    clock.Advance(0);
  }
  ++batches_applied;
  clock.Advance(0);
}

}  // namespace lockstep::zookeeper
