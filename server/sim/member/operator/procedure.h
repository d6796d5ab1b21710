// Procedure runs the steps of an operator's task in order, and lets them send RPCs to cluster members. A restore or
// --force-new-cluster creates a new cluster during a simulation run; the RPCs go to the one created last.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_PROCEDURE_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_PROCEDURE_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/errors.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::member {

class Procedure : public StepQueue {
 public:
  // The arguments outlive this object.
  Procedure(Context& context, Fleet& fleet, Api& api);

  // Appends a step that repeats `attempt` until it succeeds. Each attempt gets a random member that is accepting
  // connections and belongs to the most recently created cluster.
  void RetryOnMember(std::string what, std::function<void(const Host&, Done)> attempt);
  // Sends a request as root through RetryOnMember, until it succeeds or fails with `already_done`.
  template <typename Response, typename Request>
  void Send(const Method& method, Request request, kvsm::Error already_done) {
    RetryOnMember(method.json_path, [=, this](const Host& host, Done done) {
      Call<Response>(host, method, request, already_done, std::move(done));
    });
  }

  // Sends one RPC to `host` as the root user. Calls done(true) if the RPC succeeds or fails with `already_done`, and
  // done(false) otherwise. If the RPC succeeds and `inspect` is not null, `inspect` receives the responses before
  // `done` is called.
  template <typename Response>
  void Call(const Host& host, const Method& method, const google::protobuf::Message& request, kvsm::Error already_done,
            Done done, const std::function<void(const std::vector<Response>&)>& inspect = nullptr) {
    api_.Call<Response>(
        host, kRoot, method, request,
        [this, already_done, inspect, done = std::move(done)](const server::RpcStatus& status, const auto& responses) {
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

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_PROCEDURE_H_
