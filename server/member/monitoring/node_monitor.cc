#include "server/member/monitoring/node_monitor.h"

#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/etcd/service/member_id.h"
#include "server/member/networks.h"

namespace lockstep::server {
namespace {

// Returns the id as `etcdctl member list` prints it.
std::string ListedIds(const NodeSet& members) {
  const auto append = [](std::string* text, NodeId member) { *text += HexId(member); };
  return absl::StrCat("(", absl::StrJoin(members, " ", append), ")");
}

}  // namespace

NodeMonitor::NodeMonitor(MemberEnvironment& env, const Settings& settings, const LogLines& log, SeldomLines& seldom,
                         const MemberBook& book, Services& services, BootstrapMonitor& founding,
                         std::function<void(const absl::Status&)> stopped, std::function<void()> removed)
    : env_(env),
      log_(log),
      seldom_(seldom),
      book_(book),
      services_(services),
      founding_(founding),
      stopped_(std::move(stopped)),
      removed_(std::move(removed)),
      peers_(log, seldom, [&book](NodeId member) { return book.NameOf(member); }),
      latency_(settings, log, [&book](NodeId member) { return book.NameOf(member); }),
      snapshots_(log, seldom, [&book](NodeId member) { return book.NameOf(member); }) {}

void NodeMonitor::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  latency_.OnStep(input, state, effects);
  snapshots_.OnStep(input, effects);
  if (const auto* const transfer = std::get_if<input::TransferLeadership>(&input.event)) {
    log_.Info("transferring leadership", {{"to", HexId(transfer->target)}});
  }
}

void NodeMonitor::OnRoleChanged(const effect::RoleChanged& changed) {
  if (changed.leader != kNoNode && std::exchange(leader_term_, changed.term) != changed.term) {
    if (changed.leader != leader_) ++leader_changes_;
    log_.Info("leader", {{"leader", HexId(changed.leader)}, {"term", absl::StrCat(changed.term)}});
  }
  if (changed.leader != kNoNode) leader_ = changed.leader;
  services_.OnRoleChanged();
}

void NodeMonitor::OnConfigurationChanged(const ConfigurationEntry& configuration) {
  // The server changes one member at a time, so it has no joint configuration.
  const NodeSet& learners = configuration.configuration.learners;
  const std::string members =
      ListedIds(configuration.configuration.voters) + (learners.empty() ? "" : " learners " + ListedIds(learners));
  log_.Info("configuration", {{"index", absl::StrCat(configuration.index)}, {"members", members}});
}

void NodeMonitor::OnStorage(const absl::Status& status) {
  if (status.ok()) return log_.Info("the disk works again");
  log_.Error("disk error", {{"why", std::string(status.message())}});
}

void NodeMonitor::OnSlowingFor(NodeId member) {
  slows_writes_ = member != kNoNode;
  if (!slows_writes_) return log_.Info("writes are no longer slowed down");
  log_.Warn("slowing writes down until a member has caught up",
            {{"member", book_.NameOf(member)}, {"check", "that member's disk and link"}});
}

void NodeMonitor::OnFounding(const absl::Status& status) {
  // A member that has forgotten may have helped the others to diverge before it was found out.
  if (absl::IsDataLoss(status)) services_.CompareStates();
  founding_.OnFounding(status);
}

void NodeMonitor::OnStopped(const absl::Status& status) {
  env_.scheduler().RunAfter(0, lifetime_.Guard([this, status] { stopped_(status); }));
}

void NodeMonitor::OnConnected(NodeId peer, runtime::Channel channel) {
  if (channel == runtime::Channel::kMessages) peers_.OnConnected(peer);
}

void NodeMonitor::OnDisconnected(NodeId peer, runtime::Channel channel, const absl::Status& why, bool was_up) {
  if (channel == runtime::Channel::kMessages) peers_.OnDisconnected(peer, why, was_up);
}

void NodeMonitor::OnTornWrite(const std::string& message) { log_.Warn(message); }

void NodeMonitor::OnTrouble(const std::string& whom, const absl::Status& why) {
  if (absl::IsResourceExhausted(why)) {
    seldom_.Warn("cannot take a connection at the peer port", {{"from", whom}, {"why", std::string(why.message())}});
    return;
  }
  if (!absl::IsPermissionDenied(why)) {
    return log_.Debug("peer connection error", {{"member", whom}, {"why", std::string(why.message())}});
  }
  ++refused_;
  LogRefusal(seldom_, "member", whom, why);
}

}  // namespace lockstep::server
