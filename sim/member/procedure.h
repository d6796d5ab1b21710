// Procedure is a StepQueue whose steps can call the members of the newest cluster.
#ifndef LOCKSTEP_SIM_MEMBER_PROCEDURE_H_
#define LOCKSTEP_SIM_MEMBER_PROCEDURE_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/errors.h"
#include "sim/member/api.h"
#include "sim/member/context.h"
#include "sim/member/fleet.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::member {

class Procedure : public StepQueue {
 public:
  // The arguments outlive this object.
  Procedure(Context& context, Fleet& fleet, Api& api);

  // Makes each attempt on a randomly chosen member of the newest cluster that accepts connections.
  void RetryOnMember(std::string what, std::function<void(const Host&, Done)> attempt);
  // Sends a request as root through RetryOnMember, until it succeeds or fails with `already_done`.
  template <typename Response, typename Request>
  void Send(const Method& method, Request request, kvsm::Error already_done) {
    RetryOnMember(method.json_path, [=, this](const Host& host, Done done) {
      Call<Response>(host, method, request, already_done, std::move(done));
    });
  }

  // Makes one call as root, within an attempt. The attempt succeeds if the call does, or if the call fails with
  // `already_done`. `inspect`, which may be null, first receives the responses of a successful call.
  template <typename Response>
  void Call(const Host& host, const Method& method, const google::protobuf::Message& request, kvsm::Error already_done,
            Done done, const std::function<void(const std::vector<Response>&)>& inspect = nullptr) {
    api_.Call<Response>(
        host, kRoot, method, request,
        [this, already_done, inspect, done = std::move(done)](const runtime::RpcStatus& status, const auto& responses) {
          SetError(status.text);
          if (status.ok() && inspect != nullptr) inspect(responses);
          done(status.ok() || (already_done != kvsm::Error::kNone && Is(status, already_done)));
        });
  }

 private:
  Fleet& fleet_;
  Api& api_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_PROCEDURE_H_
