#include "runtime/group/clients/client_protocol.h"

#include <string_view>
#include <type_traits>
#include <utility>

#include "base/byte_reader.h"
#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kMagic = 0x7473'7465'7563'6f6c;
constexpr uint32_t kTextBytesMax = 4096;
constexpr uint32_t kMembersMax = 1000;
// A call of at most this size is copied into one buffer with its prefix, which is cheaper than writing two buffers.
constexpr size_t kCopiedBytesMax = 1024;

// Writer encodes the fields of a message, one after the other.
class Writer {
 public:
  explicit Writer(std::string& to) : to_(to) {}
  void operator()(uint8_t number) { AppendLittle(to_, number); }
  void operator()(uint32_t number) { AppendLittle(to_, number); }
  void operator()(uint64_t number) { AppendLittle(to_, number); }
  void operator()(std::string_view text) {
    text = text.substr(0, kTextBytesMax);
    AppendLittle(to_, static_cast<uint32_t>(text.size()));
    to_ += text;
  }
  void operator()(const absl::Status& status) {
    (*this)(static_cast<uint8_t>(status.code()));
    (*this)(std::string(status.message()));
  }

 private:
  std::string& to_;
};

// Reader decodes the fields of a message.
class Reader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  template <typename Number>
  Number Take() {
    return LoadLittle<Number>(Array<sizeof(Number)>().data());
  }
  std::string TakeText() {
    const auto size = Take<uint32_t>();
    Require(size <= kTextBytesMax);
    return std::string(Bytes(size));
  }
  absl::Status TakeStatus() {
    const auto code = static_cast<absl::StatusCode>(Take<uint8_t>());
    Require(code <= absl::StatusCode::kUnauthenticated);
    return {code, TakeText()};
  }
};

// Lists the message types on the wire. A call or reply that names a group has its own type, because a peer that speaks
// protocol version 1 would silently ignore an appended group field.
enum class Type : uint8_t {
  kHello = 1,
  kWelcome,
  kStatus,
  kCall,
  kReply,
  kGroupCall,
  kGroupReply,
  kWatch,
  kGroupStatus
};

absl::Status Malformed() { return absl::InvalidArgumentError("malformed client protocol message"); }

template <typename Enum>
bool IsAmong(Enum value, Enum first, Enum last) {
  return value >= first && value <= last;
}

std::vector<SharedBytes> Frames(const std::string& header, const SharedBytes& payload) {
  std::vector<SharedBytes> parts = {EncodeFrameHead(FrameKind::kClient, header, payload.size())};
  if (!payload.empty()) parts.push_back(payload);
  return parts;
}

}  // namespace

std::vector<SharedBytes> EncodeClientCall(const ClientCall& call, std::string_view prefix) {
  std::string header;
  Writer write(header);
  write(static_cast<uint8_t>(call.group == 0 ? Type::kCall : Type::kGroupCall));
  if (call.group != 0) write(call.group);
  write(call.id);
  write(static_cast<uint8_t>(call.kind));
  write(ExtendCrc32c(Crc32c(prefix), call.bytes.view()));
  if (call.timeout_micros != 0) write(call.timeout_micros);
  if (prefix.empty()) return Frames(header, call.bytes);
  if (call.bytes.size() <= kCopiedBytesMax) {
    std::string bytes;
    bytes.reserve(prefix.size() + call.bytes.size());
    bytes.append(prefix).append(call.bytes.view());
    return Frames(header, SharedBytes(std::move(bytes)));
  }
  return {EncodeFrameHead(FrameKind::kClient, header, prefix.size() + call.bytes.size()),
          SharedBytes(std::string(prefix)), call.bytes};
}

