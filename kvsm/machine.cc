#include "kvsm/machine.h"

#include <algorithm>
#include <new>
#include <optional>
#include <vector>

#include "kvsm/cluster_version.h"
#include "kvsm/parse.h"
#include "kvsm/permission.h"
#include "kvsm/range_request.h"
#include "kvsm/revocation.h"
#include "kvsm/txn.h"
#include "kvsm/znode_host.h"
#include "kvsm/znodes/batch.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmType;

// A request of this kind that cannot be read is refused as one without a key.
constexpr Error kMalformed = Error::kEmptyKey;

bool HasBody(Error error) { return error == Error::kNone || error == Error::kResponseOmitted; }

// What a member refuses while its data is known to differ from others'.
bool TouchesData(CommandKind kind) { return kind <= CommandKind::kLeaseRevoke; }

}  // namespace

// ---- Commands that may be long.

class Machine::Rest {
 public:
  virtual ~Rest() = default;
  // Goes on until `slice` is over; true: there is more to do. Else the body has been appended to `reply`.
  bool GoOn(Machine& machine, const Slice& slice, std::string& reply) {
    if (pieces_.empty()) {
      if (Step(machine, slice)) return true;
      if (!HasBody(error)) return false;
      if (body.size() <= machine.work().Threshold(Encoded::kPieceBytes)) {
        body.AppendTo(reply);
        return false;
      }
      try {
        joined_.reserve(reply.size() + body.size());
      } catch (const std::bad_alloc&) {
        // A fragmented heap can lack a block of this size although the budget has room. The body's first field says
        // what the command did.
        constexpr size_t kFirstFieldBytesMax = 11;
        error = Error::kResponseOmitted;
        reply += body.Take().front().substr(0, kFirstFieldBytesMax);
        return false;
      }
      head_bytes_ = reply.size();
      joined_.resize(head_bytes_);
      pieces_ = body.Take();
    }
    // To copy a million keys is long work, too.
    for (; next_piece_ < pieces_.size(); ++next_piece_) {
      if (slice.is_over()) return true;
      const std::string piece = std::move(pieces_[next_piece_]);
      machine.work().SpendBytes(piece.size());
      joined_ += piece;
    }
    reply = std::move(joined_.replace(0, head_bytes_, reply));
    return false;
  }
  // Once it has ended.
  Error error = Error::kNone;
  Encoded body;

 private:
  // The command's own work; true: there is more to do.
  virtual bool Step(Machine& machine, const Slice& slice) = 0;

  std::vector<std::string> pieces_;  // Of a long body.
  size_t next_piece_ = 0;
  std::string joined_;  // Room for what `reply` holds already, then the pieces so far.
  size_t head_bytes_ = 0;
};

// Applies a put whose key was not in the cache.
class Machine::PutRest final : public Rest {
 public:
  explicit PutRest(etcdserverpb::PutRequest request) : request_(std::move(request)) {}
  bool Step(Machine& machine, const Slice&) override {
    if (PutMisses(machine.store_, request_, machine.reply_bytes_max_ > 0)) return true;
    error = Put(machine.store_, machine.leases_, request_, body, machine.reply_bytes_max_);
    return false;
  }

 private:
  const etcdserverpb::PutRequest request_;
};

class Machine::DeletionRest final : public Rest {
 public:
  bool Step(Machine& machine, const Slice& slice) override {
    if (!deletion_.has_value()) deletion_.emplace(request, machine.work(), machine.reply_bytes_max_);
    if (deletion_->Step(machine.store_, slice)) return true;
    error = deletion_->AppendResponse(body);
    return false;
  }
  etcdserverpb::DeleteRangeRequest request;

 private:
  std::optional<RangeDeletion> deletion_;
};

class Machine::TxnRest final : public Rest {
 public:
  bool Step(Machine& machine, const Slice& slice) override {
    if (!run_.has_value()) run_.emplace(request, machine.work(), machine.reply_bytes_max_);
    if (run_->Step(machine.store_, machine.leases_, slice)) return true;
    error = run_->error();
    body = run_->TakeResponse();
    return false;
  }
  etcdserverpb::TxnRequest request;

 private:
  std::optional<TxnRun> run_;
};

