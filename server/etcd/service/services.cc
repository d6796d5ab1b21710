#include "server/etcd/service/services.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "kvsm/cluster_version.h"
#include "kvsm/fields.h"
#include "kvsm/znodes/batch.h"
#include "server/etcd/service/auth_service.h"
#include "server/etcd/service/cluster_service.h"
#include "server/etcd/service/cluster_versions.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/corruption_check.h"
#include "server/etcd/service/dismissal.h"
#include "server/etcd/service/kv_service.h"
#include "server/etcd/service/leaderless.h"
#include "server/etcd/service/lease_service.h"
#include "server/etcd/service/lock_service.h"
#include "server/etcd/service/maintenance_service.h"
#include "server/etcd/service/quota_keeper.h"
#include "server/etcd/service/watch_hub.h"
#include "server/etcd/service/watch_service.h"

namespace lockstep::server {

struct Services::Parts {
  Parts(runtime::Clock& clock, runtime::Scheduler& scheduler, KvMachine& machine, const ServiceOptions& options)
      : context(clock, scheduler, machine, options),
        hub(context.scheduler, machine, context.options),
        leaderless(context),
        dismissal(context),
        lease(context),
        watch(context, hub),
        lock(context, hub),
        cluster(context),
        maintenance(context, leaderless),
        versions(context),
        kv(context, versions),
        corruption(context),
        auth(context, versions),
        quota_keeper(context),
        tell_members(context.scheduler),
        tell_leader(context.scheduler) {}

  void OnApplied();
  void ReportAlarms();
  void ReportLeader();

