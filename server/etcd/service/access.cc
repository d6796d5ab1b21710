#include "server/etcd/service/access.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <deque>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "core/check.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/jwt.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {

using kvsm::Asker;
using kvsm::Error;

enum class Access::Requirement : uint8_t {
  kNothing,  // The service identifies the caller itself, or needs no identity.
  kUser,
  kRoot,  // The caller must have the role "root".
};

struct Access::Row {
  std::string_view method;
  Requirement requirement;
  bool reads_keys = false;  // The response is taken from this member's own keys or leases.
};

namespace {

constexpr bool kReadsKeys = true;
constexpr std::string_view kWatchMethod = "/etcdserverpb.Watch/Watch";

// This limits the total bytes buffered by all streams whose callers are still waiting for the access check. Each
// message counts as its size plus kHeldMessageOverheadBytes.
constexpr size_t kHeldBytesMax = 16 << 20;
constexpr size_t kHeldMessageOverheadBytes = 64;
const RpcStatus kTooMuchHeld = {RpcCode::kUnavailable,
                                "lockstep: too many requests wait for this member to catch up; try another member"};

// An auth token is stored with its time to live (TTL) plus a margin of TTL/20. Using a token extends its lifetime with
// a Raft log entry, but at most once every TTL/25. The margin covers the uses that are not logged, so a token expires
// between TTL and 1.05 * TTL after its last use.
constexpr int64_t kTtlMarginDivisor = 20;
constexpr int64_t kKeepAliveDivisor = 25;

}  // namespace

// Returns what the method `name` requires of its caller. The requirements match those of etcd 3.5.32 and later.
const Access::Row& Access::RowOf(std::string_view name) {
  static constexpr Row kRows[] = {
      {"/etcdserverpb.KV/Range", Requirement::kUser, kReadsKeys},
      {"/etcdserverpb.KV/RangeStream", Requirement::kUser, kReadsKeys},
      {"/etcdserverpb.KV/Put", Requirement::kUser},
      {"/etcdserverpb.KV/DeleteRange", Requirement::kUser},
      {"/etcdserverpb.KV/Txn", Requirement::kUser, kReadsKeys},
      {"/etcdserverpb.KV/Compact", Requirement::kRoot},
      {"/etcdserverpb.Lease/LeaseGrant", Requirement::kUser},
      {"/etcdserverpb.Lease/LeaseRevoke", Requirement::kUser},
      {"/etcdserverpb.Lease/LeaseKeepAlive", Requirement::kUser},
      {"/etcdserverpb.Lease/LeaseTimeToLive", Requirement::kUser, kReadsKeys},
      {"/etcdserverpb.Lease/LeaseLeases", Requirement::kUser, kReadsKeys},
      // Each watch on a stream is authorized separately.
      {kWatchMethod, Requirement::kNothing, kReadsKeys},
      {"/v3lockpb.Lock/Lock", Requirement::kUser, kReadsKeys},
      {"/v3lockpb.Lock/Unlock", Requirement::kUser},
      {"/v3electionpb.Election/Campaign", Requirement::kUser, kReadsKeys},
      {"/v3electionpb.Election/Proclaim", Requirement::kUser},
      {"/v3electionpb.Election/Leader", Requirement::kUser, kReadsKeys},
      {"/v3electionpb.Election/Observe", Requirement::kUser, kReadsKeys},
      {"/v3electionpb.Election/Resign", Requirement::kUser},
      {"/etcdserverpb.Cluster/MemberList", Requirement::kUser},
      // The leader checks the caller's role a second time before it changes the membership.
      {"/etcdserverpb.Cluster/MemberAdd", Requirement::kRoot},
      {"/etcdserverpb.Cluster/MemberRemove", Requirement::kRoot},
      {"/etcdserverpb.Cluster/MemberUpdate", Requirement::kRoot},
      {"/etcdserverpb.Cluster/MemberPromote", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/Status", Requirement::kUser},
      // Any user may list alarms. Raising or clearing one requires root.
      {"/etcdserverpb.Maintenance/Alarm", Requirement::kUser},
      {"/etcdserverpb.Maintenance/Defragment", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/Hash", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/HashKV", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/Snapshot", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/MoveLeader", Requirement::kRoot},
      {"/etcdserverpb.Maintenance/Downgrade", Requirement::kRoot},
      {"/etcdserverpb.Auth/Authenticate", Requirement::kNothing},
      {"/etcdserverpb.Auth/AuthEnable", Requirement::kRoot},
      {"/etcdserverpb.Auth/AuthDisable", Requirement::kRoot},
      // As in etcd 3.7, a client may ask whether it must log in.
      {"/etcdserverpb.Auth/AuthStatus", Requirement::kNothing},
      {"/etcdserverpb.Auth/UserAdd", Requirement::kRoot},
      // Users may read their own roles and the permissions of those roles.
      {"/etcdserverpb.Auth/UserGet", Requirement::kUser},
      {"/etcdserverpb.Auth/RoleGet", Requirement::kUser},
      {"/etcdserverpb.Auth/UserList", Requirement::kRoot},
      {"/etcdserverpb.Auth/UserDelete", Requirement::kRoot},
      {"/etcdserverpb.Auth/UserChangePassword", Requirement::kRoot},
      {"/etcdserverpb.Auth/UserGrantRole", Requirement::kRoot},
      {"/etcdserverpb.Auth/UserRevokeRole", Requirement::kRoot},
      {"/etcdserverpb.Auth/RoleAdd", Requirement::kRoot},
      {"/etcdserverpb.Auth/RoleList", Requirement::kRoot},
      {"/etcdserverpb.Auth/RoleDelete", Requirement::kRoot},
      {"/etcdserverpb.Auth/RoleGrantPermission", Requirement::kRoot},
      {"/etcdserverpb.Auth/RoleRevokePermission", Requirement::kRoot},
  };
  const auto* const row = std::find_if(std::begin(kRows), std::end(kRows),
                                       [name](const Row& candidate) { return candidate.method == name; });
  LOCKSTEP_CHECK(row != std::end(kRows));  // Every method needs a row in the table.
  return *row;
}

// ---- Authentication.

std::string Access::HashOf(std::string_view token) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum;
  unsigned size = 0;
  EVP_Digest(token.data(), token.size(), sum.data(), &size, EVP_sha256(), nullptr);
  return {sum.begin(), sum.begin() + size};
}

