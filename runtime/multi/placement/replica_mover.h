// ReplicaMover implements Placement::MoveReplica.
//
// Each step is derived from the leader's committed configuration, so any leader can resume a move:
//
//     from, not to           add `to` as a learner
//     from, learner to       wait until `to` has caught up, and promote it if `from` is a voter
//     from, to               remove `from`
//     not from, to           done
#ifndef LOCKSTEP_RUNTIME_MULTI_PLACEMENT_REPLICA_MOVER_H_
#define LOCKSTEP_RUNTIME_MULTI_PLACEMENT_REPLICA_MOVER_H_

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/multi/group_set.h"
#include "runtime/multi/placement/placement.h"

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
  enum class Step : uint8_t { kAdd, kPromote, kRemove };

  struct Move {
    explicit Move(Scheduler& scheduler) : timer(scheduler) {}

    ReplicaMove request;
    AnswerDone done;
    absl::Status refusal;  // An error if the move is only waiting to be answered.
    Timer timer;
    bool is_changing = false;  // A request to the group is pending.
    // The new replica has caught up once it has this entry. It is 0 until the replica is a member.
    Index catch_up_index = 0;
    // The configuration's index, the new replica's entries and its snapshot bytes, when they last rose.
    std::tuple<Index, Index, uint64_t> progress;
    int64_t stalled_micros = 0;
    std::string obstacle;  // The reason why the move is waiting.
  };

  // These take the number of a move, which may have ended when a callback arrives.
  void Poll(uint64_t id);
  void Advance(uint64_t id, Group& group);
  void Take(uint64_t id, Group& group, Step step);
  void OnAnswer(uint64_t id, Step step, const Answer& answer);
  void Finish(uint64_t id, const Answer& answer);

  Scheduler& scheduler_;
  GroupSet& groups_;
  const PlacementOptions options_;
  std::map<uint64_t, Move> moves_;
  std::map<GroupId, uint64_t> moving_;  // The move that each group has been admitted for.
  uint64_t last_id_ = 0;
  uint64_t completed_ = 0;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_PLACEMENT_REPLICA_MOVER_H_
