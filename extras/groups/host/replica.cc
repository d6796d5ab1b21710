#include "extras/groups/host/replica.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/component_options.h"
#include "extras/groups/host/kind_guard.h"
#include "extras/groups/host/process_directory.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {

// Relay forwards a Group's events to the GroupSet, and then to the application's observer.
class Replica::Relay final : public ForwardingObserver {
 public:
  Relay(const ReplicaHost& host, GroupId group, NodeObserver* next)
      : ForwardingObserver(next), host_(host), group_(group) {}

  DriverObserver& step_observer() override { return next_observer().step_observer(); }
  void OnRoleChanged(const effect::RoleChanged& changed) override {
    host_.role_changed(group_);
    ForwardingObserver::OnRoleChanged(changed);
  }
  void OnStopped(const absl::Status& why) override {
    host_.role_changed(group_);
    ForwardingObserver::OnStopped(why);
  }
  void OnRemoved(const absl::Status& why) override {
    host_.left_group(group_);
    ForwardingObserver::OnRemoved(why);
  }

 private:
  const ReplicaHost& host_;
  const GroupId group_;
};

Replica::Replica(const ReplicaHost& host, GroupId group, NodeId id, std::string kind)
    : host_(host),
      group_id_(group),
      id_(id),
      machine_files_(OpenView(DiskRole::kLog)),
      snapshot_files_(OpenView(DiskRole::kLog), snapshot_options().directory),
      data_files_(OpenView(DiskRole::kData)),
      context_{group,
               id,
               std::move(kind),
               host.environment.clock,
               host.environment.scheduler,
               host.environment.entropy,
               machine_files_,
               data_files_,
               {},
               &host.data_disk},
      options_(host.options.replica),
      records_(std::make_unique<ReplicaRecords>(
          host.log, host.environment.scheduler, group, host.options.replica.member_poll_micros,
          [this](const absl::Status& why) { host_.superseded(group_id_, why); })) {}

Replica::~Replica() {
  DestroyGroup();
  for (ReplicaFiles* files : {&machine_files_, &snapshot_files_, &data_files_}) files->DropHeldWork();
  // The snapshot store is destroyed before the state machine, because a snapshot in progress refers to the state
  // machine. The state machine no longer uses the store at this point.
  snapshots_.reset();
}

std::unique_ptr<Files> Replica::OpenView(DiskRole disk) const {
  return host_.environment.disks.OpenView(disk, ReplicaDirectory(disk, {group_id_, id_.incarnation}));
}

SnapshotStoreOptions Replica::snapshot_options() const {
  return {.cluster = host_.options.cluster, .group = group_id_};
}

absl::Status Replica::Prepare() {
  auto machine = CatchExceptions("the machine factory", [this] { return host_.environment.make_machine(context_); });
  if (!machine.ok()) return machine.status();
  if (*machine == nullptr) return absl::InternalError("the machine factory has returned null");
  machine_ = *std::move(machine);
  machine_->AdjustOptions(options_);
  return ValidateGroupOptions(MakeGroupOptions(host_.options, options_, group_id_, id_));
}

// ---- Starting and stopping -----------------------------------------------------------------------------

absl::Status Replica::CheckDescriptor(const ReplicaDescriptor& descriptor) {
  if (descriptor.is_restoring) {
    return absl::FailedPreconditionError("the restore of a backup was interrupted: repeat it, or remove the replica");
  }
  if (descriptor.machine != machine_kind()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the replica was created ", descriptor.machine == MachineKind::kSessions ? "with" : "without",
        " a SessionMachine, and has not been changed: make the factory return the same kind of machine again"));
  }
  return records_->CheckNotRefused();
}

void Replica::CoverPromise(Completion done) {
  host_.promises.CoverInBackground(MakeGroupOptions(host_.options, options_, group_id_, id_),
                                   lifetime_.Guard(std::move(done)));
}

absl::Status Replica::Start(bool is_new, bool checks_bulk_data) {
  auto descriptor = ReadDescriptor(host_.log, group_id_);
  if (!descriptor.ok()) return descriptor.status();
  if (absl::Status status = CheckDescriptor(*descriptor); !status.ok()) return status;
  forced_identity_ = descriptor->forced_identity;
  auto snapshots = FileSnapshotStore::Open(snapshot_files_, snapshot_options());
  if (!snapshots.ok()) return snapshots.status();
  snapshots_ = *std::move(snapshots);
  auto opened = host_.log.OpenReplica(group_id_);
  if (!opened.ok()) return opened.status();
  log_ = std::move(opened->log);
  const Index snapshot_index = snapshots_->current().value_or(Snapshot()).last_included.index;
  context_.stored = {descriptor->founding.disk, std::max(opened->stored.log.last_index(), snapshot_index)};

  const GroupSetHooks& hooks = host_.environment.hooks;
  GroupOptions options = MakeGroupOptions(host_.options, options_, group_id_, id_);
  const absl::StatusOr<int64_t> former_promise = host_.promises.Cover(options);
  if (!former_promise.ok()) return former_promise.status();
  options.driver.former_promise_micros = *former_promise;
  if (hooks.make_observer) observer_ = hooks.make_observer(group_id_, options);
  GroupHooks group_hooks = hooks.make_group_hooks ? hooks.make_group_hooks(group_id_, id_) : GroupHooks();
  LogStore& log = hooks.wrap_log ? hooks.wrap_log(group_id_, id_, *log_, opened->stored) : *log_;
  SnapshotStore& wrapped = machine_->WrapSnapshots(*snapshots_);
  absl::Status status =
      StartGroup(options, {log, wrapped, *records_, std::move(opened->stored), descriptor->founding, is_new},
                 std::move(group_hooks));
  if (status.ok() && checks_bulk_data) status = machine_->RecognizeBulkData();
  if (!status.ok()) return status;
  has_started_ = true;
  machine_->OnStarted(*group_);
  return absl::OkStatus();
}

absl::Status Replica::StartGroup(const GroupOptions& options, SharedStorage storage, GroupHooks hooks) {
  const GroupSetEnvironment& environment = host_.environment;
  StateMachine& machine = machine_->machine();
  auto group =
      Group::Open({environment.clock, environment.scheduler, environment.entropy, data_files_, &machine, &host_.shared},
                  options, std::move(storage));
  if (!group.ok()) return group.status();
  const uint32_t version = machine.session_machine() != nullptr ? machine.session_machine()->supported_version() : 0;
  transport_ = host_.transport.Attach(group_id_, id_, version != 0 ? kMachineVersionBase + version : 0);
  transport_ = std::make_unique<KindGuard>(std::move(transport_), context_.kind, machine);
  relay_ = std::make_unique<Relay>(host_, group_id_, observer_.get());
  absl::Status status = (*group)->Start(
      {environment.network, machine, relay_.get(), &machine_files_, std::move(hooks), transport_.get()});
  if (!status.ok()) return status;
  group_ = *std::move(group);
  return absl::OkStatus();
}

void Replica::DestroyGroup() {
  lifetime_.Renew();
  if (std::exchange(has_started_, false)) machine_->OnStopping();
  group_.reset();
  relay_.reset();
  observer_.reset();
  transport_.reset();
  log_.reset();
  records_.reset();
}

void Replica::Stop(std::function<void()> drained) {
  DestroyGroup();
  const auto on_drained = lifetime_.Guard([this, drained = std::move(drained)] {
    if (--undrained_views_ == 0) drained();
  });
  for (ReplicaFiles* files : {&machine_files_, &snapshot_files_, &data_files_}) {
    ++undrained_views_;
    files->Close(on_drained);
  }
}

}  // namespace lockstep::runtime
