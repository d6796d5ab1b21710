// This header defines the protocol between a client and a member. Each message is one frame (codec/frame.h).
//
//     client   Hello                    Call Call          Call
//     member          Welcome  Status        Reply   Status     Reply
//
// The member announces whether it leads, and the members' client addresses, after the handshake and on every change, so
// clients need not poll. Integers are little-endian. Fields that a later version appends to a message are skipped.
//
// A process that hosts many groups speaks version 2. Its Status lists the client addresses of the processes that it
// knows, and calls and replies name a group. The client sends a Watch for each group that it uses. The process answers
// with a GroupStatus, and sends another one on every change.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/bytes.h"
#include "runtime/codec/frame.h"

namespace lockstep::runtime {

// A member of a single-group cluster supports this range of protocol versions.
inline constexpr uint32_t kClientVersionMin = 1;
inline constexpr uint32_t kClientVersionMax = 1;
inline constexpr uint32_t kMultiGroupClientVersion = 2;

struct ClientHello {
  uint32_t version_min = kClientVersionMin;
  uint32_t version_max = kClientVersionMax;
  uint64_t cluster = 0;  // The client expects this cluster id; 0 accepts any.

  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};

struct ClientWelcome {
  uint32_t version = 0;  // Holds the negotiated protocol version, or 0 if the client is rejected.
  std::string reason;    // Explains why the client is rejected.
  uint64_t cluster = 0;
  NodeId node;
  uint64_t command_bytes_max = 0;

  friend bool operator==(const ClientWelcome&, const ClientWelcome&) = default;
};

struct ClientMemberStatus {
  Term term = 0;
  bool leads = false;
  std::vector<std::string> members;  // Lists the members' client addresses that the sender knows.

  friend bool operator==(const ClientMemberStatus&, const ClientMemberStatus&) = default;
};

enum class ClientCallKind : uint8_t { kPropose = 1, kReadLinearizable, kReadLease, kReadStale };

struct ClientCall {
  uint64_t id = 0;  // The client chooses this id, which is unique within a connection.
  ClientCallKind kind = ClientCallKind::kPropose;
  SharedBytes bytes;
  // Names the target Raft group. It is always 0 in protocol version 1. In version 2, `id` need only be unique within
  // the group.
  uint64_t group = 0;
  // The caller gives up this long after it has sent the call. Releases up to 0.2.0 do not say, which reads as 0.
  uint64_t timeout_micros = 0;

  friend bool operator==(const ClientCall&, const ClientCall&) = default;
};

enum class ClientVerdict : uint8_t {
  kDone = 1,
  kTryAgain,          // The call had no effect. A retry here or on another member may succeed.
  kRefused,           // The call had no effect, and a retry would fail too.
  kMayHaveHappened,   // The call may have taken effect, or may still do so.
  kReplyCannotBeHad,  // The call took effect, but its reply is unavailable.
};

struct ClientReply {
  uint64_t id = 0;
  ClientVerdict verdict = ClientVerdict::kDone;
  absl::Status why;  // This status is OK if the verdict is kDone.
  SharedBytes bytes;
  uint64_t group = 0;  // Holds the id of the Raft group that the call was addressed to.

  friend bool operator==(const ClientReply&, const ClientReply&) = default;
};

struct ClientWatch {
  uint64_t group = 0;
  bool watches = true;  // If false, the client unsubscribes, and the server stops sending this group's status.

  friend bool operator==(const ClientWatch&, const ClientWatch&) = default;
};

struct ClientGroupStatus {
  uint64_t group = 0;
  // This status is OK if the server process accepts calls for the group, Unavailable if it may do so later, NotFound if
  // it has no replica of the group, and another error if the group cannot be used.
  absl::Status serving;
  Term term = 0;
  bool leads = false;

  friend bool operator==(const ClientGroupStatus&, const ClientGroupStatus&) = default;
};

using ClientMessage = std::variant<ClientHello, ClientWelcome, ClientMemberStatus, ClientCall, ClientReply, ClientWatch,
                                   ClientGroupStatus>;

// Returns the message's frame as buffers to be written in order.
std::vector<SharedBytes> EncodeClientMessage(const ClientMessage& message);
// Returns the frame of `call` with `prefix` in front of the call's bytes. A large call is not copied.
std::vector<SharedBytes> EncodeClientCall(const ClientCall& call, std::string_view prefix);
// Decodes the message in `frame`. Errors: InvalidArgument if the frame is of another kind or malformed.
absl::StatusOr<ClientMessage> DecodeClientMessage(const Frame& frame);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PROTOCOL_H_
