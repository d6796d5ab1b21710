#include "runtime/group/group.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "core/start.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/limits.h"
#include "runtime/group/bootstrap/founder.h"
#include "runtime/group/bootstrap/rollback_detector.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "runtime/group/clients/client_addresses.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/group/cluster_version.h"
#include "runtime/group/divergence_record.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/group/kind_exchange.h"
#include "runtime/group/machine_kind.h"
#include "runtime/group/members.h"
#include "runtime/group/promise_record.h"
#include "runtime/group/state_comparison.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

// On the slowest supported link, the three round trips of a handshake fit into this many default election timeouts.
constexpr int64_t kSoleVoterTimeouts = 2;

uint64_t CommandBytesMax(const GroupOptions& options) {
  return CommandBytesMax(options.driver, {.send_bytes_max = options.send_bytes_max});
}

absl::Status NamingDirectory(const GroupOptions& options, const absl::Status& error) {
  if (options.directory.empty()) return error;
  return {error.code(), absl::StrCat(options.directory, ": ", error.message())};
}

// Prepares the recovery of a single surviving node (GroupOptions::former). It checks that the state machine's kind
// matches the data directory, and encodes the commands that the recovery appends to the log, as Propose would.
absl::Status PrepareTakeover(const GroupHost& host, const GroupOptions& options, FormerCluster& former) {
  if (host.machine == nullptr) return absl::OkStatus();
  const MachineKind kind = MachineKindOf(*host.machine);
  for (std::string& command : former.commands) {
    if (kind == MachineKind::kSessions && !IsEncoded(options.command_encoding, command)) {
      command = EncodePlainCommand(0, command);
    }
  }
  return options.checks_machine_kind ? CheckRecordedKind(host.files, kind) : absl::OkStatus();
}

}  // namespace

bool NeedsMachineFiles(const GroupOptions& options, StateMachine& machine) {
  return options.driver.machine_thread || machine.takes_long() || machine.durable() != nullptr;
}

// Passes events to the parts of the group that depend on them, and then to the program's observer.
class Group::Relay final : public ForwardingObserver {
 public:
  Relay(Group& group, NodeObserver* next) : ForwardingObserver(next), group_(group) {}

  DriverObserver& step_observer() override { return next_observer().step_observer(); }
  void OnRoleChanged(const effect::RoleChanged& changed) override {
    if (group_.client_port_ != nullptr) group_.client_port_->OnRoleChanged();
    if (changed.leader != kNoNode && std::exchange(leader_term_, changed.term) != changed.term)
      ++group_.leader_changes_;
    OnClusterChanged();
    ForwardingObserver::OnRoleChanged(changed);
  }
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override {
    if (group_.members_ != nullptr) group_.members_->OnConfigurationChanged(configuration);
    OnClusterChanged();
    ForwardingObserver::OnConfigurationChanged(configuration);
  }
  void OnStopped(const absl::Status& why) override {
    if (group_.client_port_ != nullptr) group_.client_port_->OnRoleChanged();
    if (!std::exchange(withholds_stop_, false)) ForwardingObserver::OnStopped(why);
  }
  // Keeps the next OnStopped from the program.
  void WithholdStop() { withholds_stop_ = true; }

 private:
  void OnClusterChanged() {
    if (group_.kind_exchange_ != nullptr) group_.kind_exchange_->OnClusterChanged();
    if (group_.version_keeper_ != nullptr) group_.version_keeper_->OnClusterChanged();
  }

  Group& group_;
  Term leader_term_ = 0;
  bool withholds_stop_ = false;
};

// Forwards client requests to the group without adding a session header, because clients have added one already.
class Group::EncodedRequests final : public Consensus {
 public:
  explicit EncodedRequests(Group& group) : group_(group) {}

  absl::StatusOr<RequestId> Propose(SharedBytes command, AnswerDone done) override {
    return group_.ProposeEncoded(std::move(command), std::move(done), /*is_repeatable=*/true);
  }
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, AnswerDone done) override {
    return group_.Read(std::move(query), level, std::move(done));
  }
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, AnswerDone done) override {
    return group_.ChangeConfiguration(change, std::move(done));
  }
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, AnswerDone done) override {
    return group_.TransferLeadership(target, std::move(done));
  }
  const State& state() const override { return group_.state(); }

 private:
  Group& group_;
};