Error Access::Identify(const RpcControl& call, Asker& asker) {
  asker = {};
  const RpcMetadata& metadata = call.metadata();
  if (metadata.token.empty()) {
    // Identify the caller even while authentication is disabled: once users exist, it may be enabled by the time the
    // command is applied.
    if (auth().was_used() && options_.certificates_name_users && !metadata.peer_name.empty()) {
      asker = {Asker::Kind::kUser, metadata.peer_name, std::numeric_limits<uint64_t>::max()};
    }
    return Error::kNone;
  }
  if (!auth().enabled()) return Error::kNone;
  constexpr std::string_view kBearer = "Bearer ";
  std::string_view token = metadata.token;
  if (token.starts_with(kBearer)) token.remove_prefix(kBearer.size());
  if (options_.jwt != nullptr) {
    const auto claims = options_.jwt->Verify(token, clock_.ReadWallMillis() / 1000);
    if (!claims.has_value()) return Error::kInvalidAuthToken;
    if (claims->cluster_id != 0 && claims->cluster_id != options_.cluster_id) return Error::kInvalidAuthToken;
    asker = {Asker::Kind::kUser, claims->user, claims->revision};
    return Error::kNone;
  }
  const std::string hash = HashOf(token);
  const kvsm::proto::AuthToken* const known = auth().FindToken(hash);
  if (known == nullptr) return Error::kInvalidAuthToken;
  KeepAlive(hash, known->ttl_millis());
  asker = {Asker::Kind::kUser, known->user(), auth().revision()};
  return Error::kNone;
}

Asker Access::Of(const RpcControl& call) {
  Asker asker;
  Identify(call, asker);
  return asker;
}

// Returns the identity under which this member proposes its own commands. While authentication is disabled, they carry
// no identity, because cluster version 1 has none.
Asker Access::Own() const { return auth().enabled() ? Asker::Member() : Asker(); }

// ---- Extending the lifetime of auth tokens that are in use.

int64_t Access::StoredTtlMillis(int64_t ttl_millis) { return ttl_millis + ttl_millis / kTtlMarginDivisor; }

void Access::OnGiven(const std::string& hash) { kept_[hash] = clock_.ReadMonotonic().micros; }

void Access::KeepAlive(const std::string& hash, int64_t ttl_millis) {
  const int64_t now = clock_.ReadMonotonic().micros;
  const auto [at, is_new] = kept_.emplace(hash, now);
  if (!is_new && now - at->second < ttl_millis * 1000 / kKeepAliveDivisor) return;
  at->second = now;
  to_keep_.mutable_keep_tokens()->add_hashes(hash);
  if (!keep_.is_set()) keep_.Set(0, [this] { Flush(); });
}

