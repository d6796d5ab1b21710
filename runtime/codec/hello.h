// The first words on a connection: who is there, and which version they will speak.
//
// The side that connected says Hello; the other answers with the version to speak or with the reason of its refusal,
// which an operator can read. What is checked: that both belong to the same cluster, that the one reached is the one
// meant, in the same life of its disk, and that there is a version both speak.
#ifndef LOCKSTEP_RUNTIME_CODEC_HELLO_H_
#define LOCKSTEP_RUNTIME_CODEC_HELLO_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/codec/frame.h"
#include "runtime/observers.h"

namespace lockstep::runtime {

using ClusterId = uint64_t;

inline constexpr uint32_t kProtocolVersion = 2;
// Processes that host many groups speak only this version, so they and single-group nodes refuse each other. Their
// frames are described in extras/groups/host/transport/records.h.
inline constexpr uint32_t kMultiGroupProtocolVersion = 1001;

struct Hello {
  uint32_t version_min = kProtocolVersion;
  uint32_t version_max = kProtocolVersion;
  ClusterId cluster = 0;
  NodeId source;
  NodeId dest;
  Channel channel = Channel::kMessages;
  std::string address;  // Where the sender listens.
  // The newest version of the replicated application that the sender supports, or 0 if it does not state one.
  uint32_t application_version = 0;
  // If bytes have arrived for this long and no ping among them, the receiver sends a progress report (kProgress).
  // A hello that leaves this field at 0 is refused, because it comes from a release before 0.3.0.
  uint32_t progress_millis = 0;
  // The sender draws this number at each start, which tells it apart from a copy. Release 0.4.0 leaves it at 0.
  uint64_t instance = 0;

  friend bool operator==(const Hello&, const Hello&) = default;
};

struct HelloReply {
  uint32_t version = 0;  // 0: refused.
  std::string reason;
  NodeId source;
  // These two fields have the same meaning as in Hello.
  uint32_t application_version = 0;
  uint64_t instance = 0;

  friend bool operator==(const HelloReply&, const HelloReply&) = default;
};

// Returns the application version of the sender. If it states none, its protocol version counts, as it does in
// release 0.4.0.
inline uint32_t ApplicationVersion(const Hello& hello) {
  return hello.application_version != 0 ? hello.application_version : hello.version_max;
}
inline uint32_t ApplicationVersion(const HelloReply& reply) {
  return reply.application_version != 0 ? reply.application_version : reply.version;
}

SharedBytes EncodeHello(const Hello& hello);
SharedBytes EncodeHelloReply(const HelloReply& reply);
// Errors: InvalidArgument for a frame of another kind, or bytes that say something else.
absl::StatusOr<Hello> DecodeHello(const Frame& frame);
absl::StatusOr<HelloReply> DecodeHelloReply(const Frame& frame);

// Returns the reason for refusing `who`, which runs a release before 0.4.0, and the advice for the operator.
std::string DescribeUnsupportedRelease(std::string_view who);

// What `self` of `cluster` answers to `hello`.
HelloReply AnswerHello(const Hello& hello, ClusterId cluster, NodeId self);
// Returns the answer of a process that hosts many groups.
HelloReply AnswerMultiGroupHello(const Hello& hello, ClusterId cluster, NodeId self);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_CODEC_HELLO_H_
