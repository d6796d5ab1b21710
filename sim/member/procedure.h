// Procedure is a queue of steps that a simulated person carries out one after the other, retrying each until it works.
#ifndef LOCKSTEP_SIM_MEMBER_PROCEDURE_H_
#define LOCKSTEP_SIM_MEMBER_PROCEDURE_H_

#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/errors.h"
#include "sim/member/api.h"
#include "sim/member/context.h"
#include "sim/member/fleet.h"

namespace lockstep::sim::member {

class Procedure {
 public:
  // An attempt calls this once, with true if it has succeeded.
  using Done = std::function<void(bool)>;
  using Attempt = std::function<void(Done)>;

  // The arguments outlive this object.
  Procedure(Context& context, Fleet& fleet, Api& api)
      : context_(context), fleet_(fleet), api_(api), timer_(context.tasks) {}

  // Each of the following appends a step. `what` names the step in the trace and in violations.
  void Do(std::function<void()> action);
  void Await(std::string what, std::function<bool()> condition);
  void Sleep(int64_t micros);
  void Retry(std::string what, Attempt attempt);
  // Makes each attempt on a randomly chosen member of the newest cluster that accepts connections.
  void RetryOnMember(std::string what, std::function<void(const Host&, Done)> attempt);
  // Sends a request as root to any such member, until it succeeds or fails with `already_done`.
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
          last_error_ = status.text;
          if (status.ok() && inspect != nullptr) inspect(responses);
          done(status.ok() || (already_done != kvsm::Error::kNone && Is(status, already_done)));
        });
  }

  bool is_idle() const { return steps_.empty(); }
  // Describes the step that is not done yet. Requires: !is_idle().
  std::string Describe() const;

 private:
  struct Step {
    std::string what;
    Attempt attempt;
  };

  void RunStep();

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  std::deque<Step> steps_;
  std::string last_error_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_PROCEDURE_H_
