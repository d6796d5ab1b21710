// This internal header describes the encoding of SessionMachine's commands and replies.
//
// A command is a header (its kind and a time), a fixed body that depends on the kind, and the inner state machine's
// command if there is one. A reply is a result code (Verdict) followed by the inner state machine's reply. sessions.h
// declares the public encoders.
#ifndef LOCKSTEP_RUNTIME_MACHINE_SESSION_FORMAT_H_
#define LOCKSTEP_RUNTIME_MACHINE_SESSION_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::runtime::session_format {

enum class Kind : uint8_t { kPlain = 1, kRegister, kCommand, kEnd };
enum class Verdict : uint8_t { kDone = 1, kNoSession, kForgotten, kTooMany, kMalformed };

inline constexpr size_t kHeadBytes = 9;

// Returns the size in bytes of the fixed fields that follow the header of a session command of this `kind`.
constexpr size_t BodyBytes(Kind kind) { return kind == Kind::kCommand ? 24 : kind == Kind::kPlain ? 0 : 8; }

// Returns the kind of `command`, or nullopt if the kind is unknown or the command is too short for it.
std::optional<Kind> KindOf(std::string_view command);
// Returns the timestamp in the time field of a command's header, without the marker that the encoders put in its high
// bits.
int64_t MillisOf(uint64_t field);
// Returns the cluster version in a command that EncodeClusterVersion produced, or nullopt for any other bytes.
std::optional<uint32_t> VersionOf(std::string_view command);
std::string Reply(Verdict verdict, std::string_view reply = "");

}  // namespace lockstep::runtime::session_format

#endif  // LOCKSTEP_RUNTIME_MACHINE_SESSION_FORMAT_H_