// ---- Starting and stopping -----------------------------------------------------------------------------

Group::Group(const GroupHost& host, const GroupOptions& options)
    : host_(host), options_(options), refused_(options.driver.requests), refuse_timer_(host.scheduler) {}

absl::StatusOr<std::unique_ptr<Group>> Group::Open(const GroupHost& host, const GroupOptions& options) {
  if (absl::Status status = ValidateGroupOptions(options); !status.ok()) return status;
  std::unique_ptr<Group> group(new Group(host, options));
  std::optional<FormerCluster> former = options.former;
  if (former.has_value()) {
    if (absl::Status status = PrepareTakeover(host, options, *former); !status.ok())
      return NamingDirectory(options, status);
  }
  auto data = OpenDataDirectory(
      host.files, host.entropy,
      {.identity = group->identity(),
       .segment_bytes = options.segment_bytes,
       .founding = options.founding,
       .former = std::move(former),
       .machine = host.machine,
       .epoch_wall_millis = options.former.has_value() ? std::optional(host.clock.ReadWallMillis()) : std::nullopt,
       .on_torn_write = host.on_torn_write});
  if (!data.ok()) return NamingDirectory(options, data.status());
  group->data_ = *std::move(data);
  group->log_ = group->data_.log.get();
  group->snapshots_ = group->data_.snapshots.get();
  return group;
}

absl::StatusOr<std::unique_ptr<Group>> Group::Open(const GroupHost& host, const GroupOptions& options,
                                                   SharedStorage storage) {
  if (absl::Status status = ValidateGroupOptions(options); !status.ok()) return status;
  if (options.founding.has_value() || options.former.has_value() || options.unsafe_may_vote_twice) {
    return absl::InvalidArgumentError("`founding`, `former` and `unsafe_may_vote_twice` need a data directory");
  }
  std::unique_ptr<Group> group(new Group(host, options));
  group->log_ = &storage.log;
  group->snapshots_ = &storage.snapshots;
  group->records_ = &storage.records;
  group->data_.stored = std::move(storage.stored);
  group->data_.founding = std::move(storage.founding);
  group->data_.is_new = storage.is_new;
  return group;
}

absl::Status Group::Start(const GroupParts& parts) {
  LOCKSTEP_CHECK(!parts_.has_value());
  parts_.emplace(parts);
  sessions_ = parts.machine.session_machine();
  if (options_.checks_machine_kind && records_ == nullptr) {
    const absl::Status status = CheckMachineKind(host_.files, data_, MachineKindOf(parts.machine));
    if (!status.ok()) return NamingDirectory(options_, status);
  }
  if (records_ == nullptr) {
    if (const absl::Status status = CheckNotDiverged(host_.files); !status.ok())
      return NamingDirectory(options_, status);
  }
  relay_ = std::make_unique<Relay>(*this, parts.observer);
  transport_ = parts.transport;
  if (transport_ == nullptr) {
    if (absl::Status status = StartPeers(); !status.ok()) return status;
  }
  return StartFounder();
}

