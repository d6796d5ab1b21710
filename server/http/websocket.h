// This file implements the server's side of the WebSocket protocol (RFC 6455): the handshake's key and the framing. No
// extension is supported, and the text of messages is validated by whoever parses it.
#ifndef LOCKSTEP_SERVER_HTTP_WEBSOCKET_H_
#define LOCKSTEP_SERVER_HTTP_WEBSOCKET_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::server {

enum class WebSocketOpcode : uint8_t { kContinuation = 0, kText = 1, kBinary = 2, kClose = 8, kPing = 9, kPong = 10 };

enum class WebSocketCloseCode : uint16_t {
  kNormal = 1000,
  kProtocolError = 1002,
  kMessageTooBig = 1009,
};

// Returns the Sec-WebSocket-Accept value for a Sec-WebSocket-Key, or nothing if `key` is not 16 bytes in base64.
std::optional<std::string> WebSocketAccept(const std::string& key);

// Returns the header of a frame from the server. `is_final` is false if more frames of its message follow.
std::string WebSocketFrameHeader(WebSocketOpcode opcode, size_t payload_bytes, bool is_final = true);

// Returns a complete Close frame. `reason` must be ASCII, and is truncated to fit.
std::string WebSocketCloseFrame(WebSocketCloseCode code, std::string_view reason);

// WebSocketReader assembles the frames from a client into messages.
class WebSocketReader {
 public:
  // A Message is a complete data message or a control frame.
  struct Message {
    WebSocketOpcode opcode = WebSocketOpcode::kText;
    std::string payload;
  };

  explicit WebSocketReader(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  // Consumes `input` up to the end of the next message and returns that message. Returns nothing if more input is
  // needed; the caller must then pass the rest of `input` again, followed by the new bytes.
  // Errors: InvalidArgument for a protocol violation, ResourceExhausted for a message above the limit. The reader is
  // unusable after an error.
  absl::StatusOr<std::optional<Message>> Read(std::string_view& input);

  // Returns the number of bytes of memory allocated for the partly received message.
  size_t capacity() const { return data_.capacity(); }

 private:
  struct Frame {
    WebSocketOpcode opcode = WebSocketOpcode::kContinuation;
    bool is_final = false;
    std::array<char, 4> mask{};
    uint64_t payload_bytes = 0;
    uint64_t received_bytes = 0;
  };

  // Sets frame_ if `input` begins with a complete frame header.
  absl::Status ReadHeader(std::string_view& input);

  const size_t message_bytes_max_;
  std::optional<Frame> frame_;                  // Describes the frame whose payload is arriving.
  std::optional<WebSocketOpcode> data_opcode_;  // The opcode is set while a data message is incomplete.
  std::string data_;
  std::string control_;  // A control frame may arrive between the fragments of a data message.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_WEBSOCKET_H_
