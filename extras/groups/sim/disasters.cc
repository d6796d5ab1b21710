// This file has the phase of Recovery in which a disaster strikes a cluster that has recovered from all other faults.
// In most runs, faults, clients and the operator's other work return during the repair.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/component_options.h"
#include "extras/groups/objects/stored_objects.h"
#include "extras/groups/sim/process_checker.h"
#include "extras/groups/sim/recovery.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

// The faults return for up to this many election timeouts.
constexpr int64_t kRelapseTimeouts = 12;
// This many clients open their sessions while the survivor lags, and as many after its forced restart.
constexpr size_t kLastingClients = 4;

}  // namespace

// All replicas have applied all entries, so no disaster may lose a write that came before it.
bool Recovery::SurviveDisaster() {
  Host& host = hosts_[world_.choices.Below(hosts_.size())];
  const auto disaster = context_.Pick<void (Recovery::*)(Host&)>(
      {&Recovery::ReplaceProcess, &Recovery::RebuildReplicas, &Recovery::ForceRestart, &Recovery::ReadOffline});
  (this->*disaster)(host);
  int64_t relapse_micros = 0;
  if (!steps_.is_idle() && world_.choices.Below(4) != 0) {
    relapse_micros = Relapse(/*has_users=*/true);
    context_.Reach(Goal::kDisasterUnderFaults);
  }
  return FinishRepair("DisasterSurvived", relapse_micros) && Settle() && Serve() && ReadObjectsOnAllReplicas();
}

// Lets the faults return now, and returns for how long. If `has_users`, so do the operator's procedures and the
// clients, which go on until the steps queued so far are done too.
int64_t Recovery::Relapse(bool has_users) {
  const int64_t micros = world_.choices.Between(1, kRelapseTimeouts * context_.pace_micros());
  nemesis_.Relapse(micros);
  nemesis_.BeginRepair(has_users);
  if (has_users) workload_.Start();
  AwaitEndOfRelapse();
  return micros;
}

void Recovery::AwaitEndOfRelapse() {
  steps_.Await("the faults end", [this] { return !world_.faults_on && world_.now >= nemesis_.calm_micros(); });
  steps_.Do([this] { workload_.Stop(); });
  steps_.Await("the clients stop", [this] { return workload_.is_quiet(); });
}

// A leader keeps the entries that clients write while a new replica catches up, and a scenario may allow one entry, or
// a few bytes of a snapshot, per round trip. So a repair gets more time, once, in proportion to the logs and snapshots
// that there are when the usual bound ends.
bool Recovery::FinishRepair(const char* property, int64_t relapse_micros) {
  RunSteps(relapse_micros + world_.scenario.liveness_bound_micros);
  // While a server is down, a client cannot know that a group has been destroyed, so a get uses all its attempts.
  if (workload_.is_stopping()) RunSteps(workload_.unserved_get_micros());
  uint64_t messages = 0;
  for (const GroupRecord* group : context_.OpenGroups()) {
    for (Host* leader : FindLeaders(hosts_, group->id)) {
      const State& state = leader->FindWorking(group->id)->state();
      messages +=
          state.log.last_index() - state.log.base_index() + state.snapshot.bytes / state.options.snapshot_chunk_bytes;
    }
  }
  return Finish(property, static_cast<int64_t>(messages * hosts_.size()) * context_.pace_micros() / 4);
}

void Recovery::Administer(const std::string& what, const AdminCommand::Call& call) {
  steps_.Retry(what, [this, call](StepQueue::Done done) { command_.Run(call, Conclude(std::move(done))); });
}

void Recovery::Administer(const std::string& what, const GroupRecord& group, std::function<client::Plan()> make_plan) {
  steps_.Retry(absl::StrCat("group ", group.id, ": ", what),
               [this, &group, make_plan = std::move(make_plan)](StepQueue::Done done) {
                 if (group.is_destroyed) return done(true);
                 command_.Run(group.id, make_plan(), Conclude(std::move(done)));
               });
}

