// Dismissal ends the calls that live on this member's log while it cannot apply entries, so that their clients go on at
// another member. These are watches, keep-alive streams, and the calls that wait for a lock or observe an election.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_

#include <memory>
#include <string_view>

#include "server/common/apply_stall.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/lasting_calls.h"

namespace lockstep::server {

class Dismissal {
 public:
  explicit Dismissal(ServiceContext& context);

  // Returns `method`, whose full name is `name`, with that rule applied.
  RpcMethod Guard(std::string_view name, RpcMethod method);

 private:
  // A Line holds calls that are sent away after the same time.
  struct Line {
    ApplyStall stall;
    LastingCalls calls = {};
  };

  void Keep(Line& line, const std::shared_ptr<RpcCall>& call);
  void PollLater();

  ServiceContext& context_;
  Line renewals_;  // These leave sooner, because a short lease cannot wait, and its client loses nothing by moving.
  Line others_;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_
