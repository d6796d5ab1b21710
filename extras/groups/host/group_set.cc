#include "extras/groups/host/group_set.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/host/component_options.h"
#include "extras/groups/host/inventory.h"
#include "extras/groups/host/log_budget.h"
#include "extras/groups/host/process_directory.h"
#include "extras/groups/host/replica_table.h"
#include "extras/groups/host/rival_watch.h"
#include "extras/groups/host/tick_scheduler.h"
#include "extras/groups/host/transport/replica_id.h"
#include "runtime/driver/limits.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {
namespace {

// Timeouts are rounded up to a whole number of TickScheduler ticks, and one heartbeat interval has this many
// ticks. The rounding error is much smaller than the random jitter of election timeouts.
constexpr int64_t kTicksPerHeartbeat = 10;

absl::Status NamingProcessDirectory(const GroupSetOptions& options, const absl::Status& error) {
  if (options.directory.empty()) return error;
  return {error.code(), absl::StrCat(options.directory, ": ", error.message())};
}

}  // namespace

Configuration FoundersOn(const std::vector<NodeId>& processes) {
  Configuration founders;
  for (const NodeId process : processes) founders.voters.insert(ReplicaId(process, 0));
  return founders;
}

absl::Status ReplicaStatus::health() const {
  if (!stopped().ok()) return stopped();
  if (phase == ReplicaPhase::kCreating) return absl::UnavailableError("the replica is being created");
  if (phase == ReplicaPhase::kRemoving) return absl::UnavailableError("the replica is being deleted");
  return node.health().ok() ? machine.health : node.health();
}

struct GroupSet::Impl {
  Impl(GroupSetEnvironment given_environment, GroupSetOptions given_options, ProcessDirectory opened);

  absl::StatusOr<Consensus*> FindForClients(GroupId group) const;
  void EnforceLogBudget();
  void MeasureDataDisk();
  void FindOtherProcesses(const std::string& client_address);
  ClientPort::Access MakeAccess();

  // The declaration order matters: each member may use the members declared before it.
  const GroupSetEnvironment environment;
  const GroupSetOptions options;
  const ProcessDirectory directory;
  TickScheduler ticks;
  SharedResources shared;
  DataDisk data_disk{.request_bytes = &shared.request_bytes};
  PromiseRecord promises{environment.files, environment.scheduler};
  MultiTransport transport;
  const ReplicaHost host;
  ReplicaTable replicas;
  RivalWatch rivals{host, replicas};
  std::optional<Inventory> inventory;
  Administer administer;
  std::unique_ptr<ClientPort> client_port;
  Timer budget_timer;
  Timer discovery_timer{ticks};
  Timer measuring_timer{ticks};
  std::unique_ptr<Files> measured_disk;  // Its destructor drops the completions of its background work.
  // Holds the callbacks of the PrepareShutdown calls that have not completed yet, oldest first.
  std::vector<Completion> awaiting_shutdown;
};

GroupSet::Impl::Impl(GroupSetEnvironment given_environment, GroupSetOptions given_options, ProcessDirectory opened)
    : environment(std::move(given_environment)),
      options(std::move(given_options)),
      directory(std::move(opened)),
      ticks(environment.clock, environment.scheduler,
            std::max<int64_t>(options.replica.driver.heartbeat_micros / kTicksPerHeartbeat, 1)),
      shared{
          ticks, ticks.aligned(), {options.requests_max}, {options.request_bytes_max}, {options.payload_cache_bytes}},
      transport({environment.clock, environment.scheduler, environment.entropy, environment.network,
                 environment.peers_observer},
                MakeTransportOptions(options)),
      host{environment,
           options,
           *directory.log,
           transport,
           shared,
           data_disk,
           promises,
           [this](GroupId group) {
             if (client_port != nullptr) client_port->OnGroupChanged(group);
           },
           [this](GroupId group) {
             if (options.deletes_removed_replicas) replicas.RemoveIfLeft(group);
           },
           [this](GroupId group, const absl::Status& why) { replicas.FailRunning(group, why); }},
      replicas(host),
      budget_timer(ticks) {}

