// Plain HTTP beside the calls: health, metrics, version, and calls as JSON.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_PAGES_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_PAGES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::runtime {
class MemoryHolder;
}  // namespace lockstep::runtime

namespace lockstep::server {

struct HttpRequest {
  std::string method;         // GET, HEAD, POST or OPTIONS.
  std::string path;           // Without the query.
  std::string query;          // What follows the '?'.
  std::string body;           // Of a POST.
  std::string host;           // The server as the client named it, with its port or without.
  std::string origin;         // Whose web page asks, if a browser says so.
  std::string token;          // What the client says who it is: "Authorization", or "Token".
  bool is_websocket = false;  // The request is a valid WebSocket handshake.
  bool has_leader = false;    // The request has the header "Hasleader: true" or "Grpc-Metadata-Hasleader: true".
  std::optional<int64_t> timeout_micros{};  // This is the value of the header "Grpc-Timeout".
  bool has_malformed_timeout = false;       // That header is present, but holds no timeout.
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  bool more = false;  // Further pieces of the body follow.
  // If true, the next piece belongs to the same WebSocket message. Neither piece may be empty.
  bool is_partial = false;
};

// The way back to who asked. Whoever answers may hold it as long as they like.
class HttpReply {
 public:
  virtual ~HttpReply() = default;

  // Answers, now or later: at once, or piece by piece, of which only the first one's status and type count. Does
  // nothing after the last piece, or once the client is gone.
  virtual void Respond(HttpResponse response) = 0;
  // Bytes that the client has not taken yet: of a slow one they grow.
  virtual size_t unsent_bytes() const = 0;
  // Returns the connection, to which a handler charges what it buffers for this request, or null. The request's body
  // stays charged until the first piece of the answer. The handler must release its charges before it sends the last
  // piece, or when the client goes away.
  virtual std::shared_ptr<runtime::MemoryHolder> holder() const { return nullptr; }
  // Returns the holder of what only the client can free by reading. That is the request's stream, if it has one.
  virtual std::shared_ptr<runtime::MemoryHolder> output_holder() { return holder(); }

  // Completes the handshake of a request with `is_websocket`. Afterwards Respond sends each body that is not empty as
  // one text message, and the last piece closes the WebSocket.
  virtual void AcceptWebSocket() {}
  // Returns the next message from a WebSocket's client, if one has arrived; `progressed` announces it. The connection
  // reads no further until the message is taken.
  virtual std::optional<std::string> TakeMessage() { return std::nullopt; }
  // Works like TakeMessage for a call's only request. Like a body, that stays charged until the response begins.
  virtual std::optional<std::string> TakeSoleMessage() { return TakeMessage(); }

  // Until the last piece, `progressed` is called when what was said has left, and `gone` if the client goes away.
  void Listen(std::function<void()> progressed, std::function<void()> gone) {
    progressed_ = std::move(progressed);
    gone_ = std::move(gone);
  }

 protected:
  void TellProgress() {
    const std::function<void()> progressed = progressed_;
    if (progressed) progressed();
  }
  void TellGone() {
    progressed_ = nullptr;
    if (const auto gone = std::exchange(gone_, nullptr)) gone();
  }
  void Forget() { progressed_ = gone_ = nullptr; }

 private:
  std::function<void()> progressed_;
  std::function<void()> gone_;
};

using HttpPages = std::function<void(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply)>;

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_PAGES_H_