absl::Status Group::StartPeers() {
  PeersOptions peers;
  peers.checks_names = options_.checks_certificate_names;
  peers.checks_hosts = options_.checks_certificate_hosts;
  peers.cluster = options_.cluster;
  peers.self = options_.id;
  peers.application_version = options_.application_version;
  if (sessions_ != nullptr && sessions_->supported_version() != 0) {
    peers.application_version = kMachineVersionBase + sessions_->supported_version();
  }
  peers.listen_address = options_.listen_address;
  peers.announced_address = options_.announced_address;
  peers.send_bytes_max = options_.send_bytes_max;
  peers.reconnect_min_micros = options_.reconnect_min_micros;
  peers.hello_timeout_micros = options_.hello_timeout_micros;
  peers.reconnect_max_micros = std::min(options_.reconnect_max_micros, FirstElectionMicros(options_.driver) / 3);
  peers.FitToElectionTimeout(options_.driver.election_timeout_micros);
  // A sole voter needs no peer to commit, so only the peers that it has forgotten can stop it.
  peers.hears_strangers = [this] { return IsSoleVoter(state()); };
  // A member that has lost its disk may have other ids now. Once it has led, it has data of its own and must go on.
  peers.on_misdirected = [this](const Hello& hello) {
    if (driver_ == nullptr || !IsSoleVoter(state()) || state().current_term != 0) return;
    rollback_detector_->Refuse(absl::DataLossError(
        absl::StrCat("no new cluster is created here, because node ", ToString(hello.source), " of cluster ",
                     absl::Hex(hello.cluster), " expects its member ", ToString(hello.dest),
                     " at this address. Put that member's disk back, or remove it "
                     "from that cluster. Then start with an empty directory")));
  };
  peers.notice_delay_micros = std::min(peers.notice_delay_micros, options_.driver.heartbeat_micros / 10);
  peers_ = std::make_unique<Peers>(host_.scheduler, host_.entropy, parts_->network, peers, relay_.get());
  transport_ = peers_.get();
  for (const auto& [peer, address] : options_.addresses) {
    if (peer != options_.id) peers_->SetAddress(peer, address);
  }
  return peers_->Listen();
}

absl::Status Group::StartFounder() {
  // The owner of a shared log keeps one record for all of its groups.
  if (records_ == nullptr) {
    promises_ = std::make_unique<PromiseRecord>(host_.files, host_.scheduler);
    if (const auto former = promises_->Cover(options_); !former.ok()) return NamingDirectory(options_, former.status());
  }
  if (options_.unsafe_may_vote_twice && !data_.founding.formed) {
    // This node skips the bootstrap, so it must not tell the other initial members that the bootstrap has completed.
    // Clearing its list of the members' disk identifiers prevents that.
    data_.founding.disks.clear();
    data_.founding.formed = true;
    if (absl::Status status = SaveFounding(host_.files, identity(), data_.founding); !status.ok()) return status;
  }
  Founder::Callbacks callbacks;
  callbacks.save = [this](const FoundingRecord& record) { return SaveFounding(host_.files, identity(), record); };
  if (records_ != nullptr) callbacks.save_async = std::bind_front(&GroupRecords::SaveFounding, records_);
  callbacks.formed = [this] {
    stopped_ = StartDriver();
    if (!stopped_.ok()) relay_->OnStopped(stopped_);
  };
  callbacks.news = [this](const absl::Status& news) { relay_->OnFounding(news); };
  founder_ = std::make_unique<Founder>(poll_scheduler(), *transport_, options_.group, options_.id, data_.founding,
                                       std::move(callbacks));
  if (host_.shared != nullptr) founder_->BackOffTo(options_.member_poll_micros);
  if (founder_->record().formed) return StartDriver();
  DurableState durable{data_.stored.term, data_.stored.voted_for, {}, data_.stored.log};
  durable.snapshot.configuration = data_.stored.log.configurations().front();
  EffectSink ignored;
  auto state = lockstep::Start(options_.id, options_.driver.core, 0, durable, ignored);
  if (!state.ok()) return state.status();
  idle_state_ = *std::move(state);
  return absl::OkStatus();
}

