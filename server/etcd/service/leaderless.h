// Leaderless ends the calls that require a leader (`hasleader`) once this member has been without one for longer than
// an election takes. Until then, their streams go on and their unary calls wait.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LEADERLESS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LEADERLESS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "server/etcd/service/context.h"
#include "server/etcd/service/lasting_calls.h"

namespace lockstep::server {

class Leaderless {
 public:
  explicit Leaderless(ServiceContext& context) : context_(context), timer_(context.scheduler) {}

  // Returns `method` with that rule applied.
  RpcMethod Guard(const RpcMethod& method);
  // The leader may have changed. This call may come from an observer of the driver.
  void OnRoleChanged();

  // Returns true if this member has had no leader for too long, or none since its start.
  bool is_cut_off() const { return has_given_up_ && !context_.has_leader(); }

 private:
  struct Held {
    std::shared_ptr<RpcCall> call;
    int64_t until_micros = 0;  // The call is then refused, so that its client learns in time that it had no effect.
    std::function<void()> start;
  };

  int64_t interval_micros() const { return context_.options.poll_micros() / 4 + 1; }
  void Hold(const RpcUnary& method, std::string_view request, std::shared_ptr<RpcCall> call);
  void Poll();

  ServiceContext& context_;
  LastingCalls streams_;
  std::vector<Held> held_;  // The transports bound these, because they charge for the requests of open calls.
  // This counts the intervals of the polls, so that a pause of the whole process is not held against the others.
  int64_t leaderless_micros_ = 0;
  bool has_given_up_ = true;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LEADERLESS_H_