std::vector<SharedBytes> EncodeClientMessage(const ClientMessage& message) {
  std::string header;
  Writer write(header);
  if (const auto* hello = std::get_if<ClientHello>(&message)) {
    write(static_cast<uint8_t>(Type::kHello));
    write(kMagic);
    write(hello->version_min);
    write(hello->version_max);
    write(hello->cluster);
  } else if (const auto* welcome = std::get_if<ClientWelcome>(&message)) {
    write(static_cast<uint8_t>(Type::kWelcome));
    write(kMagic);
    write(welcome->version);
    write(welcome->reason);
    write(welcome->cluster);
    write(welcome->node.number);
    write(welcome->node.incarnation);
    write(welcome->command_bytes_max);
  } else if (const auto* announcement = std::get_if<ClientMemberStatus>(&message)) {
    write(static_cast<uint8_t>(Type::kStatus));
    write(announcement->term);
    write(static_cast<uint8_t>(announcement->leads ? 1 : 0));
    write(static_cast<uint32_t>(announcement->members.size()));
    for (const std::string& member : announcement->members) write(member);
  } else if (const auto* call = std::get_if<ClientCall>(&message)) {
    return EncodeClientCall(*call, "");
  } else if (const auto* reply = std::get_if<ClientReply>(&message)) {
    write(static_cast<uint8_t>(reply->group == 0 ? Type::kReply : Type::kGroupReply));
    if (reply->group != 0) write(reply->group);
    write(reply->id);
    write(static_cast<uint8_t>(reply->verdict));
    write(reply->why);
    write(Crc32c(reply->bytes.view()));
    return Frames(header, reply->bytes);
  } else if (const auto* watch = std::get_if<ClientWatch>(&message)) {
    write(static_cast<uint8_t>(Type::kWatch));
    write(watch->group);
    write(static_cast<uint8_t>(watch->watches ? 1 : 0));
  } else if (const auto* status = std::get_if<ClientGroupStatus>(&message)) {
    write(static_cast<uint8_t>(Type::kGroupStatus));
    write(status->group);
    write(status->serving);
    write(status->term);
    write(static_cast<uint8_t>(status->leads ? 1 : 0));
  }
  return Frames(header, {});
}

absl::StatusOr<ClientMessage> DecodeClientMessage(const Frame& frame) {
  if (frame.kind != FrameKind::kClient) return Malformed();
  Reader read(frame.header.view());
  const auto type = static_cast<Type>(read.Take<uint8_t>());
  ClientMessage message;
  uint32_t sum = Crc32c("");
  bool is_known = true;
  if (type == Type::kHello) {
    is_known = read.Take<uint64_t>() == kMagic;
    ClientHello hello;
    hello.version_min = read.Take<uint32_t>();
    hello.version_max = read.Take<uint32_t>();
    hello.cluster = read.Take<uint64_t>();
    message = hello;
  } else if (type == Type::kWelcome) {
    is_known = read.Take<uint64_t>() == kMagic;
    ClientWelcome welcome;
    welcome.version = read.Take<uint32_t>();
    welcome.reason = read.TakeText();
    welcome.cluster = read.Take<uint64_t>();
    welcome.node.number = read.Take<uint32_t>();
    welcome.node.incarnation = read.Take<uint32_t>();
    welcome.command_bytes_max = read.Take<uint64_t>();
    message = std::move(welcome);
  } else if (type == Type::kStatus) {
    ClientMemberStatus announcement;
    announcement.term = read.Take<uint64_t>();
    announcement.leads = read.Take<uint8_t>() != 0;
    const auto count = read.Take<uint32_t>();
    is_known = count <= kMembersMax;
    for (uint32_t i = 0; i < count && is_known && read.ok(); ++i) announcement.members.push_back(read.TakeText());
    message = std::move(announcement);
  } else if (type == Type::kCall || type == Type::kGroupCall) {
    ClientCall call;
    if (type == Type::kGroupCall) call.group = read.Take<uint64_t>();
    call.id = read.Take<uint64_t>();
    call.kind = static_cast<ClientCallKind>(read.Take<uint8_t>());
    is_known = IsAmong(call.kind, ClientCallKind::kPropose, ClientCallKind::kReadStale);
    sum = read.Take<uint32_t>();
    if (read.rest().size() >= sizeof(call.timeout_micros)) call.timeout_micros = read.Take<uint64_t>();
    call.bytes = frame.payload;
    message = std::move(call);
  } else if (type == Type::kReply || type == Type::kGroupReply) {
    ClientReply reply;
    if (type == Type::kGroupReply) reply.group = read.Take<uint64_t>();
    reply.id = read.Take<uint64_t>();
    reply.verdict = static_cast<ClientVerdict>(read.Take<uint8_t>());
    is_known = IsAmong(reply.verdict, ClientVerdict::kDone, ClientVerdict::kReplyCannotBeHad);
    reply.why = read.TakeStatus();
    sum = read.Take<uint32_t>();
    reply.bytes = frame.payload;
    message = std::move(reply);
  } else if (type == Type::kWatch) {
    ClientWatch watch;
    watch.group = read.Take<uint64_t>();
    watch.watches = read.Take<uint8_t>() != 0;
    message = watch;
  } else if (type == Type::kGroupStatus) {
    ClientGroupStatus status;
    status.group = read.Take<uint64_t>();
    status.serving = read.TakeStatus();
    status.term = read.Take<uint64_t>();
    status.leads = read.Take<uint8_t>() != 0;
    message = std::move(status);
  } else {
    return Malformed();
  }
  if (!is_known || !read.ok() || sum != Crc32c(frame.payload.view())) return Malformed();
  return message;
}

}  // namespace lockstep::runtime
