// This file defines a shared recording: the steps of all Raft groups of one process, in one set of rotating files.
//
//     file    "lockstep shared recording 1\n" | frame...
//     frame   size: uint32 LE | CRC-32C of the entries: uint32 LE | entry...
//     entry   kind: byte | group: varint | step: varint | size: varint | `size` bytes
//
// `step` counts the inputs that the group's replica has taken since its start. After its first step in each file, a
// replica records a header and its complete state, so that it can be replayed from any file on.
#ifndef LOCKSTEP_TRACES_SHARED_RECORDING_FORMAT_H_
#define LOCKSTEP_TRACES_SHARED_RECORDING_FORMAT_H_

#include <cstdint>
#include <string_view>

#include "traces/format.h"

namespace lockstep::traces {

inline constexpr std::string_view kSharedRecordingMagic = "lockstep shared recording ";
inline constexpr std::string_view kSharedRecordingLine = "lockstep shared recording 1\n";
inline constexpr uint32_t kSharedFrameBytesMax = 2 * kRecordBytesMax;

enum class SharedEntryKind : uint8_t {
  // The entry holds a one-byte hash of the step's result (StepCheck in recording_digest.h) and the step's Input
  // (core.proto).
  kStep = 1,
  // The entry holds a Record (trace.proto) with a header, a state or an annotation (Note). An annotation for group 0
  // applies to all groups.
  kRecord = 2,
  // The entry holds three uint64 LE: the Unix time in milliseconds, and the high and low words of the state's digest.
  kDigest = 3,
  // The remaining kinds are compact forms of kStep for the steps of idle groups. The one-byte hash of the step's result
  // is followed by these varints:
  // - the input's time and its error bound;
  // - for a message, the number and incarnation of its source and of its destination, and its term;
  // - the fields of the message's body, in the order of core/message.h. A reply with a promise has no compact form.
  kHeartbeatTimeout = 4,
  kHeartbeat = 5,
  kHeartbeatReply = 6,
};

}  // namespace lockstep::traces

#endif  // LOCKSTEP_TRACES_SHARED_RECORDING_FORMAT_H_
