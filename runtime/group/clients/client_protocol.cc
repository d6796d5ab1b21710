#include "runtime/group/clients/client_protocol.h"

#include <string_view>
#include <type_traits>
#include <utility>

#include "runtime/crc32c.h"
#include "runtime/little_endian.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kMagic = 0x7473'7465'7563'6f6c;
constexpr uint32_t kTextBytesMax = 4096;
constexpr uint32_t kMembersMax = 1000;

// Writes the fields of a message, one after the other.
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

 private:
  std::string& to_;
};

// Reads the fields of a message. A missing field reads as zero, and `complete` reports it.
class Reader {
 public:
  explicit Reader(std::string_view from) : from_(from) {}
  template <typename Number>
  Number Take() {
    if (from_.size() < sizeof(Number)) {
      complete_ = false;
      return 0;
    }
    const auto number = LoadLittle<Number>(from_.data());
    from_.remove_prefix(sizeof number);
    return number;
  }
  std::string TakeText() {
    const auto size = Take<uint32_t>();
    complete_ = complete_ && size <= kTextBytesMax && size <= from_.size();
    if (!complete_) return "";
    std::string text(from_.substr(0, size));
    from_.remove_prefix(size);
    return text;
  }
  bool complete() const { return complete_; }

 private:
  std::string_view from_;
  bool complete_ = true;
};

enum class Type : uint8_t { kHello = 1, kWelcome, kStatus, kCall, kReply };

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
    write(static_cast<uint8_t>(Type::kCall));
    write(call->id);
    write(static_cast<uint8_t>(call->kind));
    write(Crc32c(call->bytes.view()));
    return Frames(header, call->bytes);
  } else if (const auto* reply = std::get_if<ClientReply>(&message)) {
    write(static_cast<uint8_t>(Type::kReply));
    write(reply->id);
    write(static_cast<uint8_t>(reply->verdict));
    write(static_cast<uint8_t>(reply->why.code()));
    write(std::string(reply->why.message()));
    write(Crc32c(reply->bytes.view()));
    return Frames(header, reply->bytes);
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
    for (uint32_t i = 0; i < count && is_known && read.complete(); ++i) announcement.members.push_back(read.TakeText());
    message = std::move(announcement);
  } else if (type == Type::kCall) {
    ClientCall call;
    call.id = read.Take<uint64_t>();
    call.kind = static_cast<ClientCallKind>(read.Take<uint8_t>());
    is_known = IsAmong(call.kind, ClientCallKind::kPropose, ClientCallKind::kReadStale);
    sum = read.Take<uint32_t>();
    call.bytes = frame.payload;
    message = std::move(call);
  } else if (type == Type::kReply) {
    ClientReply reply;
    reply.id = read.Take<uint64_t>();
    reply.verdict = static_cast<ClientVerdict>(read.Take<uint8_t>());
    const auto code = static_cast<absl::StatusCode>(read.Take<uint8_t>());
    is_known = IsAmong(reply.verdict, ClientVerdict::kDone, ClientVerdict::kReplyCannotBeHad) &&
               IsAmong(code, absl::StatusCode::kOk, absl::StatusCode::kUnauthenticated);
    const std::string text = read.TakeText();
    reply.why = absl::Status(code, text);
    sum = read.Take<uint32_t>();
    reply.bytes = frame.payload;
    message = std::move(reply);
  } else {
    return Malformed();
  }
  if (!is_known || !read.complete() || sum != Crc32c(frame.payload.view())) return Malformed();
  return message;
}

}  // namespace lockstep::runtime
