// MemberIds lets a program name a member by the id that it has given to it, although that member has drawn its
// incarnation (incarnation.h). It finds a member in the configuration, and asks a node that is to be added.
#ifndef LOCKSTEP_RUNTIME_NODE_MEMBER_IDS_H_
#define LOCKSTEP_RUNTIME_NODE_MEMBER_IDS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "runtime/node/id_probe.h"

namespace lockstep::runtime {

class MemberIds final : public ForwardingObserver {
 public:
  // This object must be the observer of `group`. The other arguments outlive it, and `next` may be null. Unless
  // `are_drawn`, every id stands for itself.
  MemberIds(Scheduler& scheduler, Network& network, Group& group, bool are_drawn, NodeObserver* next);

  // Answers the open requests. Call it before the group is destroyed.
  void Stop();

  // Returns the one member to which the program has given the id `given`, or else `given`.
  NodeId Find(NodeId given) const;
  // These two are those of Group.
  void AddMember(NodeId given, const std::string& address, AnswerDone done);
  absl::StatusOr<RequestId> ChangeConfiguration(ConfigurationChange change, AnswerDone done);

  DriverObserver& step_observer() override { return next_observer().step_observer(); }
  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;

 private:
  struct Question {
    std::unique_ptr<IdProbe> probe;
    AnswerDone done;
  };

  bool MustAsk(NodeId node) const;
  // Calls `found` with the id of the node at `address`, or else `done` with the error.
  void Ask(NodeId given, const std::string& address, AnswerDone done, std::function<void(NodeId)> found);
  // Asks the nodes that `change` adds, from `position` on, and then proposes it.
  absl::StatusOr<RequestId> Change(ConfigurationChange change, size_t position, const AnswerDone& done);
  // Lets the addresses that the program has set for given ids hold for the members.
  void PassOnAddressesLater();

  Scheduler& scheduler_;
  Network& network_;
  Group& group_;
  bool are_drawn_;
  std::map<NodeId, Question> questions_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_MEMBER_IDS_H_
