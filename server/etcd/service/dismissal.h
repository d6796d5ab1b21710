// Dismissal ends the calls that live on this member's log while it cannot apply entries, so that their clients go on at
// another member. These are watches, keep-alive streams, and the calls that wait for a lock or observe an election.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_

#include <memory>
#include <string_view>

#include "server/common/apply_stall.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/lasting_calls.h"

namespace lockstep::runtime {

class Dismissal {
 public:
  explicit Dismissal(ServiceContext& context)
      : context_(context), stall_(context.options.election_timeout_micros), timer_(context.scheduler) {}

  // Returns `method`, whose full name is `name`, with that rule applied.
  RpcMethod Guard(std::string_view name, RpcMethod method);

 private:
  void Keep(const std::shared_ptr<RpcCall>& call);
  void PollLater();

  ServiceContext& context_;
  ApplyStall stall_;
  LastingCalls calls_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_DISMISSAL_H_
