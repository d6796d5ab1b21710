// MemberOperator changes the membership as an embedding program does, by AddMember, Promote and Remove, and checks the
// answers. It is used in runs with Scenario::by_members.
#ifndef LOCKSTEP_SIM_FULL_MEMBER_OPERATOR_H_
#define LOCKSTEP_SIM_FULL_MEMBER_OPERATOR_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/configuration.h"
#include "runtime/group/group.h"
#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

// A MemberOperator belongs to one process of one node, and does not survive a restart.
class MemberOperator {
 public:
  // `ended` returns true once the process has ended. Everything outlives this object, and this object outlives the
  // group's callbacks.
  MemberOperator(World& world, const Servers& servers, runtime::Group& group, std::function<bool()> ended);

  // Requests the first of the additions, promotions and removals in `change`, whether or not that is wise. If a removal
  // is followed by an addition, as when a lost disk is replaced, the addition is requested when the removal is done.
  void Change(const ConfigurationChange& change);
  // Calls AddMember for `node` with `address`, which may be a wrong address.
  void Add(NodeId node, const std::string& address);
  // The node calls this after each step of its Raft core.
  void OnStep(const Input& input, const State& state);
  size_t open_requests() const { return open_.size(); }

 private:
  // A Check receives the answer to a membership change. If the change succeeded, it also receives the
  // configurations before and after the change.
  using Check = std::function<void(const runtime::Answer&, const Configuration* before, const Configuration* after)>;

  void Promote(NodeId node);
  void Remove(NodeId node, std::optional<NodeId> replacement);
  void CheckRemovalKeepsQuorum(const State& state, int64_t requested_micros);
  runtime::AnswerDone Expect(Check check);
  void Fail(const char* property, NodeId node, const std::string& evidence);

  World& world_;
  const Servers& servers_;
  runtime::Group& group_;
  const std::function<bool()> ended_;
  std::set<uint64_t> open_;
  uint64_t last_request_ = 0;
  Index configuration_index_ = 0;  // Holds the log index of the configuration as of the latest step.
  // The times in the following fields are readings of the node's own clock, not the simulation's true time.
  int64_t stepped_micros_ = 0;
  std::map<NodeId, int64_t> heard_micros_;
  std::multimap<NodeId, int64_t> removals_;  // Maps a node to the times of its pending Remove calls, oldest first.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_MEMBER_OPERATOR_H_
