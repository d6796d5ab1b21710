#include "server/etcd/service/composed_response.h"

#include <utility>

namespace lockstep::server {

void ReplyWith(ServiceContext& context, const std::shared_ptr<ServiceCall>& call, Compose compose, bool has_revision) {
  // This returns true if `draft` has too little room.
  auto attempt = [&context, call, compose = std::move(compose), has_revision](Draft& draft) {
    compose(draft);
    if (draft.bytes() > context.responses.step_room_bytes()) call->Finish(context.responses.TooLarge());
    if (call->ended()) return false;
    if (!draft.fits()) return true;
    context.machine.state()->work().SpendBytes(draft.bytes());
    call->Reply(has_revision ? context.keys().revision() : 0, std::move(draft));
    return false;
  };
  if (Draft small = context.responses.DraftSmall(); !attempt(small)) return;
  auto step = [attempt = std::move(attempt)](const kvsm::Slice&, Draft& draft) { return attempt(draft); };
  context.responses.Build({.keys = context.machine.state(), .call = call, .step = std::move(step), .is_large = true});
}

}  // namespace lockstep::server
