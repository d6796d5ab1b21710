// AnswerWatch: what clients of the key-value store are told, on its way to the member's recording.
//
//     transport --> watched method --> the service's own --> answer --> `keep`
//                                                              `------> transport
//
// The times are those of the member: the client had asked before, and was told later. What ends without an answer is
// not kept: nobody knows what came of it, and lockstep check needs not.
#ifndef LOCKSTEP_SERVER_ETCD_HISTORY_ANSWER_WATCH_H_
#define LOCKSTEP_SERVER_ETCD_HISTORY_ANSWER_WATCH_H_

#include <functional>
#include <string_view>

#include "runtime/clock.h"
#include "server/etcd/history/told.h"
#include "server/rpc/rpc.h"
#include "traces/trace.pb.h"

namespace lockstep::runtime {

class AnswerWatch {
 public:
  using Keep = std::function<void(const traces::proto::Told& told)>;

  // `clock` outlives it, and this the calls.
  AnswerWatch(const Clock& clock, std::string_view salt, Keep keep)
      : clock_(clock), hash_(salt), keep_(std::move(keep)) {}

  // All of `methods`, those of the key-value store watched.
  RpcMethods Watch(const RpcMethods& methods) const;

 private:
  class Call;

  const Clock& clock_;
  const SaltedHash hash_;
  const Keep keep_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_HISTORY_ANSWER_WATCH_H_
