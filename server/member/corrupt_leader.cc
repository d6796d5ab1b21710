#include "server/member/corrupt_leader.h"

#include <vector>

#include "server/etcd/service/member_id.h"

namespace lockstep::server {

CorruptLeaderGuard::CorruptLeaderGuard(runtime::Scheduler& scheduler, int64_t interval_micros, const KvMachine& machine,
                                       runtime::Consensus& node)
    : interval_micros_(interval_micros), machine_(machine), node_(node), timer_(scheduler) {
  Check();
}

void CorruptLeaderGuard::Check() {
  timer_.Set(interval_micros_, [this] { Check(); });
  const auto is_corrupt = [this](NodeId node) {
    return machine_.state()->alarms().contains({MemberOf(node), etcdserverpb::CORRUPT});
  };
  const State& state = node_.state();
  if (state.role != Role::kLeader || !is_corrupt(state.id)) return;
  std::vector<NodeId> intact;
  for (const NodeId voter : state.configuration().voters) {
    if (!is_corrupt(voter)) intact.push_back(voter);
  }
  if (intact.empty()) return;
  // The voters are tried in turn. A transfer to one that does not respond holds up no request.
  node_.TransferLeadership(intact[attempts_++ % intact.size()], [](const runtime::Answer&) {}).IgnoreError();
}

}  // namespace lockstep::server
