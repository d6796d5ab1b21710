#include "server/sim/service/service_replica.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "kvsm/cluster_version.h"
#include "server/common/command_tag.h"
#include "server/sim/service/evidence.h"
#include "sim/request_note.h"

namespace lockstep::sim {
namespace {

// So many messages may be under way to a client that does not take them; what is more waits at the server.
constexpr int kUnderWayMax = 2;

// A disk takes about so long to give back a key.
constexpr int64_t kReadMicros = 100;

server::ServiceOptions OptionsOf(const Scenario& scenario, const Habits& habits, const ReplicaHost& host) {
  server::ServiceOptions options;
  const NodeId self = host.node;
  options.prefetch = [&scheduler = host.scheduler](const std::function<void()>& work, std::function<void()> done) {
    work();
    scheduler.RunAfter(kReadMicros, std::move(done));
  };
  options.cluster_id = 0x10c57e9;
  options.self = self;
  options.lease_ttl_min_seconds = 1;
  options.election_timeout_micros = scenario.election_timeout_micros;
  options.request_timeout_micros = 4 * scenario.request_timeout_micros;
  options.progress_notify_micros = 10 * scenario.election_timeout_micros / (habits.threshold_divisor == 1 ? 1 : 20);
  options.watch_unsent_bytes_max = scenario.watch_unsent_bytes_max;
  options.watch_slice_bytes_max = scenario.watch_slice_bytes_max;
  options.quota_bytes = habits.quota_bytes;
  options.certificates_name_users = true;
  options.token_ttl_millis = kTokenTtlMillis;
  if (habits.slice != 0) options.slice = habits.slice;
  options.threshold_divisor = habits.threshold_divisor;
  if (habits.response_bytes_max != 0) options.response_bytes_max = habits.response_bytes_max;
  if (habits.request_bytes_max != 0) {
    options.request_bytes_max = habits.request_bytes_max;
    options.watch_overhead_bytes = habits.watch_overhead_bytes;
  }
  if (!habits.changes_members) return options;
  options.name = absl::StrCat("server", self.number);
  options.client_urls = {absl::StrCat("http://server", self.number, ":2379")};
  for (uint32_t n = 1; self.number <= scenario.founders && n <= scenario.founders; ++n) {
    options.founders.push_back({{n, 0}, absl::StrCat("server", n), {absl::StrCat("http://server", n, ":2380")}});
  }
  return options;
}

// A turn may do a slice of what is applied, one of what clients ask, one for watches; and the last key of each may cost
// more.
uint64_t TurnMax(uint64_t slice) { return 3 * (slice + 16) + 30; }

}  // namespace

ServiceReplica::ServiceReplica(World& world, const Habits& habits, Connections& connections, Judge& judge,
                               const ReplicaHost& host, std::shared_ptr<kvsm::Storage> storage, MemberHistory& history)
    : world_(world),
      connections_(connections),
      judge_(judge),
      host_(host),
      history_(history),
      version_(habits.old_version != 0 && host.node == NodeId{1, 0} && !history.has_started ? habits.old_version
                                                                                            : kvsm::kClusterVersionMax),
      may_starve_(habits.starves),
      scheduler_(std::make_shared<StarvingScheduler>(host.scheduler)),
      entropy_(uint64_t{host.node.number} << 48 | uint64_t{host.node.incarnation} << 32 | host.life),
      machine_(std::move(storage)),
      services_(host.clock, *scheduler_, machine_, MakeOptions(habits)),
      turn_max_(TurnMax(OptionsOf(world.scenario, habits, host).slice)) {
  history_.has_started = true;
  history_.was_old |= version_ < kvsm::kClusterVersionMax;
  services_.Register(methods_);
  if (world.observer == nullptr || !world.observer->wants_answers()) return;
  response_recorder_ =
      std::make_unique<server::ResponseRecorder>(host.clock, "", [this](const traces::proto::Told& told) {
        if (!host_.ended()) world_.observer->OnAnswer(host_.node, told);
      });
  methods_ = response_recorder_->Watch(methods_);
}

ServiceReplica::~ServiceReplica() = default;

server::ServiceOptions ServiceReplica::MakeOptions(const Habits& habits) {
  server::ServiceOptions options = OptionsOf(world_.scenario, habits, host_);
  options.cluster_version_max = version_;
  options.had_users = history_.has_users;
  options.observer = this;
  options.entropy = &entropy_;
  options.aside = options.prefetch;
  if (habits.state_check_elections != 0) {
    options.state_check_interval_micros = habits.state_check_elections * world_.scenario.pace_micros();
  }
  return options;
}

// ---- Versions, corruption checks and users.

// The old member runs today's code, so it could apply any command. A real one would skip it and diverge.
void ServiceReplica::CheckVersion(const runtime::Command& command) {
  const auto decoded = kvsm::DecodeCommand(command.bytes);
  if (!decoded.has_value() || driver_ == nullptr) return;
  const bool is_old = version_ < kvsm::kClusterVersionMax;
  if (is_old && decoded->kind == kvsm::CommandKind::kPut) judge_.Reached(ServiceGoal::kServedWithOldMember);
  if (history_.was_old && decoded->kind == kvsm::CommandKind::kSetClusterVersion) {
    judge_.Reached(ServiceGoal::kUpgraded);
  }
  if (kvsm::RequiredVersion(decoded->kind) <= version_ || !state().configuration().Members().contains(host_.node))
    return;
  world_.Fail("ClusterVersionProp", host_.node,
              absl::StrCat("a member of version ", version_, " got ", DescribeCommand(command.bytes), " at index ",
                           command.index));
}

void ServiceReplica::CheckProposedVersion(std::string_view command) {
  const auto decoded = kvsm::DecodeCommand(command);
  if (state().role != Role::kLeader || !decoded.has_value()) return;
  kvsm::proto::SetClusterVersion set;
  if (decoded->kind != kvsm::CommandKind::kSetClusterVersion || !set.ParseFromString(std::string(decoded->body)))
    return;
  judge_.OnVersionProposed(set.version());
  for (const NodeId member : state().configuration().Members()) {
    if (VersionOf(member).value_or(set.version()) >= set.version()) continue;
    return world_.Fail("ClusterVersionProp", host_.node,
                       absl::StrCat("proposes version ", set.version(), ", which node ", ToString(member), " lacks"));
  }
}

std::optional<uint32_t> ServiceReplica::VersionOf(NodeId peer) const {
  return peers_ == nullptr ? std::nullopt : peers_->ApplicationVersionOf(peer);
}

void ServiceReplica::RequireVersion(uint32_t version) {
  if (peers_ != nullptr && !host_.ended()) peers_->RequireApplicationVersion(version);
}

void ServiceReplica::OnStatesDiffer(const std::string& description) {
  if (!host_.ended()) world_.Fail("NoFalseAlarmProp", host_.node, description);
}

void ServiceReplica::OnHasUsers() { history_.has_users |= !host_.ended(); }

void ServiceReplica::OnUnsupportedCommand(const absl::Status& why) {
  world_.Fail("ClusterVersionProp", host_.node, std::string(why.message()));
}

std::pair<uint64_t, bool> ServiceReplica::AuthPosition() const {
  const kvsm::Auth& auth = machine_.state()->auth();
  return {auth.revision(), auth.enabled()};
}

// ---- Applying.

uint64_t ServiceReplica::Executed(const runtime::Command& command, std::string_view reply) {
  judge_.OnApplied(host_.node, command, reply);
  judge_.RevealLog();
  CheckVersion(command);
  if (awaits_command_) Release(world_.choices.Below(4));
  NoteApplied(command);
  patience_.OnExecuted();
  // A tag repeats the lower half of the number that its member has drawn at its start.
  const std::optional<server::CommandTag> tag = server::CommandTag::Of(command.bytes);
  const bool has_forwarded = tag.has_value() && static_cast<uint32_t>(tag->origin ^ start_) == 0;
  if (!has_proposed_ && !has_forwarded) judge_.OnUnawaited(host_.node, command, reply);
  return 0;
}

void ServiceReplica::Attach(runtime::Driver& driver, runtime::Peers& peers) {
  driver_ = &driver;
  peers_ = &peers;
  peers.SetNoteReceiver(0, [this](NodeId source, std::string_view bytes) { services_.ReceiveFromPeer(source, bytes); });
  start_ = world_.choices.Bits();
  services_.Attach(*this, *this, start_);
  check_timer_.Set(0, [this] { CheckProgress(); });
}

// What uses something ends before it: the calls first.
void ServiceReplica::Detach() {
  peers_->SetNoteReceiver(0, nullptr);
  peers_->FilterMessages(nullptr);
  peers_ = nullptr;
  awaits_command_ = false;
  release_timer_.Stop();
  check_timer_.Stop();
  for (auto& [name, open] : std::exchange(calls_, {})) {
    open.call->SetNotify(nullptr);
    open.call->Cancel();
  }
  touched_.clear();
}

// ---- The node, as the services see it.

absl::StatusOr<RequestId> ServiceReplica::Propose(runtime::SharedBytes command, runtime::AnswerDone done) {
  has_proposed_ = true;
  CheckProposedVersion(command.view());
  const std::string words = world_.observer == nullptr ? "" : "the command " + DescribeCommand(command.view());
  auto id = driver_->Propose(std::move(command), [this, done = std::move(done)](runtime::Answer answer) {
    if (absl::IsUnknown(answer.status)) ++unknown_proposals_;
    done(std::move(answer));
  });
  if (id.ok() && !words.empty()) NoteRequest(world_, host_.node, *id, words);
  return id;
}

absl::StatusOr<RequestId> ServiceReplica::Read(std::string query, ReadLevel level, runtime::AnswerDone done) {
  const auto id = std::make_shared<RequestId>(0);
  auto asked =
      driver_->Read(std::move(query), level, [this, id, done = std::move(done)](const runtime::Answer& answer) {
        if (answer.status.ok() && !host_.ended()) {
          world_.Check(
              world_.monitor.ReadServed(world_.step, host_.node, *id, answer.index, host_.clock.ReadMonotonic()));
        }
        done(answer);
      });
  if (asked.ok()) *id = *asked;
  return asked;
}

absl::StatusOr<RequestId> ServiceReplica::ChangeConfiguration(const ConfigurationChange& change,
                                                              runtime::AnswerDone done) {
  return driver_->ChangeConfiguration(change, std::move(done));
}

absl::StatusOr<RequestId> ServiceReplica::TransferLeadership(NodeId target, runtime::AnswerDone done) {
  return driver_->TransferLeadership(target, std::move(done));
}

void ServiceReplica::Send(NodeId peer, std::string bytes) {
  if (peers_ != nullptr && !host_.ended()) peers_->SendNote(0, peer, bytes);
}

// ---- Calls.

void ServiceReplica::Receive(uint64_t argument) {
  for (Packet& packet : connections_.TakeAtServer(argument, host_.life)) {
    if (held_.empty()) {
      awaits_command_ = world_.faults_on && !world_.scenario.has_disturbances() &&
                        packet.kind == Packet::Kind::kMessage && world_.choices.Below(4) == 3;
      if (!awaits_command_) {
        Deliver(packet);
        continue;
      }
      release_timer_.Set(world_.scenario.heartbeat_micros, [this] { Release(0); });
    }
    held_.push_back(std::move(packet));
  }
}

void ServiceReplica::Release(uint64_t turns) {
  awaits_command_ = false;
  release_timer_.Set(0, [this, turns] {
    if (turns > 0) return Release(turns - 1);
    const Packet packet = std::move(held_.front());
    held_.pop_front();
    if (!held_.empty()) Release(0);
    Deliver(packet);
  });
}

void ServiceReplica::Deliver(const Packet& packet) {
  if (!may_starve_ || scheduler_->is_idle()) return Handle(packet);
  scheduler_->RunAfter(0, [this, packet] {
    if (peers_ != nullptr) Handle(packet);
  });
}

void ServiceReplica::Handle(const Packet& packet) {
  const CallName name{packet.connection, packet.call};
  if (packet.kind == Packet::Kind::kReset) {
    std::vector<CallName> over;
    for (const auto& [other, open] : calls_) {
      if (other.first == packet.connection) over.push_back(other);
    }
    for (const CallName& call : over) {
      const Open open = std::move(calls_.extract(call).mapped());
      open.call->SetNotify(nullptr);
      open.call->Cancel();
    }
    return;
  }
  if (packet.kind == Packet::Kind::kBegin) {
    server::RpcMetadata metadata;
    metadata.has_leader = packet.wants_leader;
    metadata.token = packet.token;
    if (packet.token.empty()) metadata.peer_name = packet.is_guest ? "guest" : "root";
    Open& open = calls_[name];
    open.call = server::MemoryRpc::Begin(methods_, packet.text, std::move(metadata));
    open.method = packet.text;
    open.begun_micros = world_.now;
    open.doubts = CountDoubts();
    open.audit = MakeCallAudit(judge_, packet.text, packet.is_guest);
    open.call->window_bytes = 0;
    open.call->SetNotify([this, name] { touched_.push_back(name); });
    touched_.push_back(name);
    return;
  }
  const auto at = calls_.find(name);
  if (at == calls_.end()) return;
  const std::shared_ptr<server::MemoryRpc> call = at->second.call;
  if (packet.kind == Packet::Kind::kCancel) {
    calls_.erase(at);
    call->SetNotify(nullptr);
    call->Cancel();
  } else if (packet.kind == Packet::Kind::kHalfClose) {
    at->second.audit->OnHalfClose();
    call->HalfClose();
  } else if (packet.kind == Packet::Kind::kTaken) {
    --at->second.under_way;
    touched_.push_back(name);
  } else {
    at->second.audit->OnRequest(packet.text, machine_.state()->revision());
    if (judge_.IsOwn(packet.text)) at->second.own_request = packet.text;
    call->Write(packet.text);
  }
}

// How much time passes within a turn of a simulated node is drawn: what is held to a limit is the work done in it.
void ServiceReplica::CheckTurn() {
  const uint64_t done = machine_.state()->work().done();
  const bool is_same = restores_ == machine_.restores();
  const uint64_t turn = done - std::exchange(done_, done);
  restores_ = machine_.restores();
  if (!is_same || turn <= turn_max_) return;
  world_.Fail("TurnLengthProp", host_.node,
              absl::StrCat("one turn did ", turn, " units of work, at most ", turn_max_, " may be"));
}

uint64_t ServiceReplica::Hash() {
  const uint64_t before = machine_.state()->work().done();
  const uint64_t hash = Replica::Hash();
  done_ += machine_.state()->work().done() - before;
  return hash;
}

void ServiceReplica::Flush() {
  CheckTurn();
  if (driver_ != nullptr) patience_.Observe(world_.now, state(), machine_.pauses());
  if (driver_ != nullptr) entries_.Observe(world_.now, state());
  history_.auth = std::max(history_.auth, AuthPosition());
  const server::ServiceFigures figures = services_.figures();
  if (std::exchange(proposals_failed_, figures.proposals_failed) != figures.proposals_failed) judge_.OnProposalFailed();
  if (!has_passed_check_ && figures.state_checks_passed > 0) {
    has_passed_check_ = true;
    judge_.Reached(ServiceGoal::kStateCheckPassed);
  }
  while (!touched_.empty()) {
    for (const CallName& name : std::exchange(touched_, {})) {
      const auto at = calls_.find(name);
      if (at != calls_.end()) Pump(name, at->second);
    }
  }
}

void ServiceReplica::Pump(CallName name, Open& open) {
  Packet packet;
  packet.call = name.second;
  while (open.under_way < kUnderWayMax) {
    const std::optional<std::string> message = open.call->Take();
    if (!message.has_value()) break;
    if (AuthPosition() < history_.auth) {
      world_.Fail("AuthNotOlderProp", host_.node,
                  absl::StrCat("a call is served at auth revision ", AuthPosition().first,
                               ", which is older than the auth state before the restart"));
    }
    packet.text = *message;
    ++open.under_way;
    open.audit->OnResponse(*message);
    connections_.Say(name.first, packet);
  }
  const std::optional<server::RpcStatus> status = open.call->status();
  if (!status.has_value()) return;
  if (status->ok()) open.audit->OnSuccess();
  if (const std::string wrong = patience_.FindEarlyEnd(open.method, open.begun_micros, *status); !wrong.empty()) {
    world_.Fail("PatienceProp", host_.node, absl::StrCat("a call of ", open.method, " ", wrong));
  }
  CheckOutcomeKnown(open, *status);
  packet.kind = Packet::Kind::kEnd;
  packet.text = status->text;
  packet.code = status->code;
  connections_.Say(name.first, packet);
  open.call->Cancel();  // This releases the service's stream, as a transport does.
  calls_.erase(name);
}

}  // namespace lockstep::sim