class Machine::CompactionRest final : public Rest {
 public:
  explicit CompactionRest(Revision revision) : revision_(revision) {}
  bool Step(Machine& machine, const Slice& slice) override { return machine.store_.CompactSome(revision_, slice); }

 private:
  const Revision revision_;
};

// Ends leases. All keys of each go at one revision, in their order.
class Machine::LeasesRest final : public Rest {
 public:
  explicit LeasesRest(std::vector<LeaseId> ids) : ids_(std::move(ids)) {}
  bool Step(Machine& machine, const Slice& slice) override {
    for (; next_ < ids_.size(); ++next_) {
      if (!lease_.has_value()) {
        if (next_ > 0 && slice.is_over()) return true;
        lease_.emplace(machine.store_, machine.leases_, ids_[next_],
                       machine.cluster_version() >= kClusterVersionDroppedRows);
      }
      if (lease_->Step(slice)) return true;
      machine.store_.End();
      machine.work().Spend(1);
      lease_.reset();
    }
    return false;
  }

 private:
  const std::vector<LeaseId> ids_;
  size_t next_ = 0;
  std::optional<Revocation> lease_;  // The one that is ending.
};

// Ends leases, and then the ZooKeeper sessions and znodes whose time is over.
class Machine::ExpiryRest final : public Rest {
 public:
  explicit ExpiryRest(std::vector<LeaseId> ids) : leases_(std::move(ids)) {}
  bool Step(Machine& machine, const Slice& slice) override {
    if (leases_.Step(machine, slice)) return true;
    ZnodeHost& host = *machine.znodes_;
    if (host.state() == nullptr) return false;
    is_expiring_ = is_expiring_ && host.state()->ExpireSome(machine.log_millis_, slice, host.observer());
    return is_expiring_ || host.SaveSome(slice);
  }

 private:
  LeasesRest leases_;
  bool is_expiring_ = true;
};

// Applies a batch of ZooKeeper requests.
class Machine::ZnodesRest final : public Rest {
 public:
  ZnodesRest(std::string_view batch, bool no_space) : batch_(batch), no_space_(no_space) {}
  bool Step(Machine& machine, const Slice& slice) override {
    ZnodeHost& host = *machine.znodes_;
    is_applying_ =
        is_applying_ && host.state()->ApplySome(batch_, machine.log_millis_, no_space_, slice, host.observer());
    return is_applying_ || host.SaveSome(slice);
  }

 private:
  const std::string batch_;
  const bool no_space_;
  bool is_applying_ = true;
};

Machine::Machine(std::unique_ptr<Engine> engine)
    : store_(std::move(engine), leases_), znodes_(std::make_unique<ZnodeHost>(store_.engine())) {
  leases_.UseThresholdsOf(work());
  if (store_.engine().is_persistent()) leases_.KeepIn(&store_.engine());
}

Machine::~Machine() = default;

bool Machine::ApplySome(std::string_view bytes, const Slice& slice, std::string& reply) {
  const size_t at = reply.size();
  EncodeReply(Error::kNone, 0, reply);
  Error error = Error::kNone;
  if (rest_ == nullptr) {
    store_.Open();
    const std::optional<Command> command = DecodeCommand(bytes);
    error = kMalformed;
    if (command.has_value()) {
      if (command->kind <= CommandKind::kChangeAuth) log_millis_ = std::max(log_millis_, command->log_millis);
      error = Run(*command, reply);
    }
  }
  if (rest_ != nullptr) {
    if (rest_->GoOn(*this, slice, reply)) {
      reply.resize(at);
      return true;
    }
    error = rest_->error;
    rest_ = nullptr;
  }
  store_.End();
  store_.Settle();
  if (!HasBody(error)) reply.resize(at);
  std::string head;
  EncodeReply(error, revision(), head);
  if (!HasBody(error)) {
    reply += head;
  } else {
    std::copy(head.begin(), head.end(), reply.begin() + static_cast<ptrdiff_t>(at));
  }
  CollectWithCommands(kCollectedPerCommand);
  return false;
}

bool Machine::Dismantle(const Slice& slice) {
  if (znodes_->state() != nullptr && znodes_->state()->Dismantle(slice)) return true;
  return leases_.Dismantle(slice, work()) || store_.engine().Dismantle(slice);
}

