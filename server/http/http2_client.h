// Http2Client makes gRPC calls to one server over one connection, which it opens when a call needs it. After a GOAWAY,
// the calls that the server has accepted continue on that connection, and new calls open another.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP2_CLIENT_H_
#define LOCKSTEP_SERVER_HTTP_HTTP2_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/http/grpc_format.h"
#include "server/rpc/rpc_channel.h"
#include "server/rpc/rpc_client.h"

struct nghttp2_session;

namespace lockstep::server {

class Http2Client : public RpcClient, public RpcChannel {
 public:
  // Everything outlives this object. `is_secure` says whether `network` uses TLS.
  Http2Client(const runtime::Clock& clock, runtime::Scheduler& scheduler, runtime::Network& network,
              std::string address, bool is_secure = false);
  ~Http2Client() override;
  Http2Client(const Http2Client&) = delete;
  Http2Client& operator=(const Http2Client&) = delete;

  // Waits for the connection. One that breaks, or cannot be made, ends the calls on it with kUnavailable.
  void Call(std::string_view method, std::string_view message, int64_t timeout_micros, Done done) override;
  // Later invocations of Call carry this token, unless it is empty.
  void SetToken(std::string token) { token_ = std::move(token); }

  // On later connections, the server may send this many bytes on a call that is paused.
  void SetStreamWindow(int32_t bytes) { stream_window_bytes_ = bytes; }

  // No message is sent until the server has answered the connection, so a call to a dead server has not run.
  std::unique_ptr<OpenRpc> Open(const RpcRequest& request, RpcHandler& handler) override;

  // Closes all connections, and ends their calls with kUnavailable.
  void Disconnect(const absl::Status& why);

  const std::string& address() const { return address_; }
  size_t open_calls() const { return streams_.size(); }
  // Returns a total over all connections, which shows whether the server is alive.
  uint64_t received_bytes() const { return received_bytes_; }

 private:
  struct Callbacks;
  class Session;
  class Stream;
  class Unary;

  // A message or the status of a call, on its way to the handler.
  struct Notification {
    uint64_t stream = 0;
    std::optional<std::string> message;
  };

  void Notify(Notification notification);
  void Deliver();

  runtime::Scheduler& scheduler_;
  runtime::Network& network_;
  const std::string address_;
  const bool is_secure_;
  std::string token_;
  int32_t stream_window_bytes_ = 4 << 20;
  std::vector<char> space_;
  // Only the last session takes new calls. Each of the others ends with its last call.
  std::vector<std::unique_ptr<Session>> sessions_;
  uint64_t received_bytes_ = 0;
  uint64_t last_number_ = 0;
  std::map<uint64_t, Stream*> streams_;  // These are all calls that exist, by a number that is never reused.
  std::deque<Notification> notifications_;
  runtime::Timer deliver_timer_;
  std::map<const Unary*, std::unique_ptr<Unary>> unary_calls_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP2_CLIENT_H_