void Access::Flush() {
  const kvsm::proto::ChangeAuth change = std::exchange(to_keep_, {});
  submitter_.Submit(Own(), kvsm::CommandKind::kChangeAuth, change.SerializeAsString(),
                    [this, change](const RpcStatus& status, const kvsm::Reply&) {
                      if (status.ok()) return;
                      // The command that extends these tokens has failed. Forget the attempt, so that their next use
                      // triggers a new one.
                      for (const std::string& hash : change.keep_tokens().hashes()) kept_.erase(hash);
                    });
  std::erase_if(kept_, [this](const auto& entry) { return auth().FindToken(entry.first) == nullptr; });
}

// ---- Authorization.

Error Access::CheckCaller(const RpcControl& call, const Row& row) {
  // Refuse calls that read this member's keys or leases if the member has a CORRUPT alarm.
  const uint64_t self = MemberOf(options_.self);
  if (row.reads_keys && machine_.state()->alarms().contains({self, etcdserverpb::CORRUPT})) return Error::kCorrupt;
  Asker asker;
  const Error error = Identify(call, asker);
  if (row.requirement == Requirement::kNothing) return Error::kNone;
  if (error != Error::kNone) return error;
  return row.requirement == Requirement::kRoot ? auth().IsRoot(asker) : auth().IsUser(asker);
}

bool Access::AdmitsNow(const RpcControl& call, const Row& row) {
  if (IsHeldBack(call, row)) return false;
  const bool has_token = !call.metadata().token.empty();
  // Wait before judging the token: this member may lag and not have applied AuthEnable yet.
  if (has_token && !auth().enabled()) return false;
  Asker asker;
  return (!has_token || Identify(call, asker) == Error::kNone) && CheckCaller(call, row) == Error::kNone;
}

void Access::AdmitLater(std::shared_ptr<RpcCall> call, const Row& row, std::function<void(Error error)> done) {
  if (IsHeldBack(*call, row)) {
    const int64_t deadline = clock_.ReadMonotonic().micros + options_.request_timeout_micros;
    parked_.push_back({std::move(call), &row, deadline, std::move(done)});
    if (!release_.is_set()) release_.Set(options_.poll_micros(), [this] { ReleaseParked(); });
    return;
  }
  reads_.Await([this, call = std::move(call), &row, done = std::move(done)](const RpcStatus& barrier) {
    if (call->ended()) return;
    // If this member could not catch up with the leader, check the caller against its possibly stale users and roles.
    // Without AuthEnable, however, it would pass the call on as one without a token.
    const bool drops_token = !call->metadata().token.empty() && !auth().enabled();
    if (!barrier.ok() && drops_token && row.requirement != Requirement::kNothing) return done(Error::kTimeout);
    done(CheckCaller(*call, row));
  });
}

// ---- Calls that arrive while the member starts.

bool Access::IsHeldBack(const RpcControl& call, const Row& row) const {
  if (call.metadata().connection != 0 && options_.awaits_auth != nullptr && options_.awaits_auth()) return true;
  if (row.reads_keys) return !is_open_;
  return !reads_.caught_up() && (options_.had_users || auth().was_used());
}

void Access::OnCaughtUp() {
  if (!parked_.empty()) release_.Set(0, [this] { ReleaseParked(); });
}

void Access::Open() {
  is_open_ = true;
  OnCaughtUp();
}

void Access::ReleaseParked() {
  const int64_t now = clock_.ReadMonotonic().micros;
  for (Parked& parked : std::exchange(parked_, {})) {
    if (parked.call->ended()) continue;
    if (!IsHeldBack(*parked.call, *parked.row)) {
      AdmitLater(std::move(parked.call), *parked.row, std::move(parked.done));
    } else if (now >= parked.deadline_micros && parked.row->method != kWatchMethod) {
      parked.done(Error::kTimeout);
    } else {
      parked_.push_back(std::move(parked));
    }
  }
  if (!parked_.empty()) release_.Set(options_.poll_micros(), [this] { ReleaseParked(); });
}