Error Machine::Run(const Command& command, std::string& reply) {
  if (TouchesData(command.kind) && HasAlarm(AlarmType::CORRUPT)) return Error::kCorrupt;
  switch (command.kind) {
    case CommandKind::kPut:
      return RunPut(command, reply);
    case CommandKind::kDeleteRange:
      return RunDeleteRange(command);
    case CommandKind::kTxn:
      return RunTxn(command);
    case CommandKind::kCompact:
      return RunCompact(command);
    case CommandKind::kLeaseGrant:
      return RunLeaseGrant(command, reply);
    case CommandKind::kLeaseRevoke:
      return RunLeaseRevoke(command);
    case CommandKind::kKeepAlive:
      return RunKeepAlive(command, reply);
    case CommandKind::kExpireLeases:
      return RunExpireLeases(command);
    case CommandKind::kAlarm:
      return RunAlarm(command, reply);
    case CommandKind::kChangeMember:
      return RunChangeMember(command, reply);
    case CommandKind::kChangeAuth:
      return RunChangeAuth(command);
    case CommandKind::kSetClusterVersion:
      return RunSetClusterVersion(command);
    case CommandKind::kCheckState:
      // The command implies its version, which a member forgets if an older release rewrites its state.
      if (recorded_version_ == 0) RecordClusterVersion(kClusterVersionChecks, /*is_downgraded=*/false);
      return Error::kNone;
    case CommandKind::kZnodes:
      return RunZnodes(command);
  }
  return kMalformed;
}

// ---- Keys.

Error Machine::RunPut(const Command& command, std::string& reply) {
  if (!Parse(command.body, put_)) return kMalformed;
  const Error denied = Permit(auth_, leases_, command.asker, put_);
  if (denied != Error::kNone) return denied;
  if (HasAlarm(AlarmType::NOSPACE)) return Error::kNoSpace;
  if (PutMisses(store_, put_, reply_bytes_max_ > 0)) {
    rest_ = std::make_unique<PutRest>(std::move(put_));
    return Error::kNone;
  }
  Encoded response;
  const Error error = Put(store_, leases_, put_, response, reply_bytes_max_);
  if (error == Error::kNone) response.AppendTo(reply);
  return error;
}

Error Machine::RunDeleteRange(const Command& command) {
  auto rest = std::make_unique<DeletionRest>();
  if (!Parse(command.body, rest->request)) return kMalformed;
  const Error denied = Permit(auth_, command.asker, rest->request);
  if (denied != Error::kNone) return denied;
  rest_ = std::move(rest);
  return Error::kNone;
}

Error Machine::RunTxn(const Command& command) {
  auto rest = std::make_unique<TxnRest>();
  const auto parse = cluster_version() >= kClusterVersionDeepTransactions ? Parse : ParseShallow;
  if (!parse(command.body, rest->request)) return kMalformed;
  const Error denied = Permit(auth_, leases_, command.asker, rest->request);
  if (denied != Error::kNone) return denied;
  if (HasAlarm(AlarmType::NOSPACE) && HasPut(rest->request)) return Error::kNoSpace;
  rest_ = std::move(rest);
  return Error::kNone;
}

Error Machine::RunCompact(const Command& command) {
  etcdserverpb::CompactionRequest request;
  if (!Parse(command.body, request)) return kMalformed;
  const Error denied = auth_.IsUser(command.asker);
  if (denied != Error::kNone) return denied;
  const Error error = store_.CheckCompact(request.revision());
  if (error == Error::kNone) rest_ = std::make_unique<CompactionRest>(request.revision());
  return error;
}

// ---- Leases.

LeaseId SpreadLeaseId(uint64_t counter) {
  uint64_t bits = counter * 0x9e3779b97f4a7c15;
  bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
  return static_cast<LeaseId>((bits ^ bits >> 31) >> 1);
}

// The services choose ids themselves (server/etcd/service/lease_ids.h). Older logs rely on this choice.
LeaseId Machine::ChooseLease() {
  while (true) {
    const LeaseId id = SpreadLeaseId(++leases_granted_);
    if (id != 0 && leases_.Find(id) == nullptr) return id;
  }
}