// Waits until `group` has as many voters as now, without `gone`.
void Recovery::AwaitVoters(GroupRecord& group, NodeId gone) {
  group.replicas[gone].may_go = true;
  group.is_being_repaired = true;
  const size_t voters = group.voters.size();
  steps_.Await(absl::StrCat("group ", group.id, " has replaced ", ToString(gone)), [this, &group, gone, voters] {
    for (Host* leader : FindLeaders(hosts_, group.id)) {
      const State& state = leader->FindWorking(group.id)->state();
      const Configuration& members = state.configuration();
      steps_.SetError("the members are " + ToString(members));
      if (!group.IsSettled(state) || members.IsMember(gone) || members.voters.size() != voters) continue;
      group.voters = members.voters;
      return true;
    }
    return group.is_destroyed;
  });
  steps_.Do([this, &group] { group.is_being_repaired = context_.rebuilds_replicas; });
}

// A server loses its disk. It returns at once, or only after other servers have taken its members.
void Recovery::ReplaceProcess(Host& host) {
  bool stays_down = world_.choices.Below(2) == 0;
  for (const GroupRecord* group : context_.OpenGroups()) {
    if (group->VoterOn(host.number()) == kNoNode) continue;
    if (!operator_.CanLose(*group, group->VoterOn(host.number()))) return;
    stays_down = stays_down && group->voters.size() < hosts_.size();
  }
  context_.Log(host.number(), "loses its disk");
  context_.replaced_server = host.number();
  host.SetHeldDown(stays_down);
  host.ReplaceDisk(std::make_shared<runtime::MemoryDisk>());
  ++context_.processes[host.number() - 1].incarnation;
  steps_.Await("the server is back", [&host, stays_down] { return stays_down || host.groups() != nullptr; });
  Administer("replace the process",
             [&host](client::AdminCaller& admin, auto done) { admin.Replace(host.number(), 0, 0, done); });
  for (GroupRecord* group : context_.OpenGroups()) {
    if (group->VoterOn(host.number()) == kNoNode) continue;
    AwaitVoters(*group, group->VoterOn(host.number()));
    steps_.Do([this] { context_.Reach(Goal::kProcessReplaced); });
  }
  steps_.Do([&host] { host.SetHeldDown(false); });
}

// A server's snapshots rot, and any server crashes while the leaders rebuild those replicas.
void Recovery::RebuildReplicas(Host& host) {
  if (context_.has_fault(Fault::kDamagedBlock)) return;  // The operator would replace those replicas at the same time.
  context_.rebuilds_replicas = true;
  const auto crash = [](Host& victim) {
    if (victim.process() != nullptr) victim.Crash();
  };
  std::ranges::for_each(hosts_, crash);
  steps_.Sleep(2 * context_.pace_micros() + context_.DrawDuration());
  steps_.Do([this, crash] { crash(hosts_[world_.choices.Below(hosts_.size())]); });
  for (GroupRecord* group : context_.OpenGroups()) {
    const NodeId voter = group->VoterOn(host.number());
    if (voter == kNoNode || !operator_.CanLose(*group, voter)) continue;
    auto paths = FilesAt(host.disk(), DirectoryOfReplica(context_.tuning, runtime::DiskRole::kLog, group->id, voter));
    std::erase_if(paths, [](const std::string& path) { return !path.contains("/snapshot-"); });
    if (paths.empty()) continue;
    for (const std::string& path : paths) host.disk().Damage(path, host.disk().Content(path).size() - 1, 1);
    group->replicas[voter].is_damaged = true;
    AwaitVoters(*group, voter);
    steps_.Do([this] { context_.Reach(Goal::kReplicaRebuilt); });
  }
  // From now on, a leader also replaces any voter that an I/O error stops.
  for (GroupRecord* group : context_.OpenGroups()) group->is_being_repaired = true;
}

