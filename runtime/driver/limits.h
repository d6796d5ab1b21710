// Checks that the size limits of commands, entry batches and snapshot chunks fit the layers that transport them.
//
//     command --> log record --> frame, within the peer's budget --> the follower's log --> snapshot chunks
//
// A command that is too large for any of these layers would stay in the leader's log forever, and block the commit of
// all later entries. It is therefore rejected when it is proposed, and inconsistent options are rejected at startup.
#ifndef LOCKSTEP_RUNTIME_DRIVER_LIMITS_H_
#define LOCKSTEP_RUNTIME_DRIVER_LIMITS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "runtime/codec/frame.h"
#include "runtime/driver/host.h"

namespace lockstep::runtime {

// Carriers holds the size limits of the transport between nodes.
struct Carriers {
  FrameLimits frames;
  uint64_t send_bytes_max = UINT64_MAX;  // At most this many bytes are queued for one peer.
};

// Returns the maximum command size: `requests.command_bytes_max`, or the transport's limit if that is 0.
uint64_t CommandBytesMax(const DriverOptions& options, const Carriers& carriers);

// Returns InvalidArgument if the options conflict. The message names the option and its maximum value.
absl::Status ValidateLimits(const DriverOptions& options, const Carriers& carriers);

// A group has at most this many members, because a message header or a snapshot header must have room for several
// member lists.
inline constexpr size_t kMembersMax = 1000;

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LIMITS_H_
