// Http2Session: the server's side of one HTTP/2 connection, by nghttp2: bytes in, calls, bytes out.
//
// It neither reads nor writes sockets: whoever owns it feeds what arrives and asks for what is to be sent, at the end
// of a turn, so that all that one turn says leaves together. nghttp2 checks the protocol, answers pings and settings
// and keeps the windows; malformed input ends the session with a GOAWAY that says why.
//
// The connection's flow-control window is withheld while its account is congested, or while the services hold as many
// bytes of its requests as its share of the BufferBudget.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_
#define LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/http/http2_call.h"
#include "server/http/http_options.h"

struct nghttp2_session;

namespace lockstep::runtime {

class Http2Session {
 public:
  // `wants_send` is called when there may be something to Produce, once until it has been asked for.
  Http2Session(HttpService& service, std::shared_ptr<BufferAccount> account, std::string peer_address,
               std::string peer_name, bool encrypted, std::function<void()> wants_send);
  // Ends the calls.
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // ---- For the connection.
  // Errors: what arrived is no HTTP/2; what Produce then yields says so.
  absl::Status Receive(std::string_view bytes);
  // Appends what is to be sent to `out`, until that has about `bytes_max` bytes.
  void Produce(size_t bytes_max, std::string& out);
  // Returns false if more input would only add to the frames that are waiting to be sent.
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
  const std::shared_ptr<BufferAccount>& account() const { return account_; }
  const std::string& peer_address() const { return peer_address_; }
  const std::string& peer_name() const { return peer_name_; }
  // Returns a number that is higher than those of all earlier sessions of this process.
  uint64_t number() const { return number_; }
  bool encrypted() const { return encrypted_; }
  void SendHeaders(Http2Call& call);
  void SendStatusOnly(Http2Call& call);
  void SendPageHeaders(Http2Call& call, const HttpResponse& response, size_t body_bytes);
  void Resume(Http2Call& call);
  void WatchDeadline(int64_t micros);
  // Lets the client send `bytes` more on the call's stream.
  void ReturnWindow(Http2Call& call, size_t bytes);
  // Track the bytes of the unary requests that the services are working on.
  void OnRequestStarted(size_t bytes) { request_bytes_ += bytes; }
  void OnRequestEnded(size_t bytes) { request_bytes_ -= bytes; }
  // Returns true if another page may be served in this task. Some pages take a millisecond each.
  bool TakePageTurn();

 private:
  struct Callbacks;

  void WantSend();
  // Sends the final GOAWAY, which promises that no later stream is executed.
  void NameLastStream();
  void CheckDeadlines();
  void ReturnConnectionWindow();
  size_t GrownBytes() const { return library_bytes_ > initial_bytes_ ? library_bytes_ - initial_bytes_ : 0; }

  HttpService& service_;
  const uint64_t number_;
  const std::shared_ptr<BufferAccount> account_;
  const std::string peer_address_;
  const std::string peer_name_;
  const bool encrypted_;
  const std::function<void()> wants_send_;
  nghttp2_session* session_ = nullptr;
  BufferCharge charge_;          // What nghttp2 holds beyond initial_bytes_.
  size_t library_bytes_ = 0;     // What nghttp2 has allocated for this session.
  size_t initial_bytes_ = 0;     // The same when the session was new.
  size_t unconsumed_bytes_ = 0;  // Received bytes whose connection window has not been returned.
  size_t request_bytes_ = 0;
  int pages_in_turn_ = 0;
  bool within_headers_ = false;
  bool asked_ = false;  // wants_send_ was called.
  bool is_shutting_down_ = false;
  int32_t last_stream_id_ = INT32_MAX;  // Streams with higher ids are not executed.
  std::map<int32_t, std::shared_ptr<Http2Call>> calls_;
  std::vector<std::shared_ptr<Http2Call>> progressed_;
  std::vector<std::shared_ptr<Http2Call>> closed_;  // To be let go at the end of the turn.
  Timer deadline_timer_;
  int64_t next_check_micros_ = 0;  // This is when deadline_timer_ fires.
  Timer page_turn_timer_;
  Timer shutdown_timer_;  // The timer is set from the first GOAWAY until the final one.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_HTTP_HTTP2_SESSION_H_
