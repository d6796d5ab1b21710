#include "extras/groups/sim/site_host.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/host/admin/admin_service.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/objects/object_replica.h"
#include "extras/groups/sim/process.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/map_machine.h"

namespace lockstep::sim::multi {
namespace {

// A missing key reads as an empty string, because a client also gets NotFound for a missing group.
class SiteMap final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    map_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return map_.Lookup(query).value_or(""); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override { return map_.Freeze(); }
  absl::Status Restore(runtime::SnapshotSource& source) override { return map_.Restore(source); }

  bool Has(const std::string& key) const { return map_.map().contains(key); }

 private:
  runtime::MapMachine map_;
};

using MapReplica = runtime::ReplicaWithSessions<SiteMap>;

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

std::optional<runtime::ReplicaStatus> SiteHost::FindStatus(GroupId group) const {
  return program_ != nullptr && program_->groups != nullptr ? program_->groups->status(group) : std::nullopt;
}

uint64_t SiteHost::history() {
  const uint64_t epoch = runtime::EpochOf(state()->current_term);
  if (epoch == 0 || !program_->groups->status(group_)->was_forced) return group_;
  return epoch << 24 | group_ << 16 | (state()->id.incarnation & 0xff) << 8 | number_;
}

bool SiteHost::Has(const std::string& key) {
  runtime::ReplicaMachine* const machine = program_->groups->FindMachine(group_);
  const auto* const objects = dynamic_cast<const runtime::objects::ObjectReplica*>(machine);
  if (objects == nullptr) return static_cast<MapReplica*>(machine)->inner().Has(key);
  const auto chunks = EntriesOf(*objects, key);
  return chunks.has_value() &&
         std::ranges::all_of(*chunks, [objects](const auto& chunk) { return PacksOf(*objects)->Contains(chunk); });
}

bool SiteHost::HasApplied(const std::string& key) {
  const auto* const objects =
      dynamic_cast<const runtime::objects::ObjectReplica*>(program_->groups->FindMachine(group_));
  return objects == nullptr ? Has(key) : EntriesOf(*objects, key).has_value();
}

std::vector<std::string> SiteHost::ListLostKeys() {
  return state() != nullptr ? program_->groups->FindMachine(group_)->Report().lost_keys : std::vector<std::string>();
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
  const auto make_machine =
      [this](const runtime::ReplicaContext& replica) -> absl::StatusOr<std::unique_ptr<runtime::ReplicaMachine>> {
    if (replica.kind == kObjectsKind) return runtime::objects::MakeObjectReplica(replica, context_.tuning.objects);
    return std::make_unique<MapReplica>();
  };
  auto opened = runtime::GroupSet::Open({process.tasks(), process.tasks(), process, process.sockets(), process.files(),
                                         process, make_machine, nullptr, std::move(hooks)},
                                        context_.OptionsOf(number_));
  if (!opened.ok()) return opened.status();
  runtime::GroupSet& groups = *(program.groups = *std::move(opened));
  runtime::Placement& placement =
      program.placement.emplace(process.tasks(), process, groups, context_.tuning.placement);
  using Place = runtime::AdminService::BackupPlace;
  const auto open_backup = [this, &program, &process](const std::string& path, bool writes) -> absl::StatusOr<Place> {
    if (writes && !context_.backups.try_emplace(path, std::make_shared<runtime::MemoryDisk>()).second)
      return absl::AlreadyExistsError(path);
    return Place{&program.backups.emplace_back(*context_.backups.at(path), process.tasks(), process.backup_faults()),
                 [](const runtime::Answer&) {}};
  };
  // The service logs each step as it begins.
  const auto log = [this, &process](const std::string& line) {
    context_.Log(number_, line);
    if (absl::StrContains(line, "asks to") && std::exchange(context_.fails_next_step, false)) process.FailSoon();
  };
  const runtime::AdminService::Host host{process.tasks(), groups,
                                         [&placement]() -> runtime::Placement& { return placement; }, open_backup, log};
  program.admin.emplace(host, runtime::AdminOptions{{""}, "backups"});
  return groups.ServeClients(process.sockets(), StackWires::ClientAddress(number_));
}

void SiteHost::StopProgram() { program_.reset(); }

}  // namespace lockstep::sim::multi
