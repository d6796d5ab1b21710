// The narrow interface between services and whatever carries their calls.
//
//     transport (HTTP/2, memory) -- RpcMethods: name -> method --> service
//     service -- RpcCall: messages, the end -----------------------> transport
//
// A call has a method's full name ("/etcdserverpb.KV/Put"), messages as bytes in both directions, and ends once, with a
// code and a text: gRPC's. Everything happens on the host's thread. What the bytes mean is the service's matter;
// framing, flow control, connections and deadlines are the transport's.
#ifndef LOCKSTEP_SERVER_RPC_RPC_H_
#define LOCKSTEP_SERVER_RPC_RPC_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/rpc_code.h"

namespace lockstep::runtime {
class MemoryBudget;
}  // namespace lockstep::runtime

namespace lockstep::server {

using lockstep::RpcCode;

// How a call ended.
struct RpcStatus {
  RpcCode code = RpcCode::kOk;
  std::string text;

  bool ok() const { return code == RpcCode::kOk; }
  friend bool operator==(const RpcStatus&, const RpcStatus&) = default;
};

// What a client says beside its messages, and what the transport knows of it.
struct RpcMetadata {
  std::optional<int64_t> timeout_micros;  // From the call's beginning. The transport ends the call after it.
  bool has_leader = false;                // "hasleader: true": the call shall fail while no leader is known.
  std::string token;                      // "token" or "authorization".
  std::string authority;                  // The server as the client named it.
  std::string peer_address;               // Where the client is; empty if that means nothing.
  std::string peer_name;                  // The common name in the client's certificate, if it showed one.
  uint64_t connection = 0;                // Identifies the connection. In-process calls share the number 0.
};

// RpcControl is the part of RpcCall that cannot send a message.
class RpcControl {
 public:
  virtual ~RpcControl() = default;

  virtual const RpcMetadata& metadata() const = 0;
  // Whether the call has ended: finished here, cancelled by the client, out of time, or the connection is gone.
  virtual bool ended() const = 0;

  // Ends the call once the messages sent are through.
  virtual void Finish(RpcStatus status) = 0;
  // Bytes sent and not yet taken by the client: of a slow client they grow. RpcStream::OnProgress tells of their fall.
  virtual size_t unsent_bytes() const = 0;
  // Returns true if the memory budget has room for a message of `bytes`. Ask before building a large one.
  // After false, RpcStream::OnProgress is called when there may be room.
  virtual bool HasRoomFor(size_t /*bytes*/) const { return true; }

  // The next three methods tell the transport why a unary call stays open, so that it can hold back its client's
  // others. The call waits for admission, from the first until the second.
  virtual void OnWait() {}
  virtual void OnWaitEnded(bool /*has_started*/) {}
  // The call may wait for other clients for any time, as for a lock.
  virtual void OnLasting() {}
  // The call needs nothing more from Raft, so the rest of its time is this member's own work.
  virtual void OnExecute() {}
  // One request of a stream has been refused, and the stream goes on.
  virtual void OnRefused(const RpcStatus& /*status*/) {}
  // Asks for the request to be delivered again soon. Returns false if that is not possible. Requires: the request has
  // had no effect.
  virtual bool Postpone() { return false; }
};

// The server's side of one call. Services may hold it as long as they like: after the call's end, whoever brought it
// about, Send and Finish do nothing.
class RpcCall : public RpcControl {
 public:
  // Queues one message to the client.
  virtual void Send(std::string message) = 0;
  // The same of a long one that is in pieces.
  virtual void SendPieces(std::vector<std::string> pieces) {
    std::string message;
    for (const std::string& piece : pieces) message += piece;
    Send(std::move(message));
  }

  // A transport without a budget of its own charges its unsent bytes to `budget` from now on.
  virtual void ChargeTo(const std::shared_ptr<runtime::MemoryBudget>& /*budget*/) {}

  // The whole answer of a unary call.
  void Reply(std::string message) {
    Send(std::move(message));
    Finish({});
  }
};

// The service's side of a streaming call: what comes from the client. The transport ends this object after OnEnded, or
// after the service has finished the call; never within one of its calls.
class RpcStream {
 public:
  virtual ~RpcStream() = default;
  virtual void OnMessage(std::string_view message) = 0;
  // The client will send no more messages. The call goes on.
  virtual void OnHalfClosed() = 0;
  // Some of what was sent has left, and nothing or little waits.
  virtual void OnProgress() {}
  // The call has ended otherwise than by Finish. Nothing comes after this.
  virtual void OnEnded() = 0;
};

// One message in, one out. `request` lasts as long as the call of this function.
using RpcUnary = std::function<void(std::string_view request, std::shared_ptr<RpcCall> call)>;
// Begins a streaming call: of one message in and many out, too. If the call was finished at once, null will do.
using RpcBegin = std::function<std::unique_ptr<RpcStream>(std::shared_ptr<RpcCall> call)>;
using RpcMethod = std::variant<RpcUnary, RpcBegin>;

// What a server can do.
class RpcMethods {
 public:
  // Requires: `name` is "/package.Service/Method", and not there yet.
  void Add(std::string name, RpcMethod method);
  // Null: there is no such method.
  const RpcMethod* Find(std::string_view name) const;
  const std::map<std::string, RpcMethod, std::less<>>& all() const { return methods_; }

 private:
  std::map<std::string, RpcMethod, std::less<>> methods_;
};

// How gRPC servers answer a call of a method that they do not have.
RpcStatus UnknownMethod(std::string_view name);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_RPC_RPC_H_
