#include "runtime/machine/session_format.h"

#include <algorithm>

#include "base/little_endian.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

using session_format::BodyBytes;
using session_format::kHeadBytes;
using session_format::Kind;
using session_format::KindOf;
using session_format::Verdict;

// The Encode functions fill a command's 64-bit time field with their caller's timestamp (low bits) and the constant
// kMark (high bits). kMark lets IsMarkedSessionCommand recognize an encoded command before it is proposed. The leader
// normally then overwrites the whole field with its own time. If the marked field does reach an earlier release, which
// does not know kMark, that release sees a negative time and ignores it.
constexpr int kTimeBits = 44;
constexpr int64_t kMillisMax = (int64_t{1} << kTimeBits) - 1;
constexpr uint64_t kMark = 0xC5E55;

// The command that raises the cluster version consists of a header with kVersionKind, kVersionText and the version. The
// fixed text keeps malformed commands in old logs from being mistaken for this command.
constexpr auto kVersionKind = static_cast<Kind>(5);
constexpr std::string_view kVersionText = "cluster version";

std::string Head(Kind kind, int64_t millis) {
  std::string bytes(1, static_cast<char>(kind));
  AppendLittle(bytes, kMark << kTimeBits | static_cast<uint64_t>(std::clamp<int64_t>(millis, 0, kMillisMax)));
  return bytes;
}

}  // namespace

namespace session_format {

std::optional<Kind> KindOf(std::string_view command) {
  const auto kind = command.empty() ? Kind{} : static_cast<Kind>(command[0]);
  if (kind < Kind::kPlain || kind > Kind::kEnd || command.size() < kHeadBytes + BodyBytes(kind)) return std::nullopt;
  return kind;
}

int64_t MillisOf(uint64_t field) {
  return static_cast<int64_t>(field >> kTimeBits == kMark ? field & kMillisMax : field);
}

std::optional<uint32_t> VersionOf(std::string_view command) {
  const bool is_version = command.size() == kHeadBytes + kVersionText.size() + 4 &&
                          static_cast<Kind>(command[0]) == kVersionKind &&
                          command.substr(kHeadBytes).starts_with(kVersionText);
  if (!is_version) return std::nullopt;
  return LoadLittle<uint32_t>(command.data() + kHeadBytes + kVersionText.size());
}

std::string Reply(Verdict verdict, std::string_view reply) {
  std::string bytes(1, static_cast<char>(verdict));
  bytes += reply;
  return bytes;
}

}  // namespace session_format

std::string EncodePlainCommand(int64_t millis, std::string_view command) {
  std::string bytes = Head(Kind::kPlain, millis);
  bytes += command;
  return bytes;
}

std::string EncodeRegisterSession(int64_t millis, int64_t ttl_millis) {
  std::string bytes = Head(Kind::kRegister, millis);
  AppendLittle(bytes, static_cast<uint64_t>(ttl_millis));
  return bytes;
}

std::string EncodeSessionCommand(int64_t millis, SessionId session, uint64_t sequence, uint64_t first_open,
                                 std::string_view command) {
  std::string bytes = Head(Kind::kCommand, millis);
  AppendLittle(bytes, session);
  AppendLittle(bytes, sequence);
  AppendLittle(bytes, first_open);
  bytes += command;
  return bytes;
}

std::string EncodeEndSession(int64_t millis, SessionId session) {
  std::string bytes = Head(Kind::kEnd, millis);
  AppendLittle(bytes, session);
  return bytes;
}

std::string EncodeClusterVersion(uint32_t version) {
  std::string bytes = Head(kVersionKind, 0).append(kVersionText);
  AppendLittle(bytes, version);
  return bytes;
}

bool IsSessionCommand(std::string_view bytes) { return KindOf(bytes).has_value(); }

bool IsMarkedSessionCommand(std::string_view bytes) {
  return IsSessionCommand(bytes) && LoadLittle<uint64_t>(bytes.data() + 1) >> kTimeBits == kMark;
}

SessionId SessionOfCommand(std::string_view bytes) {
  const std::optional<Kind> kind = KindOf(bytes);
  return kind == Kind::kCommand || kind == Kind::kEnd ? LoadLittle<uint64_t>(bytes.data() + kHeadBytes) : 0;
}

bool RegistersSession(std::string_view bytes) {
  return KindOf(bytes) == Kind::kRegister && bytes.size() == kHeadBytes + BodyBytes(Kind::kRegister);
}

absl::StatusOr<std::string> DecodeSessionReply(std::string_view reply) {
  const auto verdict = reply.empty() ? Verdict::kMalformed : static_cast<Verdict>(reply[0]);
  switch (verdict) {
    case Verdict::kDone:
      return std::string(reply.substr(1));
    case Verdict::kNoSession:
      return absl::NotFoundError("the session has ended: its pending commands may or may not have been applied");
    case Verdict::kForgotten:
      return absl::AlreadyExistsError("the command was applied, but its reply was already acknowledged and discarded");
    case Verdict::kTooMany:
      return absl::ResourceExhaustedError("too many open sessions, or too many pending commands in this session");
    case Verdict::kMalformed:
      break;
  }
  return absl::InvalidArgumentError("the state machine does not recognize this command");
}

uint64_t SessionClient::Begin() {
  open_.insert(++last_);
  return last_;
}

std::string SessionClient::Encode(uint64_t sequence, int64_t millis, std::string_view command) const {
  const uint64_t first_open = open_.empty() ? sequence : *open_.begin();
  return EncodeSessionCommand(millis, session_, sequence, first_open, command);
}

}  // namespace lockstep::runtime
