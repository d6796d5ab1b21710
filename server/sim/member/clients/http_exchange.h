// HttpExchange is one HTTP request and its response, on a connection of its own.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_HTTP_EXCHANGE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_HTTP_EXCHANGE_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/network.h"
#include "sim/choices.h"

namespace lockstep::sim::member {

enum class Protocol : uint8_t { kHttp1, kHttp2, kWebSocket };

struct HttpCall {
  Protocol protocol = Protocol::kHttp1;
  std::string address;
  std::string method = "POST";  // A WebSocket ignores the method.
  std::string target;
  std::map<std::string, std::string> headers;  // Header names are in lower case.
  std::string body;                            // A WebSocket sends the body as one message.
  // If this is not empty, it is sent in place of an HTTP/1 request, or of a WebSocket's frames.
  std::string raw;
  // These two fields apply to HTTP/2. `keeps_sending` keeps the request stream open. `unread_copies` repeats the
  // request on more streams, and makes the client grant no flow-control window for any response.
  bool keeps_sending = false;
  uint32_t unread_copies = 0;
};

struct HttpResult {
  int status = 0;  // The status is 0 until the headers arrive, and 200 for an accepted WebSocket.
  std::map<std::string, std::string> headers;  // HTTP/2's trailers are included.
  std::string body;                            // For a WebSocket, the body has one line per received message.
  int close_code = 0;                          // Holds the status code of a WebSocket's Close frame.
  bool is_complete = false;
  std::string error;  // Says why the response will never be complete.
  // This is true if the server has violated the protocol.
  bool is_malformed = false;

  bool has_ended() const { return is_complete || !error.empty(); }
};

class HttpExchange : private runtime::ConnectionHandler {
 public:
  // This callback runs whenever bytes arrive, until the response completes or fails. It must not destroy the exchange.
  using Changed = std::function<void(const HttpResult&)>;

  // Connects and sends the request. `choices` selects at random among the encodings that the protocol allows.
  static std::unique_ptr<HttpExchange> Start(runtime::Network& network, Choices& choices, HttpCall call,
                                             Changed changed);
  ~HttpExchange() override = default;

  const HttpResult& result() const { return result_; }

 protected:
  explicit HttpExchange(HttpCall call) : call_(std::move(call)) {}

  virtual void SendRequest() = 0;
  // Consumes a prefix of `input`, and updates result_.
  virtual void Receive(std::string_view& input) = 0;
  void Write(std::string bytes);
  void RejectResponse(std::string why);

  const HttpCall call_;
  HttpResult result_;

 private:
  void OnConnected() final { SendRequest(); }
  std::span<char> SpaceForBytes() final { return space_; }
  void OnBytes(size_t count) final;
  void OnProgress() final {}
  void OnClosed(const absl::Status& why) final;

  Changed changed_;
  std::array<char, 4096> space_{};
  std::string unparsed_;
  std::unique_ptr<runtime::Connection> connection_;
};

// HttpExchange::Start calls one of these factories, depending on the protocol.
std::unique_ptr<HttpExchange> MakeHttp1Exchange(Choices& choices, HttpCall call);
std::unique_ptr<HttpExchange> MakeHttp2Exchange(HttpCall call);
std::unique_ptr<HttpExchange> MakeWebSocketExchange(Choices& choices, HttpCall call);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_HTTP_EXCHANGE_H_
