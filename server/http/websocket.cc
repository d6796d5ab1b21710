#include "server/http/websocket.h"

#include <openssl/sha.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/big_endian.h"

namespace lockstep::server {
namespace {

constexpr const char* kHandshakeGuid = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
constexpr size_t kKeyBytes = 16;
constexpr size_t kControlBytesMax = 125;

// The following masks apply to a frame's first byte.
constexpr uint8_t kFinalBit = 0x80;
constexpr uint8_t kReservedBits = 0x70;
constexpr uint8_t kOpcodeBits = 0x0F;
// A frame's second byte holds the mask bit and a length. Two special lengths announce that 2 or 8 more bytes hold the
// real length.
constexpr uint8_t kMaskBit = 0x80;
constexpr uint8_t kLengthBits = 0x7F;
constexpr uint8_t kLength16 = 126;
constexpr uint8_t kLength64 = 127;

bool IsControl(WebSocketOpcode opcode) { return opcode >= WebSocketOpcode::kClose; }

bool IsKnown(WebSocketOpcode opcode) {
  return opcode <= WebSocketOpcode::kBinary || (IsControl(opcode) && opcode <= WebSocketOpcode::kPong);
}

}  // namespace

std::optional<std::string> WebSocketAccept(const std::string& key) {
  std::string nonce;
  if (!absl::Base64Unescape(key, &nonce) || nonce.size() != kKeyBytes) return std::nullopt;
  const std::string text = key + kHandshakeGuid;
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return absl::Base64Escape(std::string(digest.begin(), digest.end()));
}

std::string WebSocketFrameHeader(WebSocketOpcode opcode, size_t payload_bytes, bool is_final) {
  std::string header(1, static_cast<char>((is_final ? kFinalBit : 0) | static_cast<uint8_t>(opcode)));
  if (payload_bytes < kLength16) {
    header += static_cast<char>(payload_bytes);
  } else if (payload_bytes <= UINT16_MAX) {
    header += static_cast<char>(kLength16);
    AppendBig(header, static_cast<uint16_t>(payload_bytes));
  } else {
    header += static_cast<char>(kLength64);
    AppendBig<uint64_t>(header, payload_bytes);
  }
  return header;
}

std::string WebSocketCloseFrame(WebSocketCloseCode code, std::string_view reason) {
  reason = reason.substr(0, kControlBytesMax - 2);
  std::string frame = WebSocketFrameHeader(WebSocketOpcode::kClose, 2 + reason.size());
  AppendBig(frame, static_cast<uint16_t>(code));
  return frame.append(reason);
}

absl::Status WebSocketReader::ReadHeader(std::string_view& input) {
  if (input.size() < 2) return absl::OkStatus();
  const auto first = static_cast<uint8_t>(input[0]);
  const auto second = static_cast<uint8_t>(input[1]);
  Frame frame{.opcode = static_cast<WebSocketOpcode>(first & kOpcodeBits), .is_final = (first & kFinalBit) != 0};
  if ((first & kReservedBits) != 0 || !IsKnown(frame.opcode)) {
    return absl::InvalidArgumentError("a frame has a reserved bit or an unknown opcode");
  }
  if ((second & kMaskBit) == 0) return absl::InvalidArgumentError("a client must mask its frames");
  const uint8_t length = second & kLengthBits;
  size_t length_bytes = 0;
  if (length == kLength16) length_bytes = 2;
  if (length == kLength64) length_bytes = 8;
  const size_t header_bytes = 2 + length_bytes + frame.mask.size();
  if (input.size() < header_bytes) return absl::OkStatus();
  frame.payload_bytes = length;
  if (length == kLength16) frame.payload_bytes = LoadBig<uint16_t>(input.substr(2));
  if (length == kLength64) frame.payload_bytes = LoadBig<uint64_t>(input.substr(2));
  input.copy(frame.mask.data(), frame.mask.size(), 2 + length_bytes);
  if (IsControl(frame.opcode)) {
    if (!frame.is_final || frame.payload_bytes > kControlBytesMax) {
      return absl::InvalidArgumentError("a control frame is fragmented or too large");
    }
  } else {
    if ((frame.opcode == WebSocketOpcode::kContinuation) != data_opcode_.has_value()) {
      return absl::InvalidArgumentError("the fragments of a message are out of order");
    }
    if (frame.payload_bytes > message_bytes_max_ - data_.size()) {
      return absl::ResourceExhaustedError(absl::StrCat("a message is larger than ", message_bytes_max_, " bytes"));
    }
    if (!data_opcode_.has_value()) data_opcode_ = frame.opcode;
  }
  input.remove_prefix(header_bytes);
  frame_ = frame;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<WebSocketReader::Message>> WebSocketReader::Read(std::string_view& input) {
  while (true) {
    if (!frame_.has_value()) {
      if (absl::Status status = ReadHeader(input); !status.ok()) return status;
      if (!frame_.has_value()) return std::nullopt;
    }
    Frame& frame = *frame_;
    std::string& payload = IsControl(frame.opcode) ? control_ : data_;
    const size_t count = std::min<uint64_t>(input.size(), frame.payload_bytes - frame.received_bytes);
    for (const char byte : input.substr(0, count)) {
      payload += static_cast<char>(byte ^ frame.mask[frame.received_bytes++ % frame.mask.size()]);
    }
    input.remove_prefix(count);
    if (frame.received_bytes < frame.payload_bytes) return std::nullopt;
    const Frame complete = *std::exchange(frame_, std::nullopt);
    if (IsControl(complete.opcode)) return Message{complete.opcode, std::exchange(control_, {})};
    if (complete.is_final) return Message{*std::exchange(data_opcode_, std::nullopt), std::exchange(data_, {})};
  }
}

}  // namespace lockstep::server
