#include "server/sim/member/clients/visitors.h"

#include "server/sim/member/clients/bad_requests.h"
#include "server/sim/member/clients/monitor.h"
#include "server/sim/member/clients/watcher.h"

namespace lockstep::sim::member {

void Visitors::Start() {
  timer_.Set(context_.world.choices.Between(20'000, 400'000), [this] {
    Start();
    if (const Host* host = fleet_.Pick([](const Host& any) { return any.is_listening(); })) Visit(*host);
  });
}

void Visitors::Visit(const Host& host) {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kVisitors);
  const uint64_t kind = context_.world.choices.Below(8);
  if (kind < 3) return SendMonitoringRequest(context_, api_, host);
  if (kind < 6) return administrator_.Act(host);
  if (kind == 6) return StartWatch(context_, api_, host);
  SendMalformedRequest(context_, api_, host);
}

}  // namespace lockstep::sim::member
