// What a client and a member say to each other, each in a frame (codec/frame.h) of its own.
//
//     client   Hello                    Call Call          Call
//     member          Welcome  News          Reply   News       Reply
//
// The member says by itself whether it leads and where clients reach the others, at first and whenever that changes, so
// that nobody has to ask around. Numbers are little-endian; what a later version appends to a message is skipped.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/bytes.h"
#include "runtime/codec/frame.h"

namespace lockstep::runtime {

inline constexpr uint32_t kClientVersionMin = 1;
inline constexpr uint32_t kClientVersionMax = 1;

struct ClientHello {
  uint32_t version_min = kClientVersionMin;
  uint32_t version_max = kClientVersionMax;
  uint64_t cluster = 0;  // That it looks for; 0: any.

  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};

struct ClientWelcome {
  uint32_t version = 0;  // 0: refused,
  std::string reason;    // and why.
  uint64_t cluster = 0;
  NodeId node;
  uint64_t command_bytes_max = 0;

  friend bool operator==(const ClientWelcome&, const ClientWelcome&) = default;
};

struct ClientNews {
  Term term = 0;
  bool leads = false;
  std::vector<std::string> members;  // Where clients reach them, as far as this one knows.

  friend bool operator==(const ClientNews&, const ClientNews&) = default;
};

enum class ClientCallKind : uint8_t { kPropose = 1, kReadLinearizable, kReadLease, kReadStale };

struct ClientCall {
  uint64_t id = 0;  // The client's, never used twice on a connection.
  ClientCallKind kind = ClientCallKind::kPropose;
  SharedBytes bytes;

  friend bool operator==(const ClientCall&, const ClientCall&) = default;
};

enum class ClientVerdict : uint8_t {
  kDone = 1,
  kTryAgain,          // It has not happened: here or elsewhere it may, soon.
  kRefused,           // It has not happened, and will not.
  kMayHaveHappened,   // Or may yet.
  kReplyCannotBeHad,  // It has happened.
};

struct ClientReply {
  uint64_t id = 0;
  ClientVerdict verdict = ClientVerdict::kDone;
  absl::Status why;  // OK if done.
  SharedBytes bytes;

  friend bool operator==(const ClientReply&, const ClientReply&) = default;
};

using ClientMessage = std::variant<ClientHello, ClientWelcome, ClientNews, ClientCall, ClientReply>;

// The frame, in parts that are written one after the other.
std::vector<SharedBytes> EncodeClientMessage(const ClientMessage& message);
// Errors: InvalidArgument for a frame of another kind, or bytes that say something else.
absl::StatusOr<ClientMessage> DecodeClientMessage(const Frame& frame);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_