// Buffers the messages of a stream until its caller has passed the access check.
class Access::Held final : public RpcStream {
 public:
  // `access` outlives this object.
  Held(std::shared_ptr<RpcCall> call, RpcBegin begin, Access& access)
      : call_(std::move(call)), begin_(std::move(begin)), access_(access), total_bytes_(access.held_bytes_) {}
  ~Held() override {
    lifetime_.End();
    total_bytes_ -= bytes_;
  }

  void OnMessage(std::string_view message) override {
    if (is_replayed_) return stream_->OnMessage(message);
    const size_t bytes = message.size() + kHeldMessageOverheadBytes;
    if (total_bytes_ + bytes > kHeldBytesMax) return call_->Finish(kTooMuchHeld);
    bytes_ += bytes;
    total_bytes_ += bytes;
    messages_.emplace_back(message);
  }
  void OnHalfClosed() override {
    half_closed_ = true;
    if (is_replayed_) stream_->OnHalfClosed();
  }
  void OnProgress() override {
    if (stream_ != nullptr) stream_->OnProgress();
  }
  void OnEnded() override {
    if (stream_ != nullptr) stream_->OnEnded();
  }

  std::function<void(Error)> Ready() {
    return lifetime_.Guard([this](Error error) {
      if (error != Error::kNone) return call_->Finish(StatusOf(error));
      StartStream();
    });
  }

 private:
  // Starts the RPC method's stream handler, and passes it the client's messages that were buffered while the call
  // waited for the access check, a bounded number per event loop iteration. If the handler finishes the call
  // meanwhile, the transport may destroy this object at once. The local shared pointers keep the call and the stream
  // alive in that case.
  void StartStream() {
    const std::shared_ptr<RpcCall> call = call_;
    const std::shared_ptr<const bool> alive = lifetime_.alive();
    const std::shared_ptr<RpcStream> stream = begin_(call);
    if (stream == nullptr || !*alive) return;
    stream_ = stream;
    SliceScheduler& slices = access_.slices_;
    const std::shared_ptr<kvsm::Machine> keys = access_.machine_.state();
    if (!Replay(slices.Now(), keys->work())) return;
    slices.Later(
        keys, [this, alive, &work = keys->work()](const kvsm::Slice& slice) { return *alive && Replay(slice, work); });
  }

  // Delivers buffered messages until the time slice expires, and counts each as one unit of `work`. Returns true if
  // more remain.
  bool Replay(const kvsm::Slice& slice, kvsm::Work& work) {
    const std::shared_ptr<RpcCall> call = call_;
    const std::shared_ptr<const bool> alive = lifetime_.alive();
    const std::shared_ptr<RpcStream> stream = stream_;
    while (*alive && !call->ended() && !messages_.empty()) {
      if (slice.is_over()) return true;
      const std::string message = std::move(messages_.front());
      messages_.pop_front();
      bytes_ -= message.size() + kHeldMessageOverheadBytes;
      total_bytes_ -= message.size() + kHeldMessageOverheadBytes;
      work.Spend(1);
      stream->OnMessage(message);
    }
    if (!*alive || call->ended()) return false;
    is_replayed_ = true;
    if (half_closed_) stream->OnHalfClosed();
    return false;
  }

  const std::shared_ptr<RpcCall> call_;
  const RpcBegin begin_;
  Access& access_;
  std::shared_ptr<RpcStream> stream_;
  std::deque<std::string> messages_;
  size_t bytes_ = 0;
  size_t& total_bytes_;
  bool half_closed_ = false;
  bool is_replayed_ = false;
  runtime::Lifetime lifetime_;
};

RpcMethod Access::Guard(const std::string& name, const RpcMethod& method) {
  const Row& row = RowOf(name);
  if (const auto* const unary = std::get_if<RpcUnary>(&method)) {
    return RpcUnary([this, &row, inner = *unary](std::string_view request, std::shared_ptr<RpcCall> call) {
      if (AdmitsNow(*call, row)) return inner(request, std::move(call));
      AdmitLater(call, row, [inner, call, request = std::string(request)](Error error) {
        if (error != Error::kNone) return call->Finish(StatusOf(error));
        inner(request, call);
      });
    });
  }
  return RpcBegin(
      [this, &row, inner = std::get<RpcBegin>(method)](std::shared_ptr<RpcCall> call) -> std::unique_ptr<RpcStream> {
        if (AdmitsNow(*call, row)) return inner(std::move(call));
        auto held = std::make_unique<Held>(call, inner, *this);
        AdmitLater(std::move(call), row, held->Ready());
        return held;
      });
}

}  // namespace lockstep::server
