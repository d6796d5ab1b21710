#include "extras/groups/sim/procedure.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/replica_id.h"

namespace lockstep::sim::multi {
namespace {

bool KnowsItselfAsVoter(const State& state) {
  return state.configuration().IsVoter(state.id) ||
         state.log.ConfigurationAt(state.commit_index).configuration.IsVoter(state.id);
}

}  // namespace

runtime::AnswerDone StatusOfAnswer(runtime::Completion done) {
  return [done = std::move(done)](const runtime::Answer& answer) { done(answer.status); };
}

runtime::GroupSet::ReplicaDone StatusOfReplica(runtime::Completion done) {
  return [done = std::move(done)](const absl::StatusOr<NodeId>& replica) { done(replica.status()); };
}

Procedure::Procedure(Context& context, Hosts& hosts, GroupRecord& group)
    : StepQueue(context, context.pace_micros() / 4,
                [&context, &group](const std::string& line) {
                  context.Log(0, absl::StrCat("group ", group.id, ": ", line));
                }),
      context_(context),
      hosts_(hosts),
      group_(group) {}

void Procedure::Involve(uint32_t server) { servers_ = servers() | Only(server); }

void Procedure::AttemptOn(Host& host, const Action& action, Done done) {
  host.Call([&host, action](runtime::Completion reply) { action(host, std::move(reply)); },
            [this, done = std::move(done)](const absl::Status& status) {
              if (!status.ok()) SetError(status.ToString());
              done(status.ok());
            });
}

void Procedure::RetryOn(uint32_t server, const std::string& what, Action action) {
  Involve(server);
  Retry(absl::StrCat(what, " on server ", server), [this, server, action = std::move(action)](Done done) {
    AttemptOn(hosts_[server - 1], action, std::move(done));
  });
}

void Procedure::RetryOnLeader(const std::string& what, Action action) {
  const Action if_working = [this, action = std::move(action)](Host& host, runtime::Completion done) {
    if (host.FindWorking(group_.id) == nullptr) return done(absl::UnavailableError("the leader has stopped"));
    action(host, std::move(done));
  };
  Retry(what, [this, if_working](Done done) {
    const std::vector<Host*> leaders = FindLeaders(hosts_, group_.id);
    if (!leaders.empty()) return AttemptOn(*context_.Pick(leaders), if_working, std::move(done));
    SetError("there is no leader");
    done(false);
  });
}

void Procedure::RetryOnVoter(const std::string& what, const Action& action) {
  Retry(what, [this, action](Done done) {
    const NodeId voter = context_.Pick(group_.ListVoters());
    AttemptOn(hosts_[voter.number - 1], action, std::move(done));
  });
}

void Procedure::TryOn(uint32_t server, const std::string& what, Action action, runtime::Completion check) {
  Involve(server);
  Retry(absl::StrCat("try to ", what, " on server ", server), [&host = hosts_[server - 1], action, check](Done done) {
    host.Call([&host, action](runtime::Completion reply) { action(host, std::move(reply)); },
              [check, done = std::move(done)](const absl::Status& status) {
                check(status);
                done(true);
              });
  });
}

Procedure::FutureId Procedure::AddReplica(uint32_t server) {
  auto id = std::make_shared<NodeId>();
  RetryOn(server, "add a replica", [this, id](Host& host, const runtime::Completion& done) {
    host.groups()->AddReplica(group_.id, group_.kind, [id, done](const absl::StatusOr<NodeId>& added) {
      if (added.ok()) *id = *added;
      done(added.status());
    });
  });
  Do([this, id] {
    if (group_.replicas[*id].may_go) {
      context_.Fail("RemovedStaysRemoved", group_, *id, "a new replica has the id of one that was removed");
    }
    if (runtime::GenerationOf(*id) > 0) context_.Reach(Goal::kReplicaAddedAgain);
  });
  return id;
}

void Procedure::Reconfigure(const std::string& what, Condition condition,
                            std::function<void(runtime::Group&, runtime::AnswerDone)> request) {
  RetryOnLeader(what, [this, condition, request](Host& host, const runtime::Completion& done) {
    runtime::Group& leader = *host.FindWorking(group_.id);
    const Configuration& configuration = leader.state().configuration();
    if (!group_.IsSettled(leader.state())) return done(absl::UnavailableError("a change is under way"));
    if (condition(configuration)) {
      group_.voters = configuration.voters;
      return done(absl::OkStatus());
    }
    request(leader, [done](const runtime::Answer& answer) {
      done(answer.status.ok() ? absl::UnavailableError("the change has been requested") : answer.status);
    });
  });
}

void Procedure::Join(const FutureId& replica) {
  Reconfigure(
      "add a learner", [replica](const Configuration& now) { return now.IsMember(*replica); },
      [replica](runtime::Group& leader, runtime::AnswerDone done) {
        leader.AddMember(*replica, StackWires::Address(replica->number), std::move(done));
      });
  Reconfigure(
      "promote the learner", [replica](const Configuration& now) { return now.IsVoter(*replica); },
      [replica](runtime::Group& leader, runtime::AnswerDone done) { leader.Promote(*replica, std::move(done)); });
}

void Procedure::TryToDeleteVoter(NodeId voter) {
  Host& host = hosts_[voter.number - 1];
  const auto remove = [this, &host, voter](runtime::Completion done) {
    const runtime::Group* const replica = host.FindWorking(group_.id);
    if (replica == nullptr || replica->state().id != voter || !replica->status().removed.ok()) return;
    if (KnowsItselfAsVoter(replica->state())) {
      host.groups()->RemoveReplica(group_.id, runtime::Removal::kIfNotVoter, std::move(done));
    }
  };
  host.Call(remove, [this, voter](const absl::Status& status) {
    if (absl::IsFailedPrecondition(status)) context_.Reach(Goal::kVoterRemovalRefused);
    if (status.ok()) context_.Fail("MembersKept", group_, voter, "a voter has been deleted without force");
  });
}

// The operator does not wait for the group to let the replica go.
void Procedure::BeginToRemove(NodeId replica) {
  Involve(replica.number);
  Do([this, replica] {
    group_.replicas[replica].may_go = true;
    for (int64_t delay = context_.world.NetworkDelay(); delay < 2 * context_.pace_micros(); delay += delay / 2 + 1) {
      context_.tasks.RunAfter(delay, [this, replica] { TryToDeleteVoter(replica); });
    }
  });
}

void Procedure::Leave(NodeId replica) {
  BeginToRemove(replica);
  Reconfigure(
      "remove the member " + ToString(replica), [replica](const Configuration& now) { return !now.IsMember(replica); },
      [replica](runtime::Group& leader, runtime::AnswerDone done) { leader.Remove(replica, std::move(done)); });
}

void Procedure::Move(NodeId from, const FutureId& to) {
  BeginToRemove(from);
  RetryOnLeader("move the replica " + ToString(from), [this, from, to](Host& host, runtime::Completion done) {
    if (host.FindWorking(group_.id)->state().id == from) context_.Reach(Goal::kLeaderMoved);
    const auto check = [this, from, done = std::move(done)](const runtime::Answer& answer) {
      if (context_.is_calm && absl::IsDeadlineExceeded(answer.status) && context_.world.checks.liveness) {
        context_.Fail("SlowLinksProgress", group_, from, "without faults, " + answer.status.ToString());
      }
      done(answer.status);
    };
    host.placement()->MoveReplica({group_.id, from, *to, StackWires::Address(to->number)}, check);
  });
  VerifyMembers([from, to](const Configuration& now) { return now.IsVoter(*to) && !now.IsMember(from); });
  Do([this] { context_.Reach(Goal::kReplicaMoved); });
}

void Procedure::Delete(NodeId replica, runtime::Removal removal) {
  if (runtime::ProcessOf(replica) != context_.processes[replica.number - 1]) return;
  RetryOn(replica.number, "delete the replica", [this, replica, removal](Host& host, runtime::Completion done) {
    ReplicaRecord& record = group_.replicas[replica];
    record.may_go = true;
    record.is_expendable = record.is_expendable || removal == runtime::Removal::kForced;
    if (record.is_removed) context_.Reach(Goal::kReplicaDeletedItself);
    // Another operator may have put a new replica there.
    const auto present = host.groups()->status(group_.id);
    if (present.has_value() && present->id.incarnation > replica.incarnation) return done(absl::OkStatus());
    // Force the deletion if the replica has not learned of its removal and still considers itself a voter.
    const runtime::Group* const running = host.groups()->Find(group_.id);
    const bool believes = running == nullptr || KnowsItselfAsVoter(running->state());
    host.groups()->RemoveReplica(group_.id, believes ? runtime::Removal::kForced : removal, std::move(done));
  });
  Do([this, replica] { group_.replicas[replica].is_removed = true; });
}

void Procedure::VerifyMembers(Condition condition) {
  Reconfigure("verify the members", std::move(condition), [this](runtime::Group& leader, const runtime::AnswerDone&) {
    context_.Fail("MoveCompletes", group_, kNoNode,
                  "after the call, the members are " + ToString(leader.state().configuration()));
  });
}

void Procedure::Administer(const std::string& what, std::function<client::Plan()> make_plan,
                           absl::StatusCode tolerated) {
  Retry(what + " through a client", [this, make_plan = std::move(make_plan), tolerated](const Done& done) {
    command_.Run(group_.id, make_plan(), [this, done, tolerated](const absl::Status& status) {
      SetError(status.ToString());
      done(status.ok() || status.code() == tolerated);
    });
  });
}

void Procedure::MoveRemotely(NodeId from, uint32_t server) {
  if (from != kNoNode) BeginToRemove(from);
  Involve(server);
  const auto voters = std::make_shared<uint32_t>();
  Do([this, from, server, voters] {
    group_.commanded_servers |= Only(server);
    *voters = static_cast<uint32_t>(group_.voters.size() + (from == kNoNode ? 1 : 0));
  });
  Administer(absl::StrCat("put a voter on server ", server),
             [=] { return client::PlanMove(from.number, server, *voters); });
  Do([this, server] { group_.commanded_servers &= ~Only(server); });
  VerifyMembers([=](const Configuration& now) {
    return !now.IsMember(from) && now.voters.size() == *voters &&
           std::ranges::count(now.voters, server, &NodeId::number) == 1;
  });
  Do([this] { context_.Reach(Goal::kMovedRemotely); });
}

void Procedure::MoveAsRival(NodeId from, uint32_t server) {
  BeginToRemove(from);
  Involve(server);
  group_.commanded_servers |= servers();
  const auto is_refused = std::make_shared<bool>(false);
  Retry(absl::StrCat("a second operator moves ", ToString(from), " to server ", server),
        [=, this, may_refuse = group_.is_being_repaired](const Done& done) {
          command_.Run(group_.id, client::PlanMove(from.number, server, 0), [=, this](const absl::Status& status) {
            SetError(status.ToString());
            const bool is_taken =
                std::ranges::count(group_.committed.configuration.voters, server, &NodeId::number) != 0;
            *is_refused = may_refuse && absl::IsFailedPrecondition(status) && is_taken;
            done(status.ok() || *is_refused);
          });
        });
  VerifyMembers([=](const Configuration& now) { return *is_refused || !now.IsMember(from); });
  Do([this, from, commanded = servers()] {
    group_.replicas[from].may_go = !group_.voters.contains(from);
    if (group_.replicas[from].may_go) {
      context_.Reach(Goal::kMovedByRival);
      Delete(from, runtime::Removal::kIfNotVoter);
    }
    Do([this, commanded] { group_.commanded_servers &= ~commanded; });
  });
}

void Procedure::RemoveRemotely(NodeId replica) {
  BeginToRemove(replica);
  Administer("remove the member " + ToString(replica), [this, replica] {
    return client::PlanRemove(replica.number, static_cast<uint32_t>(group_.voters.size() - 1));
  });
  VerifyMembers([replica](const Configuration& now) { return !now.IsMember(replica); });
  Do([this] { context_.Reach(Goal::kRemovedRemotely); });
}

void Procedure::TryToLoseVoter(NodeId voter, NodeId other) {
  Administer(
      "try to lose a voter",
      [=] {
        return voter == other ? client::PlanRemove(voter.number, 0) : client::PlanMove(voter.number, other.number, 0);
      },
      absl::StatusCode::kFailedPrecondition);
  Involve(voter.number);
  Involve(other.number);
  VerifyMembers([voter](const Configuration& now) { return now.IsVoter(voter); });
  Do([this] { context_.Reach(Goal::kTooFewVotersRefused); });
}

}  // namespace lockstep::sim::multi
