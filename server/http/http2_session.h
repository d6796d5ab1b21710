// Http2Session: the server's side of one HTTP/2 connection, by nghttp2: bytes in, calls, bytes out.
//
// It neither reads nor writes sockets: whoever owns it feeds what arrives and asks for what is to be sent, at the end
// of a turn, so that all that one turn says leaves together. nghttp2 checks the protocol, answers pings and settings
// and keeps the windows; malformed input ends the session with a GOAWAY that says why.
//
// The client is told tighter limits than nghttp2 enforces: a stream window that suits the memory budget, and the number
// of streams that ConnectionTurns allows. Calls that cross such a limit on their way are therefore still served.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_
#define LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "runtime/limits/connection_turns.h"
#include "server/http/http2_call.h"
#include "server/http/http_options.h"

struct nghttp2_session;

namespace lockstep::server {

class Http2Session {
 public:
  // `wants_send` is called when there may be something to Produce, once until it has been asked for.
  Http2Session(HttpService& service, std::shared_ptr<runtime::MemoryHolder> holder, runtime::ConnectionTurns& turns,
               std::string peer_address, std::string peer_name, runtime::PortKind port,
               std::function<void()> wants_send);
  // Ends the calls.
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // ---- For the connection.
  // Errors: what arrived is no HTTP/2; what Produce then yields says so.
  absl::Status Receive(std::string_view bytes);
  // Appends what is to be sent to `out`, until that has about `bytes_max` bytes.
  void Produce(size_t bytes_max, std::string& out);
  // Returns false if more input would only add to the frames that wait to be sent, or to the calls that wait while
  // memory is short.
  bool wants_read() const;
  // Whether nothing more is to be read or written.
  bool done() const;
  // Tells the client to start no more calls, and serves those that it has sent already (RFC 9113, section 6.8). The
  // session is done once they have ended.
  void Shutdown();
  // Frees the unsent bytes. Requires: the connection sends nothing afterwards.
  void DiscardOutput();
  void SendPing();
  bool has_calls() const { return !calls_.empty(); }

  // ---- For its calls.
  HttpService& service() const { return service_; }
  const std::shared_ptr<runtime::MemoryHolder>& holder() const { return holder_; }
  // Returns the holder of the large requests that are arriving. They are judged together, because a client may send
  // them one after the other.
  const std::shared_ptr<runtime::MemoryHolder>& uploads();
  // Records that the request of a call waits for memory.
  void OnAwaitsMemory(int32_t id) { awaiting_memory_.insert(id); }
  runtime::ConnectionTurns::Seat& seat() { return seat_; }
  // Returns how much a client may send on a stream before memory is reserved for its request.
  int32_t stream_window_bytes() const { return stream_window_bytes_; }
  const std::string& peer_address() const { return peer_address_; }
  const std::string& peer_name() const { return peer_name_; }
  runtime::PortKind port() const { return port_; }
  void SendHeaders(Http2Call& call);
  void SendStatusOnly(Http2Call& call);
  void SendPageHeaders(Http2Call& call, const HttpResponse& response, size_t body_bytes);
  void Resume(Http2Call& call);
  // Ends the call's stream without the rest of its response.
  void Reset(Http2Call& call);
  // Returns how many bytes the client accepts on the call's stream.
  size_t SendWindow(const Http2Call& call) const;
  // Lets other streams send between the frames of `call`. By default, nghttp2 sends the oldest stream's data first.
  void Interleave(Http2Call& call);
  void WatchDeadline(int64_t micros);
  // Makes the connection send what there is, and decide anew whether to read.
  void WantSend();
  // Lets the client send `bytes` more on the call's stream.
  void OpenWindow(Http2Call& call, int64_t bytes);
  // Records that a unary call has arrived.
  void OnCall(int64_t now_micros, std::optional<int64_t> timeout_micros);
  // Adds `count` to the number of long-lived calls, which no limit on streams counts.
  void CountLasting(int count);
  // Adds `count` to the number of other unary calls that the services have yet to answer.
  void CountDelivered(int count) { delivered_ += count; }
  // Returns true if another page may be served in this task. Some pages take a millisecond each. After false, the call
  // gets OnRoom.
  bool TakePageTurn(Http2Call& call);

 private:
  struct Callbacks;

  // Sends the final GOAWAY, which promises that no later stream is executed.
  void NameLastStream();
  void CheckDeadlines();
  void SetWindow(std::optional<size_t> window);
  // Replaces the values that nghttp2 enforces in a SETTINGS frame by those that the client should keep to.
  void TightenSettings(std::span<char> frame) const;
  void OnProbeAnswered();
  void EndPageTurn();
  // Takes constant amortized time, because each new call of a flood asks.
  bool HasCallThatAwaitsMemory() const;
  size_t GrownBytes() const { return library_bytes_ > initial_bytes_ ? library_bytes_ - initial_bytes_ : 0; }

  HttpService& service_;
  const std::shared_ptr<runtime::MemoryHolder> holder_;
  runtime::ConnectionTurns& turns_;
  runtime::ConnectionTurns::Seat seat_;
  std::shared_ptr<runtime::MemoryHolder> uploads_;
  const int32_t stream_window_bytes_;
  const size_t calls_that_fit_;
  const std::string peer_address_;
  const std::string peer_name_;
  const runtime::PortKind port_;
  const std::function<void()> wants_send_;
  nghttp2_session* session_ = nullptr;
  runtime::MemoryCharge state_charge_;
  runtime::MemoryCharge charge_;  // What nghttp2 holds beyond initial_bytes_.
  size_t library_bytes_ = 0;      // What nghttp2 has allocated for this session.
  size_t initial_bytes_ = 0;      // The same when the session was new.
  std::optional<size_t> window_;  // The client may have this many calls open beside the lasting ones.
  int lasting_ = 0;
  int delivered_ = 0;
  bool must_tell_window_ = false;
  size_t calls_received_ = 0;  // Counts the unary calls in the bytes that are being received.
  size_t counted_calls_ = 0;
  int64_t counted_since_micros_ = 0;
  // A probe is a frame that the client acknowledges. The calls that arrive before that have waited at least as long.
  std::optional<int64_t> probed_micros_;
  std::optional<int64_t> round_trip_micros_;  // This is the shortest time that a probe has taken.
  int64_t lag_micros_ = 0;                    // The last probe took this much longer.
  int64_t lags_until_micros_ = 0;
  int64_t next_probe_micros_ = 0;
  int pages_in_turn_ = 0;
  std::deque<int32_t> waiting_pages_;
  bool within_headers_ = false;
  size_t headers_begin_bytes_ = 0;  // The connection's requests took this much when the last header block began.
  bool is_sending_settings_ = false;
  bool asked_ = false;  // wants_send_ was called.
  bool is_shutting_down_ = false;
  int32_t last_stream_id_ = INT32_MAX;  // Streams with higher ids are not executed.
  std::map<int32_t, std::shared_ptr<Http2Call>> calls_;
  mutable std::set<int32_t> awaiting_memory_;  // These of `calls_` have waited for memory, and may still do so.
  std::vector<std::shared_ptr<Http2Call>> progressed_;
  std::vector<std::shared_ptr<Http2Call>> closed_;  // To be let go at the end of the turn.
  runtime::Timer deadline_timer_;
  int64_t next_check_micros_ = 0;  // This is when deadline_timer_ fires.
  runtime::Timer page_turn_timer_;
  runtime::Timer shutdown_timer_;  // The timer is set from the first GOAWAY until the final one.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_
