// Checks that a ServiceReplica reports an outcome as unknown only if it cannot know it.
#include "absl/strings/str_cat.h"
#include "server/etcd/service/errors.h"
#include "server/sim/service/service_replica.h"
#include "sim/promises.h"

namespace lockstep::sim {

void ServiceReplica::NoteApplied(const runtime::Command& command) {
  const auto decoded = kvsm::DecodeCommand(command.bytes);
  // The response to a transaction may need reads that can time out.
  if (!decoded.has_value() || decoded->kind == kvsm::CommandKind::kTxn) return;
  const std::string_view request = Ledger::RequestOf(*decoded);
  for (auto& [name, open] : calls_) {
    open.is_applied |= !request.empty() && open.own_request == request && !open.call->ended();
  }
}

void ServiceReplica::CheckOutcomeKnown(const Open& open, const server::RpcStatus& status) {
  using kvsm::Error;
  if (status.text.ends_with("use another member")) Exercise(world_, "call sent away");
  if (status.ok() || host_.ended() || open.doubts != CountDoubts()) return;
  const auto is = [&status](Error error) { return status == server::StatusOf(error); };
  const bool blames_leader = is(Error::kLeaderChanged) || is(Error::kTimeoutDueToLeaderFail);
  if (!blames_leader && !(open.is_applied && is(Error::kTimeout))) return;
  world_.Fail("FailoverProp", host_.node,
              absl::StrCat("a call of ", open.method, " has ended with '", status.text,
                           "', although the member's log shows its outcome"));
}

}  // namespace lockstep::sim