  ServiceContext context;
  WatchHub hub;
  Leaderless leaderless;
  Dismissal dismissal;
  LeaseService lease;
  WatchService watch;
  LockService lock;
  ClusterService cluster;
  MaintenanceService maintenance;
  ClusterVersions versions;
  KvService kv;
  CorruptionCheck corruption;
  AuthService auth;
  QuotaKeeper quota_keeper;
  uint64_t restores_told = 0;
  bool has_reported_users = false;
  bool has_reported_znodes = false;
  kvsm::Machine::Alarms reported_alarms;
  std::function<void()> members_changed;
  // Each holds the number of restores and that of changes, because a restored state counts its changes anew.
  std::pair<uint64_t, uint64_t> members_told;
  std::pair<uint64_t, uint64_t> auth_told;
  runtime::Timer tell_members;
  std::function<void()> leader_changed;
  Term leader_told = 0;  // This is the term of the last leader that was reported.
  runtime::Timer tell_leader;
};

// Alarms that come and go while the log is replayed are not reported again.
void Services::Parts::ReportAlarms() {
  const kvsm::Machine::Alarms& alarms = context.keys().alarms();
  if (alarms == reported_alarms || !context.reads.caught_up()) return;
  const auto report = [this](const kvsm::Machine::Alarms& in, const kvsm::Machine::Alarms& not_in, bool is_active) {
    for (const auto& [member, type] : in) {
      if (!not_in.contains({member, type})) {
        context.observer.OnAlarm(member, etcdserverpb::AlarmType_Name(type), is_active);
      }
    }
  };
  report(reported_alarms, alarms, /*is_active=*/false);
  report(alarms, reported_alarms, /*is_active=*/true);
  reported_alarms = alarms;
}

void Services::Parts::ReportLeader() {
  if (context.consensus == nullptr || !context.has_leader()) return;
  const Term term = context.consensus->state().current_term;
  if (std::exchange(leader_told, term) != term && leader_changed) leader_changed();
}

void Services::Parts::OnApplied() {
  if (std::exchange(restores_told, context.machine.restores()) != context.machine.restores()) {
    context.submitter.OnRestored();
  }
  if (context.keys().auth().was_used() && !std::exchange(has_reported_users, true)) context.observer.OnHasUsers();
  if (context.keys().znodes() != nullptr && !std::exchange(has_reported_znodes, true)) context.observer.OnHasZnodes();
  context.quota.OnApplied();
  quota_keeper.OnApplied();
  ReportAlarms();
  versions.Update();
  hub.OnApplied();
  context.collection.WakeUp();
  const std::pair<uint64_t, uint64_t> auth_now(context.machine.restores(), context.keys().auth().changes());
  if (std::exchange(auth_told, auth_now) != auth_now) {
    watch.OnAuthChanged();
    auth.RevokeInvalidPermissions();
  }
  const std::pair<uint64_t, uint64_t> changes(context.machine.restores(), context.keys().members().changes());
  if (changes == members_told || tell_members.is_set()) return;
  members_told = changes;
  cluster.OnChanged();
  tell_members.Set(0, [this] {
    if (members_changed) members_changed();
  });
}

Services::Services(runtime::Clock& clock, runtime::Scheduler& scheduler, KvMachine& machine,
                   const ServiceOptions& options)
    : parts_(std::make_unique<Parts>(clock, scheduler, machine, options)) {
  machine.SetSlice(options.slice);
  machine.state()->work().SetThresholdDivisor(options.threshold_divisor);
  machine.SetReplyLimit([&context = parts_->context](const runtime::Command& command) {
    return context.submitter.MayAwait(command) ? context.responses.WriteRoom() : 0;
  });
  machine.SetApplied([this] { parts_->OnApplied(); });
  machine.SetReplied(std::bind_front(&Submitter::OnApplied, &parts_->context.submitter));
  machine.SetCheckApplied([this](Index index) { parts_->corruption.OnCheckApplied(index); });
  machine.SetUnsupported([this](const absl::Status& why) { parts_->context.observer.OnUnsupportedCommand(why); });
  parts_->context.reads.SetCaughtUp([this] {
    parts_->ReportAlarms();
    parts_->versions.Update();
    parts_->context.access.OnCaughtUp();
    parts_->corruption.OnCaughtUp();
  });
  parts_->context.duties.SetBegun([this] {
    parts_->cluster.OnChanged();
    parts_->auth.RevokeInvalidPermissions();
  });
  parts_->context.submitter.SetLocalCall(
      [this](const kvsm::Asker& asker, std::string_view method, std::string_view request, Submitter::CallDone done) {
        if (method == ClusterVersions::kDowngradeMethod) {
          return parts_->versions.Downgrade(asker, request, std::move(done));
        }
        parts_->cluster.Run(parts_->context.consensus->state().current_term, asker, method, request, std::move(done));
      });
  parts_->context.submitter.SetFinish(
      [this](std::string_view method, const kvsm::Reply& reply, Submitter::CallDone done) {
        if (method == ClusterVersions::kDowngradeMethod) return done({}, parts_->versions.DowngradeResult());
        parts_->cluster.Finish(method, reply, std::move(done));
      });
}

Services::~Services() {
  parts_->context.machine.SetApplied(nullptr);
  parts_->context.machine.SetCheckApplied(nullptr);
  parts_->context.machine.SetUnsupported(nullptr);
  parts_->context.machine.SetReplyLimit(nullptr);
  parts_->context.machine.SetReplied(nullptr);
}

void Services::Register(RpcMethods& methods) {
  ServiceMethods own(parts_->context);
  parts_->kv.Register(own);
  parts_->lease.Register(own);
  parts_->watch.Register(own);
  parts_->lock.Register(own);
  parts_->cluster.Register(own);
  parts_->maintenance.Register(own);
  parts_->versions.Register(own);
  parts_->auth.Register(own);
  for (const auto& [name, method] : own.for_transport().all()) {
    const RpcMethod checked = parts_->context.access.Guard(name, method);
    methods.Add(name, parts_->leaderless.Guard(parts_->dismissal.Guard(name, checked)));
  }
}

void Services::Attach(runtime::Consensus& consensus, SideChannel& channel, uint64_t start) {
  parts_->context.Attach(consensus, channel, start);
  parts_->leaderless.OnRoleChanged();
  parts_->versions.Attach();
  parts_->cluster.Publish();
}

void Services::OnRoleChanged() {
  parts_->context.OnRoleChanged();
  parts_->leaderless.OnRoleChanged();
  parts_->cluster.OnChanged();
  if (parts_->leader_changed) parts_->tell_leader.Set(0, [this] { parts_->ReportLeader(); });
}

void Services::CompareStates() { parts_->corruption.Request(); }

void Services::Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  parts_->context.submitter.Submit(parts_->context.access.Own(), kvsm::CommandKind::kCompact,
                                   request.SerializeAsString(), [](const RpcStatus&, const kvsm::Reply&) {});
}

