// TestServer runs a ZooKeeper Server on a fake replicated log that the test controls. TestClient is the client's end of
// one of its connections.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_TESTING_TEST_SERVER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_TESTING_TEST_SERVER_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/work.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/state.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "server/zookeeper/frames.h"
#include "server/zookeeper/server.h"

namespace lockstep::zookeeper {

struct TestResponse {
  int32_t xid = 0;
  znodes::Zxid zxid = 0;
  znodes::Error error = znodes::Error::kOk;
  std::string body;
};

// Returns the frame of a request, with its length.
std::string RequestFrame(int32_t xid, const znodes::Request& request);
std::string ConnectFrame(const ConnectResponse& session, znodes::Zxid last_zxid_seen = 0, bool has_flag = true);

struct TestClient {
  // Sends bytes in pieces that fit the server's read buffer. It ignores `is_read_paused`.
  void Send(std::string_view bytes);
  // Sends a request with the next xid, counting from 1.
  void Send(const znodes::Request& request) { Send(RequestFrame(++last_xid, request)); }
  // Removes the next frame from `received`, and returns it without its length.
  std::optional<std::string> TakeFrame();
  std::optional<ConnectResponse> TakeConnectResponse();
  std::vector<TestResponse> TakeResponses();
  // Makes the client read again: sets `reads`, and receives what the server wrote while `reads` was false.
  void StartReading();

  runtime::ConnectionHandler* handler = nullptr;  // The handler is null once the server has closed the connection.
  std::string address = "10.0.0.1:4000";
  std::string subject;
  bool reads = true;
  bool is_read_paused = false;
  std::string unread;
  std::string received;
  int32_t last_xid = 0;
  ConnectResponse session;  // TestServer::Open stores the server's response here.
};

class TestServer final : private Replica {
 public:
  struct Submission {
    std::string batch;
    std::function<void(bool)> done;
    int64_t log_millis = 0;
  };

  // Servers that apply one log need different seeds. If `pool_bytes` is not 0, the server shares `pool` and
  // `shared_writes` with the test, as it would with the other ports of a member.
  explicit TestServer(const Options& options = {}, uint64_t seed = 1, size_t pool_bytes = 0);

  // Accepts a connection from `client`, or from a new client if it is null.
  std::shared_ptr<TestClient> Connect(std::shared_ptr<TestClient> client = nullptr);
  // Connects, requests `session` to be opened or resumed, and advances time until the server has responded.
  std::shared_ptr<TestClient> Open(const ConnectResponse& session = {.timeout_millis = 4000});

  // Advances the clock. Unless `is_cut_off` simulates a partition, it also commits the submitted batches and completes
  // the pending read barriers (AwaitFresh).
  void Run(int64_t millis = 1);
  // Applies a batch to the state in time slices, and runs the server's tasks between the slices.
  void Apply(std::string_view batch);

  runtime::MemoryClock clock;
  kvsm::Work work;
  znodes::State tree{work};
  ReplicaStatus replica_status;
  bool is_cut_off = false;
  // If true, the leader is confirmed even while `is_cut_off`, and the member has received all that is `submitted`.
  bool hears_leader = false;
  int64_t apply_latency_micros = 0;
  int64_t timeout_micros = 0;
  std::deque<Submission> submitted;
  std::vector<std::function<void(bool)>> awaiting_fresh;
  std::deque<std::function<void()>> aside;  // The test runs each of these jobs, with its completion.
  int batches_applied = 0;
  std::function<void()> between_slices;
  std::vector<absl::Status> drops;
  runtime::MemoryEntropy entropy;
  const std::shared_ptr<runtime::MemoryBudget> pool;
  runtime::AdmissionQueue shared_writes{clock, clock, 250'000, /*usual_window=*/4, /*is_fixed=*/true};
  Server server;

 private:
  const znodes::State* state() const override { return &tree; }
  ReplicaStatus status() const override { return replica_status; }
  void Submit(std::string batch, std::function<void(bool)> done) override;
  runtime::AdmissionQueue* writes() override { return pool != nullptr ? &shared_writes : nullptr; }
  void AwaitFresh(std::function<void(bool)> done) override { awaiting_fresh.push_back(std::move(done)); }
  void RunAside(std::function<void()> work, std::function<void()> done) override {
    aside.emplace_back([work = std::move(work), done = std::move(done)] {
      work();
      done();
    });
  }
  void ConfirmLeader(std::function<void(bool)> done) override;
  void VisitUnapplied(BatchVisitor visit) const override;
  int64_t latency_micros() const override { return apply_latency_micros; }
  int64_t election_timeout_micros() const override { return timeout_micros; }
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_TESTING_TEST_SERVER_H_
