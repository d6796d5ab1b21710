#include "extras/groups/sim/host.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/host/admin/admin_service.h"
#include "extras/groups/sim/machines.h"
#include "extras/groups/sim/process_checker.h"
#include "extras/groups/sim/replica_checker.h"

namespace lockstep::sim::multi {
namespace {

// PendingCall delivers the result of an operator's call to a simulated process. If the process destroys the
// call's completion without running it, the result is Unavailable.
class PendingCall {
 public:
  PendingCall(Context& context, runtime::Completion done) : context_(context), done_(std::move(done)) {}
  ~PendingCall() { Finish(absl::UnavailableError("the process is not running")); }

  void Finish(const absl::Status& status) {
    if (done_ == nullptr || context_.world.over) return;
    context_.tasks.RunAfter(0, [done = std::exchange(done_, nullptr), status] { done(status); });
  }

 private:
  Context& context_;
  runtime::Completion done_;
};

}  // namespace

// Program holds the objects that live in one process. Each field may use the fields declared before it.
struct Host::Program {
  struct Mounted {
    std::shared_ptr<runtime::MemoryDisk> disk;
    std::unique_ptr<runtime::Files> files;
  };

  Program(Context& context, Process& process) : checker(context, process) {}

  ProcessChecker checker;
  std::set<GroupId> removing;
  std::set<GroupId> thrown;  // The state machines of these groups have thrown an exception.
  bool is_shutting_down = false;
  runtime::DiskFaults no_faults;
  std::vector<Mounted> mounted;
  ReplicaChecker* newest_checker = nullptr;
  std::unique_ptr<runtime::GroupSet> groups;
  std::unique_ptr<runtime::Placement> placement;
  std::unique_ptr<runtime::AdminService> admin;
};

Host::Host(Context& context, uint32_t number)
    : Supervisor(context, number),
      context_(context),
      mishandled_(context, number, [this] { Stop(); }),
      restart_timer_(context.tasks) {
  StartSoon(world_.NetworkDelay());
}

Host::~Host() { Retire(); }

runtime::GroupSet* Host::groups() { return placement() != nullptr ? program_->groups.get() : nullptr; }

runtime::Placement* Host::placement() { return program_ != nullptr ? program_->placement.get() : nullptr; }

runtime::Group* Host::FindWorking(GroupId group) {
  runtime::Group* const replica = groups() != nullptr ? groups()->Find(group) : nullptr;
  return replica != nullptr && replica->has_driver() && replica->status().stopped.ok() ? replica : nullptr;
}

std::vector<Host*> FindLeaders(Hosts& hosts, GroupId group) {
  std::vector<Host*> leaders;
  for (Host& host : hosts) {
    const runtime::Group* const replica = host.FindWorking(group);
    if (replica != nullptr && replica->state().role == Role::kLeader) leaders.push_back(&host);
  }
  return leaders;
}

// ---- The operator's actions.

void Host::Call(std::function<void(runtime::Completion)> action, runtime::Completion done) {
  auto call = std::make_shared<PendingCall>(context_, std::move(done));
  if (groups() == nullptr) return;
  process_->tasks().RunAfter(0, [&process = *process_, action = std::move(action), call] {
    action([&process, call](const absl::Status& status) {
      if (!process.is_dead()) call->Finish(status);
    });
  });
}

runtime::Files& Host::Mount(std::shared_ptr<runtime::MemoryDisk> disk) {
  auto files = std::make_unique<runtime::MemoryFiles>(*disk, process_->tasks(), program_->no_faults);
  program_->mounted.push_back({std::move(disk), std::move(files)});
  return *program_->mounted.back().files;
}

bool Host::Leads() {
  return std::ranges::any_of(context_.groups, [this](const auto& group) {
    const runtime::Group* const replica = FindWorking(group.first);
    return replica != nullptr && replica->state().role == Role::kLeader;
  });
}

void Host::Shutdown() {
  if (groups() == nullptr) return Crash();
  if (std::exchange(program_->is_shutting_down, true)) return;
  const auto exit = [this] {
    program_->groups->Flush();
    process_->ExitAtOnce();
    context_.Reach(Goal::kCleanShutdown);
  };
  TaskList& tasks = process_->tasks();
  tasks.RunAfter(context_.pace_micros(), exit);
  tasks.RunAfter(0, [this, &tasks, exit] {
    program_->groups->PrepareShutdown([&tasks, exit](const absl::Status&) { tasks.RunAfter(0, exit); });
  });
}

void Host::ReplaceDisk(std::shared_ptr<runtime::MemoryDisk> disk) {
  if (process_ != nullptr) Crash();
  disk_ = std::move(disk);
  mishandled_.Forget();
}

void Host::Mishandle(std::function<std::optional<Damage>()> make) {
  mishandled_.Plan(std::move(make));
  Stop();
}

void Host::Retire() {
  if (process_ != nullptr) Crash();
  CancelStart();
}

// ---- Starting and ending processes.

void Host::Start() {
  mishandled_.BeforeStart(*disk_);
  process_ = std::make_unique<Process>(context_, number_, disk_);
  program_ = std::make_unique<Program>(context_, *process());
  process_->MaybeStartOnFullDisk();
  process_->tasks().RunAfter(0, [this] { Open(); });
}

runtime::GroupSetHooks Host::MakeHooks() {
  Program& program = *program_;
  runtime::GroupSetHooks hooks;
  hooks.make_observer = [this, &program](GroupId id, const runtime::GroupOptions& options) {
    GroupRecord& group = *context_.FindRecord(id, number_);
    const NodeId replica = options.id;
    ReplicaChecker::Events events;
    events.started = [this, &group](const State& state) {
      process()->awaited_groups().erase(group.id);
      mishandled_.OnReplicaStarted(group, state, *disk_);
    };
    events.stepped = [this, &program, &group, replica](const Input& input, const EffectSink& effects) {
      program.checker.OnStep(group, replica, input, effects);
      const bool serves_beside_failure = !program.thrown.empty() && !program.thrown.contains(group.id) &&
                                         std::holds_alternative<input::WriteDone>(input.event);
      if (serves_beside_failure) context_.Reach(Goal::kMachineFailedAlone);
    };
    events.stopped = [this, &group, replica](const absl::Status& why) { OnReplicaStopped(group, replica, why, false); };
    auto checker = std::make_unique<ReplicaChecker>(context_, *process(), group, replica, std::move(events));
    program.newest_checker = checker.get();
    return checker;
  };
  hooks.make_group_hooks = [&program](GroupId, NodeId) { return program.newest_checker->MakeHooks(); };
  hooks.replica_failed = [this](GroupId id, NodeId replica, const absl::Status& why) {
    if (!process_->is_dead()) OnReplicaStopped(*context_.FindRecord(id, number_), replica, why, true);
  };
  hooks.replica_removing = [this](GroupId id, NodeId replica) {
    if (!process_->is_dead()) OnRemoving(*context_.FindRecord(id, number_), replica);
  };
  hooks.replica_removed = [this](GroupId id, NodeId replica) {
    if (!process_->is_dead()) OnRemoved(*context_.FindRecord(id, number_), replica);
  };
  return hooks;
}

void Host::Open() {
  Process& process = *this->process();
  context_.Log(number_, "starts as process " + ToString(id()));
  const auto make_machine = [this, &process](const runtime::ReplicaContext& replica) {
    return absl::StatusOr<std::unique_ptr<runtime::ReplicaMachine>>(MakeCheckedMachine(context_, process, replica));
  };
  auto opened = runtime::GroupSet::Open({process.tasks(), process.tasks(), process, process.sockets(), process.files(),
                                         process, make_machine, nullptr, MakeHooks()},
                                        context_.OptionsOf(number_));
  absl::Status status = opened.status();
  if (opened.ok()) {
    mishandled_.OnOpened();
    program_->groups = *std::move(opened);
    status = program_->groups->ServeClients(process.sockets(), StackWires::ClientAddress(number_));
  }
  if (process.is_dead()) return context_.Reach(Goal::kStartInterrupted);
  if (!status.ok()) {
    process_->ExitAtOnce();
    context_.Log(number_, "exits: " + status.ToString());
    ++failed_starts_;
    if (Has(context_.damaged, number_)) return;
    const bool is_full = process.has_had_full_disk() && absl::IsResourceExhausted(status);
    if (!is_full && !process.IsInjectedIoError(status)) world_.Fail("UnexpectedExit", id(), status.ToString());
    return;
  }
  runtime::PlacementOptions placement = context_.tuning.placement;
  placement.rebuilds_replicas = context_.rebuilds_replicas;
  program_->placement = std::make_unique<runtime::Placement>(process.tasks(), process, *program_->groups, placement);
  ServeAdministrators();
  process.EndStartup();
  program_->checker.CheckStart(*program_->groups);
}

// The simulated network has no certificates, so every client has the empty name.
void Host::ServeAdministrators() {
  using Place = runtime::AdminService::BackupPlace;
  const auto open_backup = [this](const std::string& path, bool writes) -> absl::StatusOr<Place> {
    if (writes && !context_.backups.try_emplace(path, std::make_shared<runtime::MemoryDisk>()).second) {
      return absl::AlreadyExistsError(path);
    }
    return Place{&Mount(context_.backups.at(path)), [](const runtime::Answer&) {}};
  };
  const runtime::AdminService::Host host{process_->tasks(), *program_->groups,
                                         [this]() -> runtime::Placement& { return *placement(); }, open_backup,
                                         [this](const std::string& line) { context_.Log(number_, line); }};
  program_->admin = std::make_unique<runtime::AdminService>(host, runtime::AdminOptions{{""}, "backups"});
}

void Host::OnRemoving(GroupRecord& group, NodeId replica) {
  context_.Log(number_, absl::StrCat("group ", group.id, ": removes ", ToString(replica)));
  program_->removing.insert(group.id);
  mishandled_.OnRemoving();
  process()->cleanups().removes_replica = true;
  ReplicaRecord& record = group.replicas[replica];
  record.may_go = record.may_go || context_.IsStricken(number_) || Has(group.commanded_servers, number_);
  if (group.is_destroyed) return;
  if (!record.may_go) {
    context_.Fail("MembersKept", group, replica, "the process deletes a replica that nobody has removed");
  } else if (group.committed.configuration.IsVoter(replica) && !record.is_expendable) {
    context_.Fail("MembersKept", group, replica, "the process deletes a voter of the committed configuration");
  }
}

void Host::OnRemoved(GroupRecord& group, NodeId replica) {
  context_.Log(number_, absl::StrCat("group ", group.id, ": has removed ", ToString(replica)));
  program_->removing.erase(group.id);
  process()->cleanups().removes_replica = !program_->removing.empty();
  if (replica != kNoNode) group.replicas[replica].is_removed = true;
}

void Host::OnReplicaStopped(GroupRecord& group, NodeId replica, const absl::Status& why, bool is_starting) {
  context_.Log(number_, absl::StrCat("group ", group.id, ": ", ToString(replica), " fails: ", why.ToString()));
  // The command or the leader that is responsible for this replica replaces it.
  const bool is_being_filled =
      (group.is_being_repaired || Has(group.commanded_servers, number_)) && !group.voters.contains(replica);
  ReplicaRecord& record = group.replicas[replica];
  if (is_being_filled || (context_.rebuilds_replicas && absl::IsDataLoss(why))) {
    record.may_go = record.is_expendable = true;
  }
  if (Has(context_.damaged, number_) || context_.rolled_back_server == number_) return;
  // A former member stops when it learns of a forced restart.
  if (record.has_started && record.lineage != group.serving && absl::IsFailedPrecondition(why)) return;
  // A replica is expected to fail if its restore from a backup was interrupted. The operator will repeat the restore.
  if (group.origin != nullptr && !record.has_started && absl::IsFailedPrecondition(why)) return;
  const bool has_thrown = absl::StrContains(why.message(), kInjectedException);
  const bool is_full = is_starting && process_->has_had_full_disk() && absl::IsResourceExhausted(why);
  if (has_thrown && !record.has_thrown) {
    return context_.Fail("FailureIsolated", group, replica, "stops for another machine: " + why.ToString());
  }
  if (has_thrown) program_->thrown.insert(group.id);
  if (has_thrown || is_full || process_->IsInjectedIoError(why)) {
    if (!restart_timer_.is_set()) restart_timer_.Set(2 * context_.DrawDuration(), [this] { Shutdown(); });
  } else if (record.is_damaged && absl::IsDataLoss(why)) {
    record.is_lost = !context_.rebuilds_replicas;
  } else {
    context_.Fail("UnexpectedStop", group, replica, why.ToString());
  }
}

void Host::RunNextTask() {
  const uint64_t given = placement() != nullptr ? placement()->stats().leaders_given : 0;
  const bool was_serving = groups() != nullptr;
  process_->tasks().RunNext();
  const std::set<GroupId> awaited = std::exchange(process()->awaited_groups(), {});
  if (process_->is_dead() || groups() == nullptr) return;
  // Like a process, a replica recovers its files before it serves, and may wait for that.
  const auto serves = [this](GroupId id) {
    return id == 0 || (groups()->Find(id) && groups()->Find(id)->has_driver());
  };
  if (was_serving && std::ranges::any_of(awaited, serves) && context_.world.checks.properties)
    context_.world.Fail("LoopNeverWaits", id(), "the event loop waits for a sync, so a hung disk would stop it");
  program_->checker.AfterTask(*groups());
  if (placement()->stats().leaders_given > given) context_.Reach(Goal::kLeaderBalanced);
}

void Host::StopProgram() {
  program_->admin.reset();
  program_->placement.reset();
  program_->groups.reset();
}

bool Host::OnEnded(bool /*has_crashed*/) {
  has_had_io_error_ = has_had_io_error_ || process_->has_had_io_error();
  program_.reset();
  restart_timer_.Stop();
  return true;
}

}  // namespace lockstep::sim::multi