void Services::ReceiveFromPeer(NodeId source, std::string_view bytes) {
  std::string_view rest = bytes;
  kvsm::Field field;
  const bool is_field = kvsm::TakeField(rest, field);
  const auto parse = [&field](auto& message) {
    return message.ParseFromArray(field.bytes.data(), static_cast<int>(field.bytes.size()));
  };
  if (is_field && field.number == runtime::proto::PeerMessage::kReportFieldNumber) {
    if (runtime::proto::StateReport report; parse(report)) parts_->corruption.OnReport(source, report);
  } else if (is_field && field.number == runtime::proto::PeerMessage::kCapacityFieldNumber) {
    if (runtime::proto::Capacity capacity; parse(capacity))
      parts_->context.quota.capacities().OnMessage(source, capacity);
  } else {
    parts_->context.submitter.ReceiveFromPeer(source, bytes);
  }
}

void Services::ResizeMemory(size_t total_bytes, uint64_t cache_bytes) {
  memory()->Resize(total_bytes);
  parts_->context.quota.OnResized(cache_bytes);
}

void Services::DismissWaiters() { parts_->lock.line().Dismiss(); }

bool Services::has_waiters() const { return parts_->lock.line().has_waiters(); }

void Services::SetMembersChanged(std::function<void()> changed) { parts_->members_changed = std::move(changed); }

void Services::SubmitZnodes(std::string_view batch, std::function<void(bool is_applied)> done) {
  ServiceContext& context = parts_->context;
  // A malformed batch would stop every member, and so would a batch that a member's release does not know.
  if (context.keys().cluster_version() < kvsm::kClusterVersionZnodes || !znodes::IsWellFormedBatch(batch)) {
    context.scheduler.RunAfter(0, [done = std::move(done)] { done(false); });
    return;
  }
  context.submitter.Submit(
      {}, kvsm::CommandKind::kZnodes, batch,
      [done = std::move(done)](const RpcStatus& status, const kvsm::Reply&) { done(status.ok()); });
}

void Services::AwaitFresh(std::function<void(bool is_fresh)> done) {
  parts_->context.reads.Await([done = std::move(done)](const RpcStatus& status) { done(status.ok()); });
}

bool Services::is_open() const { return parts_->context.access.is_open(); }

void Services::SetLeaderChanged(std::function<void()> changed) { parts_->leader_changed = std::move(changed); }

const std::map<uint64_t, etcdserverpb::Member>& Services::members() const {
  return parts_->context.keys().members().all();
}

const std::shared_ptr<runtime::MemoryBudget>& Services::memory() const { return parts_->context.options.memory; }

runtime::AdmissionQueue& Services::writes() { return parts_->context.submitter.admission(); }

int64_t Services::quota_bytes() const { return parts_->context.quota.limit(); }

ServiceFigures Services::figures() const {
  const ServiceContext& context = parts_->context;
  const kvsm::Machine& keys = context.keys();
  size_t waiting = 0;
  size_t admitted = 0;
  for (const runtime::AdmissionQueue* queue :
       {&context.submitter.admission(), &context.responses.admission(), parts_->kv.queues()[0], parts_->kv.queues()[1],
        &parts_->auth.admission()}) {
    waiting += queue->waiting();
    admitted += queue->in_flight();
  }
  return {.proposals_open = context.submitter.open(),
          .proposals_failed = context.submitter.failed(),
          .reads_waiting = context.reads.waiting(),
          .calls_waiting = waiting,
          .calls_admitted = admitted,
          // The watch hub always pins one revision, which follows the store.
          .pinned_revisions = std::max<size_t>(keys.pinned_revisions(), 1) - 1,
          .watches = parts_->hub.size(),
          .watches_behind = parts_->hub.behind(),
          .leases = keys.leases().all().size(),
          .keys = keys.key_count(),
          .bytes = keys.bytes(),
          .revision = keys.revision(),
          .compact_revision = keys.compact_revision(),
          .has_leader = context.has_leader(),
          .is_cut_off = parts_->leaderless.is_cut_off(),
          .has_alarm = !keys.alarms().empty(),
          .cluster_version = keys.cluster_version(),
          .state_checks_passed = parts_->corruption.passed()};
}

}  // namespace lockstep::server