absl::Status Group::StartDriver() {
  DriverOptions options = options_.driver;
  options.id = options_.id;
  options.group = options_.group;
  options.cluster = options_.cluster;
  options.former_cluster = options_.former.has_value() ? options_.former->cluster : 0;
  options.requests.command_bytes_max = CommandBytesMax(options_);
  // A lease is safe for reads only if the clocks' drift is bounded, and only the program can vouch for that.
  if (options.core.lease_micros == 0) options.serves_lease_reads = false;
  options.core.lease_micros = LeaseMicrosOf(options_);
  if (promises_ != nullptr) {
    const absl::StatusOr<int64_t> former = promises_->Cover(options_);
    if (!former.ok()) return NamingDirectory(options_, former.status());
    options.former_promise_micros = *former;
  }
  const GroupHooks& hooks = parts_->hooks;
  SnapshotStore& snapshots = hooks.wrap_snapshots ? hooks.wrap_snapshots(*snapshots_) : *snapshots_;
  const auto get_state = [this]() -> const State& { return state(); };
  RollbackDetector::Host detector{poll_scheduler(), host_.files, *transport_, options_.group, get_state, records_};
  if (host_.shared != nullptr) detector.poll_micros = options_.member_poll_micros;
  detector.poll_micros = std::min(detector.poll_micros, (FirstElectionMicros(options) + 1) / 2);
  const auto report = [this](const absl::Status& news) {
    // A member that has forgotten may have helped the others to diverge before it was found out.
    if (absl::IsDataLoss(news) && comparison_ != nullptr) comparison_->RequestRound();
    relay_->OnFounding(news);
  };
  RollbackDetector::Callbacks callbacks{.refused = [this](const absl::Status& why) { StopAsOlderCopy(why); },
                                        .news = report,
                                        .record_epochs = [&files = host_.files] { return RecordEpochs(files); }};
  if (records_ != nullptr) callbacks.superseded = std::bind_front(&GroupRecords::SaveSuperseded, records_);
  rollback_detector_ = std::make_unique<RollbackDetector>(detector, std::move(callbacks));
  const absl::Status bound =
      snapshots_->Bind([this] { return rollback_detector_->Origin(options_.id, founder_->record()); });
  if (!bound.ok()) {
    rollback_detector_.reset();
    return NamingDirectory(options_, bound);
  }
  MessageSender& sender = hooks.wrap_sender ? hooks.wrap_sender(*rollback_detector_) : *rollback_detector_;
  auto driver = Driver::Start({host_.clock, host_.scheduler, host_.entropy, host_.files, *log_, snapshots,
                               parts_->machine, sender, parts_->machine_files, host_.shared},
                              options, data_.stored, relay_.get());
  if (!driver.ok()) {
    rollback_detector_.reset();
    absl::Status named = NamingDirectory(options_, driver.status());
    // A DataStore's error may carry a remedy.
    driver.status().ForEachPayload([&named](auto type, const auto& payload) { named.SetPayload(type, payload); });
    return named;
  }
  // Record on disk whether the state machine has sessions. If the directory had no such record, CheckMachineKind only
  // inferred the answer from the log or the snapshot. To avoid making a wrong guess permanent, write the record only
  // now that the driver has accepted the on-disk state. If the write fails, the next start infers the answer again.
  if (records_ == nullptr) RecordMachineKind(host_.files, MachineKindOf(parts_->machine)).IgnoreError();
  driver_ = *std::move(driver);
  data_.stored = {};
  rollback_detector_->Guard({*driver_, founder_->record(), host_.entropy, FirstElectionMicros(options),
                             options_.unsafe_may_vote_twice, records_ != nullptr && records_->is_survivor(),
                             kSoleVoterTimeouts * options.election_timeout_micros});

  const auto change = [this](const ConfigurationChange& wanted, AnswerDone done) {
    return ChangeConfiguration(wanted, std::move(done));
  };
  const auto removed = [this](const absl::Status& why) {
    removed_ = why;
    relay_->OnRemoved(why);
  };
  // A change that counts on a dead voter can block the cluster, so earlier delays excuse no long silence here.
  const auto is_responsive = [this](NodeId peer) {
    const PeerActivity& activity = driver_->peer_activity();
    return activity.IsResponsive(peer) && activity.HasRespondedWithin(peer, options_.driver.election_timeout_micros);
  };
  const auto check_admitted = [this](NodeId peer) { return rollback_detector_->CheckAdmitted(peer); };
  members_ =
      std::make_unique<Members>(Members::Host{poll_scheduler(), *transport_, options_.group, get_state, change, removed,
                                              options_.member_poll_micros, is_responsive, check_admitted});
  members_->OnConfigurationChanged(state().log.configuration());
  StartMachineParts();
  if (hooks.driver_started) hooks.driver_started(*driver_);
  return absl::OkStatus();
}