// All other servers are gone. They return after the forced restarts, and must get new replicas. Sometimes the survivor
// is lost first, and each group is restarted once more, from a former member.
void Recovery::ForceRestart(Host& host) {
  std::vector<GroupRecord*> groups = context_.OpenGroups();
  std::erase_if(groups, [&host](GroupRecord* group) {
    const NodeId voter = group->VoterOn(host.number());
    return voter == kNoNode || group->voters.size() == 1 || group->replicas[voter].is_damaged;
  });
  if (groups.empty() || Has(context_.once_damaged, host.number()) || context_.has_fault(Fault::kDamagedBlock)) return;
  GroupRecord& chosen = *context_.Pick(groups);
  const bool can_spare_survivor = operator_.CanLose(chosen, chosen.VoterOn(host.number()));
  const bool lags = can_spare_survivor && !chosen.stores_objects() && world_.choices.Below(3) != 0;
  if (lags && !LeaveBehind(chosen, host)) return;
  context_.forces_restarts = true;
  for (Host& other : hosts_) {
    other.SetHeldDown(&other != &host);
    if (other.process() != nullptr && (&other != &host || world_.choices.Below(2) == 0)) other.Crash();
  }
  const auto force = [this](const GroupRecord& group, uint32_t survivor) {
    Administer("force a restart", group, [survivor] { return client::PlanForceRestart(survivor); });
  };
  for (const GroupRecord* group : groups) force(*group, 0);
  if (lags) ServeOldAndNewClients(chosen);
  // A former majority that runs beside the forced group can accept writes that are lost.
  AwaitEndOfRelapse();
  const bool loses_survivor = world_.choices.Below(3) == 2;
  if (!loses_survivor && can_spare_survivor && world_.choices.Below(2) != 0)
    StopFormerMembersWithoutSurvivor(chosen, host);
  steps_.Do([this] { std::ranges::for_each(hosts_, [](Host& each) { each.SetHeldDown(false); }); });
  for (const GroupRecord* group : groups) AwaitFormerMembers(*group, host);
  if (loses_survivor) {
    for (GroupRecord* group : groups) DeleteSurvivor(*group, host);
    if (!Finish("DisasterSurvived")) return;
  }
  for (GroupRecord* group : groups) {
    const std::vector<NodeId> former = group->ListVoters();
    NodeId survivor = group->VoterOn(host.number());
    if (loses_survivor) {
      survivor = former[former.front() == survivor ? 1 : 0];
      force(*group, survivor.number);
      steps_.Do([this] { context_.Reach(Goal::kFormerMemberForced); });
    }
    ReplaceFormerMembers(*group, survivor);
  }
}

void Recovery::ReplaceFormerMembers(GroupRecord& group, NodeId survivor) {
  std::vector<NodeId> former = group.ListVoters();
  std::erase(former, survivor);
  for (const NodeId voter : former) {
    group.replicas[voter].may_go = true;
    Administer("add a voter", group, [voter] { return client::PlanMove(0, voter.number, 0); });
  }
  AwaitVoters(group, former.back());
  steps_.Do([this] { context_.Reach(Goal::kRestartForced); });
}

// Clients open sessions and write while `survivor` is down.
bool Recovery::LeaveBehind(GroupRecord& group, Host& survivor) {
  survivor.SetHeldDown(true);
  if (survivor.process() != nullptr) survivor.Crash();
  for (size_t program = 0; program < kLastingClients; ++program) {
    steps_.Retry("a client writes without the survivor", [this, &group, program](StepQueue::Done done) {
      workload_.WriteUnread(group, program, std::move(done));
    });
  }
  return Finish("Liveness");
}

// The new clients come first, so that their sessions begin at the indexes that the restart has lost.
void Recovery::ServeOldAndNewClients(GroupRecord& group) {
  for (size_t program = 2 * kLastingClients; program-- > 0;) {
    for (int write = 0; write < 2; ++write) {
      steps_.Retry("a client writes to the restarted group", [this, &group, program](StepQueue::Done done) {
        group.is_destroyed ? done(true) : workload_.WriteUnread(group, program, std::move(done));
      });
    }
  }
  steps_.Do([this] { context_.Reach(Goal::kClientOutlivedItsSession); });
}