absl::StatusOr<Consensus*> GroupSet::Impl::FindForClients(GroupId group) const {
  Replica* const replica = replicas.Find(group);
  if (replica == nullptr) return replicas.CheckRunning(group);
  if (replica->machine().machine().timed() == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the state machine of group ", group, " does not support client sessions: wrap it in a SessionMachine"));
  }
  return &replica->group()->encoded_requests();
}

ClientPort::Access GroupSet::Impl::MakeAccess() {
  ClientPort::Access access;
  access.administer = [this](const std::string& client, std::string_view request, AnswerDone done) {
    if (administer != nullptr) return administer(client, request, std::move(done));
    done({.status = absl::PermissionDeniedError("administration is off on this process: set `admin.administrators`")});
  };
  if (options.authorize == nullptr) return access;
  access.authorize = [this](const std::string& client, GroupId group, bool writes) {
    return CatchExceptions("`authorize`", [&] {
      if (options.authorize(client, group, writes)) return absl::OkStatus();
      return absl::PermissionDeniedError(
          absl::StrCat("the client '", client, "' may not ", writes ? "write to" : "read", " group ", group));
    });
  };
  return access;
}

// Exchanges client addresses until all configured processes have answered. One that is down now may never have a group
// in common with this one, and thus no reason to connect.
void GroupSet::Impl::FindOtherProcesses(const std::string& client_address) {
  transport.ExchangeClientAddresses(client_address, [this](std::vector<std::string> addresses) {
    if (client_port != nullptr) client_port->SetMembers(std::move(addresses));
  });
  discovery_timer.Set(options.replica.driver.election_timeout_micros, [this, client_address] {
    const size_t others = options.addresses.size() - options.addresses.count(options.id);
    if (client_port->members().size() <= others) FindOtherProcesses(client_address);
  });
}

void GroupSet::Impl::EnforceLogBudget() {
  budget_timer.Set(options.replica.member_poll_micros, [this] { EnforceLogBudget(); });
  if (directory.log->stats().live_bytes <= options.log_live_bytes_max) return;
  std::vector<ReleasableBytes> releasable;
  for (const GroupId group : replicas.groups()) {
    Replica* const replica = replicas.Find(group);
    const Driver* const driver = replica != nullptr ? replica->group()->driver() : nullptr;
    if (driver == nullptr || !driver->stopped().ok() || !driver->machine_status().ok()) continue;
    releasable.push_back({group, EstimateReleasableBytes(driver->state(), directory.log->Find(group).live_bytes)});
  }
  for (const GroupId group : ChooseSnapshots(std::move(releasable), options.log_live_bytes_max)) {
    // Look the replica up again, because it may have been removed during this loop. A failed snapshot of an
    // earlier group runs the callbacks of that group's pending requests, and a callback may remove replicas.
    if (Replica* const replica = replicas.Find(group); replica != nullptr) replica->group()->TakeSnapshot();
  }
}

// The replicas of object groups measure too, but a process may have none.
void GroupSet::Impl::MeasureDataDisk() {
  const auto measure = [this] {
    data_disk.free_bytes = measured_disk->FreeBytes();
    return absl::OkStatus();
  };
  measured_disk->RunInBackground(measure, [this](const absl::Status&) {
    measuring_timer.Set(options.replica.driver.election_timeout_micros, [this] { MeasureDataDisk(); });
  });
}

// ---- Starting and stopping -----------------------------------------------------------------------------

