#include "server/common/peer_calls.h"

#include <utility>

#include "core/varint.h"
#include "server/common/peer_request.pb.h"

namespace lockstep::runtime {
namespace {

// A reply's body may hold a million keys, which protobuf would copy at once. It is the last field, so it is put behind
// the others, and taken from there, as it is.
constexpr uint64_t kWireTypeMask = 7, kWireTypeVarint = 0, kWireTypeBytes = 2;
constexpr uint64_t kReplyTag = proto::PeerMessage::kReplyFieldNumber << 3 | kWireTypeBytes;
constexpr uint64_t kBodyTag = proto::PeerReply::kBodyFieldNumber << 3 | kWireTypeBytes;

// All that a PeerMessage with this reply has before the bytes of the body.
std::string EncodeHead(const proto::PeerReply& reply, size_t body_bytes) {
  std::string fields = reply.SerializeAsString();
  AppendVarint(fields, kBodyTag);
  AppendVarint(fields, body_bytes);
  std::string head;
  AppendVarint(head, kReplyTag);
  AppendVarint(head, fields.size() + body_bytes);
  return head + fields;
}

// The body of `message`, with the other fields in `reply`. Nothing, unless it is a reply that ends with its body.
std::optional<SharedBytes> SplitReply(const SharedBytes& message, proto::PeerReply& reply) {
  std::string_view left = message.view();
  uint64_t tag = 0, value = 0;
  if (!TakeVarint(left, tag) || tag != kReplyTag || !TakeVarint(left, value) || value != left.size())
    return std::nullopt;
  const char* const begin = left.data();
  for (const char* end = begin; TakeVarint(left, tag) && TakeVarint(left, value); end = left.data()) {
    if ((tag & kWireTypeMask) == kWireTypeVarint) continue;
    if ((tag & kWireTypeMask) != kWireTypeBytes || value > left.size()) return std::nullopt;
    if (tag == kBodyTag && value == left.size() && reply.ParseFromArray(begin, static_cast<int>(end - begin))) {
      return message.Part(message.size() - left.size(), left.size());
    }
    left.remove_prefix(value);
  }
  return std::nullopt;
}

}  // namespace

void PeerCalls::Attach(SideChannel& channel, uint64_t start) {
  pieces_.Attach(channel, start);
  start_ = start;
}

void PeerCalls::Ask(NodeId leader, uint64_t id, const LeaderRequest& request) {
  proto::PeerMessage message;
  auto& asked = *message.mutable_request();
  asked.set_id(id);
  asked.set_start(start_);
  if (request.method.empty()) asked.set_command_kind(request.kind);
  asked.set_method(request.method);
  asked.set_body(request.body);
  asked.set_user(request.user);
  asked.set_user_since(request.user_since);
  asked.set_reply_bytes_max(request.reply_bytes_max);
  pieces_.Send(leader, message.SerializeAsString());
}

void PeerCalls::Reply(const Source& source, const LeaderReply& reply) {
  proto::PeerMessage message;
  auto& told = *message.mutable_reply();
  told.set_id(source.id);
  told.set_start(source.start);
  told.set_not_leader(reply.not_leader);
  told.set_code(static_cast<uint32_t>(reply.status.code));
  told.set_text(reply.status.text);
  if (reply.body.size() > pieces_.piece_bytes()) {
    return pieces_.Send(source.node, EncodeHead(told, reply.body.size()), reply.body);
  }
  if (!reply.body.empty()) told.set_body(reply.body.data(), reply.body.size());
  pieces_.Send(source.node, message.SerializeAsString());
}

void PeerCalls::TakeReply(NodeId source, const proto::PeerReply& reply, SharedBytes body) {
  if (reply.start() != start_) return;
  const RpcStatus status{static_cast<RpcCode>(reply.code()), reply.text()};
  callbacks_.answered(source, reply.id(), {reply.not_leader(), status, std::move(body)});
}

void PeerCalls::Receive(NodeId source, std::string_view bytes) {
  proto::PeerMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  if (message.has_piece()) {
    const std::optional<SharedBytes> whole = pieces_.Take(source, message.piece());
    if (!whole.has_value()) return;
    proto::PeerReply reply;
    if (auto body = SplitReply(*whole, reply)) return TakeReply(source, reply, *std::move(body));
    if (!message.ParseFromArray(whole->data(), static_cast<int>(whole->size())) || message.has_piece()) return;
  }
  if (!message.has_request()) {
    proto::PeerReply& reply = *message.mutable_reply();
    return TakeReply(source, reply, SharedBytes(std::move(*reply.mutable_body())));
  }
  auto& request = *message.mutable_request();
  callbacks_.asked({.kind = request.command_kind(),
                    .method = std::move(*request.mutable_method()),
                    .body = std::move(*request.mutable_body()),
                    .user = std::move(*request.mutable_user()),
                    .user_since = request.user_since(),
                    .reply_bytes_max = request.reply_bytes_max()},
                   {source, request.id(), request.start()});
}

}  // namespace lockstep::runtime
