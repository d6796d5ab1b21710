// ResponseRecorder intercepts the responses of the key-value service and adds them to the history that the member
// records for `lockstep check`.
//
//     transport --> wrapped method --> service's method --> response --> `keep`
//                                                                 `------> transport
//
// The timestamps are taken on the member, so the client sent the request earlier and received the response later than
// recorded. Calls that end without a response are not recorded: their outcome is unknown, and `lockstep check` does not
// need them.
#ifndef LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_RECORDER_H_
#define LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_RECORDER_H_

#include <functional>
#include <string_view>

#include "runtime/clock.h"
#include "server/etcd/history/response_summary.h"
#include "server/rpc/rpc.h"
#include "traces/trace.pb.h"

namespace lockstep::server {

class ResponseRecorder {
 public:
  using Keep = std::function<void(const traces::proto::Told& summary)>;

  // `clock` must outlive this object, and this object must outlive the calls.
  ResponseRecorder(const runtime::Clock& clock, std::string_view salt, Keep keep)
      : clock_(clock), hash_(salt), keep_(std::move(keep)) {}

  // Returns a copy of `methods` in which the key-value methods record their responses.
  RpcMethods Watch(const RpcMethods& methods) const;

 private:
  class Call;

  const runtime::Clock& clock_;
  const SaltedHash hash_;
  const Keep keep_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_HISTORY_RESPONSE_RECORDER_H_
