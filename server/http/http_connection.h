// HttpConnection: one client's connection: which HTTP it speaks, what it has sent, what it is owed.
//
// The first bytes tell HTTP/2 (its preface) from HTTP/1.1. What is to be sent is gathered until the turn's end and
// leaves in one piece; a client that does not read is given no more than `unsent_bytes_max`, the rest waits in its
// calls. The connection stops reading while the client sends requests faster than it reads their responses.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_CONNECTION_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/network.h"
#include "server/http/http1_session.h"
#include "server/http/http2_session.h"

namespace lockstep::server {

class HttpConnection final : public runtime::ConnectionHandler {
 public:
  // `wants_send`: Send shall be called at the end of the turn. `ended`: there is no more use for this object, which may
  // be ended once that call has returned.
  HttpConnection(HttpService& service, const std::shared_ptr<runtime::MemoryBudget>& memory,
                 runtime::ConnectionTurns& turns, std::unique_ptr<runtime::Connection> connection,
                 runtime::PortKind port, std::span<char> space, std::function<void()> wants_send,
                 std::function<void(const absl::Status&)> ended);
  ~HttpConnection() override;

  // Hands what there is to the network.
  void Send();
  // No new calls; `ended` is called once those under way are done.
  void Shutdown();
  // Pings a client that has said nothing for long, and gives up one that does not answer. One that cannot be asked is
  // left once it has been idle for long.
  void KeepAlive(int64_t now_micros);
  // Takes leave of a client that waits for no answer and has said nothing for `idle_micros`.
  void LeaveIdle(int64_t now_micros, int64_t idle_micros);
  // Closes the connection without waiting for its calls.
  void End(const absl::Status& why);
  // Does the same against the wish of the client, and counts that.
  void ForceClose(CloseReason reason);

  bool is_ended() const { return is_ended_; }
  // Returns true if the client has a request that has not been answered yet.
  bool has_requests() const;
  // Returns true if it has one, or has just had one. The next call of a busy client may be on its way, and would fail
  // with an unknown outcome if the connection were closed, whereas a quiet watch resumes. Pings do not count.
  bool IsInUse(int64_t now_micros) const;
  // Returns when the client was last active.
  int64_t heard_micros() const { return heard_micros_; }

  bool serves_client() const override { return true; }
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override;
  void OnBytes(size_t count) override;
  void OnProgress() override;
  void OnClosed(const absl::Status& why) override { End(why); }

 private:
  void Receive(std::string_view bytes);
  // Frees the unsent responses at once, because the budget gives their memory to others before this object ends.
  void Evict();
  void CountClose(CloseReason reason);
  bool IsIdle(int64_t now_micros, int64_t idle_micros) const;
  void WantSend();
  bool done() const;
  // Charges the connection's unsent bytes, and pauses or resumes reading.
  void UpdateBackpressure();

  HttpService& service_;
  const std::unique_ptr<runtime::Connection> connection_;
  const runtime::PortKind port_;
  const std::span<char> space_;
  const std::function<void()> wants_send_;
  const std::function<void(const absl::Status&)> ended_;
  runtime::ConnectionTurns& turns_;
  const std::shared_ptr<runtime::MemoryHolder> holder_;
  runtime::MemoryCharge state_charge_;
  runtime::MemoryCharge charge_;  // The bytes that connection_ has not sent.
  std::string beginning_;  // Until it is known what is spoken.
  std::unique_ptr<Http2Session> http2_;
  std::unique_ptr<Http1Session> http1_;
  bool asked_ = false;         // wants_send_ was called.
  bool is_held_back_ = false;  // Send may have left something, since too much was unsent.
  bool shutdown_ = false;
  bool is_ended_ = false;
  absl::Status broken_;        // What arrived made no sense: to be closed once that is said.
  int64_t heard_micros_ = 0;   // Unless HTTP/2 is spoken, what the client took counts, too.
  int64_t pinged_micros_ = 0;  // 0: no ping is out.
  // The connection last had a request at this time.
  std::optional<int64_t> used_micros_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_CONNECTION_H_
