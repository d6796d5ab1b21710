#include "server/common/peer_calls.h"

#include <utility>

#include "base/varint.h"
#include "server/common/peer_request.pb.h"

namespace lockstep::server {
namespace {

// A reply's body may hold a million keys, and protobuf would copy all of it in one blocking step. To avoid the
// copy, the sender encodes the other fields first and appends the body, and the receiver splits the body off.
constexpr uint64_t kWireTypeMask = 7, kWireTypeVarint = 0, kWireTypeBytes = 2;
constexpr uint64_t kReplyTag = runtime::proto::PeerMessage::kReplyFieldNumber << 3 | kWireTypeBytes;
constexpr uint64_t kBodyTag = runtime::proto::PeerReply::kBodyFieldNumber << 3 | kWireTypeBytes;

// Release 0.3.0 ignores a request's term. It answers a call of this method with an error, and does nothing.
constexpr char kBoundMethod[] = "/lockstep/Bound";

// Returns the start of a serialized PeerMessage that carries `reply`: everything that precedes the reply's body.
std::string EncodeHead(const runtime::proto::PeerReply& reply, size_t body_bytes) {
  std::string fields = reply.SerializeAsString();
  AppendVarint(fields, kBodyTag);
  AppendVarint(fields, body_bytes);
  std::string head;
  AppendVarint(head, kReplyTag);
  AppendVarint(head, fields.size() + body_bytes);
  return head + fields;
}

// Returns the body of `message` and parses the other fields into `reply`. Returns nullopt unless `message` is a reply
// whose last field is its body.
std::optional<runtime::SharedBytes> SplitReply(const runtime::SharedBytes& message, runtime::proto::PeerReply& reply) {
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

void PeerCalls::SendRequest(NodeId leader, uint64_t id, const LeaderRequest& request, Term term,
                            const std::optional<CommandTag>& tag) {
  runtime::proto::PeerMessage message;
  auto& encoded = *message.mutable_request();
  encoded.set_id(id);
  encoded.set_start(start_);
  if (request.method.empty()) encoded.set_command_kind(request.kind);
  encoded.set_term(term);
  encoded.set_method(term != 0 ? kBoundMethod : request.method);
  if (term != 0) encoded.set_bound_method(request.method);
  std::string& body = *encoded.mutable_body();
  body.reserve(request.body.size() + CommandTag::kBytes);
  body = request.body;
  if (tag.has_value()) tag->AppendTo(body);
  encoded.set_user(request.user);
  encoded.set_user_since(request.user_since);
  encoded.set_reply_bytes_max(request.reply_bytes_max);
  if (request.keeps_order) return pieces_.SendInOrder(leader, message.SerializeAsString());
  pieces_.Send(leader, message.SerializeAsString());
}

void PeerCalls::SendWithdrawal(NodeId leader, uint64_t id, Term term) {
  runtime::proto::PeerMessage message;
  auto& encoded = *message.mutable_withdrawal();
  encoded.set_id(id);
  encoded.set_start(start_);
  encoded.set_term(term);
  pieces_.Send(leader, message.SerializeAsString());
}

void PeerCalls::Reply(const Source& source, const LeaderReply& reply) {
  runtime::proto::PeerMessage message;
  auto& encoded = *message.mutable_reply();
  encoded.set_id(source.id);
  encoded.set_start(source.start);
  encoded.set_not_leader(reply.not_leader);
  encoded.set_is_bound(source.term != 0);
  encoded.set_code(static_cast<uint32_t>(reply.status.code));
  encoded.set_text(reply.status.text);
  if (reply.body.size() > pieces_.piece_bytes()) {
    return pieces_.Send(source.node, EncodeHead(encoded, reply.body.size()), reply.body);
  }
  if (!reply.body.empty()) encoded.set_body(reply.body.data(), reply.body.size());
  pieces_.SendRepeatable(source.node, message.SerializeAsString());
}

void PeerCalls::TakeReply(NodeId source, const runtime::proto::PeerReply& reply, runtime::SharedBytes body) {
  if (reply.start() != start_) return;
  const RpcStatus status{static_cast<RpcCode>(reply.code()), reply.text()};
  callbacks_.on_reply(source, reply.id(), {reply.not_leader(), status, std::move(body), reply.is_bound()});
}

void PeerCalls::Receive(NodeId source, std::string_view bytes) {
  runtime::proto::PeerMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  if (message.has_piece()) {
    const std::optional<runtime::SharedBytes> whole = pieces_.Take(source, message.piece());
    if (!whole.has_value()) return;
    runtime::proto::PeerReply reply;
    if (auto body = SplitReply(*whole, reply)) return TakeReply(source, reply, *std::move(body));
    if (!message.ParseFromArray(whole->data(), static_cast<int>(whole->size())) || message.has_piece()) return;
  }
  if (message.has_withdrawal()) {
    const runtime::proto::Withdrawal& withdrawal = message.withdrawal();
    return callbacks_.on_withdrawal({source, withdrawal.id(), withdrawal.start(), withdrawal.term()});
  }
  if (!message.has_request()) {
    runtime::proto::PeerReply& reply = *message.mutable_reply();
    return TakeReply(source, reply, runtime::SharedBytes(std::move(*reply.mutable_body())));
  }
  auto& request = *message.mutable_request();
  if (request.term() != 0) request.set_method(request.bound_method());
  callbacks_.on_request({.kind = request.command_kind(),
                         .method = std::move(*request.mutable_method()),
                         .body = std::move(*request.mutable_body()),
                         .user = std::move(*request.mutable_user()),
                         .user_since = request.user_since(),
                         .reply_bytes_max = request.reply_bytes_max()},
                        {source, request.id(), request.start(), request.term()});
}

}  // namespace lockstep::server