void Group::StartMachineParts() {
  const PartHost host{host_.clock, poll_scheduler(), *transport_, *driver_, *relay_, options_};
  const uint32_t version = sessions_ != nullptr ? sessions_->supported_version() : 0;
  kind_exchange_ = std::make_unique<KindExchange>(host, MachineKindOf(parts_->machine));
  if (version != 0) version_keeper_ = std::make_unique<ClusterVersionKeeper>(host, *sessions_);
  comparison_ = std::make_unique<StateComparison>(host, version != 0 ? version : options_.application_version,
                                                  std::bind_front(&Group::StopAsDiverged, this));
}

// Destroys the components that monitor the state machine. They refer to the driver, so call this before destroying it.
void Group::StopMachineParts() {
  comparison_.reset();
  version_keeper_.reset();
  kind_exchange_.reset();
}

void Group::StopAsOlderCopy(const absl::Status& why) {
  // Mark the data directory as rolled back, so that the next start fails at once. Otherwise the node could vote before
  // a peer reports the rollback again.
  const absl::Status marked = records_ == nullptr ? RefuseDirectory(host_.files, why) : absl::OkStatus();
  if (records_ != nullptr) records_->SaveRefusal(why, nullptr);
  if (parts_->hooks.older_copy_found) parts_->hooks.older_copy_found(why);
  idle_state_ = state();
  idle_state_.role = Role::kFollower;
  idle_state_.leader = kNoNode;
  stopped_ = marked.ok() ? why : absl::DataLossError(absl::StrCat(why.message(), " (", marked.message(), ")"));
  transport_->SetReceiver(options_.group, nullptr);
  StopMachineParts();
  driver_.reset();
  relay_->OnStopped(stopped_);
}

// The program may end as soon as it is told, so the record comes first.
void Group::StopAsDiverged(NodeId accused, const absl::Status& why) {
  if (records_ == nullptr) {
    const absl::Status recorded = RecordDivergence(host_.files, why);
    relay_->OnDiverged(accused, recorded);
    return driver_->Stop(recorded);
  }
  records_->SaveRefusal(why, [this, accused, why] {
    relay_->OnDiverged(accused, why);
    relay_->OnStopped(why);
  });
  relay_->WithholdStop();
  driver_->Stop(why);
}

void Group::Flush() {
  if (driver_ != nullptr) log_->Rest();
  if (rollback_detector_ != nullptr) rollback_detector_->Flush();
}

// The callbacks of pending requests run during destruction, and may call this object. The components are therefore
// destroyed explicitly and in order, while the remaining data members are still valid.
Group::~Group() {
  client_addresses_.reset();
  client_port_.reset();
  StopMachineParts();
  members_.reset();
  if (transport_ != nullptr) transport_->SetReceiver(options_.group, nullptr);
  if (driver_ != nullptr) {
    idle_state_ = driver_->state();
    stopped_ = absl::FailedPreconditionError("this node has stopped");
    driver_.reset();
  }
  rollback_detector_.reset();
  if (founder_ != nullptr) AnswerRefused();
}

// ---- Clients -------------------------------------------------------------------------------------------

