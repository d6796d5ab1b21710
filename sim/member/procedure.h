// Procedure is a queue of steps that a simulated person carries out one after the other, retrying each until it works.
#ifndef LOCKSTEP_SIM_MEMBER_PROCEDURE_H_
#define LOCKSTEP_SIM_MEMBER_PROCEDURE_H_

#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "kvsm/errors.h"
#include "sim/member/api.h"
#include "sim/member/context.h"
#include "sim/member/fleet.h"

namespace lockstep::sim::member {

class Procedure {
 public:
  // It begins an attempt, and calls its argument later with true if the attempt has succeeded.
  using Attempt = std::function<void(std::function<void(bool)>)>;

  // The arguments outlive this object.
  Procedure(Context& context, Fleet& fleet, Api& api)
      : context_(context), fleet_(fleet), api_(api), timer_(context.tasks) {}

  // Each of the following appends a step. `what` names the step in the trace and in violations.
  void Do(std::function<void()> action);
  void Await(std::string what, std::function<bool()> condition);
  void Sleep(int64_t micros);
  void Retry(std::string what, Attempt attempt);
  // Sends a request as root to any member of the newest cluster, until it succeeds or fails with `already_done`.
  template <typename Response, typename Request>
  void Send(const Method& method, Request request, kvsm::Error already_done) {
    Retry(method.json_path, [this, method, request = std::move(request), already_done](std::function<void(bool)> done) {
      const Host* host = fleet_.PickListeningMember();
      if (host == nullptr) return done(false);
      api_.Call<Response>(*host, kRoot, method, request,
                          [this, done = std::move(done), already_done](const runtime::RpcStatus& status, const auto&) {
                            last_error_ = status.text;
                            done(status.ok() || (already_done != kvsm::Error::kNone && Is(status, already_done)));
                          });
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
