#include "extras/groups/client/objects/object_channel.h"

#include <utility>

#include "runtime/client/multi_caller.h"

namespace lockstep::client {

void MultiCallerChannel::Call(uint64_t group, Route route, std::string request, int64_t timeout_micros,
                              std::function<void(Answer)> done) {
  auto kind = MultiCaller::CallKind::kPropose;
  if (route == Route::kLeaderRead) kind = MultiCaller::CallKind::kReadLinearizable;
  if (route == Route::kReplicaRead) kind = MultiCaller::CallKind::kReadStale;
  auto translate = [done = std::move(done)](Answer answer) {
    // A NotFound error from the MultiCaller means an unknown group or an ended session. Convert it to Unavailable,
    // so that the caller does not mistake it for a missing object.
    if (absl::IsNotFound(answer.why)) answer.why = absl::UnavailableError(answer.why.message());
    done(std::move(answer));
  };
  caller_.Transfer(group, kind, std::move(request), std::move(translate), timeout_micros);
}

void MultiCallerChannel::SwitchReplica(uint64_t group) { caller_.RotateStaleMember(group); }

runtime::objects::UploadId MultiCallerChannel::DrawUploadId() { return caller_.host().entropy.Draw(); }

}  // namespace lockstep::client