GroupSet::GroupSet(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

absl::StatusOr<std::unique_ptr<GroupSet>> GroupSet::Open(const GroupSetEnvironment& environment,
                                                         const GroupSetOptions& options) {
  if (absl::Status status = ValidateGroupSetOptions(options); !status.ok()) return status;
  if (environment.make_machine == nullptr) return absl::InvalidArgumentError("there is no machine factory");
  auto directory = OpenProcessDirectory(environment, options);
  if (!directory.ok()) return NamingProcessDirectory(options, directory.status());
  std::unique_ptr<GroupSet> set(new GroupSet(std::make_unique<Impl>(environment, options, *std::move(directory))));
  Impl& impl = *set->impl_;
  for (const auto& [process, address] : options.addresses) {
    if (process != options.id) impl.transport.peers().SetAddress(process, address);
  }
  if (absl::Status status = impl.transport.Listen(); !status.ok()) return status;
  if (absl::Status status = impl.replicas.Reopen(impl.directory.is_bulk_bound); !status.ok()) {
    return NamingProcessDirectory(options, status);
  }
  if (options.log_live_bytes_max != 0) impl.EnforceLogBudget();
  return set;
}

void GroupSet::PrepareShutdown(Completion done) {
  for (const GroupId group : groups()) {
    if (Group* const running = Find(group); running != nullptr) running->Flush();
  }
  impl_->awaiting_shutdown.push_back(std::move(done));
  impl_->directory.log->AwaitPending([&awaiting = impl_->awaiting_shutdown](const absl::Status& status) {
    const Completion first = std::move(awaiting.front());
    awaiting.erase(awaiting.begin());
    first(status);
  });
}

void GroupSet::Flush() { impl_->directory.log->Flush(); }

// The callbacks of pending operations run during destruction and may call this object, so they run before any
// data member is destroyed.
GroupSet::~GroupSet() {
  impl_->client_port.reset();
  impl_->replicas.Close();
  for (const Completion& done : std::exchange(impl_->awaiting_shutdown, {})) {
    done(absl::CancelledError("this process is stopping"));
  }
}

// ---- Replicas ------------------------------------------------------------------------------------------

void GroupSet::CreateGroup(GroupId group, const std::string& kind, const Configuration& founders, ReplicaDone done) {
  impl_->replicas.CreateGroup(group, kind, founders, std::move(done));
}

void GroupSet::AddReplica(GroupId group, const std::string& kind, ReplicaDone done) {
  impl_->replicas.AddReplica(group, kind, std::move(done));
}

void GroupSet::RestoreGroup(GroupId group, const std::string& kind, Files& backup, ReplicaDone done) {
  impl_->replicas.RestoreGroup(group, kind, backup, /*is_lost=*/false, std::move(done));
}

void GroupSet::RestoreLostGroup(GroupId group, const std::string& kind, Files& backup, ReplicaDone done) {
  impl_->replicas.RestoreGroup(group, kind, backup, /*is_lost=*/true, std::move(done));
}

void GroupSet::Backup(GroupId group, Files& destination, ReadLevel level, AnswerDone done) {
  if (Replica* const replica = impl_->replicas.Find(group)) return replica->Backup(destination, level, std::move(done));
  impl_->environment.scheduler.RunAfter(0, [why = CheckRunning(group), done] { done({.status = why}); });
}

void GroupSet::ForceRestart(GroupId group, ReplicaDone done) { impl_->replicas.ForceRestart(group, std::move(done)); }

void GroupSet::RemoveReplica(GroupId group, Removal removal, Completion done) {
  impl_->replicas.RemoveReplica(group, removal, std::move(done));
}

void GroupSet::DestroyGroup(GroupId group, Completion done) { impl_->replicas.DestroyGroup(group, std::move(done)); }

void GroupSet::ReleaseId(GroupId group, Completion done) { impl_->replicas.ReleaseId(group, std::move(done)); }

Group* GroupSet::Find(GroupId group) {
  Replica* const replica = impl_->replicas.Find(group);
  return replica != nullptr ? replica->group() : nullptr;
}

ReplicaMachine* GroupSet::FindMachine(GroupId group) {
  Replica* const replica = impl_->replicas.Find(group);
  return replica != nullptr ? &replica->machine() : nullptr;
}

absl::Status GroupSet::CheckRunning(GroupId group) const { return impl_->replicas.CheckRunning(group); }

std::vector<GroupId> GroupSet::groups() const { return impl_->replicas.groups(); }

std::optional<ReplicaStatus> GroupSet::status(GroupId group) const {
  std::optional<ReplicaStatus> status = impl_->replicas.status(group);
  if (status.has_value()) status->machine.health.Update(impl_->rivals.Check(group));
  return status;
}

// ---- Clients -------------------------------------------------------------------------------------------

absl::Status GroupSet::ServeClients(Network& network, const std::string& address, const std::string& announced) {
  Impl& impl = *impl_;
  if (impl.client_port != nullptr) return absl::FailedPreconditionError("this process already serves clients");
  // The client port ignores the configured command size limit, because each group's Raft driver enforces its own.
  // The port refuses only commands that are too large for any group to replicate.
  DriverOptions any_group = impl.options.replica.driver;
  any_group.requests.command_bytes_max = 0;
  const auto report = [observer = impl.environment.peers_observer](const absl::Status& why) {
    if (observer != nullptr) observer->OnTrouble("a client", why);
  };
  auto port = std::make_unique<ClientPort>(
      impl.environment.scheduler, network,
      ClientPort::FindGroup([&impl](uint64_t group) { return impl.FindForClients(group); }),
      ClientPortOptions{.cluster = impl.options.cluster,
                        .self = impl.options.id,
                        .listen_address = address,
                        .command_bytes_max = CommandBytesMax(any_group, {.send_bytes_max = options().send_bytes_max}),
                        .buffer_bytes_max = impl.options.client_buffer_bytes,
                        .clock = &impl.environment.clock,
                        .election_timeout_micros = any_group.election_timeout_micros,
                        .on_eviction = report});
  port->SetAccess(impl.MakeAccess());
  if (absl::Status status = port->Listen(); !status.ok()) return status;
  impl.client_port = std::move(port);
  impl.FindOtherProcesses(announced.empty() ? client_address() : announced);
  return absl::OkStatus();
}

size_t GroupSet::client_calls() const { return impl_->client_port == nullptr ? 0 : impl_->client_port->open_calls(); }

size_t GroupSet::client_buffer_bytes() const {
  return impl_->client_port == nullptr ? 0 : impl_->client_port->buffer_bytes();
}

uint64_t GroupSet::client_evictions() const {
  return impl_->client_port == nullptr ? 0 : impl_->client_port->evictions();
}

std::string GroupSet::client_address() const {
  return impl_->client_port == nullptr ? "" : impl_->client_port->address();
}

void GroupSet::SetAdministration(Administer administer) {
  impl_->administer = std::move(administer);
  if (impl_->administer == nullptr || impl_->measured_disk != nullptr) return;
  impl_->measured_disk = impl_->environment.disks.OpenView(DiskRole::kData, "data");
  impl_->MeasureDataDisk();
  impl_->inventory.emplace(impl_->host, impl_->replicas);
}

Inventory& GroupSet::inventory() {
  LOCKSTEP_CHECK(impl_->inventory.has_value());
  return *impl_->inventory;
}

// ---- Accessors for options, address and resource usage -------------------------------------------------

const GroupSetOptions& GroupSet::options() const { return impl_->options; }

std::string GroupSet::address() const { return impl_->transport.peers().address(); }

std::string GroupSet::announced_address() const {
  return options().announced_address.empty() ? address() : options().announced_address;
}

bool GroupSet::is_new() const { return impl_->directory.is_new; }

GroupSetUsage GroupSet::usage() const {
  const SharedResources& shared = impl_->shared;
  return {impl_->replicas.size(), shared.requests.used, shared.request_bytes.used, shared.payload_cache_bytes.used};
}

uint64_t GroupSet::free_data_bytes() const { return impl_->data_disk.free_bytes; }

const SharedLog& GroupSet::log() const { return *impl_->directory.log; }

MultiTransport& GroupSet::transport() { return impl_->transport; }

}  // namespace lockstep::runtime
