#include "sim/full/node.h"

#include <algorithm>
#include <utility>

#include "runtime/storage/blobs/file_data_store.h"
#include "sim/full/disk_damage.h"
#include "sim/full/goals.h"
#include "sim/full/node_settings.h"
#include "sim/full/node_wrappers.h"

namespace lockstep::sim {
namespace {

constexpr runtime::ClusterId kCluster = 0x10c57e9;

}  // namespace

StackNode::StackNode(World& world, StackWires& wires, Application& application, ClusterChecks& checks, uint32_t number,
                     const Configuration* founding)
    : world_(world),
      wires_(wires),
      application_(application),
      checks_(checks),
      number_(number),
      founding_(founding == nullptr ? std::nullopt : std::optional<Configuration>(*founding)),
      id_{number, 0},
      identity_{kCluster, 0, id_},
      lanes_{LaneScheduler(world, number, Lane::kTimers, clock_, life_),
             LaneScheduler(world, number, Lane::kNetwork, clock_, life_),
             LaneScheduler(world, number, Lane::kDisk, clock_, life_),
             LaneScheduler(world, number, Lane::kMachine, clock_, life_)},
      node_clock_(world, clock_, [this] { MayStandStill(); }),
      entropy_(world.choices),
      faults_(
          world, id_, disk_,
          [this](const std::string& path, uint64_t offset, uint64_t size) {
            return ShowsDamage(disk_, identity_, path, offset, size);
          },
          [this](const std::string& path) {
            CheckLoopMayWait(path);
            MayStandStill();
          }),
      stall_(world, number),
      machine_stall_(world, number),
      audit_(disk_, identity_) {
  // Until its files are made, a founder is what its operator said.
  if (founding_.has_value()) durable_log_ = Log({}, {0, *founding_});
  faults_.WatchCrashPoints([this](const std::string& path) {
    if (crash_points_.has_value()) crash_points_->OnCrashPoint(path, snapshots_->restoring());
  });
}

StackNode::~StackNode() { EndProcess(); }

// ---- Beginning -----------------------------------------------------------------------------------------

void StackNode::Start() {
  // An operator upgrades a server that the cluster has left behind, at the latest when the faults are over.
  if (checks_.versions.IsOutdated(number_) && (!world_.faults_on || (!runs() && world_.choices.Below(2) == 0))) {
    if (runs()) Crash();
    checks_.versions.Upgrade(number_);
  }
  if (runs()) return;  // It waits for the other founders.
  ++life_;
  refused_ = stopped_ = begun_ = stands_still_ = has_known_leader_ = is_diverged_ = false;
  thrown_at_ = 0;
  begun_late_ = absl::OkStatus();
  busy_until_ = 0;
  faults_.Begin();
  ended_ = false;
  absl::Status status = TryWrongName();
  try {
    if (status.ok()) status = Begin();
  } catch (const ProcessExit& exit) {
    status = exit.why;
  }
  if (world_.failed()) return;
  if (faults_.dying()) return Settle();
  if (IsRefusedAsDiverged(status)) {
    EndProcess();
    // The state has only seemed to differ, so the operator lets the node start.
    disk_.Remove("diverged");
    return RestartLater(world_.scenario.election_timeout_micros);
  }
  if (!status.ok()) return Refuse(status);
  if (must_refuse_) {
    return world_.Fail("LostFilesRefusedProp", id_, "started although files that it needs were taken away or damaged");
  }
  CheckNamesDurable();
  if (world_.failed()) return;
  MaybeCrashSoon();
  Settle();
}

// Where processes end, they end again while they recover.
void StackNode::MaybeCrashSoon() {
  const auto& rate = world_.scenario.fault_ppm;
  const bool crashes =
      rate[Fault::kCrash] + rate[Fault::kCrashLeader] + rate[Fault::kCrashAll] + rate[Fault::kCrashAtFile] != 0;
  if (life_ == 1 || !crashes || world_.scenario.has_disturbances() || !world_.faults_on || world_.choices.Below(3) != 0)
    return;
  const int64_t within = world_.scenario.election_timeout_micros >> world_.choices.Below(8);
  lanes_[static_cast<size_t>(Lane::kTimers)].RunAfter(world_.choices.Between(1, within), [this] {
    if (!world_.faults_on) return;
    world_.Inject(Fault::kCrash, FaultPhase::kOnce, id_);
    faults_.End();
  });
}

absl::Status StackNode::Begin() {
  files_ = std::make_unique<runtime::MemoryFiles>(disk_, lanes_[static_cast<size_t>(Lane::kDisk)], faults_);
  machine_thread_ = std::make_unique<runtime::MemoryFiles>(disk_, lanes_[static_cast<size_t>(Lane::kMachine)], faults_);
  MakeReplica();
  auto group =
      runtime::Group::Open({node_clock_, lanes_[static_cast<size_t>(Lane::kTimers)], entropy_, *files_}, MakeOptions());
  if (!group.ok()) return group.status();
  group_ = *std::move(group);
  host_ = std::make_unique<runtime::MemoryHost>(wires_.network(), lanes_[static_cast<size_t>(Lane::kNetwork)],
                                                StackWires::HostName(number_));
  operator_ = std::make_unique<MemberOperator>(world_, checks_.servers, *group_, [this] { return muted(); });
  absl::Status status = group_->Start({*host_, *machine_, this, machine_thread_.get(), MakeHooks()});
  if (!status.ok() || !world_.scenario.by_client) return status;
  return group_->ServeClients(*host_, StackWires::ClientAddress(number_), announced_client_address());
}

runtime::GroupOptions StackNode::MakeOptions() const {
  const Scenario& scenario = world_.scenario;
  const int64_t election = scenario.election_timeout_micros;
  runtime::GroupOptions options;
  options.cluster = identity_.cluster;
  options.id = id_;
  options.application_version = replica_->version();
  if (founding_.has_value() && is_founder()) {
    options.founding = founding_;
    for (NodeId founder : founding_->Members()) options.addresses[founder] = StackWires::Address(founder.number);
  }
  options.listen_address = StackWires::Address(number_);
  options.segment_bytes = scenario.segment_bytes;
  options.reconnect_min_micros = std::max<int64_t>(1, election / 25);
  options.reconnect_max_micros = election;
  options.hello_timeout_micros = (scenario.steady_load ? 8 : 2) * election;
  options.member_poll_micros = election;
  options.driver.core = scenario.options;
  options.driver.election_timeout_micros = election;
  options.driver.heartbeat_micros = scenario.heartbeat_micros;
  options.driver.requests.requests_max = scenario.requests_max;
  options.driver.payload_cache_bytes = scenario.payload_cache_bytes;
  options.driver.apply_commands_max = scenario.apply_commands_max;
  options.driver.inputs_per_turn_max = scenario.inputs_per_turn_max;
  AddEmbedderOptions(options);
  DrawSettings(world_, options);
  return options;
}

void StackNode::MakeReplica() {
  if (const uint32_t bytes_min = world_.scenario.data_bytes_min; bytes_min != 0) {
    data_store_ = std::make_unique<runtime::FileDataStore>(*files_, runtime::FileDataStoreOptions{"data", bytes_min});
  }
  ReplicaHost host{id_, life_, node_clock_, lanes_[static_cast<size_t>(Lane::kTimers)], [this] { return muted(); }};
  host.spare_disk.emplace(ServerDisk{disk_, faults_, lanes_[static_cast<size_t>(Lane::kDisk)],
                                     uint64_t{number_} << 48 | uint64_t{id_.incarnation} << 32 | life_, host.ended,
                                     [this] { faults_.End(); }});
  if (const uint32_t every = world_.scenario.durable_every; every != 0 && number_ % every == 0) {
    host.files = files_.get();
    host.disk.emplace(*host.spare_disk);
  }
  host.restore_error = [this] { return faults_.DrawRestoreError(); };
  host.on_command = [this](const runtime::Command& command) {
    if (muted()) return;
    checks_.log_time.OnApplied(id_, {command.index, command.term}, command.log_millis);
    checks_.versions.OnCommand(id_, command);
  };
  host.supported_version = checks_.versions.ReleaseOf(number_);
  host.is_writing_state = [this] { return is_backing_up_ || snapshots_->taking(); };
  host.sync_micros = world_.SyncMicros(number_);
  replica_ = application_.MakeReplica(host);
  if (runtime::DurableMachine* durable = replica_->machine().durable(); durable != nullptr) {
    // Until the driver has begun, the state is the one that was found on the disk.
    durable_ = std::make_unique<DurableMonitor>(
        *durable,
        [this](Index index) { begun_ ? CheckStateAfterBatch(index) : CheckState(index, ", opened from its disk,"); },
        [this] { snapshots_->Restored(); });
  }
  machine_ = std::make_unique<Machine>(*this);
}

runtime::GroupHooks StackNode::MakeHooks() {
  runtime::GroupHooks hooks;
  hooks.wrap_snapshots = [this](runtime::SnapshotStore& store) -> runtime::SnapshotStore& {
    // A state on disk is compared whenever it is written. Its image is begun later, when the machine has gone on.
    const auto check = [this](Index index) {
      if (durable_ == nullptr) CheckState(index);
    };
    // Clients rarely read from a node in the moment in which it restores a snapshot.
    const auto read = [this] {
      if (!begun_ || !up() || !last_key_.has_value() || world_.scenario.requests_max <= 2) return;
      Read(application_.codec()->EncodeQuery(*last_key_), runtime::ReadLevel::kStale, [](const auto&) {}).IgnoreError();
    };
    snapshots_ = std::make_unique<RestoreWatch>(store, check, read);
    return *snapshots_;
  };
  hooks.wrap_sender = [this](runtime::MessageSender& sender) -> runtime::MessageSender& {
    sender_ = std::make_unique<Sender>(*this, sender);
    return *sender_;
  };
  hooks.wrap_client_requests = [this](runtime::Consensus& consensus) -> runtime::Consensus& {
    client_requests_ = std::make_unique<ClientRequests>(*this, consensus);
    return *client_requests_;
  };
  hooks.driver_started = [this](runtime::Driver& driver) {
    attached_ = true;
    replica_->Attach(driver, group_->peers());
  };
  hooks.older_copy_found = [this](const absl::Status& why) { RefusedByWitness(why); };
  return hooks;
}

// The address alternates between two names, so that what the others remember of it goes stale.
std::string StackNode::announced_client_address() const {
  if (!world_.scenario.by_client) return "";
  return StackWires::ClientAddress(number_) + (life_ / 2 % 2 == 0 ? "" : StackWires::kAliasSuffix);
}

// The process ends, and its supervisor starts it again.
void StackNode::RefusedByWitness(const absl::Status& why) {
  if (intact_ && !muted()) world_.Fail("OnlyOlderCopiesRefusedProp", id_, std::string(why.message()));
  faults_.End();
  DetachReplica();
}

void StackNode::Refuse(const absl::Status& why) {
  const bool fault = faults_.has_had_io_error() || absl::IsResourceExhausted(why) || IsExpectedStop(why);
  EndProcess();
  if (!intact_) {
    must_refuse_ = false;
    refused_ = true;  // Until an operator takes its disk away.
    return;
  }
  if (!fault) return world_.Fail("StartFromDisk", id_, std::string(why.message()));
  RestartLater(world_.scenario.fault_duration_max_micros);
}

// ---- Ending --------------------------------------------------------------------------------------------

void StackNode::DetachReplica() {
  if (!std::exchange(attached_, false)) return;
  last_state_ = group_->state();
  replica_->Detach();
}

void StackNode::EndProcess() {
  ended_ = true;
  ++life_;
  paused_ = false;
  clock_.Continue(world_.now);
  crash_points_.reset();
  DetachReplica();
  host_.reset();  // Before what holds its connections: they are not closed one by one.
  group_.reset();
  operator_.reset();
  client_requests_.reset();
  sender_.reset();
  snapshots_.reset();
  machine_.reset();
  durable_.reset();
  replica_.reset();
  data_store_.reset();
  machine_thread_.reset();
  files_.reset();
  stall_check_.reset();
  backups_.clear();
  machine_stall_.Repair();
  is_backing_up_ = is_machine_held_ = false;
  for (LaneScheduler& lane : lanes_) lane.Clear();
  open_.clear();
  for (const QueuedEvent& event : backlog_) {
    if (event.kind == EventKind::kRequest) world_.requests.Take(event.argument);
    if (event.kind == EventKind::kCall) application_.Refuse(event.argument);
  }
  backlog_.clear();
}

void StackNode::Crash() {
  // Some processes are asked to end, and get as far as they can.
  if (world_.faults_on && running() && !muted() && !stopped_ && world_.choices.Below(4) == 0) {
    Reach(world_, NodeGoal::kCleanShutdown);
    RunNodeCode([this] { group_->Flush(); });
  }
  EndProcess();
  application_.Ended(number_);
  if (std::exchange(begun_, false)) {
    ++world_.counters.transitions[static_cast<size_t>(Transition::kStopped)];
    if (world_.observer != nullptr) world_.observer->OnCrash({world_.now, id_});
    world_.monitor.Crashed(world_.step, id_);
  }
  world_.digest.Add(uint64_t{0xc0} << 56 | uint64_t{number_} << 48);
  LosePower();
}

void StackNode::RestartLater(int64_t within_micros) {
  QueuedEvent event;
  event.kind = EventKind::kRestart;
  event.node = static_cast<uint8_t>(number_);
  world_.After(world_.choices.Between(0, within_micros), event);
}

void StackNode::Settle() {
  if (world_.failed()) return;
  if (faults_.dying()) {
    Crash();
    RestartLater(world_.scenario.fault_duration_max_micros);
    return;
  }
  if (const absl::Status begun = std::exchange(begun_late_, absl::OkStatus()); !begun.ok()) return Refuse(begun);
  if (stopped_) {
    // The process says what it saw, and ends; its supervisor starts it again.
    Crash();
    RestartLater(world_.scenario.election_timeout_micros);
    return;
  }
  busy_until_ = std::max(busy_until_, faults_.TakeBlockedUntil());
  if (busy_until_ <= world_.now || paused_ || !runs()) return;
  paused_ = stands_still_ = true;
  QueuedEvent event;
  event.kind = EventKind::kResume;
  event.node = static_cast<uint8_t>(number_);
  event.life = life_;
  world_.After(busy_until_ - world_.now, event);
}

void StackNode::MistakeAddress(NodeId peer, const std::string& address) {
  if (world_.scenario.by_members) {
    if (running()) operator_->Add(peer, address);
    return;
  }
  misled_about_ = peer;
  group_->SetAddress(peer, address);
}

void StackNode::CorrectAddress() {
  const NodeId peer = std::exchange(misled_about_, kNoNode);
  if (peer != kNoNode && up()) group_->SetAddress(peer, StackWires::Address(peer.number));
}

void StackNode::Repair() {
  CorrectAddress();
  faults_.RepairDisk();
  stall_.Repair();
  machine_stall_.Repair();
  slow_apply_until_ = 0;
}

uint64_t StackNode::machine_hash() const {
  try {
    return replica_ == nullptr ? 0 : replica_->Hash();
  } catch (const ProcessExit& exit) {
    world_.Fail("StopsOnlyOnDamage", id_, std::string(exit.why.message()));
    return 0;
  }
}

size_t StackNode::open_requests() const {
  return has_driver() ? group_->status().requests + operator_->open_requests() : 0;
}

}  // namespace lockstep::sim
