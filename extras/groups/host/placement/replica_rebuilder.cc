#include "extras/groups/host/placement/replica_rebuilder.h"

#include <optional>

#include "base/little_endian.h"
#include "extras/groups/host/majority.h"

namespace lockstep::runtime {
namespace {

constexpr char kOffer = 'o';
constexpr char kAcceptance = 'a';
constexpr size_t kRebuildHeaderBytes = 17;

}  // namespace

ReplicaRebuilder::ReplicaRebuilder(Scheduler& scheduler, GroupSet& groups, ReplicaMover& mover)
    : groups_(groups), mover_(mover), timer_(scheduler) {
  groups_.transport().SetNoteReceiver(Topic::kMembers,
                                      [this](NodeId process, std::string_view note) { Receive(process, note); });
  SendOffers();
}

ReplicaRebuilder::~ReplicaRebuilder() { groups_.transport().SetNoteReceiver(Topic::kMembers, nullptr); }

void ReplicaRebuilder::SendOffers() {
  timer_.Set(groups_.options().replica.member_poll_micros, [this] { SendOffers(); });
  for (const GroupId id : groups_.groups()) {
    const Group* const group = groups_.Find(id);
    if (group == nullptr || mover_.IsMoving(id) || !LeadsMajority(*group)) continue;
    for (const NodeId member : group->state().configuration().Members()) {
      if (member == group->state().id || group->driver()->peer_activity().IsResponsive(member)) continue;
      const ReplicaStatus own = *groups_.status(id);
      // If this replica lacks data, the damaged one may have the last copy of it.
      if (own.machine.lost_keys.empty()) Send(ProcessOf(member), kOffer, id, member, kNoNode, own.kind);
    }
  }
}

void ReplicaRebuilder::Send(NodeId process, char kind, GroupId group, NodeId member, NodeId successor,
                            std::string_view text) {
  std::string note(1, kind);
  AppendLittle(note, group);
  AppendLittle(note, member.incarnation);
  AppendLittle(note, successor.incarnation);
  groups_.transport().SendNote(Topic::kMembers, process, note.append(text));
}

void ReplicaRebuilder::Receive(NodeId process, std::string_view note) {
  if (note.size() < kRebuildHeaderBytes) return;
  const auto id = LoadLittle<GroupId>(&note[1]);
  const auto member = LoadLittle<uint32_t>(&note[9]);
  const std::string text(note.substr(kRebuildHeaderBytes));
  if (note[0] == kOffer) return OnOffer(process, id, {groups_.options().id.number, member}, text);
  if (note[0] != kAcceptance) return;
  // After a failure, the next offer resumes the move.
  mover_.Start({id, {process.number, member}, {process.number, LoadLittle<uint32_t>(&note[13])}, text},
               [](const Answer&) {});
}

void ReplicaRebuilder::OnOffer(NodeId leader, GroupId group, NodeId member, const std::string& kind) {
  const LoggedGroup logged = groups_.log().Find(group);
  if (logged.replica.incarnation < member.incarnation) return;
  const std::optional<ReplicaStatus> replica = groups_.status(group);
  if (!replica.has_value() && logged.state == LoggedGroup::State::kRemoved) {
    ++begun_;
    return groups_.AddReplica(group, kind, [](const absl::StatusOr<NodeId>&) {});
  }
  if (!replica.has_value() || replica->kind != kind || replica->phase == ReplicaPhase::kRemoving) return;
  if (replica->id == member) {
    if (absl::IsDataLoss(replica->stopped()))
      groups_.RemoveReplica(group, Removal::kForced, [](const absl::Status&) {});
  } else if (replica->phase == ReplicaPhase::kRunning && replica->stopped().ok()) {
    Send(leader, kAcceptance, group, member, replica->id, groups_.announced_address());
  }
}

}  // namespace lockstep::runtime
