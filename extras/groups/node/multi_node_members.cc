// This file implements MultiNode's changes of membership and leadership.
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/node/multi_node_impl.h"
#include "runtime/node/addresses.h"

namespace lockstep::runtime {
namespace {

constexpr RequestId kNotCancellable = RequestQueue::kNotCancellable;

// Pick selects between two members of one group that are on the same process. That happens after a process has lost
// its disk, while its new, empty replica replaces the lost one.
enum class Pick : uint8_t { kOldest, kNewest };

// Returns the id of the voter or learner on `process`.
std::optional<NodeId> FindMember(const Group& group, uint32_t process, Pick pick) {
  std::optional<NodeId> found;
  for (const NodeId member : group.state().configuration().Members()) {
    if (member.number == process && (!found.has_value() || pick == Pick::kNewest)) found = member;
  }
  return found;
}

// Returns a request that calls `start(Group&, NodeId member, AnswerDone)` with the group's member on `process`.
template <typename Call>
auto OnMember(uint32_t process, Pick pick, Call start) {
  return [process, pick, start](Group& group, AnswerDone done) -> absl::StatusOr<RequestId> {
    const std::optional<NodeId> member = FindMember(group, process, pick);
    // If this replica is not the leader, call `start` even for an unknown member, because its configuration may be
    // outdated. The Group then refuses the request and names the leader.
    if (member.has_value() || group.state().role != Role::kLeader) {
      return start(group, member.value_or(NodeId{process, 0}), std::move(done));
    }
    return absl::FailedPreconditionError(
        absl::StrCat("group ", group.options().group, " has no member on process ", process));
  };
}

// Transfers the leadership of every group that this process leads and that has another voter. The answer's status is
// the first error, and its `index` is the number of transfers.
void HandOverAll(GroupSet& groups, AnswerDone done) {
  struct Round {
    size_t pending = 1;
    Answer answer;
    AnswerDone done;
    void End() {
      if (--pending == 0) done(answer);
    }
  };
  const auto round = std::make_shared<Round>();
  round->done = std::move(done);
  for (const GroupId id : groups.groups()) {
    Group* const group = groups.Find(id);
    if (group == nullptr || group->state().role != Role::kLeader || !group->status().stopped.ok()) continue;
    if (group->state().configuration().voters.size() < 2) continue;
    ++round->pending;
    group->HandOver([round, id](const Answer& answer) {
      if (answer.status.ok()) ++round->answer.index;
      if (!answer.status.ok()) {
        round->answer.status.Update(absl::UnavailableError(absl::StrCat("group ", id, ": ", answer.status.message())));
      }
      round->End();
    });
  }
  round->End();
}

}  // namespace

Answer MultiNode::AddMember(GroupId group, const NewReplica& replica, CallTimeout timeout) {
  if (absl::Status status = CheckAddress("address", replica.address, true); !status.ok()) return {.status = status};
  return impl_->requests.Await(group, {}, timeout.micros(),
                               impl_->OnGroup(group, [replica](Group& running, AnswerDone done) {
                                 running.AddMember(replica.id, replica.address, std::move(done));
                                 return kNotCancellable;
                               }));
}

Answer MultiNode::Promote(GroupId group, uint32_t process, CallTimeout timeout) {
  const auto start = [](Group& running, NodeId member, AnswerDone done) {
    running.Promote(member, std::move(done));
    return kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout.micros(),
                               impl_->OnGroup(group, OnMember(process, Pick::kNewest, start)));
}

Answer MultiNode::RemoveMember(GroupId group, uint32_t process, CallTimeout timeout) {
  const auto start = [](Group& running, NodeId member, AnswerDone done) {
    running.Remove(member, std::move(done));
    return kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout.micros(),
                               impl_->OnGroup(group, OnMember(process, Pick::kOldest, start)));
}

Answer MultiNode::TransferLeadership(GroupId group, uint32_t process, CallTimeout timeout) {
  const auto start = [](Group& running, NodeId member, AnswerDone done) {
    // If the leadership is to move to this replica and it already leads, succeed once a quorum has confirmed its
    // leadership. That makes it safe to retry a transfer.
    const bool leads = running.state().role == Role::kLeader && member == running.options().id;
    return leads ? running.AwaitCurrentState(std::move(done)) : running.TransferLeadership(member, std::move(done));
  };
  return impl_->requests.Await(group, {}, timeout.micros(),
                               impl_->OnGroup(group, OnMember(process, Pick::kNewest, start)));
}

Answer MultiNode::MoveReplica(GroupId group, uint32_t from, const NewReplica& to, CallTimeout timeout,
                              uint32_t voters) {
  if (absl::Status status = CheckAddress("address", to.address, true); !status.ok()) return {.status = status};
  const auto start = [&process = impl_->process, group, from, to, voters](Group& running, AnswerDone done) {
    // If the move is already complete, the process `from` has no member to remove, and the id of the replica that
    // left is unknown. `to.id` only marks that case here. `leaving` then becomes {from, 0}, because any id that is
    // not a current member of the group will do.
    NodeId leaving = FindMember(running, from, Pick::kOldest).value_or(to.id);
    if (leaving == to.id) leaving = {from, 0};
    process.placement().MoveReplica(
        {.group = group, .from = leaving, .to = to.id, .address = to.address, .voters_min = voters}, std::move(done));
    return kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout.micros(), impl_->OnGroup(group, start));
}

absl::Status MultiNode::HandOver(CallTimeout timeout) {
  const int64_t deadline = impl_->requests.Deadline(timeout.micros());
  // Repeat the pass over all groups until one finds no leadership to transfer, because a transfer that was already
  // under way can make this process a leader during a pass.
  for (bool is_first = true;; is_first = false) {
    const Answer round =
        impl_->requests.Await(0, {}, deadline - impl_->NowMicros(),
                              [&impl = *impl_, is_first](const SharedBytes& /*payload*/, AnswerDone done) {
                                if (is_first) impl.process.StopBalancing();
                                HandOverAll(impl.groups(), std::move(done));
                                return kNotCancellable;
                              });
    if (round.index == 0) return round.status;
    if (impl_->NowMicros() >= deadline) return TimeoutAnswer().status;
  }
}

}  // namespace lockstep::runtime