// One server gets a new replica, which no former member knows. Only that one runs when the others return.
void Recovery::StopFormerMembersWithoutSurvivor(GroupRecord& group, Host& survivor) {
  const std::vector<NodeId> voters = group.ListVoters();
  const NodeId replaced = voters[voters.front().number == survivor.number() ? 1 : 0];
  group.replicas[replaced].may_go = true;
  steps_.Do([this, replaced] { hosts_[replaced.number - 1].SetHeldDown(false); });
  Administer("add a voter", group, [replaced] { return client::PlanMove(0, replaced.number, 0); });
  steps_.Do([this, &group, &survivor] {
    for (Host& each : hosts_) each.SetHeldDown(&each == &survivor && !group.is_destroyed);
    if (survivor.process() != nullptr) survivor.Crash();
  });
  AwaitFormerMembers(group, survivor);
  steps_.Do([this] { context_.Reach(Goal::kStoppedByNewMember); });
}

void Recovery::AwaitFormerMembers(const GroupRecord& group, const Host& survivor) {
  for (const NodeId voter : group.voters) {
    if (voter.number == survivor.number()) continue;
    steps_.Await(absl::StrCat("group ", group.id, ": the former member ", ToString(voter), " stops"),
                 [&other = hosts_[voter.number - 1], &group, voter] {
                   const runtime::Group* const replica = other.FindWorking(group.id);
                   return other.groups() != nullptr && (replica == nullptr || replica->state().id != voter);
                 });
  }
}

// No client has written a key of the forced group, so the former members have all of its data.
void Recovery::DeleteSurvivor(GroupRecord& group, Host& host) {
  ReplicaRecord& survivor = group.replicas[group.VoterOn(host.number())];
  survivor.may_go = survivor.is_expendable = true;
  const auto remove = [&host, &group](runtime::Completion done) {
    host.groups()->RemoveReplica(group.id, runtime::Removal::kForced, std::move(done));
  };
  steps_.Retry(absl::StrCat("group ", group.id, ": the survivor is deleted"),
               [this, &host, remove](StepQueue::Done done) { host.Call(remove, Conclude(std::move(done))); });
}

// A copy of a server's disk must hold exactly the objects of its running replicas.
void Recovery::ReadOffline(Host& host) {
  if (host.groups() == nullptr || Has(context_.once_damaged, host.number())) return;
  runtime::MemoryDisk disk = host.disk().Clone();
  runtime::DiskFaults no_faults;
  runtime::MemoryFiles files(disk, context_.tasks, no_faults);
  runtime::ReadOnlyFiles own(files, PathOn(context_.tuning, runtime::DiskRole::kLog, "") + "/");
  runtime::ReadOnlyFiles bulk(files, PathOn(context_.tuning, runtime::DiskRole::kData, "") + "/");
  const auto log = runtime::SharedLog::Open(own, context_.tasks, MakeLogOptions(host.groups()->options()));
  if (!log.ok()) return world_.Fail("DisasterSurvived", host.id(), log.status().ToString());
  for (GroupRecord* group : context_.OpenGroups()) {
    const NodeId voter = group->VoterOn(host.number());
    if (voter == kNoNode || group->replicas[voter].is_damaged) continue;
    runtime::objects::StoredObjects stored(own, bulk, {group->id, voter.incarnation});
    absl::Status status = stored.Open(context_.tuning.process.cluster, log->get()).status();
    status.Update(stored.gaps());
    uint64_t intact = 0;
    stored.objects().Scan("", [&](const runtime::objects::Object& object) {
      std::string bytes;
      status.Update(stored.Read(object, [&bytes](std::string_view chunk) {
        bytes += chunk;
        return absl::OkStatus();
      }));
      const ObjectRequests::Content* const content = workload_.objects().Identify(*group, object.info());
      if (content != nullptr && content->bytes == bytes) ++intact;
      context_.Reach(Goal::kReadOffline);
      return true;
    });
    const runtime::objects::ObjectReplica* const running = FindObjects(*host.groups(), group->id);
    // The files may hold a write that is not durable yet, and that the running replica therefore has not applied.
    const runtime::Group* const node = host.groups()->Find(group->id);
    if (status.ok() && node != nullptr && node->state().applied_index < node->state().log.last_index()) continue;
    if (status.ok() && intact == (running != nullptr ? running->status().objects : 0)) continue;
    context_.Fail("DisasterSurvived", *group, voter,
                  absl::StrCat("the files hold ", intact, " objects: ", status.ToString()));
  }
}

}  // namespace lockstep::sim::multi
