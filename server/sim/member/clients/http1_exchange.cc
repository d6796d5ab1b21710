// This file implements HttpExchange for HTTP/1.1 and for WebSockets.
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/http/http1_parser.h"
#include "server/sim/member/clients/http_exchange.h"

namespace lockstep::sim::member {
namespace {

class Http1Exchange : public HttpExchange {
 public:
  Http1Exchange(HttpCall call, uint64_t variant) : HttpExchange(std::move(call)), variant_(variant) {}

 protected:
  bool HasVariant(int bit) const { return (variant_ >> bit & 1) != 0; }

  // Returns the request's head without the empty line that ends it.
  std::string FormatHead(const std::string& method) const {
    const bool is_absolute = HasVariant(0) && !call_.headers.contains("host");
    std::string head =
        absl::StrCat(method, " ", is_absolute ? "http://" + call_.address : "", call_.target, " HTTP/1.1\r\n");
    if (!call_.headers.contains("host")) absl::StrAppend(&head, "Host: ", call_.address, "\r\n");
    for (const auto& [name, value] : call_.headers) absl::StrAppend(&head, name, ": ", value, "\r\n");
    return head;
  }

  void SendRequest() override {
    if (!call_.raw.empty()) return Write(call_.raw);
    const std::string head = FormatHead(call_.method);
    if (call_.method != "POST") return Write(head + "\r\n");
    const bool is_chunked = HasVariant(1) && call_.body.size() > 1;
    const std::string framing =
        is_chunked ? "Transfer-Encoding: chunked" : absl::StrCat("Content-Length: ", call_.body.size());
    withheld_body_ = is_chunked ? Chunk(call_.body.substr(0, 1)) + Chunk(call_.body.substr(1)) + Chunk("") : call_.body;
    if (HasVariant(2) && !call_.body.empty()) return Write(head + framing + "\r\nExpect: 100-continue\r\n\r\n");
    Write(head + framing + "\r\n\r\n" + std::exchange(withheld_body_, {}));
  }

  void Receive(std::string_view& input) override {
    if (const absl::Status status = parser_->Parse(input); !status.ok()) return RejectResponse(status.ToString());
    if (!parser_->has_head()) return;
    server::Http1Message& message = parser_->message();
    if (message.status == 100) {
      parser_ = MakeParser();
      return Write(std::exchange(withheld_body_, {}));
    }
    result_.status = message.status;
    result_.headers.insert(message.headers.begin(), message.headers.end());
    result_.body.append(message.body, result_.body.size());
    result_.is_complete = parser_->is_complete() || call_.method == "HEAD";
  }

 private:
  static std::string Chunk(const std::string& bytes) {
    return absl::StrCat(absl::Hex(bytes.size()), "\r\n", bytes, "\r\n");
  }
  static std::unique_ptr<server::Http1Parser> MakeParser() {
    return server::Http1Parser::ForResponse({.head_bytes_max = 16 << 10, .body_bytes_max = 16 << 20});
  }

  const uint64_t variant_;
  std::string withheld_body_;  // This body is sent after "100 Continue" arrives.
  std::unique_ptr<server::Http1Parser> parser_ = MakeParser();
};

// WebSocketExchange implements the framing of RFC 6455 itself, and shares no code with the server.
class WebSocketExchange final : public Http1Exchange {
 public:
  using Http1Exchange::Http1Exchange;

 private:
  static constexpr uint8_t kFinal = 0x80, kContinuation = 0, kText = 1, kClose = 8, kPing = 9, kPong = 10;
  // The sample key and its digest come from section 1.3 of RFC 6455.
  static constexpr const char* kKey = "dGhlIHNhbXBsZSBub25jZQ==";
  static constexpr const char* kAccept = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=";

  static std::string Frame(uint8_t first_byte, std::string_view payload) {
    constexpr std::string_view kMask = "mask";
    const size_t size = payload.size();
    const int length_bytes = size < 126 ? 0 : size < 65536 ? 2 : 8;
    std::string frame = {static_cast<char>(first_byte), static_cast<char>(0x80 | (length_bytes == 0   ? size
                                                                                  : length_bytes == 2 ? 126
                                                                                                      : 127))};
    for (int i = length_bytes - 1; i >= 0; --i) frame += static_cast<char>(size >> (8 * i));
    frame += kMask;
    for (size_t i = 0; i < size; ++i) frame += static_cast<char>(payload[i] ^ kMask[i % 4]);
    return frame;
  }

  void SendRequest() override {
    Write(absl::StrCat(FormatHead("GET"), "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: ", kKey,
                       "\r\nSec-WebSocket-Version: 13\r\n\r\n"));
  }

  void SendMessage() {
    if (!call_.raw.empty()) return Write(call_.raw);
    const std::string_view text = call_.body;
    if (!HasVariant(1)) return Write(Frame(kFinal | kText, text));
    const size_t half = text.size() / 2;
    Write(Frame(kText, text.substr(0, half)) + Frame(kFinal | kPing, "ping") +
          Frame(kFinal | kContinuation, text.substr(half)));
  }

  void Receive(std::string_view& input) override {
    if (is_open_) return ReceiveFrame(input);
    Http1Exchange::Receive(input);
    if (result_.status != 101) return;
    if (result_.headers["sec-websocket-accept"] != kAccept) return RejectResponse("a wrong Sec-WebSocket-Accept");
    is_open_ = true;
    result_.status = 200;
    result_.is_complete = false;
    SendMessage();
  }

  void ReceiveFrame(std::string_view& input) {
    const auto byte = [&input](size_t at) { return static_cast<uint8_t>(input[at]); };
    if (input.size() < 2) return;
    if ((byte(1) & 0x80) != 0) return RejectResponse("a masked frame");
    const size_t header_bytes = byte(1) < 126 ? 2 : byte(1) == 126 ? 4 : 10;
    if (input.size() < header_bytes) return;
    uint64_t size = header_bytes == 2 ? byte(1) : 0;
    for (size_t at = 2; at < header_bytes; ++at) size = size << 8 | byte(at);
    if (input.size() - header_bytes < size) return;
    // The later frames of a message have the opcode 0.
    if ((byte(0) & ~kFinal) == (is_in_message_ ? 0 : kText)) {
      message_.append(input.substr(header_bytes, size));
      is_in_message_ = (byte(0) & kFinal) == 0;
      if (!is_in_message_) result_.body.append(std::exchange(message_, {})).append("\n");
    } else if (byte(0) == (kFinal | kClose) && size >= 2) {
      result_.close_code = byte(header_bytes) << 8 | byte(header_bytes + 1);
      result_.is_complete = true;
    } else if (byte(0) != (kFinal | kPong) || input.substr(header_bytes, size) != "ping") {
      RejectResponse(absl::StrCat("a frame that begins with the byte ", byte(0)));
    }
    input.remove_prefix(header_bytes + size);
  }

  bool is_open_ = false;
  bool is_in_message_ = false;
  std::string message_;
};

}  // namespace

std::unique_ptr<HttpExchange> MakeHttp1Exchange(Choices& choices, HttpCall call) {
  return std::make_unique<Http1Exchange>(std::move(call), choices.Below(8));
}

std::unique_ptr<HttpExchange> MakeWebSocketExchange(Choices& choices, HttpCall call) {
  return std::make_unique<WebSocketExchange>(std::move(call), choices.Below(4));
}

}  // namespace lockstep::sim::member
