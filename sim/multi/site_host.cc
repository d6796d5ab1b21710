#include "sim/multi/site_host.h"

#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/map_machine.h"
#include "runtime/multi/admin/admin_service.h"
#include "runtime/multi/group_set.h"
#include "sim/multi/process.h"

namespace lockstep::sim::multi {
namespace {

using MapReplica = runtime::ReplicaWithSessions<runtime::MapMachine>;

class SiteObserver final : public StepChecker {
 public:
  SiteObserver(World& world, const SimulatedProcess& process, NodeId id, GroupChecks& checks,
               runtime::Completion stopped)
      : StepChecker(world, process, id, nullptr), group_checks_(checks), stopped_(std::move(stopped)) {}

  void OnStopped(const absl::Status& why) override { stopped_(why); }

 private:
  GroupChecks& ChooseChecks(const State& /*state*/) override { return group_checks_; }

  GroupChecks& group_checks_;
  const runtime::Completion stopped_;
};

}  // namespace

struct SiteHost::Program {
  runtime::DiskFaults no_faults;
  std::deque<runtime::MemoryFiles> backups;
  SiteObserver* newest_observer = nullptr;
  std::set<GroupId> stopped;
  std::unique_ptr<runtime::GroupSet> groups;
  std::optional<runtime::Placement> placement;
  std::optional<runtime::AdminService> admin;
};

SiteHost::SiteHost(careless::Site& site, Context& context, const GroupId& group, uint32_t number)
    : careless::SiteHost(site, number), context_(context), group_(group) {
  SetUsed(true);
  Resume();
}

SiteHost::~SiteHost() = default;

const State* SiteHost::state() {
  const bool runs = program_ != nullptr && program_->groups != nullptr;
  const runtime::Group* const replica = runs ? program_->groups->Find(group_) : nullptr;
  return replica != nullptr && !program_->stopped.contains(group_) ? &replica->state() : nullptr;
}

uint64_t SiteHost::history() {
  const uint64_t epoch = runtime::EpochOf(state()->current_term);
  if (epoch == 0 || !program_->groups->status(group_)->was_forced) return group_;
  return epoch << 24 | group_ << 16 | (state()->id.incarnation & 0xff) << 8 | number_;
}

bool SiteHost::Has(const std::string& key) {
  return static_cast<MapReplica*>(program_->groups->FindMachine(group_))->inner().map().contains(key);
}

void SiteHost::ForceFollower(const runtime::Completion& done) {
  process_->tasks().RunAfter(0, [this, done] {
    if (state() == nullptr || state()->leader == kNoNode || Leads())
      return done(absl::FailedPreconditionError("it follows nobody"));
    program_->groups->ForceRestart(group_, [done](const absl::StatusOr<NodeId>& result) { done(result.status()); });
  });
}

void SiteHost::Start() {
  process_ = std::make_unique<Process>(context_, number_, disk_);
  program_ = std::make_unique<Program>();
  process_->tasks().RunAfter(0, [this] {
    const absl::Status status = Open();
    if (!process_->is_dead()) status.ok() ? process_->EndStartup() : Exit(status);
  });
}

absl::Status SiteHost::Open() {
  auto& process = static_cast<Process&>(*process_);
  Program& program = *program_;
  runtime::GroupSetHooks hooks;
  const auto failed = [this, &program](GroupId group, NodeId replica, const absl::Status& why) {
    context_.Log(number_, absl::StrCat("group ", group, ": ", ToString(replica), " fails: ", why.ToString()));
    program.stopped.insert(group);
    // A supervisor's health check restarts a process whose disk has failed.
    if (process_->IsInjectedIoError(why) || absl::IsResourceExhausted(why)) is_exiting_ = true;
  };
  hooks.replica_failed = failed;
  hooks.make_observer = [this, &program, failed](GroupId group, const runtime::GroupOptions& options) {
    GroupChecks& checks = context_.groups[group].checks();
    checks.id = group;
    program.stopped.erase(group);
    auto observer = std::make_unique<SiteObserver>(world_, *process_, options.id, checks,
                                                   std::bind_front(failed, group, options.id));
    program.newest_observer = observer.get();
    return observer;
  };
  hooks.make_group_hooks = [&program](GroupId, NodeId) { return program.newest_observer->MakeHooks(); };
  hooks.replica_removed = [this](GroupId group, NodeId) {
    if (group == group_ && !process_->is_dead() && state() == nullptr) note().held.clear();
  };
  const auto make_machine = [](const runtime::ReplicaContext&) {
    return absl::StatusOr<std::unique_ptr<runtime::ReplicaMachine>>(std::make_unique<MapReplica>());
  };
  auto opened = runtime::GroupSet::Open({process.tasks(), process.tasks(), process, process.sockets(), process.files(),
                                         process, make_machine, nullptr, std::move(hooks)},
                                        context_.OptionsOf(number_));
  if (!opened.ok()) return opened.status();
  runtime::GroupSet& groups = *(program.groups = *std::move(opened));
  runtime::Placement& placement =
      program.placement.emplace(process.tasks(), process, groups, context_.tuning.placement);
  using Place = runtime::AdminService::BackupPlace;
  const auto open_backup = [this, &program](const std::string& path, bool writes) -> absl::StatusOr<Place> {
    if (writes && !context_.backups.try_emplace(path, std::make_shared<runtime::MemoryDisk>()).second)
      return absl::AlreadyExistsError(path);
    return Place{&program.backups.emplace_back(*context_.backups.at(path), process_->tasks(), program.no_faults),
                 [](const runtime::Answer&) {}};
  };
  const runtime::AdminService::Host host{process.tasks(), groups,
                                         [&placement]() -> runtime::Placement& { return placement; }, open_backup,
                                         [this](const std::string& line) { context_.Log(number_, line); }};
  program.admin.emplace(host, runtime::AdminOptions{{""}, "backups"});
  return groups.ServeClients(process.sockets(), StackWires::ClientAddress(number_));
}

void SiteHost::StopProgram() { program_.reset(); }

}  // namespace lockstep::sim::multi
