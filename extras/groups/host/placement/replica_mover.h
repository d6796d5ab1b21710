// ReplicaMover implements Placement::MoveReplica.
//
// Each step is derived from the leader's committed configuration, so any leader can resume a move:
//
//     from, not to            add `to` as a learner
//     voter from, learner to  wait until `to` has caught up, and swap the two in one joint change
//     from, to                wait until `to` has caught up, and remove `from`
//     not from, to            done
//
// So a move that is cut short leaves the number of voters as it was.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_MOVER_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_MOVER_H_

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/placement.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class ReplicaMover {
 public:
  // The references must outlive this object.
  ReplicaMover(Scheduler& scheduler, GroupSet& groups, const PlacementOptions& options);
  ~ReplicaMover();

  void Start(const ReplicaMove& move, AnswerDone done);
  bool IsMoving(GroupId group) const { return moving_.contains(group); }
  uint64_t completed() const { return completed_; }

 private:
  enum class Step : uint8_t { kAdd, kSwap, kRemove };

  struct Move {
    explicit Move(Scheduler& scheduler) : timer(scheduler) {}

    ReplicaMove request;
    AnswerDone done;
    absl::Status refusal;  // An error here means that the move was rejected and its callback is still to run.
    Timer timer;
    bool is_changing = false;  // A membership change for this move is pending.
    // The new replica has caught up once its log reaches this index. The index is 0 until the replica is a member.
    Index catch_up_index = 0;
    // Records the last observed progress: the configuration's index, the new replica's log index, and the snapshot
    // bytes that the new replica has received.
    std::tuple<Index, Index, uint64_t> progress;
    uint64_t copy_progress = 0;  // Holds the last result of ReplicaTransport::CountCopyProgress.
    int64_t stalled_micros = 0;
    std::string obstacle;  // Describes why the move is waiting.
  };

  // These methods take the id of a replica move rather than a reference to it, because the move may have ended by
  // the time that a callback arrives.
  void Poll(uint64_t id);
  void Advance(uint64_t id, Group& group);
  void Take(uint64_t id, Group& group, Step step);
  void OnAnswer(uint64_t id, Step step, const Answer& answer);
  void Finish(uint64_t id, const Answer& answer);

  Scheduler& scheduler_;
  GroupSet& groups_;
  const PlacementOptions options_;
  std::map<uint64_t, Move> moves_;
  std::map<GroupId, uint64_t> moving_;  // Maps each group to the id of its move in progress.
  uint64_t last_id_ = 0;
  uint64_t completed_ = 0;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_PLACEMENT_REPLICA_MOVER_H_
