#include "server/zookeeper/sim/ledger.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/cluster_version.h"
#include "kvsm/command.pb.h"
#include "kvsm/image.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/znode_reader.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "kvsm/znodes/state.h"
#include "server/zookeeper/sim/evidence.h"
#include "server/zookeeper/sim/tree_comparison.h"
#include "server/zookeeper/sim/wire.h"
#include "sim/excuses.h"

namespace lockstep::sim::zk {
namespace {

using znodes::SessionId;
using znodes::Zxid;
using znodes::model::Model;
using znodes::model::Moment;
using Events = std::vector<znodes::model::Event>;

std::string TextOf(const znodes::Password& password) { return {password.begin(), password.end()}; }

bool HasSameContent(const Model& a, const Model& b) {
  return a.sessions() == b.sessions() && std::ranges::equal(a.nodes(), b.nodes(), [](const auto& x, const auto& y) {
           return x.first == y.first && (x.first == kConfigPath || x.second.stat == y.second.stat);
         });
}

// Returns the number of writes in `command`, which must hold a well-formed batch.
size_t CountWrites(std::string_view command) {
  znodes::JuteReader in(kvsm::DecodeCommand(command)->body);
  znodes::TakeBatchHeader(in);
  size_t count = 0;
  while (!in.rest().empty()) count += std::holds_alternative<znodes::Write>(znodes::TakeRecord(in).value()) ? 1 : 0;
  return count;
}

bool ForcesNewCluster(std::string_view bytes) {
  const std::optional<kvsm::Command> command = kvsm::DecodeCommand(bytes);
  kvsm::proto::ChangeMember change;
  return command.has_value() && command->kind == kvsm::CommandKind::kChangeMember &&
         change.ParseFromString(std::string(command->body)) && change.action() == kvsm::proto::ChangeMember::REFOUND;
}

}  // namespace

Ledger::Ledger(Context& context) : context_(context), versions_{{0, {}}} {}

Ledger::~Ledger() = default;

// ---- Checks of the cluster's initial znodes and sessions.

void Ledger::CopyMachine(const std::shared_ptr<kvsm::Machine>& first) {
  kvsm::Image image(first);
  kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
  for (std::string piece; !(piece = image.Read(1 << 20)).empty();) LOCKSTEP_CHECK(reader.Take(piece).ok());
  auto machine = reader.Finish();
  LOCKSTEP_CHECK(machine.ok());
  machine_ = *std::move(machine);
  machine_->SetZnodeObserver(this);
}

std::string Ledger::TryToBeginWith(const Model& tree) {
  const znodes::State* const state = machine_->znodes();
  if (state == nullptr) return tree == Model() ? "" : "there are no znodes";
  if (state->zxid() < tree.zxid()) return absl::StrCat("the zxid is ", state->zxid(), ", not ", tree.zxid());
  // The new cluster has different members, and may have a higher zxid and different log timestamps. So the config node,
  // the zxid and the expiry times are excluded from the comparison.
  auto nodes = tree.nodes();
  for (auto& [path, node] : nodes) node.due_millis = 0;
  nodes.at(kConfigPath).stat = state->Find(kConfigPath).value().stat;
  nodes.at(kConfigPath).data = DataOf(*state, kConfigPath);
  std::set<SessionId> sessions = tree.sessions();
  if (state->FindSession(znodes::kStandIn.id).has_value()) sessions.insert(znodes::kStandIn.id);
  Model first(std::move(nodes), std::move(sessions), state->zxid());
  if (std::string difference = FindDifference(*state, first); !difference.empty()) return difference;

  versions_ = {{state->zxid(), {std::move(first), {}}}};
  state->VisitSessions([this](const znodes::SessionRow& row) { sessions_[row.id].password = TextOf(row.password); });
  has_inherited_znodes_ = true;
  context_.Reach(Goal::kZnodesInherited);
  return "";
}

void Ledger::Inherit(const std::shared_ptr<kvsm::Machine>& first, const Ledger* parent) {
  if (parent == nullptr) return Import(first, Model(), /*lacks_writes=*/false);
  CopyMachine(first);
  auto match = parent->versions_.rbegin();
  while (match != parent->versions_.rend() && !TryToBeginWith(match->second.tree).empty()) ++match;
  if (match == parent->versions_.rend()) {
    return Fail("InheritedZnodes", "the new cluster starts with znodes or sessions that its parent has never had");
  }
  parent_ = parent;
  parent_zxid_ = match->first;
  for (const auto& [path, node] : parent->tree().nodes()) {
    const Session* const holder = parent->FindSession(node.stat.ephemeral_owner);
    if (holder == nullptr) continue;
    former_locks_until_micros_ = std::max(former_locks_until_micros_, holder->relied_on_until_micros);
  }
  // A cluster made by --force-new-cluster replays a log that may hold further writes from clients of the old
  // (parent) cluster. It therefore needs the old cluster's record of each connection's writes.
  streams_ = parent->streams_;
  for (auto& [address, stream] : streams_) {
    std::erase_if(stream.applied, [this](const WriteStream::Applied& write) { return write.zxid > parent_zxid_; });
  }
}

void Ledger::CheckInheritedUpTo(Zxid zxid_min) {
  const Ledger* const parent = std::exchange(parent_, nullptr);
  if (parent == nullptr || parent_zxid_ >= zxid_min) return;
  const auto own = versions_.find(zxid_min);
  if (own != versions_.end() && HasSameContent(own->second.tree, parent->versions_.at(zxid_min).tree)) return;
  Fail("InheritedZnodes", absl::StrCat("the new cluster starts with its parent's zxid ", parent_zxid_,
                                       ", and lacks transactions up to ", zxid_min));
}

void Ledger::Import(const std::shared_ptr<kvsm::Machine>& first, const Model& imported, bool lacks_writes) {
  CopyMachine(first);
  const std::string difference = TryToBeginWith(imported);
  if (!difference.empty()) Fail("InheritedZnodes", "at the start of the cluster, " + difference);
  if (state() == nullptr) return;
  // ZooKeeper has served its clients until now.
  for (const SessionId id : imported.sessions()) {
    if (const auto row = state()->FindSession(id)) Rely(id, RelianceEndMicros(row->timeout_millis));
  }
  if (lacks_writes) former_locks_until_micros_ = RelianceEndMicros(context_.options.session_timeout_millis_max);
}

int64_t Ledger::RelianceEndMicros(int32_t timeout_millis) const {
  return context_.world.now + timeout_millis * 1'000'000'000LL / (1'000'000 + context_.drift_ppm_max);
}

// ---- Applying committed Raft log commands to the reference model.

void Ledger::Follow(uint32_t server, const runtime::Command& command) {
  NoteConfirmation(server);
  if (context_.world.failed() || (!zxids_before_.empty() && command.index <= zxids_before_.rbegin()->first)) return;
  zxids_before_[command.index] = zxid();
  // Much of the state is derived when it is loaded. A mistake there makes this copy differ from the model or the
  // members.
  constexpr Index kReloadInterval = 32;
  if (command.index % kReloadInterval == 0) CopyMachine(machine_);
  term_ = command.term;
  batch_.reset();
  applied_writes_ = 0;
  std::string reply;
  machine_->Apply(command.bytes, reply);
  LOCKSTEP_CHECK(machine_->EndTurn().ok());
  ExecuteUnrequested(std::numeric_limits<Zxid>::max());
  if (batch_.has_value() && applied_writes_ < CountWrites(command.bytes)) context_.Reach(Goal::kWriteSkipped);
  const znodes::State* const state = machine_->znodes();
  if (state != nullptr && ForcesNewCluster(command.bytes)) OnForced();
  if (state != nullptr && state->zxid() != zxid()) {
    Fail("ZnodesMatchModel", absl::StrCat("log index ", command.index, " leads to zxid ", state->zxid(),
                                          ", but the last transaction has ", zxid()));
  }
}

void Ledger::FollowRaise(const std::shared_ptr<kvsm::Machine>& state, Index next_index) {
  const bool is_next = zxids_before_.empty() || next_index > zxids_before_.rbegin()->first;
  if (context_.world.failed() || !is_next || state->revision() <= machine_->revision()) return;
  const Zxid raised = state->znodes() == nullptr ? 0 : state->znodes()->zxid();
  if (raised > zxid()) {
    Model model(tree().nodes(), tree().sessions(), raised);
    if (const std::string difference = FindDifference(*state->znodes(), model); !difference.empty())
      return Fail("InheritedZnodes", "after a forced start has raised the zxid, " + difference);
    versions_.emplace(raised, Version{std::move(model), {}});
  }
  CopyMachine(state);
}

// The clients of the former cluster may rely on their sessions for one more timeout.
void Ledger::OnForced() {
  has_inherited_znodes_ = true;
  machine_->znodes()->VisitSessions([this](const znodes::SessionRow& row) {
    Session& session = sessions_[row.id];
    session.is_former = true;
    session.password = TextOf(row.password);
    if (machine_->cluster_version() < kvsm::kClusterVersionSasl || row.id == znodes::kStandIn.id) return;
    // The replayed log may hold an earlier forced restart, whose sessions the former cluster has ended since.
    const Session* const former = parent_ == nullptr ? nullptr : parent_->FindSession(row.id);
    if (former != nullptr && former->expired_micros.has_value()) return;
    Rely(row.id, RelianceEndMicros(row.timeout_millis));
  });
}

void Ledger::CheckReplica(uint32_t server, const kvsm::Machine& replica, Index next_index) const {
  if (context_.world.failed()) return;
  const auto next = next_index == 0 ? zxids_before_.end() : zxids_before_.lower_bound(next_index);
  const Zxid expected = next == zxids_before_.end() ? zxid() : next->second;
  const znodes::State* const state = replica.znodes();
  const Zxid found = state == nullptr ? 0 : state->zxid();
  std::string difference;
  if (found != expected) {
    difference = absl::StrCat("the member is at zxid ", found);
  } else if (state != nullptr) {
    difference = FindDifference(*state, versions_.at(expected).tree);
  }
  if (difference.empty()) return;
  context_.world.Fail("ZnodesMatchModel", {server, 0}, absl::StrCat("at zxid ", expected, ", ", difference));
}

void Ledger::AddVersion(Zxid new_zxid, const std::function<Events(Model&, const Moment&)>& transaction) {
  if (new_zxid != zxid() + 1) {
    return Fail("ZnodesMatchModel", absl::StrCat("the transaction after zxid ", zxid(), " has the zxid ", new_zxid));
  }
  const znodes::BatchHeader batch = batch_.value_or(znodes::BatchHeader());
  const Moment moment{new_zxid, batch.wall_millis, machine_->log_millis(),
                      batch.no_space || machine_->HasAlarm(etcdserverpb::NOSPACE)};
  Version version{tree(), {}};
  version.events = transaction(version.tree, moment);
  versions_.emplace(new_zxid, std::move(version));
}

bool Ledger::OnBatch(const znodes::BatchHeader& header) {
  ExecuteUnrequested(std::numeric_limits<Zxid>::max());
  batch_ = header;
  renewed_micros_[header.owner] = context_.world.now;
  return true;
}

void Ledger::OnChange(const znodes::Change& change) {
  if (!unrequested_.empty() && unrequested_.back().zxid == change.zxid) return;
  unrequested_.push_back({change.zxid, change.type, std::string(change.path)});
}

void Ledger::ExecuteUnrequested(Zxid end) {
  for (const Unrequested& change : std::exchange(unrequested_, {})) {
    if (change.zxid >= end) return;
    if (change.path == kConfigPath) {
      const std::string data = DataOf(*machine_->znodes(), kConfigPath).value_or("");
      AddVersion(change.zxid, [&data](Model& model, const Moment& moment) { return model.SetConfig(data, moment); });
      continue;
    }
    if (change.type != znodes::EventType::kDeleted || !tree().IsRemovable(change.path) ||
        machine_->log_millis() < tree().nodes().at(change.path).due_millis) {
      return Fail("NodesKept", absl::StrCat(change.path, " is changed at zxid ", change.zxid,
                                            " without a request, and is not a container or TTL node that is due"));
    }
    context_.Reach(Goal::kIdleNodeDeleted);
    AddVersion(change.zxid, [&](Model& model, const Moment& moment) { return model.Remove(change.path, moment); });
  }
}

void Ledger::OnOpen(znodes::OwnerId /*owner*/, const znodes::Open& open, int64_t epoch) {
  ExecuteUnrequested(std::numeric_limits<Zxid>::max());
  if (context_.is_observed()) {
    context_.Log(0, absl::StrCat("zk log: session ", absl::Hex(open.session), " gets epoch ", epoch));
  }
  if (!open.is_new && epoch != 0) ++sessions_[open.session].opens;
  // The connection's Judge checks the outcome of resuming a session.
  if (!open.is_new || epoch == 0) return;
  // Each recovery opens the stand-in, which has no client.
  if (open.session == znodes::kStandIn.id) sessions_.erase(open.session);
  if (!sessions_.try_emplace(open.session, Session{.password = TextOf(open.password), .opens = 1}).second) {
    return Fail("SessionIdentity", absl::StrCat("session ", absl::Hex(open.session), " is created again"));
  }
  AddVersion(machine_->znodes()->zxid(), [&open](Model& model, const Moment& moment) {
    model.OpenSession(open.session, moment);
    return Events();
  });
}

WriteStream* Ledger::StreamOf(const znodes::Write& write) {
  for (const znodes::Id& identity : znodes::JuteReader(write.identities).Ids()) {
    const auto found = identity.scheme == "ip" ? streams_.find(identity.id) : streams_.end();
    if (found != streams_.end()) return &found->second;
  }
  return nullptr;
}

void Ledger::OnWrite(const znodes::Write& write, znodes::Error /*error*/, std::string_view /*body*/) {
  const Zxid new_zxid = machine_->znodes()->zxid();
  ExecuteUnrequested(new_zxid);
  ++applied_writes_;
  const auto fail = [&](const std::string& why) {
    Fail("SessionOrder", absl::StrCat("the write of session ", absl::Hex(write.session), " at zxid ", new_zxid, " (",
                                      Describe(write.op, write.body), ") ", why));
  };
  WriteStream* const stream = StreamOf(write);
  if (stream == nullptr || stream->session != write.session || stream->applied.size() == stream->sent.size()) {
    return fail("was never sent, or has taken effect before");
  }
  const WriteStream::Sent& sent = stream->sent[stream->applied.size()];
  // A leader whose disk is full strips the data from the writes that it refuses, so their bodies are not compared.
  if (sent.op != write.op || (sent.body != write.body && !batch_->no_space)) {
    return fail("is not the next one of its connection, which is " + Describe(sent.op, sent.body));
  }
  const WriteStream* const newest = sessions_[write.session].newest_stream;
  if (newest != nullptr && newest != stream) return fail("takes effect after the client has reconnected");

  znodes::Request request;
  LOCKSTEP_CHECK(znodes::DecodeRequest(sent.op, sent.body, request) == znodes::Error::kOk);
  // A member with SASL users serves only once sasl ACLs are allowed. Another member may not have learned of that yet.
  const bool is_marked = std::ranges::contains(znodes::JuteReader(write.identities).Ids(), znodes::kSaslAllowed);
  if (is_marked && machine_->cluster_version() < kvsm::kClusterVersionSasl) {
    return Fail("ClusterVersion", "a write may set a sasl ACL, which the cluster version does not allow");
  }
  std::vector<znodes::Id> identities = sent.identities;
  if (is_marked || context_.options.has_sasl()) identities.push_back(znodes::kSaslAllowed);
  AddVersion(new_zxid, [&](Model& model, const Moment& moment) {
    znodes::model::Outcome outcome = model.Write(write.session, identities, request, moment);
    stream->applied.push_back({new_zxid, term_, outcome.error, std::move(outcome.body)});
    return std::move(outcome.events);
  });
}

void Ledger::OnSessionEnded(SessionId id) {
  const Zxid new_zxid = machine_->znodes()->zxid();
  ExecuteUnrequested(new_zxid);
  if (!tree().sessions().contains(id)) return context_.Reach(Goal::kSessionClosed);
  context_.Log(0, absl::StrCat("zk log: session ", absl::Hex(id), " expires at zxid ", new_zxid));
  context_.Reach(batch_.has_value() ? Goal::kSessionExpiredByOwner : Goal::kSessionExpiredByLog);
  Session& session = sessions_[id];
  session.expired_micros = context_.world.now;
  const bool is_recovery = batch_.has_value() && batch_->owner == znodes::kRecoveryOwner && !session.is_former;
  session.is_forced_out = Take(context_.world, Excuse::kForceRepeated, is_recovery && is_force_repeated_);
  session.had_nodes =
      std::ranges::any_of(tree().nodes(), [id](const auto& node) { return node.second.stat.ephemeral_owner == id; });
  CheckKept(id, session);
  AddVersion(new_zxid, [id](Model& model, const Moment& moment) { return model.EndSession(id, moment); });
  if (!versions_.rbegin()->second.events.empty()) context_.Reach(Goal::kEphemeralExpired);
}

// ---- The clients' reports.

WriteStream& Ledger::Establish(const std::string& address, SessionId session) {
  WriteStream& stream = streams_[address] = {session, address};
  if (WriteStream* const older = std::exchange(sessions_[session].newest_stream, &stream)) older->replaced_at = zxid();
  return stream;
}

void Ledger::Rely(SessionId id, int64_t until_micros) {
  Session& session = sessions_[id];
  session.relied_on_until_micros = std::max(session.relied_on_until_micros, until_micros);
  CheckKept(id, session);
}

void Ledger::CheckKept(SessionId id, const Session& session) {
  if (!session.expired_micros.has_value() || *session.expired_micros >= session.relied_on_until_micros) return;
  if (session.is_forced_out) {
    if (!session.had_nodes) return;
    has_inherited_znodes_ = true;
    former_locks_until_micros_ = std::max(former_locks_until_micros_, session.relied_on_until_micros);
    return;
  }
  Fail("SessionKept", absl::StrCat("session ", absl::Hex(id), " expired at ", *session.expired_micros,
                                   " us, but the timeout of a request that was answered lasts until ",
                                   session.relied_on_until_micros, " us"));
}

void Ledger::CheckExpiredNodesGone(Zxid at, int64_t opened_micros) const {
  if (reported_micros_.empty()) return;
  for (const auto& [path, node] : versions_.at(at).tree.nodes()) {
    const auto reported = reported_micros_.find(node.stat.ephemeral_owner);
    if (reported == reported_micros_.end() || reported->second > opened_micros) continue;
    return Fail("ExpiryComplete",
                absl::StrCat("session ", absl::Hex(reported->first), " was reported as expired at ", reported->second,
                             " us, but a later connection can see its node ", path));
  }
}

void Ledger::CheckFormerLocksKept(Zxid at) const {
  if (!has_inherited_znodes_ || former_locks_until_micros_ == 0) return;
  for (const auto& [path, node] : versions_.at(at).tree.nodes()) {
    if (node.stat.czxid != at || node.stat.ephemeral_owner == 0) continue;
    context_.Reach(Goal::kLockAfterRecovery);
    if (context_.world.now >= former_locks_until_micros_) return;
    return Fail("LockOutlastsRecovery", absl::StrCat("a client gets the ephemeral node ", path,
                                                     ", but one of the former cluster relies on its own until ",
                                                     former_locks_until_micros_, " us"));
  }
}

void Ledger::RecordSequentialNode(std::string_view path, Zxid at) {
  constexpr size_t kDigits = 10;
  const std::string parent(path.substr(0, std::max<size_t>(1, path.rfind('/'))));
  const auto& nodes = versions_.at(at).tree.nodes();
  if (path.size() < kDigits || !nodes.contains(parent)) return;  // The comparison with the model reports this.
  const std::string number(path.substr(path.size() - kDigits));
  const auto [first, is_new] = sequence_numbers_.try_emplace({parent, nodes.at(parent).stat.czxid, number}, path, at);
  if (is_new) return;
  Fail("SequenceUnique",
       absl::StrCat("a sequential create at zxid ", at, " repeats a number\nexpected: one that no child of ", parent,
                    " has had\nactual:   ", std::string(path), ", although the create at zxid ", first->second.second,
                    " returned ", first->second.first));
}

// ---- Queries on the recorded history of znodes and sessions.

const Ledger::Session* Ledger::FindSession(SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

void Ledger::VisitRows(znodes::RowVisitor visitor) const {
  const auto reader = kvsm::ZnodeReader::Open(machine_, kvsm::ZnodeReader::Source::kTree);
  while (reader->ReadSome(visitor)) {
  }
}

bool Ledger::IsInherited(SessionId id) const {
  const Session* const session = FindSession(id);
  return versions_.begin()->second.tree.sessions().contains(id) || (session != nullptr && session->is_former);
}

const WriteStream* Ledger::FindStream(std::string_view address) const {
  const auto found = streams_.find(address);
  return found == streams_.end() ? nullptr : &found->second;
}

bool Ledger::HasRemovableNode() const {
  return std::ranges::any_of(tree().nodes(), [this](const auto& node) { return tree().IsRemovable(node.first); });
}

void Ledger::Fail(std::string property, std::string evidence) const {
  context_.world.Fail(std::move(property), kNoNode, std::move(evidence));
}

}  // namespace lockstep::sim::zk
