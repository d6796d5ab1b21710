// PeerCalls: what a node's services ask of the leader's, and are asked as the leader's, over the side channel.
#ifndef LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_
#define LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/clock.h"
#include "server/common/pieces.h"
#include "server/common/side_channel.h"
#include "server/rpc/rpc.h"

namespace lockstep::runtime {

// A command for the log; or, if `method` is not empty, a call of that method.
struct LeaderRequest {
  uint32_t kind = 0;  // The client protocol defines the kinds of commands.
  std::string method;
  std::string body;
  // The authenticated caller of a method, and the auth revision of its login. A command has them in its body.
  std::string user = {};
  uint64_t user_since = 0;
  uint64_t reply_bytes_max = 0;  // The largest reply body that the asking node accepts, or 0 if it does not say.
};

struct LeaderReply {
  bool not_leader = false;  // Nothing has been done: ask whoever leads.
  RpcStatus status;
  SharedBytes body;  // The machine's reply, or the method's response.
};

class PeerCalls {
 public:
  // Who asks, and which of its requests it is.
  struct Source {
    NodeId node;
    uint64_t id = 0;
    uint64_t start = 0;
  };
  struct Callbacks {
    // Another node asks: Reply is to be called once.
    std::function<void(const LeaderRequest& request, const Source& source)> asked;
    // The node `source` has answered request `id`; perhaps late, or twice.
    std::function<void(NodeId source, uint64_t id, const LeaderReply& reply)> answered;
  };
  // Long messages of which not all arrives are given up after `patience_micros`.
  PeerCalls(Clock& clock, Scheduler& scheduler, int64_t patience_micros, Callbacks callbacks,
            Pieces::Limits limits = {Pieces::kPieceBytes, Pieces::kUnfinishedBytesMax})
      : pieces_(clock, scheduler, patience_micros, limits), callbacks_(std::move(callbacks)) {}

  // `start` is drawn anew at each start of this node: an answer to an earlier one is none.
  void Attach(SideChannel& channel, uint64_t start);
  // Requires: `id` was never used before since Attach.
  void Ask(NodeId leader, uint64_t id, const LeaderRequest& request);
  void Reply(const Source& source, const LeaderReply& reply);
  void Receive(NodeId source, std::string_view bytes);

 private:
  void TakeReply(NodeId source, const proto::PeerReply& reply, SharedBytes body);

  uint64_t start_ = 0;
  Pieces pieces_;
  const Callbacks callbacks_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_COMMON_PEER_CALLS_H_
