// This file has the methods of Operator that ask for what the product must refuse.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "extras/groups/host/transport/replica_id.h"
#include "extras/groups/sim/operator.h"

namespace lockstep::sim::multi {

bool Operator::AddStranger(bool founds) {
  Procedure* const procedure =
      PickIdle([this](const GroupRecord& any) { return any.may_change_members() && !FindFreeServers(any).empty(); });
  if (procedure == nullptr) return false;
  const GroupRecord& group = procedure->group();
  const uint32_t server = context_.Pick(FindFreeServers(group));
  GroupRecord& stranger = context_.stranger_records.emplace_back();
  stranger.id = stranger.checks().id = context_.MakeAlias();
  stranger.kind = founds ? group.kind : group.stores_objects() ? kRegistersKind : kObjectsKind;
  stranger.is_destroyed = true;
  context_.strangers[{group.id, server}] = &stranger;
  const auto id = std::make_shared<NodeId>();
  const auto create = [&group, &stranger, founds, id](Host& host, const runtime::Completion& done) {
    const auto created = [id, done](const absl::StatusOr<NodeId>& replica) {
      *id = replica.value_or(kNoNode);
      done(replica.status());
    };
    if (!founds) return host.groups()->AddReplica(group.id, stranger.kind, created);
    host.groups()->CreateGroup(group.id, stranger.kind, runtime::FoundersOn({host.id()}), created);
  };
  procedure->TryOn(server, "create a stranger", create, [](const absl::Status&) {});
  procedure->Sleep(context_.DrawDuration());
  const NodeId voter = context_.Pick(group.ListVoters());
  const bool moves = world_.choices.Below(2) != 0;
  procedure->RetryOnLeader("try to join the stranger", [=, this, &group](Host& host, const runtime::Completion& done) {
    if (*id == kNoNode) return done(absl::OkStatus());
    const auto [from, to] = host.number() == server ? std::pair(*id, voter) : std::pair(voter, *id);
    const auto check = [this, &group, id, done](const runtime::Answer& answer) {
      if (answer.status.ok()) context_.Fail("GroupIsolation", group, *id, "a stranger and the group have been joined");
      if (!world_.over) context_.Reach(Goal::kStrangerRefused);
      done(absl::OkStatus());
    };
    const std::string address = StackWires::Address(to.number);
    if (moves) return host.placement()->MoveReplica({group.id, from, to, address}, check);
    host.FindWorking(group.id)->AddMember(to, address, check);
  });
  procedure->RetryOn(server, "delete the stranger", [&group](Host& host, const runtime::Completion& done) {
    host.groups()->RemoveReplica(group.id, runtime::Removal::kForced, [done](const absl::Status& status) {
      done(absl::IsNotFound(status) ? absl::OkStatus() : status);
    });
  });
  procedure->Do([this, &group, server] { context_.strangers.erase({group.id, server}); });
  return true;
}

bool Operator::MakeMistake() {
  if (world_.choices.Below(4) == 3) return AddStranger(/*founds=*/false);
  Procedure* const procedure = PickIdle([](const GroupRecord&) { return true; });
  if (procedure == nullptr) return false;
  const GroupRecord& group = procedure->group();
  const auto removed = std::ranges::find_if(group.founders.voters, [this, &group](NodeId founder) {
    return group.replicas.contains(founder) && group.replicas.at(founder).is_removed &&
           !context_.IsStricken(founder.number);
  });
  if (group.is_destroyed) {
    ReuseDestroyedId(*procedure);
  } else if (removed != group.founders.voters.end()) {
    ReuseRemovedId(*procedure, *removed);
  } else if (!group.is_being_repaired && DrawRemote()) {
    const NodeId voter = context_.Pick(group.ListVoters());
    procedure->TryToLoseVoter(voter, context_.Pick(group.ListVoters()));
  } else {
    procedure->TryToDeleteVoter(context_.Pick(group.ListVoters()));
  }
  return true;
}

void Operator::ReuseDestroyedId(Procedure& procedure) {
  const GroupRecord& group = procedure.group();
  const NodeId process = context_.Pick(context_.processes);
  if (!Has(tombstones_[group.id], process.number) || context_.IsStricken(process.number)) return;
  const bool creates = world_.choices.Below(2) == 0;
  const auto reuse = [&group, process, creates](Host& host, runtime::Completion done) {
    if (!creates) return host.groups()->AddReplica(group.id, group.kind, StatusOfReplica(std::move(done)));
    host.groups()->CreateGroup(group.id, group.kind, runtime::FoundersOn({process}), StatusOfReplica(std::move(done)));
  };
  procedure.TryOn(process.number, "use the id again", reuse, [this, &group, process](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kDestroyedIdRefused);
    if (status.ok()) context_.Fail("RemovedStaysRemoved", group, process, "the destroyed group has been created again");
  });
}

// Simulates a startup script that creates its groups every time it runs, and so reuses the id of a removed replica.
void Operator::ReuseRemovedId(Procedure& procedure, NodeId founder) {
  const GroupRecord& group = procedure.group();
  const auto reuse = [&group](Host& host, runtime::Completion done) {
    host.groups()->CreateGroup(group.id, group.kind, group.founders, StatusOfReplica(std::move(done)));
  };
  procedure.TryOn(founder.number, "create the founder again", reuse, [=, this, &group](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kRemovedIdRefused);
    if (status.ok()) context_.Fail("RemovedStaysRemoved", group, founder, "the removed founder has been created again");
  });
}

}  // namespace lockstep::sim::multi
