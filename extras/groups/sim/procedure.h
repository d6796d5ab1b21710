// Procedure is the queue of an operator's steps on one group. Procedures of different groups run concurrently.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_PROCEDURE_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_PROCEDURE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "extras/groups/sim/admin_command.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/host.h"
#include "runtime/group/group.h"
#include "sim/links.h"
#include "sim/process/step_queue.h"

namespace lockstep::sim::multi {

// These adapters return a callback that passes only the status of its result to `done`.
runtime::AnswerDone StatusOfAnswer(runtime::Completion done);
runtime::GroupSet::ReplicaDone StatusOfReplica(runtime::Completion done);

class Procedure : public StepQueue {
 public:
  // An Action runs in a scheduler task of the host's process, and must call its runtime::Completion once.
  using Action = std::function<void(Host&, runtime::Completion)>;
  // A FutureId receives the id of a new replica, which is known only once the step that creates the replica has run.
  using FutureId = std::shared_ptr<NodeId>;

  // The arguments outlive this object.
  Procedure(Context& context, Hosts& hosts, GroupRecord& group);

  GroupRecord& group() { return group_; }
  // Returns the servers to which this object's queued steps send requests, or an empty set if the queue is empty.
  ServerSet servers() const { return is_idle() ? 0 : servers_; }

  // ---- Operator actions. Each method queues steps, which run later in order.

  // Repeats `action` on `server` until it succeeds.
  void RetryOn(uint32_t server, const std::string& what, Action action);
  // Repeats `action` on a process that believes that it leads the group, until it succeeds.
  void RetryOnLeader(const std::string& what, Action action);
  // Repeats `action` on the process of any voter, until it succeeds.
  void RetryOnVoter(const std::string& what, const Action& action);
  // Runs `action` on `server` once, and passes its result to `check`.
  void TryOn(uint32_t server, const std::string& what, Action action, runtime::Completion check);

  // Creates an empty replica.
  FutureId AddReplica(uint32_t server);
  // Adds a replica to the group as a learner, and promotes it.
  void Join(const FutureId& replica);
  // Removes a replica from the group.
  void Leave(NodeId replica);
  // Replaces the member `from` with `to`, using runtime::Placement.
  void Move(NodeId from, const FutureId& to);
  // Deletes a replica from its process, unless that process's disk has been lost.
  void Delete(NodeId replica, runtime::Removal removal);

  // ---- The same through a client.

  // Repeats an administrative call until it succeeds, or fails with the code `tolerated`. Each attempt gets a new plan.
  void Administer(const std::string& what, std::function<client::Plan()> make_plan,
                  absl::StatusCode tolerated = absl::StatusCode::kOk);
  // Replaces the member `from` with a voter on `server`. If `from` is kNoNode, it only adds that voter.
  void MoveRemotely(NodeId from, uint32_t server);
  // Moves the voter `from` to `server` while others change the group's members too. It stays if a repair takes that
  // server first.
  void MoveAsRival(NodeId from, uint32_t server);
  void RemoveRemotely(NodeId replica);
  // Tries to move `voter` onto the server of another one, or to remove it, without accepting fewer voters.
  void TryToLoseVoter(NodeId voter, NodeId other);

  // Asks the process of `voter` at once, beside the queued steps, to delete it without force. The process must refuse
  // as long as the replica knows itself as a voter of the committed or the latest configuration.
  void TryToDeleteVoter(NodeId voter);

 private:
  using Condition = std::function<bool(const Configuration&)>;

  void BeginToRemove(NodeId replica);
  void Involve(uint32_t server);
  void VerifyMembers(Condition condition);
  void AttemptOn(Host& host, const Action& action, Done done);
  // Repeats `request` until the group has committed a configuration for which `condition` holds.
  void Reconfigure(const std::string& what, Condition condition,
                   std::function<void(runtime::Group&, runtime::AnswerDone)> request);

  Context& context_;
  Hosts& hosts_;
  GroupRecord& group_;
  ServerSet servers_ = 0;
  AdminCommand command_{context_};
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_PROCEDURE_H_