absl::Status Group::CanServeClients() const {
  if (client_port_ != nullptr) return absl::FailedPreconditionError("this node already serves clients");
  if (parts_->transport != nullptr) {
    return absl::FailedPreconditionError("this group shares its process's client port: call ServeClients there");
  }
  if (parts_->machine.timed() != nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the state machine does not support client sessions: wrap it in a SessionMachine (machine/sessions.h)");
}

Consensus& Group::encoded_requests() {
  if (encoded_requests_ == nullptr) {
    const auto& wrap = parts_->hooks.wrap_client_requests;
    encoded_requests_ = std::make_unique<EncodedRequests>(*this);
    wrapped_requests_ = wrap ? &wrap(*encoded_requests_) : encoded_requests_.get();
  }
  return *wrapped_requests_;
}

absl::Status Group::ServeClients(Network& network, const std::string& address, const std::string& announced) {
  if (absl::Status status = CanServeClients(); !status.ok()) return status;
  Consensus& target = encoded_requests();
  ClientPort::Member member;
  member.propose = [&target](SharedBytes command, AnswerDone done) {
    return target.Propose(std::move(command), std::move(done));
  };
  member.read = [&target](std::string query, ReadLevel level, AnswerDone done) {
    return target.Read(std::move(query), level, std::move(done));
  };
  const auto get_state = [this]() -> const State& { return state(); };
  member.state = get_state;
  const auto report = [this](const absl::Status& why) { relay_->OnTrouble("a client", why); };
  auto port =
      std::make_unique<ClientPort>(host_.scheduler, network, std::move(member),
                                   ClientPortOptions{.cluster = options_.cluster,
                                                     .self = options_.id,
                                                     .listen_address = address,
                                                     .command_bytes_max = CommandBytesMax(options_),
                                                     .clock = &host_.clock,
                                                     .election_timeout_micros = FirstElectionMicros(options_.driver),
                                                     .on_eviction = report});
  if (absl::Status status = port->Listen(); !status.ok()) return status;
  client_port_ = std::move(port);
  client_addresses_ = std::make_unique<ClientAddresses>(
      ClientAddresses::Host{host_.scheduler, *peers_, options_.group, get_state, options_.member_poll_micros},
      [this](std::vector<std::string> members) { client_port_->SetMembers(std::move(members)); });
  client_addresses_->SetOwn(announced.empty() ? client_port_->address() : announced);
  return absl::OkStatus();
}

uint64_t Group::client_evictions() const { return client_port_ == nullptr ? 0 : client_port_->evictions(); }

std::string Group::client_address() const { return client_port_ == nullptr ? "" : client_port_->address(); }

std::vector<std::string> Group::member_client_addresses() const {
  return client_port_ == nullptr ? std::vector<std::string>() : client_port_->members();
}

// ---- Status --------------------------------------------------------------------------------------------

const State& Group::state() const { return driver_ == nullptr ? idle_state_ : driver_->state(); }

absl::Status Group::ready() const {
  const absl::Status& stopped = driver_ == nullptr ? stopped_ : driver_->stopped();
  if (!stopped.ok()) return absl::UnavailableError(absl::StrCat("this node has stopped: ", stopped.message()));
  if (driver_ == nullptr) return absl::UnavailableError(founder_->status().message());
  const State& state = driver_->state();
  if ((members_ != nullptr && members_->is_removed()) || !state.configuration().IsMember(options_.id)) {
    return absl::UnavailableError("this node is not a member: it has been removed, or has not been added yet");
  }
  if (!driver_->machine_status().ok()) return driver_->machine_status();
  if (!driver_->has_caught_up() ||
      !state.log.ConfigurationAt(state.applied_index).configuration.IsMember(options_.id)) {
    return absl::UnavailableError("this node has not caught up with a leader since its start: try again soon");
  }
  return absl::OkStatus();
}

NodeStatus Group::status() const {
  const State& state = this->state();
  const absl::Status& stopped = driver_ == nullptr ? stopped_ : driver_->stopped();
  return {.id = options_.id,
          .role = stopped.ok() ? state.role : Role::kFollower,
          .term = state.current_term,
          .leader = stopped.ok() ? state.leader : kNoNode,
          .first_index = state.log.first_index(),
          .last_index = state.log.last_index(),
          .durable_index = state.storage.durable_index,
          .commit_index = state.commit_index,
          .applied_index = state.applied_index,
          .configuration = state.log.configuration(),
          .snapshot = state.snapshot,
          .founding = founder_->status(),
          .awaited = founder_->awaited(),
          .storage = driver_ == nullptr ? absl::OkStatus() : driver_->storage(),
          .stopped = stopped,
          .requests = driver_ == nullptr ? 0 : driver_->open_requests(),
          .request_bytes = driver_ == nullptr ? 0 : driver_->open_request_bytes(),
          .is_new = data_.is_new,
          .removed = members_ != nullptr && members_->is_removed() ? removed_ : absl::OkStatus(),
          .machine = driver_ == nullptr ? absl::OkStatus() : driver_->machine_status(),
          .diverged = comparison_ == nullptr ? absl::OkStatus() : comparison_->diverged(),
          .ready = ready(),
          .cluster_version = sessions_ == nullptr ? 0 : sessions_->cluster_version(),
          .state_checks_passed = comparison_ == nullptr ? 0 : comparison_->passed(),
          .leader_changes = leader_changes_};
}

}  // namespace lockstep::runtime