Error Machine::RunLeaseGrant(const Command& command, std::string& reply) {
  etcdserverpb::LeaseGrantRequest request;
  if (!Parse(command.body, request)) return kMalformed;
  const Error denied = auth_.IsUser(command.asker);
  if (denied != Error::kNone) return denied;
  if (HasAlarm(AlarmType::NOSPACE)) return Error::kNoSpace;
  if (request.ttl() > kLeaseTtlMax) return Error::kLeaseTtlTooLarge;
  if (leases_.Find(request.id()) != nullptr) return Error::kLeaseExist;
  const LeaseId id = request.id() != 0 ? request.id() : ChooseLease();
  const int64_t ttl = std::max<int64_t>(1, request.ttl());
  leases_.Grant(id, ttl, log_millis_ + ttl * 1000);
  etcdserverpb::LeaseGrantResponse response;
  response.set_id(id);
  response.set_ttl(ttl);
  response.AppendToString(&reply);
  return Error::kNone;
}

Error Machine::RunLeaseRevoke(const Command& command) {
  etcdserverpb::LeaseRevokeRequest request;
  if (!Parse(command.body, request)) return kMalformed;
  const Error denied = PermitRevoke(auth_, leases_, command.asker, request.id());
  if (denied != Error::kNone) return denied;
  if (leases_.Find(request.id()) == nullptr) return Error::kLeaseNotFound;
  rest_ = std::make_unique<LeasesRest>(std::vector<LeaseId>{request.id()});
  return Error::kNone;
}

Error Machine::RunKeepAlive(const Command& command, std::string& reply) {
  proto::KeepAlive request;
  if (!Parse(command.body, request)) return kMalformed;
  proto::KeepAliveReply response;
  for (const LeaseId id : request.lease_ids()) {
    const Lease* const lease = leases_.Find(id);
    if (lease != nullptr) leases_.KeepAlive(id, log_millis_ + lease->ttl_seconds * 1000);
    response.add_ttl_seconds(lease == nullptr ? 0 : lease->ttl_seconds);
  }
  response.AppendToString(&reply);
  return Error::kNone;
}

Error Machine::RunExpireLeases(const Command& command) {
  // Without a time, this command extends the leases of ZooKeeper's servers (znodes::State::NeedsExtension).
  if (command.log_millis == 0 && znodes_->state() != nullptr) znodes_->state()->ExtendLeases(log_millis_);
  auth_.Expire(log_millis_, kExpiredMax);
  proto::ExpireLeasesReply response;
  response.set_log_millis(log_millis_);
  std::vector<LeaseId> expired = leases_.Expired(log_millis_, kExpiredMax);
  response.set_more(expired.size() > kExpiredMax);
  if (expired.size() > kExpiredMax) expired.resize(kExpiredMax);
  for (const LeaseId id : expired) response.add_lease_ids(id);
  rest_ = std::make_unique<ExpiryRest>(std::move(expired));
  response.AppendToString(&rest_->body.End());
  return Error::kNone;
}

// ---- Znodes.

Error Machine::RunZnodes(const Command& command) {
  // A downgrade may have overtaken the batch. It then has no effect at all, as on a member that skips it.
  if (is_downgraded_ && recorded_version_ < kClusterVersionZnodes) return Error::kClusterVersionUnavailable;
  log_millis_ = std::max(log_millis_, command.log_millis);
  if (HasAlarm(AlarmType::CORRUPT)) return Error::kCorrupt;
  if (znodes_->state() == nullptr) {
    if (!znodes::IsWellFormedBatch(command.body)) return kMalformed;
    znodes_->Create();
    // Otherwise the batch implies its version, which a member forgets if an older release rewrites its state.
    RecordClusterVersion(std::max(recorded_version_, kClusterVersionZnodes), is_downgraded_);
  }
  // A restore replaces the members without a command.
  znodes_->FollowMembers(members_);
  rest_ = std::make_unique<ZnodesRest>(command.body, HasAlarm(AlarmType::NOSPACE));
  return Error::kNone;
}

const znodes::State* Machine::znodes() const { return znodes_->state(); }

void Machine::SetZnodeObserver(znodes::Observer* observer) { znodes_->SetObserver(observer); }

// ---- Alarms, members, users.

bool Machine::HasAlarm(AlarmType type) const {
  return std::any_of(alarms_.begin(), alarms_.end(), [type](const auto& alarm) { return alarm.second == type; });
}

