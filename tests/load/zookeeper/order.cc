// This file implements CheckOrder, which checks that each session's pipelined requests take effect in order.
#include <cmath>
#include <cstdio>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "tests/load/zookeeper/session_pool.h"
#include "tests/load/zookeeper/workloads.h"

namespace lockstep::zookeeper_load {
namespace {

using znodes::OpCode;

// Each session has its own znode. Its Nth write stores N unconditionally, and must return version N. A read that was
// sent after that write must return version N and the value N. This detects lost, repeated and reordered requests.
class OrderRun {
 public:
  explicit OrderRun(const LoadOptions& options)
      : options_(options), pool_(options.servers, options.clients, options.timeout_millis), clients_(options.clients) {}

  std::string Run(const std::atomic<bool>& stop) {
    pool_.on_opened = [this](size_t session) { OnOpened(session); };
    pool_.on_response = [this](size_t session, const Response& response) { OnResponse(session, response); };
    pool_.on_closed = [this](size_t session) {
      if (!clients_[session].path.empty()) ++disconnects_;
      clients_[session] = {.retry_nanos = NowNanos() + 50 * kNanosPerMilli};
    };
    const int64_t end = NowNanos() + std::llround(options_.seconds * kNanosPerSecond);
    for (; !stop && NowNanos() < end; pool_.Poll(10)) Connect();
    is_draining_ = true;
    while (pool_.in_flight() > 0) pool_.Poll(10);
    pool_.CloseAll();
    if (writes_ == 0) throw std::runtime_error("no write has completed");
    return absl::StrCat("writes=", writes_, " disconnects=", disconnects_);
  }

 private:
  struct Client {
    int64_t retry_nanos = 0;  // Holds when to reconnect, or kNever while connected.
    std::string path;         // The znode's path is empty until the session is open.
    int32_t sent = 0;
    int32_t written = 0;
  };
  static constexpr int64_t kNever = INT64_MAX;

  void Connect() {
    const int64_t now = NowNanos();
    for (size_t session = 0; session < clients_.size(); ++session) {
      int64_t& retry = clients_[session].retry_nanos;
      if (retry <= now) retry = pool_.Open(session) ? kNever : now + 50 * kNanosPerMilli;
    }
  }

  void OnOpened(size_t session) {
    clients_[session].path = absl::StrCat(prefix_, "-", opened_);
    pool_.Send(session, CreateRequest(clients_[session].path, "0", znodes::CreateMode::kEphemeral));
    for (size_t i = 0; i < options_.depth; ++i) SendNext(session);
    if (++opened_ != clients_.size()) return;
    std::puts("started");
    std::fflush(stdout);
  }

  void SendNext(size_t session) {
    Client& client = clients_[session];
    const std::string data = absl::StrCat(++client.sent);
    pool_.Send(session, {{.op = OpCode::kSetData, .path = client.path, .data = data}});
    // Only some writes are followed by a read. A server may hold back the next write until the read is done, so a
    // read after every write would keep the writes from being pipelined.
    if (client.sent % kWritesPerRead == 0) pool_.Send(session, {{.op = OpCode::kGetData, .path = client.path}});
  }

  void OnResponse(size_t session, const Response& response) {
    RequireOk(response);
    if (response.op == OpCode::kCreate) return;
    Client& client = clients_[session];
    const bool is_write = response.op == OpCode::kSetData;
    if (is_write) ++client.written;
    znodes::JuteReader body(response.body);
    const std::string expected = absl::StrCat(client.written);
    const std::string data = is_write ? expected : std::string(body.String());
    const int32_t version = body.NodeStat().version;
    if (!body.ok() || version != client.written || data != expected) {
      throw std::runtime_error(absl::StrCat(client.path, ": ", is_write ? "write " : "the read after write ", expected,
                                            " returned version ", version, is_write ? "" : " and the data " + data));
    }
    if (!is_write) return;
    ++writes_;
    if (!is_draining_) SendNext(session);
  }

  static constexpr int32_t kWritesPerRead = 7;

  const LoadOptions& options_;
  SessionPool pool_;
  std::vector<Client> clients_;
  const std::string prefix_ = UniquePath("order");
  size_t opened_ = 0;
  size_t writes_ = 0;
  size_t disconnects_ = 0;
  bool is_draining_ = false;
};

}  // namespace

std::string CheckOrder(const LoadOptions& options, const std::atomic<bool>& stop) {
  return OrderRun(options).Run(stop);
}

}  // namespace lockstep::zookeeper_load
