// Submitter sends the key-value store's commands and leader-only calls through a RequestRouter. It adds the caller and
// the log time to each command, enforces the size limits of requests and responses, and reports errors as etcd does.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SUBMITTER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SUBMITTER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/command.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/log_clock.h"
#include "runtime/limits/admission_queue.h"
#include "runtime/machine/state_machine.h"
#include "server/common/request_router.h"
#include "server/common/side_channel.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/response_budget.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class Submitter final : private RequestRouter::Protocol {
 public:
  // Commands that a leader proposes get their time from `log_clock`.
  Submitter(runtime::Clock& clock, runtime::Scheduler& scheduler, const runtime::LogClock& log_clock,
            ResponseBudget& responses, const ServiceOptions& options);

  // From now on commands go to this node, and over this channel. `start` is drawn anew at each start.
  void Attach(runtime::Consensus& consensus, SideChannel& channel, uint64_t start) {
    consensus_ = &consensus;
    router_.Attach(consensus, channel, start);
  }

  // The machine's errors come as `status`; `reply` lasts as long as the call.
  using Done = std::function<void(const RpcStatus& status, const kvsm::Reply& reply)>;
  // For `asker`, whom the machine judges; nobody, for what members do of their own accord and machines always allow.
  // Never within the call. Errors besides the machine's: kRequestTooLarge, kTimeout and kTimeoutDueToLeaderFail (it may
  // have been done), kTooManyRequests, kStopped, kNoLeader; RpcCode::kDeadlineExceeded, if no leader was there to take
  // it.
  void Submit(const kvsm::Asker& asker, kvsm::CommandKind kind, std::string_view body, Done done);
  // Does the same for a command that rests on what this node knew as the leader of `term`. The command is appended in
  // that term, or fails with kLeaderChanged and has no effect.
  // The command of a forwarded method passes on the `tag` of its request.
  void SubmitAsLeader(Term term, const std::optional<CommandTag>& tag, kvsm::CommandKind kind, std::string_view body,
                      Done done);
  // The same as Submit for a caller who may need more than one turn for the reply: its body lies in `bytes`, and
  // lasts with them.
  using KeepingDone =
      std::function<void(const RpcStatus& status, const kvsm::Reply& reply, const runtime::SharedBytes& bytes)>;
  void SubmitAndKeep(const kvsm::Asker& asker, kvsm::CommandKind kind, std::string_view body, KeepingDone done);
  // Does the same for a client's `call`, through an AdmissionQueue. If that ends the call, `done` is not called.
  // The expected `reply_bytes` count toward the command's cost there.
  void SubmitFor(const std::shared_ptr<RpcControl>& call, const kvsm::Asker& asker, kvsm::CommandKind kind,
                 std::string_view body, KeepingDone done, size_t reply_bytes = 0);
  void SubmitFor(const std::shared_ptr<RpcControl>& call, const kvsm::Asker& asker, kvsm::CommandKind kind,
                 std::string_view body, Done done);

  // Calls a method where the leader is: here by `local`, or there. `response` lasts as long as the call.
  using CallDone = RequestRouter::CallDone;
  using LocalCall =
      std::function<void(const kvsm::Asker& asker, std::string_view method, std::string_view request, CallDone done)>;
  void SetLocalCall(LocalCall local) { local_call_ = std::move(local); }
  // `finish` completes a forwarded method whose command has succeeded with `reply`, if its leader has been replaced.
  using Finish = std::function<void(std::string_view method, const kvsm::Reply& reply, CallDone done)>;
  void SetFinish(Finish finish) { finish_ = std::move(finish); }
  void CallLeader(const kvsm::Asker& asker, std::string method, std::string_view request, CallDone done);

  // The leader refuses a forwarded command with the status that `check` returns for its kind, unless that is OK.
  void SetForwardedCheck(std::function<RpcStatus(kvsm::CommandKind)> check) { forwarded_check_ = std::move(check); }

  // Takes note of a command that this node has applied. If it takes a long `reply`, it leaves kResponseOmitted there.
  void OnApplied(const runtime::Command& command, std::string& reply);
  // Call it after a snapshot has replaced the state.
  void OnRestored();
  // The following methods are described in RequestRouter.
  void OnRoleChanged(const State& state) { router_.OnRoleChanged(state); }
  void ReceiveFromPeer(NodeId source, std::string_view bytes) { router_.ReceiveFromPeer(source, bytes); }
  bool MayAwait(const runtime::Command& command) const;
  runtime::AdmissionQueue& admission() { return admission_; }
  const runtime::AdmissionQueue& admission() const { return admission_; }
  size_t open() const { return router_.open(); }
  uint64_t failed() const { return router_.failed(); }

 private:
  LeaderRequest MakeRequest(const kvsm::Asker& asker, kvsm::CommandKind kind, std::string_view body) const;
  void RouteAdmitted(const std::shared_ptr<RpcControl>& call, const runtime::AdmissionQueue::Turn& turn,
                     LeaderRequest request, KeepingDone done);
  runtime::SharedBytes EncodeCommand(const LeaderRequest& request) override;
  LeaderReply AdmitReply(uint32_t kind, runtime::SharedBytes bytes, RequestRouter::ReplyRoute route,
                         uint64_t bytes_max) override;
  bool KeepsOrder(uint32_t kind) const override;
  std::optional<LeaderReply> RefuseForwarded(uint32_t kind) override;
  void CallForwarded(const LeaderRequest& request, CallDone done) override;
  void FinishCall(std::string_view method, const runtime::SharedBytes& bytes, CallDone done) override;

  runtime::Scheduler& scheduler_;
  const runtime::LogClock& log_clock_;
  ResponseBudget& responses_;
  const ServiceOptions& options_;
  const runtime::Consensus* consensus_ = nullptr;
  LocalCall local_call_;
  Finish finish_;
  std::function<RpcStatus(kvsm::CommandKind)> forwarded_check_;
  runtime::AdmissionQueue admission_;
  RequestRouter router_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SUBMITTER_H_
