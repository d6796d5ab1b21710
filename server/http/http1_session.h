// Http1Session is the server's side of one HTTP/1.1 connection: pages for curl, probes and Prometheus, and JSON calls.
//
// It serves GET, HEAD, POST and OPTIONS, one request at a time. A pipelined request is parsed only after the previous
// response has been handed to the connection. A response of several pieces is sent in chunks. A handler may upgrade
// the connection to a WebSocket.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP1_SESSION_H_
#define LOCKSTEP_SERVER_HTTP_HTTP1_SESSION_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/limits/memory_budget.h"
#include "server/http/http1_parser.h"
#include "server/http/http1_request.h"
#include "server/http/http_options.h"
#include "server/http/send_queue.h"
#include "server/http/websocket.h"

namespace lockstep::server {

class Http1Session {
 public:
  // `wants_send` is called when there is something to Produce.
  Http1Session(HttpService& service, std::shared_ptr<runtime::MemoryHolder> holder, runtime::PortKind port,
               std::function<void()> wants_send);
  Http1Session(const Http1Session&) = delete;
  Http1Session& operator=(const Http1Session&) = delete;
  ~Http1Session();

  // Takes bytes from the client. Invalid input gets an error response, after which the session is done.
  void Receive(std::string_view bytes);
  // Appends about `bytes_max` of what is to be sent.
  void Produce(size_t bytes_max, std::string& out);
  // Returns false while a large request waits for memory, or enough input is waiting for an earlier response to finish
  // or has followed the last request.
  bool wants_read() const {
    return !input_.is_waiting() && unread().size() + discarded_bytes_ <= service_.options.head_bytes_max;
  }
  // Whether a request is being answered.
  bool answers() const { return reply_ != nullptr; }
  // Whether nothing more is to be read or written.
  bool done() const { return closing_ && out_.empty(); }
  // Returns why the client's input was refused, or OK.
  const absl::Status& error() const { return error_; }
  // Done once the request under way is answered.
  void Shutdown();
  // Frees the unsent bytes. Requires: the connection sends nothing afterwards.
  void DiscardOutput() { out_.Clear(); }

 private:
  class Reply;

  std::string_view unread() const { return std::string_view(in_).substr(in_read_); }
  // Handles as much of the input as backpressure allows.
  void Process();
  // Returns true if it made progress.
  bool ParseRequest();
  absl::Status ReadHead();
  void Dispatch(const HttpRequest& request);
  void Respond(HttpResponse response);
  void AppendResponse(HttpResponse response);
  void AppendHead(const HttpResponse& response);
  void EndResponse();
  void Refuse(const absl::Status& why);
  void UpdateCharge();

  void AcceptWebSocket();
  // Returns true if it made progress.
  bool ReadWebSocket();
  std::optional<std::string> TakeMessage(bool is_sole);
  void CloseWebSocket(WebSocketCloseCode code, std::string_view reason);

  HttpService& service_;
  const std::shared_ptr<runtime::MemoryHolder> holder_;
  const runtime::PortKind port_;
  const std::function<void()> wants_send_;
  runtime::MemoryCharge input_;
  runtime::MemoryCharge
      unreserved_;  // Counts the other input, because whatever `input_` frees shrinks its reservation.
  runtime::MemoryCharge output_;
  size_t body_bytes_ = 0;          // This bounds the body that is arriving.
  size_t reserved_bytes_ = 0;      // A large request keeps this much until its response begins.
  size_t sole_message_bytes_ = 0;  // The request of a WebSocket keeps this much until then.
  std::string in_;
  size_t in_read_ = 0;  // The bytes of in_ that have been parsed.
  SendQueue out_;
  std::unique_ptr<Http1Parser> parser_;         // Set while a request is arriving.
  std::optional<Http1Request> request_;         // Set while its body is arriving.
  std::string upgrade_response_;                // Set while a handler may accept a WebSocket.
  std::unique_ptr<WebSocketReader> websocket_;  // Set after the upgrade.
  std::optional<std::string> message_;          // The WebSocket message that the handler has not taken yet.
  std::shared_ptr<Reply> reply_;                // Of the request that is being answered.
  std::string allowed_origin_;                  // Of the answer; empty: none.
  absl::Status error_;
  bool with_body_ = true;   // The answer has one: the request was no HEAD.
  bool head_sent_ = false;  // Of an answer of several pieces.
  bool chunked_ = false;
  bool is_within_message_ = false;  // A WebSocket message has been sent in part.
  bool last_request_ = false;       // The connection ends with the answer under way.
  bool closing_ = false;
  size_t discarded_bytes_ = 0;  // This much input has arrived while the last response was being sent.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP1_SESSION_H_
