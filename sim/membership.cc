#include "sim/membership.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

// Whether some of `members` can tell a founder that the cluster is formed.
bool KnowFounding(const Servers& servers, ServerSet members) {
  return std::any_of(servers.begin(), servers.end(), [members](const Server& server) {
    return Has(members, server.id().number) && server.disk_intact() && server.knows_founding();
  });
}

// Whether `id` is what its server is called now, with its disk intact, and the server is one of `members`, and can take
// part with them.
bool Lives(const Servers& servers, ServerSet members, NodeId id) {
  if (id.number < 1 || id.number > servers.size() || !Has(members, id.number)) return false;
  const Server& server = servers[id.number - 1];
  return server.id() == id && server.disk_intact() && (!server.waits_for_founders() || KnowFounding(servers, members));
}

bool HasMajority(const Servers& servers, ServerSet members, const NodeSet& voters) {
  if (voters.empty()) return true;
  const auto alive = static_cast<size_t>(
      std::count_if(voters.begin(), voters.end(), [&](NodeId id) { return Lives(servers, members, id); }));
  return alive >= MajorityOf(voters.size());
}

MemberChange DrawMember(const Servers& servers, const Configuration& from, Choices& choices) {
  const NodeId id = servers[choices.Below(servers.size())].id();
  const bool second = choices.Below(2) == 0;
  if (from.IsVoter(id)) return {second ? ChangeKind::kAddLearner : ChangeKind::kRemove, id};
  if (from.IsMember(id)) return {second ? ChangeKind::kRemove : ChangeKind::kAddVoter, id};
  return {second ? ChangeKind::kAddLearner : ChangeKind::kAddVoter, id};
}

}  // namespace

bool HasQuorum(const Servers& servers, ServerSet members, const Configuration& configuration) {
  return HasMajority(servers, members, configuration.voters) &&
         HasMajority(servers, members, configuration.outgoing_voters);
}

bool HasQuorumEverywhere(const Servers& servers, ServerSet members, Index committed) {
  if (servers.plans() != nullptr && !servers.plans()->KeepQuorum(members)) return false;
  return HasQuorumInLogs(servers, members, committed);
}

bool HasQuorumInLogs(const Servers& servers, ServerSet members, Index committed) {
  const auto all_hold = [&](const Log& log) {
    return std::all_of(log.configurations().begin(), log.configurations().end(), [&](const ConfigurationEntry& entry) {
      return entry.index < committed || HasQuorum(servers, members, entry.configuration);
    });
  };
  // A majority has stored the committed configuration. If no log has it any more, that majority is lost.
  const auto has_committed = [committed](const Server& server) {
    return server.durable_log().configuration().index >= committed ||
           (server.state().id == server.id() && server.state().log.configuration().index >= committed);
  };
  if (std::none_of(servers.begin(), servers.end(), has_committed)) return false;
  // What a process had in memory when it ended may be on its disk, though nobody was told.
  return std::all_of(servers.begin(), servers.end(), [&](const Server& server) {
    const bool same_life = server.state().id == server.id();
    return all_hold(server.durable_log()) && (!same_life || all_hold(server.state().log));
  });
}

bool HasGoodCopy(const Servers& servers, Index committed) {
  return std::any_of(servers.begin(), servers.end(), [committed](const Server& server) {
    if (!server.disk_intact()) return false;
    const bool snapshot = server.state().id == server.id() && server.state().snapshot.last_included.index >= committed;
    return snapshot || server.durable_log().last_index() >= committed;
  });
}

ConfigurationChange DrawChange(const Servers& servers, const Configuration& from, Choices& choices) {
  ConfigurationChange change;
  change.transition = static_cast<lockstep::Transition>(choices.Below(3));
  if (from.joint() && choices.Below(4) != 0) return change;  // Leave it.
  if (choices.Below(4) != 0) {
    for (NodeId id : from.Members()) {
      const NodeId now = servers[id.number - 1].id();
      if (now == id) continue;
      change.members.push_back({ChangeKind::kRemove, id});
      change.members.push_back({from.IsVoter(id) ? ChangeKind::kAddVoter : ChangeKind::kAddLearner, now});
    }
    if (!change.members.empty()) return change;
  }
  const uint64_t count = choices.Below(2) == 0 ? 1 : 1 + choices.Below(3);
  for (uint64_t i = 0; i < count; ++i) change.members.push_back(DrawMember(servers, from, choices));
  return change;
}

ServerSet DrawHealthy(const Servers& servers, Index committed, Choices& choices) {
  ServerSet intact = 0;
  for (const Server& server : servers) intact |= server.disk_intact() ? Only(server.id().number) : 0;
  ServerSet healthy = intact;
  const auto first = static_cast<uint32_t>(choices.Below(servers.size()));
  for (uint32_t i = 0; i < servers.size(); ++i) {
    const auto server = static_cast<uint32_t>((first + i) % servers.size() + 1);
    const ServerSet without = healthy & ~Only(server);
    if (choices.Below(2) == 0 && HasQuorumEverywhere(servers, without, committed)) healthy = without;
  }
  return healthy;
}

ServerSet FindBlockedElection(const Servers& servers, Index committed) {
  for (const Server& candidate : servers) {
    const State& promoting = candidate.state();
    if (promoting.log.configuration().index <= committed) continue;
    for (const Server& learner : servers) {
      const Term term = learner.state().log.last_term();
      const bool blocks = term > promoting.log.last_term() && promoting.configuration().IsVoter(learner.id()) &&
                          learner.state().configuration().learners.contains(learner.id());
      if (!blocks || !learner.disk_intact() || !candidate.disk_intact()) continue;
      const ServerSet both = Only(candidate.id().number) | Only(learner.id().number);
      ServerSet healthy = both;
      for (const Server& server : servers) {
        if (server.disk_intact() && server.state().log.last_term() < term) healthy |= Only(server.id().number);
      }
      if (!HasQuorumEverywhere(servers, healthy, committed)) continue;
      for (const Server& server : servers) {
        const ServerSet without = (healthy & ~Only(server.id().number)) | both;
        if (HasQuorumEverywhere(servers, without, committed)) healthy = without;
      }
      return healthy;
    }
  }
  return 0;
}

ServerSet WithoutOutsiders(const Servers& servers, ServerSet healthy, Index committed) {
  const auto is_member = [committed](const Log& log, NodeId id) {
    return std::any_of(log.configurations().begin(), log.configurations().end(), [&](const ConfigurationEntry& entry) {
      return entry.index >= committed && entry.configuration.IsMember(id);
    });
  };
  for (const Server& server : servers) {
    const ServerSet without = healthy & ~Only(server.id().number);
    const bool inside = std::any_of(servers.begin(), servers.end(), [&](const Server& other) {
      return is_member(other.durable_log(), server.id()) || is_member(other.state().log, server.id());
    });
    if (!inside && HasQuorumEverywhere(servers, without, committed)) healthy = without;
  }
  return healthy;
}

}  // namespace lockstep::sim