Error Machine::RunAlarm(const Command& command, std::string& reply) {
  is_cluster_saved_ = false;
  AlarmRequest request;
  if (!Parse(command.body, request)) return kMalformed;
  const bool asks = request.action() == AlarmRequest::GET;
  const Error denied = asks ? auth_.IsUser(command.asker) : auth_.IsRoot(command.asker);
  if (denied != Error::kNone) return denied;
  etcdserverpb::AlarmResponse response;
  const auto add = [&response](uint64_t member, AlarmType type) {
    auto& alarm = *response.add_alarms();
    alarm.set_memberid(member);
    alarm.set_alarm(type);
  };
  const std::pair<uint64_t, AlarmType> alarm(request.memberid(), request.alarm());
  switch (request.action()) {
    case AlarmRequest::GET:
      for (const auto& [member, type] : alarms_) {
        if (request.alarm() == AlarmType::NONE || request.alarm() == type) add(member, type);
      }
      break;
    case AlarmRequest::ACTIVATE:
      // Only alarms that mean something to this machine: others could fill it without end.
      if (alarm.second != AlarmType::NOSPACE && alarm.second != AlarmType::CORRUPT) break;
      alarms_.insert(alarm);
      add(alarm.first, alarm.second);
      break;
    case AlarmRequest::DEACTIVATE:
      if (alarms_.erase(alarm) > 0) add(alarm.first, alarm.second);
      break;
    default:
      break;
  }
  response.AppendToString(&reply);
  return Error::kNone;
}

Error Machine::RunChangeMember(const Command& command, std::string& reply) {
  is_cluster_saved_ = false;
  proto::ChangeMember request;
  if (!Parse(command.body, request)) return kMalformed;
  if (cluster_version() < kClusterVersionLearners) request.clear_learners_max();
  proto::ChangeMemberReply response;
  const Error error = members_.Change(request, *response.mutable_member());
  if (error != Error::kNone) return error;
  if (znodes_->state() != nullptr) {
    if (request.action() == proto::ChangeMember::REFOUND && cluster_version() >= kClusterVersionDisownedSessions) {
      znodes_->state()->DisownSessions();
    }
    znodes_->FollowMembers(members_);
    znodes_->SaveSome(Slice::Whole(work()));
  }
  for (const auto& [id, member] : members_.all()) *response.add_members() = member;
  response.AppendToString(&reply);
  return Error::kNone;
}

Error Machine::RunChangeAuth(const Command& command) {
  proto::ChangeAuth request;
  if (!Parse(command.body, request)) return kMalformed;
  if (!request.has_add_token() && !request.has_keep_tokens()) is_cluster_saved_ = false;
  return auth_.Change(command.asker, request, log_millis_);
}

// ---- The cluster version.

uint32_t Machine::cluster_version() const {
  return std::max(recorded_version_, auth_.was_used() ? kClusterVersionAuth : kClusterVersionFirst);
}

Error Machine::RunSetClusterVersion(const Command& command) {
  proto::SetClusterVersion request;
  if (!Parse(command.body, request)) return kMalformed;
  // The first batch may have overtaken a downgrade that the leader had accepted.
  if (znodes() != nullptr && request.version() < recorded_version_) return Error::kInvalidDowngradeTargetVersion;
  RecordClusterVersion(request.version(), request.is_downgraded());
  return Error::kNone;
}

void Machine::RecordClusterVersion(uint32_t version, bool is_downgraded) {
  recorded_version_ = version;
  is_downgraded_ = is_downgraded;
  is_cluster_saved_ = false;
  are_token_rows_current_ = false;
}

// ---- Questions.

bool Machine::HasExpired(int64_t log_millis) const {
  if (!leases_.Expired(log_millis, 1).empty() || auth_.HasExpired(log_millis)) return true;
  return znodes() != nullptr && !znodes()->is_in_transaction() && znodes()->HasExpired(log_millis);
}

int64_t Machine::bytes() const {
  return store_.engine().bytes() + (znodes() == nullptr ? 0 : znodes()->statistics().bytes);
}

Error Machine::Range(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& response) const {
  if (HasAlarm(AlarmType::CORRUPT)) return Error::kCorrupt;
  return kvsm::Range(store_, request, response);
}

}  // namespace lockstep::kvsm
