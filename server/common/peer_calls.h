// PeerCalls carries forwarded requests to the leader, and its replies back, outside the Raft log (side_channel.h).
#ifndef LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_
#define LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/clock.h"
#include "server/common/command_tag.h"
#include "server/common/pieces.h"
#include "server/common/side_channel.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

// A LeaderRequest is either a command to append to the Raft log or, if `method` is not empty, an RPC for the leader.
struct LeaderRequest {
  uint32_t kind = 0;  // Identifies the type of command. The client protocol, such as etcd's, defines the values.
  std::string method;
  std::string body;
  // For an RPC, `user` is the authenticated caller, and `user_since` is the revision of the auth state (users and
  // roles) at which that user logged in. For a command, both values are encoded in `body` instead.
  std::string user = {};
  uint64_t user_since = 0;
  // The requesting node accepts a reply body of at most this many bytes; 0 means unspecified.
  uint64_t reply_bytes_max = 0;
  // If true, the command is forwarded with SideChannel::SendInOrder, and with neither a term nor a tag: its sender
  // finds and repairs losses itself. The body of every other request must end with a protobuf message (command_tag.h).
  bool keeps_order = false;
  // If this is not 0, the command is never forwarded, and is proposed only while this node leads in that term.
  Term own_term = 0;
};

struct LeaderReply {
  bool not_leader = false;  // If true, the request had no effect and should be sent to the current leader.
  RpcStatus status;
  runtime::SharedBytes body;  // Holds the state machine's reply or the method's response.
  // PeerCalls sets this on a received reply if its sender has honoured the request's term.
  bool is_bound = false;
};

class PeerCalls {
 public:
  // Source identifies the requesting node and its request.
  struct Source {
    NodeId node;
    uint64_t id = 0;
    uint64_t start = 0;
    Term term = 0;  // If this is not 0, only the leader of that term may carry the request out.
  };
  struct Callbacks {
    // Called for a request from another node. The handler must call Reply once.
    std::function<void(const LeaderRequest& request, const Source& source)> on_request;
    // Called when node `source` replies to request `id`. A reply may be late or duplicated.
    std::function<void(NodeId source, uint64_t id, const LeaderReply& reply)> on_reply;
    // Called when another node withdraws a request, which may or may not have arrived.
    std::function<void(const Source& source)> on_withdrawal;
  };
  // Long messages are sent in chunks. A message whose chunks do not all arrive is discarded after `timeout_micros`.
  PeerCalls(runtime::Clock& clock, runtime::Scheduler& scheduler, int64_t timeout_micros, Callbacks callbacks,
            Pieces::Limits limits = {Pieces::kPieceBytes, Pieces::kUnfinishedBytesMax})
      : pieces_(clock, scheduler, timeout_micros, limits), callbacks_(std::move(callbacks)) {}

  // Connects this object to `channel`. `start` is a random number that is drawn each time the process starts, so that
  // replies to requests from before a restart are ignored.
  void Attach(SideChannel& channel, uint64_t start);
  // Sends a request to `leader`, for `term` unless that is 0, and with `tag` behind its body.
  // Requires: `id` has not been used since Attach.
  void SendRequest(NodeId leader, uint64_t id, const LeaderRequest& request, Term term = 0,
                   const std::optional<CommandTag>& tag = std::nullopt);
  void SendWithdrawal(NodeId leader, uint64_t id, Term term);
  void Reply(const Source& source, const LeaderReply& reply);
  void Receive(NodeId source, std::string_view bytes);

 private:
  void TakeReply(NodeId source, const runtime::proto::PeerReply& reply, runtime::SharedBytes body);

  uint64_t start_ = 0;
  Pieces pieces_;
  const Callbacks callbacks_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_
