#include "server/zookeeper/client_connection.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "server/zookeeper/four_letter_words.h"

namespace lockstep::zookeeper {
namespace {

using znodes::Error;
using znodes::OpCode;

// A client has this long to open a session after it connects. When its connection is being closed, the client has this
// long to read the remaining responses.
constexpr int64_t kDeadlineMicros = 10'000'000;
// A request that gets no response has failed if its client has waited for this long.
constexpr int64_t kPatienceMicros = 50'000;
// A request or response of more than this size is large.
constexpr size_t kLargeBytes = 32 << 10;
constexpr size_t kBytesAheadOfLargeWriteMax = 512 << 10;
// A throttled connection still queues this many bytes of requests, so that the server sees its pings.
constexpr size_t kThrottledQueueBytes = 8 << 10;
// A client trusts its session for two thirds of the timeout after it has last heard from its server. Nothing is sent
// later than this fraction of the timeout after the end of the lease, so the session outlasts that trust.
constexpr int64_t kGracesPerTimeout = 4;

constexpr const char* kBarred = "the client's session is refused until it has ended, because writes may have been lost";
constexpr const char* kRolledBack =
    "the client's session has seen writes that this cluster has lost, and is refused until it expires; start older "
    "copies of the members' files with --force-new-cluster";

// Returns a random session id. It is positive, because ZooKeeper's clients interpret a negative ephemeralOwner as the
// mark of a container or TTL node.
znodes::SessionId DrawSessionId(runtime::Entropy& entropy) { return entropy.DrawBetween(1, INT64_MAX); }

znodes::Password DrawPassword(runtime::Entropy& entropy) {
  znodes::Password password;
  for (size_t i = 0; i < password.size(); i += sizeof(uint64_t)) {
    const uint64_t bits = entropy.Draw();
    std::memcpy(password.data() + i, &bits, sizeof(bits));
  }
  return password;
}

// A session that was opened in read-only mode has this password, by which every member recognizes it. The password
// protects nothing, because such a session owns nothing.
constexpr znodes::Password kReadOnlyPassword = {'r', 'e', 'a', 'd', '-', 'o', 'n', 'l', 'y'};

bool HasSaslAcl(const znodes::Operation& operation) {
  return std::ranges::any_of(operation.acl, [](const znodes::Acl& entry) { return entry.id.scheme == "sasl"; });
}

bool CreatesEphemeral(const znodes::Operation& operation) {
  const auto mode = static_cast<znodes::CreateMode>(operation.mode);
  return znodes::IsCreate(operation.op) &&
         (mode == znodes::CreateMode::kEphemeral || mode == znodes::CreateMode::kEphemeralSequential);
}

// Returns true if the answer to a four-letter word grows with the number of nodes or watches.
bool ListsAll(std::string_view word) { return word == "dump" || word == "wchc" || word == "wchp"; }

bool NeedsMajority(OpCode op) { return znodes::IsWrite(op) || op == OpCode::kSync || op == OpCode::kReconfig; }

// Returns the error of the operation that has made a multi fail, or kOk. `body` is the multi's response.
Error ErrorOfMulti(std::string_view body) {
  znodes::JuteReader in(body);
  while (in.Int() == static_cast<int32_t>(OpCode::kError) && !in.Bool() && in.ok()) {
    in.Int();
    if (const auto error = static_cast<Error>(in.Int()); error != Error::kOk) return error;
  }
  return Error::kOk;
}

// Returns why a request was refused, or "" if `error` is a result that programs act on, such as a missing node.
std::string RefusalOf(Error error) {
  switch (error) {
    case Error::kOk:
    case Error::kNoNode:
    case Error::kBadVersion:
    case Error::kNodeExists:
    case Error::kNotEmpty:
    case Error::kNoWatcher:
      return "";
    case Error::kNoSpace:
      return "the store or its disk is full";
    case Error::kNotReadOnly:
      return "this member has no majority";
    case Error::kNoAuth:
      return "the node's ACL does not permit the request";
    case Error::kAuthFailed:
    case Error::kAuthRequired:
      return "the client's login has failed, or is missing";
    case Error::kSessionExpired:
      return "the session has expired";
    case Error::kMarshallingError:
      return "the request is malformed, or its response is too large";
    default:
      return absl::StrCat("ZooKeeper's error ", static_cast<int>(error));
  }
}

}  // namespace

ClientConnection::ClientConnection(Context& context, ConnectionId id, std::unique_ptr<runtime::Connection> connection,
                                   bool is_on_secure_port)
    : context_(context),
      id_(id),
      address_(connection->peer_address()),
      is_on_secure_port_(is_on_secure_port),
      accepted_wall_millis_(context.clock.ReadWallMillis()),
      credentials_(address_, connection->peer_subject(), context.options),
      channel_(std::move(connection), is_on_secure_port, context.read_space, context.options, context.memory, *this),
      deadline_micros_(context.clock.ReadMonotonic().micros + kDeadlineMicros) {}

ClientConnection::~ClientConnection() { context_.watches.RemoveAll(id_); }

// ---- Opening the session.

bool ClientConnection::OnFirstBytes(std::string_view bytes) {
  if (!IsFourLetterWord(bytes)) return false;
  command_ = bytes;
  stage_ = Stage::kCommand;
  return true;
}

void ClientConnection::OnFrame(std::string_view frame) {
  ++traffic_.packets_received;
  ++context_.traffic.packets_received;
  is_active_ = true;
  refuted_report_ = listing_report_;
  if (AwaitsRetraction()) context_.owner.ReportSoon();
  if (stage_ == Stage::kAccepted) return OnConnectRequest(frame);
  context_.events.Flush();
  OnRequest(frame);
}

void ClientConnection::OnTransfer() {
  // While no ping can arrive, a client shows that it is alive by reading.
  if (is_read_paused_ || has_input_ended_) is_active_ = true;
  Resume();
}

void ClientConnection::OnInputEnded() {
  has_input_ended_ = true;
  Resume();
}

void ClientConnection::OnConnectRequest(std::string_view frame) {
  const std::optional<ConnectRequest> request = DecodeConnectRequest(frame);
  if (!request.has_value()) return Close(absl::InvalidArgumentError("the client's connect request is malformed"));
  session_.is_read_only = request->accepts_read_only && context_.owner.IsReadOnly();
  const std::string why = context_.owner.WhyUnavailable();
  if (!why.empty() && !is_read_only()) return Close(absl::UnavailableError(why));
  if (context_.gate.IsBarred(request->session)) return Close(absl::FailedPreconditionError(kBarred));

  const Options& options = context_.options;
  session_.timeout_millis =
      std::clamp(request->timeout_millis, options.session_timeout_millis_min, options.session_timeout_millis_max);
  has_read_only_flag_ = request->has_read_only_flag;
  last_zxid_seen_ = request->last_zxid_seen;
  is_new_session_ = request->session == 0;
  if (is_new_session_) {
    session_.session = DrawSessionId(context_.entropy);
    session_.password = DrawPassword(context_.entropy);
  } else if (request->password.size() == session_.password.size() && request->session != znodes::kStandIn.id) {
    session_.session = request->session;
    std::ranges::copy(request->password, session_.password.begin());
  } else {
    stage_ = Stage::kOpening;
    return OnOpened(0);
  }
  if (is_read_only()) return OpenReadOnly();
  if (!IsBehindClient()) return SubmitOpen();
  stage_ = Stage::kCatchingUp;
  context_.owner.AwaitFresh(id_);
}

// The local state may be old, so a session that it lacks is not reported as expired. The client tries another member.
void ClientConnection::OpenReadOnly() {
  if (IsBehindClient() || IsInTransaction()) {
    return Close(absl::UnavailableError("this member has no majority, and is too far behind for a read-only client"));
  }
  if (is_new_session_) session_.password = kReadOnlyPassword;
  if (session_.password != kReadOnlyPassword && !KnowsSession()) {
    return Close(absl::UnavailableError("this member has no majority, and cannot verify the client's session"));
  }
  AppendConnectResponse(session_, has_read_only_flag_, channel_.output());
  CountLatency(0);
  CountServed(0);
  stage_ = Stage::kServing;
}

// Returns true if the local state has the client's session, with the client's password.
bool ClientConnection::KnowsSession() const {
  const znodes::State* const state = context_.replica.state();
  const std::optional<znodes::SessionRow> known =
      state == nullptr ? std::nullopt : state->FindSession(session_.session);
  return known.has_value() &&
         CRYPTO_memcmp(known->password.data(), session_.password.data(), session_.password.size()) == 0;
}

bool ClientConnection::IsBehindClient() const {
  const znodes::State* const state = context_.replica.state();
  return last_zxid_seen_ > (state == nullptr ? 0 : state->zxid());
}

void ClientConnection::SubmitOpen() {
  stage_ = Stage::kOpening;
  open_batch_ = context_.batcher.Add(znodes::Open{.connection = id_,
                                                  .is_new = is_new_session_,
                                                  .session = session_.session,
                                                  .password = session_.password,
                                                  .timeout_millis = session_.timeout_millis});
}

void ClientConnection::OnOpened(int64_t epoch) {
  if (stage_ != Stage::kOpening) return;
  if (epoch == 0 && is_new_session_) return Close(absl::AbortedError("the random id of a new session was taken"));
  AppendConnectResponse(epoch == 0 ? ConnectResponse() : session_, has_read_only_flag_, channel_.output());
  CountLatency(deadline_micros_ - kDeadlineMicros);
  CountServed(deadline_micros_ - kDeadlineMicros);
  if (epoch == 0) CountIfRefused(Error::kSessionExpired);
  if (epoch == 0) return Drain(absl::OkStatus());
  stage_ = Stage::kServing;
  epoch_ = epoch;
  AwaitFresh();
  ResumeSoon();
}

// ---- Requests.

void ClientConnection::OnRequest(std::string_view frame) {
  znodes::JuteReader in(frame);
  QueuedRequest queued;
  queued.xid = in.Int();
  queued.op = static_cast<OpCode>(in.Int());
  if (!in.ok()) return Close(absl::InvalidArgumentError("the client sent a frame that is shorter than its header"));
  znodes::Request request;
  queued.refusal = znodes::DecodeRequest(queued.op, in.rest(), request);
  if (queued.op == OpCode::kAuth && queued.refusal != Error::kOk) {
    return Close(absl::InvalidArgumentError("the client's auth request is malformed"));
  }
  if (queued.op == OpCode::kSasl) queued.body = in.rest();  // CanExecute needs the token.
  if (is_read_only() && queued.refusal == Error::kOk && NeedsMajority(queued.op)) queued.refusal = Error::kNotReadOnly;
  queued.has_sasl_acl = HasSaslAcl(request) || std::ranges::any_of(request.steps, HasSaslAcl);
  queued.creates_ephemeral = CreatesEphemeral(request) || std::ranges::any_of(request.steps, CreatesEphemeral);
  if (queued.op == OpCode::kPing) queued.xid = znodes::kPingXid;
  if (queued.op == OpCode::kSync && queued.refusal == Error::kOk) {
    queued.number = ++last_sync_;
    AwaitFresh();
  }
  // Fast path: a read with no request queued before it is executed directly from the frame, without a copy.
  if (stage_ == Stage::kServing && queue_.empty() && !queued.is_write() && CanExecute(queued) &&
      HasRoomFor(queued, request)) {
    return Execute(queued, request);
  }
  if (queued.refusal == Error::kOk) queued.body = in.rest();
  queued.received_micros = context_.clock.ReadMonotonic().micros;
  queue_.Push(std::move(queued));
}

void ClientConnection::AwaitFresh() {
  const bool is_awaiting = last_awaited_sync_ > last_fresh_sync_;
  if (stage_ != Stage::kServing || is_awaiting || last_sync_ == last_fresh_sync_) return;
  last_awaited_sync_ = last_sync_;
  context_.owner.AwaitFresh(id_);
}

void ClientConnection::OnFresh(bool is_fresh) {
  if (!needs_session()) return;
  if (!is_fresh && stage_ == Stage::kServing) {
    last_awaited_sync_ = last_fresh_sync_;  // CheckDeadline tries again.
    return;
  }
  if (!is_fresh) return Close(absl::UnavailableError("this member could not reach a leader with a majority"));
  if (stage_ == Stage::kCatchingUp) {
    if (!IsBehindClient()) return SubmitOpen();
    // A client that has seen more than this cluster has must still learn that its session has expired.
    if (!is_new_session_ && !IsInTransaction()) {
      if (KnowsSession()) {
        context_.gate.Bar(session_.session);
        return Close(absl::FailedPreconditionError(kRolledBack));
      }
      stage_ = Stage::kOpening;
      return OnOpened(0);
    }
    return Close(absl::FailedPreconditionError(
        absl::StrCat("the client has seen zxid 0x", absl::Hex(last_zxid_seen_),
                     ", which this cluster has not reached; it comes from another cluster or from before a restore, "
                     "and must be restarted")));
  }
  last_fresh_sync_ = last_awaited_sync_;
  AwaitFresh();
  ResumeSoon();
}

void ClientConnection::Advance() {
  while (stage_ == Stage::kServing && !queue_.empty() && !queue_.front().is_write()) {
    const QueuedRequest& queued = queue_.front();
    // A read that cannot run yet normally waits. But if a later write of this session has already been submitted, the
    // read runs at once, because that write may be applied next and the read must not see it.
    if (!queue_.has_submitted() && !CanExecute(queued)) break;
    znodes::Request request;
    if (queued.refusal == Error::kOk) znodes::DecodeRequest(queued.op, queued.body, request);
    if (!queue_.has_submitted() && !HasRoomFor(queued, request)) break;
    Execute(queued, request);
    queue_.Pop();
  }
  if (stage_ != Stage::kServing) return;
  if (!queue_.empty() && LacksLogin(queue_.front())) return Execute(queue_.front(), {});
  SubmitWrites();
}

void ClientConnection::SubmitWrites() {
  const auto admit = [this](const QueuedRequest& write, size_t bytes) { return AdmitWrite(write, bytes); };
  const auto estimate = [this](const QueuedRequest& read) -> size_t {
    znodes::Request request;
    if (read.refusal != Error::kOk || znodes::DecodeRequest(read.op, read.body, request) != Error::kOk) return 0;
    return EstimateResponse(request, requester(), *context_.replica.state(), RequestQueue::kPassedBytesMax);
  };
  const bool has_room = !channel_.is_backed_up() && !channel_.is_short(runtime::Account::kResponses);
  queue_.SubmitWrites(last_fresh_sync_, [this](const QueuedRequest& write) { return Submit(write); },
                      {.may_pass_reads = has_room && !IsInTransaction(), .admit = admit, .estimate = estimate});
}

runtime::AdmissionQueue::Turn ClientConnection::AdmitWrite(const QueuedRequest& write, size_t bytes) {
  // On a slow link, a large write delays the renewal of the lease. So it waits until the lease is being renewed, and no
  // more is ahead of it than has lately been carried in a fraction of the lease.
  const bool is_large = write.body.size() > kLargeBytes;
  const size_t bytes_ahead_max = std::min(kBytesAheadOfLargeWriteMax, ShareBytes(context_.options));
  const bool may_take_lost_lock = write.creates_ephemeral && !context_.gate.admits_ephemerals();
  if (may_take_lost_lock || (is_large && !context_.batcher.lease().is_renewing())) {
    context_.owner.ResumeWithLease(id_);
    return nullptr;
  }
  if (turn_ != nullptr || awaits_turn_) return std::exchange(turn_, nullptr);
  const runtime::AdmissionQueue::Request request{.source = channel_.number(),
                                                 .bytes = bytes,
                                                 .logged_bytes = write.body.size(),
                                                 .timeout_micros = int64_t{session_.timeout_millis} * 1000,
                                                 .is_patient = true,
                                                 .bytes_ahead_max = is_large ? bytes_ahead_max : SIZE_MAX,
                                                 .prompt_micros = int64_t{context_.options.lease_millis} * 1000 / 3,
                                                 .tag = context_.write_tag};
  if (runtime::AdmissionQueue::Turn turn = context_.writes.TryEnter(request)) return turn;
  awaits_turn_ = true;
  context_.writes.Wait(request, [this, is_alive = lifetime_.alive()](const runtime::AdmissionQueue::Turn& turn) {
    if (!*is_alive || stage_ != Stage::kServing) return false;
    awaits_turn_ = false;
    turn_ = turn;
    SubmitWrites();
    return std::exchange(turn_, nullptr) != turn;
  });
  return nullptr;
}

bool ClientConnection::LacksLogin(const QueuedRequest& request) const {
  return !credentials_.is_admitted() && request.op != OpCode::kAuth && request.op != OpCode::kSasl;
}

bool ClientConnection::CanExecute(const QueuedRequest& request) {
  if (request.op == OpCode::kSync && request.number > last_fresh_sync_) return false;
  if (channel_.is_backed_up()) return false;
  if (request.op == OpCode::kSasl && !PrepareSasl(request)) return false;
  if (request.op == OpCode::kPing || !IsInTransaction()) return true;
  context_.owner.ResumeAfterTransaction(id_);
  return false;
}

bool ClientConnection::HasRoomFor(const QueuedRequest& queued, const znodes::Request& request) {
  // The estimate costs a second read, which a connection that holds little may skip while the server has memory.
  if (channel_.charged_bytes() <= runtime::MemoryBudget::kAllowanceBytes &&
      !channel_.is_short(runtime::Account::kResponses))
    return true;
  return queued.refusal != Error::kOk ||
         EstimateResponse(request, requester(), *context_.replica.state(), kLargeBytes) <= kLargeBytes ||
         channel_.MayProduce();
}

bool ClientConnection::is_local_session() const { return is_read_only() && session_.password == kReadOnlyPassword; }

Requester ClientConnection::requester() const {
  return {id_, is_local_session() ? 0 : session_.session, credentials_.identities(), context_.response_bytes_max()};
}

void ClientConnection::Execute(const QueuedRequest& queued, const znodes::Request& request) {
  const znodes::State& state = *context_.replica.state();
  CountResponse(queued);
  if (queued.op != OpCode::kPing || LacksLogin(queued)) CountServed(queued.received_micros);
  if (LacksLogin(queued)) {
    Respond(queued.xid, 0, Error::kAuthRequired);
    Drain(absl::UnauthenticatedError("the client has not logged in as --zookeeper-enforce-auth-schemes requires"));
  } else if (queued.op == OpCode::kCloseSession) {
    // Only a read-only connection answers this request itself.
    Respond(queued.xid, state.zxid(), is_local_session() ? Error::kOk : Error::kNotReadOnly);
    Drain(absl::OkStatus());
  } else if (queued.refusal == Error::kUnimplemented) {
    Respond(queued.xid, kUnknownZxid, queued.refusal);
    Drain(absl::UnimplementedError(absl::StrCat("the client sent the unknown opcode ", static_cast<int>(queued.op))));
  } else if (queued.refusal != Error::kOk || queued.op == OpCode::kPing) {
    Respond(queued.xid, state.zxid(), queued.refusal);
  } else if (queued.op == OpCode::kReconfig) {
    Respond(queued.xid, state.zxid(), Error::kReconfigDisabled);
  } else if (queued.op == OpCode::kSasl) {
    StepSasl(queued.xid, request);
  } else if (queued.op == OpCode::kAuth) {
    Login(queued.xid, request);
  } else {
    const auto [error, exceeded] =
        ExecuteLocally(queued.xid, request, requester(), state, context_.watches, channel_.queue());
    CountIfRefused(error);
    if (exceeded == ExceededLimit::kResponse)
      context_.memory->Count(runtime::MemoryStrike::kResponseTooLarge, runtime::Account::kResponses);
    if (exceeded == ExceededLimit::kWatches) {
      return Close(absl::ResourceExhaustedError(
          "the client's watches exceed the memory limit for watches; add memory, or raise --max-watch-bytes"));
    }
    channel_.Charge(queue_.bytes());
  }
}

void ClientConnection::Login(int32_t xid, const znodes::Request& request) {
  absl::Status status = absl::UnauthenticatedError("the client sent a digest login without a user and password");
  if (request.data.has_value() || request.scheme != "digest") {
    status = credentials_.Login(request.scheme, request.data.value_or(""));
  }
  Respond(xid, 0, status.ok() ? Error::kOk : Error::kAuthFailed);
  if (!status.ok()) Drain(std::move(status));
}

bool ClientConnection::PrepareSasl(const QueuedRequest& queued) {
  if (awaits_work_) return false;
  znodes::Request request;
  if (znodes::DecodeRequest(queued.op, queued.body, request) != Error::kOk) return true;
  std::function<void()> work = credentials_.PrepareSasl(request.data.value_or(""));
  awaits_work_ = work != nullptr;
  if (awaits_work_) context_.owner.RunAside(id_, std::move(work));
  return !awaits_work_;
}

void ClientConnection::OnWorkDone() {
  awaits_work_ = false;
  Resume();
}

void ClientConnection::StepSasl(int32_t xid, const znodes::Request& request) {
  const auto token = credentials_.StepSasl(request.data.value_or(""), context_.entropy);
  if (token.ok()) return AppendSaslResponse(xid, Error::kOk, *token, channel_.output());
  const Options& options = context_.options;
  const bool is_required = std::ranges::contains(options.required_schemes, "sasl");
  if (!options.has_sasl() || (options.allows_failed_sasl && !is_required)) {
    // The client goes on without a sasl identity. The operator learns why when the connection ends.
    drain_reason_.Update(absl::UnauthenticatedError(absl::StrCat("it had no SASL login: ", token.status().message())));
    return AppendSaslResponse(xid, Error::kOk, std::nullopt, channel_.output());
  }
  AppendSaslResponse(xid, is_required ? Error::kAuthRequired : Error::kAuthFailed, std::nullopt, channel_.output());
  CountIfRefused(Error::kAuthFailed);
  Drain(token.status());
}

int64_t ClientConnection::Submit(const QueuedRequest& write) {
  const bool is_marked = (write.has_sasl_acl || write.op == OpCode::kSetAcl) && context_.replica.status().allows_sasl;
  const std::string marked = is_marked ? credentials_.EncodeWith(znodes::kSaslAllowed) : "";
  return context_.batcher.Add(znodes::Write{.session = session_.session,
                                            .epoch = epoch_,
                                            .number = write.number,
                                            .identities = is_marked ? marked : credentials_.encoded(),
                                            .op = write.op,
                                            .body = write.body},
                              write.turn);
}

void ClientConnection::OnWrite(const znodes::Write& write, Error error, std::string_view body) {
  context_.events.Flush();
  if (stage_ != Stage::kServing) return;
  // Each connection that opens a session gets a new epoch number. The state machine applies a session's writes
  // once and in order, and only if they carry the session's latest epoch. The applied write must therefore be the
  // oldest unanswered one that this connection has submitted.
  LOCKSTEP_CHECK(write.epoch == epoch_ && queue_.has_submitted() && queue_.front().number == write.number);
  Respond(queue_.front().xid, context_.replica.state()->zxid(), error, body);
  CountResponse(queue_.front());
  CountServed(queue_.front().received_micros);
  if (write.op == OpCode::kMulti && error == Error::kOk) CountIfRefused(ErrorOfMulti(body));
  queue_.Pop();
  if (write.op == OpCode::kCloseSession) {
    epoch_ = 0;
    return Drain(absl::OkStatus());
  }
  Advance();
  ResumeSoon();
}

void ClientConnection::OnBatchesLost(int64_t last_lost_batch) {
  if (stage_ != Stage::kServing) return;
  queue_.Resubmit(last_lost_batch, [this](const QueuedRequest& write) { return Submit(write); });
}

bool ClientConnection::MayRead(std::span<const znodes::Acl> acl) const {
  return znodes::Permits(acl, znodes::kPermitRead, credentials_.identities());
}

void ClientConnection::OnEvents(const SharedSpan& events, size_t count, size_t receivers) {
  if (stage_ != Stage::kServing) return;
  channel_.queue().Share(events, receivers);
  traffic_.packets_sent += static_cast<int64_t>(count);
  context_.traffic.packets_sent += static_cast<int64_t>(count);
  if (channel_.Charge(queue_.bytes())) ResumeSoon();
}

void ClientConnection::OnSessionEnded() {
  if (epoch_ != 0) Close(absl::OkStatus());
}

// ---- Output.

void ClientConnection::Respond(int32_t xid, znodes::Zxid zxid, Error error, std::string_view body) {
  std::string& out = channel_.output();
  const size_t response = BeginResponse(xid, zxid, out);
  out.append(body);
  EndResponse(response, error, out);
  CountIfRefused(error);
}

void ClientConnection::CountResponse(const QueuedRequest& request) {
  traffic_.last_op = request.op;
  if (request.xid >= 0) traffic_.last_xid = request.xid;
  traffic_.last_zxid = context_.replica.state()->zxid();
  CountLatency(request.received_micros);
}

// Records the latency of one request. `received_micros` is 0 for a request that was answered without queuing.
void ClientConnection::CountLatency(int64_t received_micros) {
  const int64_t millis = received_micros == 0 ? 0 : (context_.clock.ReadMonotonic().micros - received_micros) / 1000;
  traffic_.CountResponse(millis);
  context_.traffic.CountResponse(millis);
  held_.OnResponse(received_micros == 0 ? INT64_MAX : received_micros);
  is_active_ = true;
}

void ClientConnection::CountServed(int64_t received_micros, std::string_view error) {
  ServedRequests& served = context_.served;
  ++served.ended;
  if (received_micros != 0)
    served.slowest_micros = std::max(served.slowest_micros, context_.clock.ReadMonotonic().micros - received_micros);
  if (error.empty()) return;
  ++served.failed;
  served.error = error;
}

void ClientConnection::CountIfRefused(Error error) {
  if (const std::string reason = RefusalOf(error); !reason.empty()) context_.served.Refuse(reason);
}

void ClientConnection::CountUnanswered(const absl::Status& why) {
  if (absl::IsInvalidArgument(why) || absl::IsFailedPrecondition(why) || absl::IsResourceExhausted(why)) {
    // The request that the server objects to may not be queued.
    for (size_t left = std::max<size_t>(queue_.size(), 1); left > 0; --left) {
      CountServed(0);
      context_.served.Refuse(std::string(why.message()));
    }
    return;
  }
  const bool is_unavailable = absl::IsUnavailable(why) && !is_broken_;
  const int64_t now = context_.clock.ReadMonotonic().micros;
  // A client that gives up at once has only itself to blame.
  const auto count = [&](int64_t received_micros) {
    CountServed(received_micros, is_unavailable ? std::string(why.message())
                                 : now - received_micros > kPatienceMicros
                                     ? "the connection was closed before the response"
                                     : "");
  };
  if (stage_ == Stage::kCatchingUp || stage_ == Stage::kOpening || (stage_ == Stage::kAccepted && is_unavailable))
    count(deadline_micros_ - kDeadlineMicros);
  for (const QueuedRequest& queued : queue_.requests()) {
    if (queued.op != OpCode::kPing) count(queued.received_micros);
  }
}

void ClientConnection::ResumeSoon() {
  if (!std::exchange(is_resume_scheduled_, true)) context_.owner.ResumeSoon(id_);
}

void ClientConnection::Resume() {
  context_.events.Flush();
  is_resume_scheduled_ = false;
  if (stage_ == Stage::kCommand) {
    if (IsInTransaction()) return context_.owner.ResumeAfterTransaction(id_);
    if (ListsAll(command_) && !channel_.MayProduce()) return;
    channel_.output() = context_.owner.RunCommand(command_);
    Drain(absl::OkStatus());
  }
  // Update the buffer budget with the current buffer sizes. If output has been sent, this may end the backpressure.
  if (stage_ == Stage::kClosed || !channel_.Charge(queue_.bytes())) return;
  Advance();
  if (has_input_ended_ && queue_.empty() && (stage_ == Stage::kAccepted || stage_ == Stage::kServing))
    Drain(absl::OkStatus());
  if (is_shutting_down_ && stage_ < Stage::kDraining && queue_.empty()) Drain(absl::OkStatus());
  if (stage_ == Stage::kClosed || !channel_.Charge(queue_.bytes())) return;
  Flush();
  if (stage_ == Stage::kDraining && channel_.unsent_bytes() == 0) return Close(drain_reason_);
  const bool is_throttled = channel_.is_backed_up() || channel_.is_short(runtime::Account::kRequests);
  is_read_paused_ = queue_.size() >= context_.options.requests_in_flight_max ||
                    queue_.bytes() >= (is_throttled ? kThrottledQueueBytes : ShareBytes(context_.options) / 4);
  channel_.SetReadPaused(is_read_paused_);
}

// Sends the buffered output. A response implies that the session was alive when the request arrived, which only the
// lease guarantees.
void ClientConnection::Flush() {
  const size_t bytes = channel_.queue().size();
  if (bytes == 0) return;
  const int64_t overdue_micros = context_.batcher.lease().overdue_micros();
  size_t held_bytes = 0;
  if (epoch_ == 0 || (overdue_micros < 0 && !AwaitsRetraction())) {
    held_ = {};
  } else {
    const int64_t now = context_.clock.ReadMonotonic().micros;
    held_.Hold(bytes, now);
    const bool is_in_grace = overdue_micros < int64_t{session_.timeout_millis} * 1000 / kGracesPerTimeout;
    held_bytes = bytes - (is_in_grace && !AwaitsRetraction() ? held_.BytesBefore(now - overdue_micros) : 0);
    if (held_bytes > 0) context_.owner.ResumeWithLease(id_);
    if (held_bytes == bytes) return;
  }
  traffic_.last_sent_wall_millis = context_.clock.ReadWallMillis();
  channel_.Flush(held_bytes);
  held_.OnSent(bytes - channel_.queue().size());
}

// ---- Closing.

void ClientConnection::Drain(absl::Status why) {
  if (stage_ >= Stage::kDraining) return;
  stage_ = Stage::kDraining;
  if (!why.ok()) drain_reason_ = std::move(why);
  deadline_micros_ = context_.clock.ReadMonotonic().micros + kDeadlineMicros;
  channel_.IgnoreInput();
  ResumeSoon();
}

void ClientConnection::Shutdown() {
  is_shutting_down_ = true;
  channel_.IgnoreInput();
  ResumeSoon();
}

void ClientConnection::CheckDeadline(int64_t now_micros) {
  // The record that opens the session is not resubmitted, because a late duplicate could revive a session that has
  // ended. The client must retry instead.
  if (stage_ == Stage::kOpening && context_.batcher.IsGivenUp(open_batch_)) {
    return Close(absl::UnavailableError("the request to open a session was lost on its way to the leader"));
  }
  AwaitFresh();
  channel_.Reapportion();
  // The client's pings are behind a frame that the server does not read yet, or behind writes that it has yet to serve.
  const bool awaits_write = is_read_paused_ && !queue_.empty() && queue_.front().is_write();
  if (channel_.awaits_room() || (awaits_write && !channel_.is_backed_up())) is_active_ = true;
  if (stage_ == Stage::kServing && is_read_only()) {
    if (is_active_) deadline_micros_ = now_micros + int64_t{session_.timeout_millis} * 1000;
    if (now_micros >= deadline_micros_) return Close(absl::OkStatus());
  }
  // A client may take any time to read its last responses, as long as it keeps reading.
  if (stage_ == Stage::kDraining &&
      channel_.unsent_bytes() < std::exchange(undrained_bytes_, channel_.unsent_bytes())) {
    deadline_micros_ = now_micros + kDeadlineMicros;
  }
  if (stage_ == Stage::kServing || now_micros < deadline_micros_) return;
  Close(absl::DeadlineExceededError(stage_ == Stage::kDraining ? "the client did not read its last response"
                                                               : "the client got no session within ten seconds"));
}

void ClientConnection::Close(const absl::Status& why) {
  if (stage_ < Stage::kDraining) CountUnanswered(why);
  if (std::exchange(stage_, Stage::kClosed) == Stage::kClosed) return;
  channel_.IgnoreInput();
  context_.owner.Remove(id_, why.ok() ? drain_reason_ : why);
}

bool ClientConnection::TakeActivity() {
  // A large request on a slow link can take longer than the session's timeout.
  const bool has_received = channel_.TakeProgress();
  return std::exchange(is_active_, false) || has_received;
}

bool ClientConnection::IsInTransaction() const {
  const znodes::State* const state = context_.replica.state();
  return state != nullptr && state->is_in_transaction();
}

}  // namespace lockstep::zookeeper
