#include "server/zookeeper/sim/judge.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "server/zookeeper/sim/evidence.h"

namespace lockstep::sim::zk {
namespace {

using znodes::CreateMode;
using znodes::Error;
using znodes::JuteWriter;
using znodes::OpCode;
using znodes::model::Model;
using znodes::model::Outcome;

// Decodes a request. The strings of the result point into `body`.
znodes::Request Decoded(OpCode op, std::string_view body) {
  znodes::Request request;
  LOCKSTEP_CHECK(znodes::DecodeRequest(op, body, request) == Error::kOk);
  return request;
}

constexpr znodes::Id kSkipsAcls{"super", "skipACL"};

bool IsLogin(OpCode op) { return op == OpCode::kAuth || op == OpCode::kSasl; }

bool IsSetWatches(OpCode op) { return op == OpCode::kSetWatches || op == OpCode::kSetWatches2; }

bool IsSequentialCreate(const znodes::Request& request) {
  const auto mode = static_cast<CreateMode>(request.mode);
  return znodes::IsCreate(request.op) &&
         (mode == CreateMode::kPersistentSequential || mode == CreateMode::kEphemeralSequential ||
          mode == CreateMode::kPersistentSequentialWithTtl);
}

// An expected event has the zxid 0 if setWatches reports it as missed. The zxid of such an event is unspecified, so it
// is not compared.
bool IsSameEvent(const Event& received, const Event& expected) {
  return received.type == expected.type && received.path == expected.path &&
         (expected.zxid == 0 || received.zxid == expected.zxid);
}

}  // namespace

Judge::Judge(Context& context, const Target& target, std::string address, Handshake request)
    : context_(context),
      ledger_(*target.ledger),
      server_(target.server),
      handshake_(std::move(request)),
      opened_micros_(context.world.now),
      address_(std::move(address)),
      stamp_(context.stamp_of(server_)),
      zxid_(handshake_.last_zxid) {
  if (const Ledger::Session* const session = ledger_.FindSession(handshake_.session)) earlier_opens_ = session->opens;
}

void Judge::Fail(std::string property, const std::string& evidence) {
  context_.world.Fail(std::move(property), {server_, 0}, absl::StrCat("connection from ", address_, ": ", evidence));
}

// ---- Requests.

void Judge::LogIn(OpCode op, std::string_view body, std::vector<znodes::Id>& identities) {
  const znodes::Request auth = Decoded(op, body);
  const auto add = [&identities](const znodes::Id& identity, bool is_super) {
    if (std::ranges::contains(identities, identity)) return;
    identities.push_back(identity);
    if (is_super) identities.push_back({"super", ""});
  };
  if (const auto proof = context_.sasl_proofs.find(auth.data.value_or("")); proof != context_.sasl_proofs.end()) {
    add({"sasl", proof->second}, std::ranges::contains(context_.options.sasl_super_users, proof->second));
  }
  for (const Login& login : {kAlice, kBob, kSuper}) {
    if (auth.data != login.credential) continue;
    for (const auto form : {login.decoded, login.credential})
      add({"digest", context_.DigestOf(form)}, form == kSuper.credential);
  }
}

void Judge::OnRequest(int32_t xid, OpCode op, std::string body) {
  if (IsLogin(op)) LogIn(op, body, sent_identities_);
  if (znodes::IsWrite(op) && read_only_stream_ == nullptr) stream_->sent.push_back({op, body, sent_identities_});
  pending_.push_back(
      {xid, op, std::move(body), context_.world.now, ledger_.zxid(), /*is_fatal=*/false, context_.stamp_of(server_)});
}

void Judge::OnBadFrame(int32_t xid, bool is_fatal) { pending_.push_back({.xid = xid, .is_fatal = is_fatal}); }

// ---- The handshake.

void Judge::OnConnectResponse(const Handshake& response) {
  const bool is_new = handshake_.session == 0;
  const Ledger::Session* const session = ledger_.FindSession(is_new ? response.session : handshake_.session);
  const bool reports_expiry = response.timeout_millis == 0 && response.session == 0;
  if (handshake_.last_zxid > ledger_.zxid() && !reports_expiry) {
    return Fail("SessionOrder", absl::StrCat("the client has seen zxid ", handshake_.last_zxid,
                                             ", and gets a response from a cluster at zxid ", ledger_.zxid()));
  }
  if (response.is_read_only) return OnReadOnlyGranted();
  if (reports_expiry) {
    // The stand-in of a recovery belongs to no client.
    const bool is_open =
        ledger_.tree().sessions().contains(handshake_.session) && handshake_.session != znodes::kStandIn.id;
    if (is_new || (is_open && session->password == handshake_.password)) {
      return Fail("SessionIdentity", "the server reports the expiry of a session that has not ended");
    }
    if (ledger_.IsInherited(handshake_.session)) {
      context_.Reach(Goal::kInheritedSessionRefused);
      ledger_.RecordExpiryReport(handshake_.session);
    }
    return context_.Reach(is_open ? Goal::kWrongPasswordRefused : Goal::kExpiryReported);
  }
  if (session == nullptr || session->password != response.password ||
      (!is_new && (response.session != handshake_.session || handshake_.password != session->password))) {
    return Fail("SessionIdentity", absl::StrCat("the server grants session ", absl::Hex(response.session),
                                                ", which is not committed, or to which the client has no right"));
  }
  const zookeeper::Options& options = context_.options;
  if (response.timeout_millis !=
      std::clamp(handshake_.timeout_millis, options.session_timeout_millis_min, options.session_timeout_millis_max)) {
    return Fail("SessionIdentity", absl::StrCat("the server grants a timeout of ", response.timeout_millis, " ms"));
  }
  if (is_new) context_.Reach(Goal::kSessionOpened);
  // No simulated client resumes a session of a complete import, so this one comes from before a loss of writes.
  if (ledger_.IsInherited(response.session)) {
    return Fail("SessionIdentity", absl::StrCat("session ", absl::Hex(response.session), " survives its cluster"));
  }
  Begin(ledger_.Establish(address_, response.session));
  stream_->timeout_millis = response.timeout_millis;
  // A member measures the timeout on its own clock, so a client must allow for the fastest clock of the run.
  timeout_micros_ = int64_t{response.timeout_millis} * 1000 * 1'000'000 / (1'000'000 + context_.drift_ppm_max);
  first_term_ = ledger_.term();
  Rely(opened_micros_);
}

void Judge::OnReadOnlyGranted() {
  if (!handshake_.is_read_only || !context_.options.allows_read_only) {
    return Fail("SessionIdentity", "the server grants read-only mode, which the client or the options do not allow");
  }
  const Ledger::Session* const session = ledger_.FindSession(handshake_.session);
  const bool is_local = handshake_.session == 0 || handshake_.password == kReadOnlyPassword;
  if (!is_local && (session == nullptr || session->password != handshake_.password)) {
    return Fail("SessionIdentity", "the server resumes a session in read-only mode without its password");
  }
  context_.Reach(Goal::kReadOnlyServed);
  read_only_stream_ = std::make_shared<WriteStream>(WriteStream{handshake_.session, address_});
  Begin(*read_only_stream_);
}

void Judge::Begin(WriteStream& stream) {
  stream_ = &stream;
  identities_ = {{"ip", stream.address}};
  if (context_.options.skips_acls) identities_.push_back(kSkipsAcls);
  sent_identities_ = identities_at_zxid_ = identities_;
}

void Judge::Rely(int64_t sent_micros) {
  if (read_only_stream_ != nullptr) return;
  // A member keeps its clients' sessions alive by renewing a lease through the Raft log, and learns of a renewal
  // only by applying the log or by having its leader confirmed. If it has done neither for a whole lease period, the
  // session may be about to expire, so the member must not answer.
  const int64_t idle_micros = sent_micros - ledger_.confirmed_micros(server_);
  if (idle_micros > int64_t{context_.options.lease_millis} * 1000) {
    Fail("LeaseConfirmed", absl::StrCat("the member answers a request that was sent ", idle_micros,
                                        " us after it last heard from a quorum"));
  }
  safe_until_micros_ = sent_micros + timeout_micros_;
  ledger_.Rely(stream_->session, safe_until_micros_);
}

// ---- Events.

void Judge::OnEvent(Event event) { events_.push_back(std::move(event)); }

std::vector<Event> Judge::AdvanceTo(znodes::Zxid last) {
  std::vector<Event> due;
  const auto& versions = ledger_.versions();
  for (auto at = versions.upper_bound(zxid_); !watches_.empty() && at != versions.end() && at->first <= last; ++at) {
    for (const znodes::model::Event& event : at->second.events) {
      const WatchTable::Triggered triggered = watches_.Trigger(event);
      if (!triggered.one_shot && !triggered.persistent && !triggered.recursive) continue;
      const Event candidate{event.type, event.path, event.zxid};
      // The response to a login has no zxid, so the login may have taken effect before or after the event.
      const bool has_arrived = due.size() < events_.size() && IsSameEvent(events_[due.size()], candidate);
      if (!znodes::model::Allows(event.acl, znodes::kPermitRead, has_arrived ? identities_ : identities_at_zxid_)) {
        context_.Reach(Goal::kEventWithheld);
        continue;
      }
      if (triggered.one_shot) context_.Reach(Goal::kOneShotEvent);
      if (triggered.persistent) context_.Reach(Goal::kPersistentEvent);
      if (triggered.recursive) context_.Reach(Goal::kRecursiveEvent);
      due.push_back(candidate);
    }
  }
  zxid_ = last;
  identities_at_zxid_ = identities_;
  return due;
}

void Judge::CheckEvents(const std::vector<Event>& expected, bool is_complete) {
  const auto [received, due] = std::ranges::mismatch(events_, expected, IsSameEvent);
  if (received != events_.end() || (is_complete && due != expected.end())) {
    Fail("WatchesExact", absl::StrCat("up to zxid ", zxid_, ", the client receives ",
                                      received == events_.end() ? "nothing" : Describe(*received), " instead of ",
                                      due == expected.end() ? "nothing" : Describe(*due)));
  }
  events_.clear();
}

// Neither a wrong password from another client nor a half-close is a reason to leave a request unanswered.
void Judge::OnClosedByServer() {
  if (stream_ == nullptr || read_only_stream_ != nullptr) return;
  if (is_half_closed_ && pending_.empty()) return context_.Reach(Goal::kHalfCloseAnswered);
  const bool may_have_ended =
      context_.world.now >= safe_until_micros_ || !ledger_.tree().sessions().contains(stream_->session);
  const bool has_moved = ledger_.FindSession(stream_->session)->opens > earlier_opens_ + 1;
  if (may_have_ended || has_moved || !stamp_.has_value() || stamp_ != context_.stamp_of(server_)) return;
  Fail("ConnectionKept", absl::StrCat("the member closes the connection of a live session without a reason, with ",
                                      pending_.size(), " requests unanswered"));
}

void Judge::OnClosed() {
  // The watch events received since the last response are not checked if a setWatches or auth request is unanswered.
  // They depend on the zxid at which that request took effect, which is unknown.
  const bool is_unknown =
      !pending_.empty() && (IsSetWatches(pending_.front().op) || pending_.front().op == OpCode::kAuth);
  if (events_.empty() || is_unknown) return;
  // Checking the watch events received since the last response removes the watches that they triggered, so it is
  // done on a copy of this judge. The original keeps the watches as of the last response, which are the ones that
  // a reconnect must restore.
  Judge ahead = *this;
  ahead.CheckEvents(ahead.AdvanceTo(events_.back().zxid), /*is_complete=*/false);
}

// ---- Responses.

OpCode Judge::OpOf(int32_t xid) const {
  const auto request = std::ranges::find(pending_, xid, &Pending::xid);
  return request == pending_.end() ? OpCode::kError : request->op;
}

void Judge::OnResponse(const Response& response) {
  if (is_after_bad_frame_) return Fail("BadFramesRefused", "the server answers a request after a bad frame");
  if (pending_.empty() || pending_.front().xid != response.xid) {
    const bool is_bad = !pending_.empty() && pending_.front().op == OpCode::kError;
    return Fail(is_bad ? "BadFramesRefused" : "SessionOrder",
                absl::StrCat("the response with xid ", response.xid, " is not for the oldest open request"));
  }
  const Pending request = std::move(pending_.front());
  pending_.pop_front();
  if (request.op == OpCode::kError) {
    is_after_bad_frame_ = request.is_fatal;
    if (response.error == Error::kAuthRequired) context_.Reach(Goal::kLoginRequired);
    if (response.error == Error::kOk) Fail("BadFramesRefused", "the server reports success for a bad frame");
    return;
  }
  Rely(request.sent_micros);
  stamp_ = request.stamp;
  if (IsLogin(request.op)) {
    LogIn(request.op, request.body, identities_);
    // The client itself checks the tokens of SASL.
    return Compare(request, response, Error::kOk, request.op == OpCode::kSasl ? response.body : "");
  }
  if (read_only_stream_ != nullptr &&
      (znodes::IsWrite(request.op) || request.op == OpCode::kSync || request.op == OpCode::kReconfig)) {
    return Compare(request, response, Error::kNotReadOnly, "");
  }
  if (!CheckZxid(request, response)) return;
  ledger_.CheckExpiredNodesGone(response.zxid, opened_micros_);

  const znodes::Request decoded = Decoded(request.op, request.body);
  const Model& tree = ledger_.versions().at(response.zxid).tree;
  std::vector<Event> expected = AdvanceTo(response.zxid);
  if (IsSetWatches(request.op)) {
    const std::vector<Event> missed = watches_.Restore(decoded.watches, tree);
    context_.Reach(missed.empty() ? Goal::kWatchRestored : Goal::kWatchCaughtUp);
    expected.insert(expected.end(), missed.begin(), missed.end());
  }
  // A closing session need not receive the watch events for the deletion of its own ephemeral nodes.
  CheckEvents(expected, /*is_complete=*/request.op != OpCode::kCloseSession);
  if (response.error == Error::kNoAuth) context_.Reach(Goal::kPermissionDenied);
  if (znodes::IsWrite(request.op)) return CheckWrite(request, decoded, response);

  if (answered_writes_ > 0 && answered_writes_ < stream_->sent.size()) context_.Reach(Goal::kReadBetweenWrites);
  const Outcome outcome = Execute(decoded, tree);
  Compare(request, response, outcome.error, outcome.body);
}

bool Judge::CheckZxid(const Pending& request, const Response& response) {
  const auto fail = [&](const char* property, const std::string& why) {
    Fail(property, absl::StrCat("the response to ", Describe(request.op, request.body), " has the zxid ", response.zxid,
                                ", but ", why));
    return false;
  };
  if (response.zxid < zxid_) return fail("SessionOrder", absl::StrCat("the client has seen ", zxid_));
  if (response.zxid > stream_->replaced_at) return fail("SessionOrder", "the session had moved by then");
  if (!ledger_.versions().contains(response.zxid)) return fail("ResponsesMatchModel", "no such zxid is committed");
  const bool is_next_write_applied = answered_writes_ < stream_->applied.size();
  const znodes::Zxid next_write = is_next_write_applied ? stream_->applied[answered_writes_].zxid : 0;
  if (znodes::IsWrite(request.op)) {
    if (!is_next_write_applied) return fail("ResponsesMatchModel", "the write is not committed");
    if (response.zxid != next_write) return fail("ResponsesMatchModel", absl::StrCat("the write has ", next_write));
  } else if (is_next_write_applied && response.zxid >= next_write) {
    return fail("SessionOrder", absl::StrCat("a later write of the session has ", next_write));
  }
  if (request.op == OpCode::kSync && response.zxid < request.committed_zxid) {
    return fail("SyncLinearizable", absl::StrCat(request.committed_zxid, " was committed before the request"));
  }
  return true;
}

void Judge::CheckWrite(const Pending& request, const znodes::Request& write, const Response& response) {
  const WriteStream::Applied& applied = stream_->applied[answered_writes_++];
  if (response.error == Error::kOk && IsSequentialCreate(write)) {
    ledger_.RecordSequentialNode(znodes::JuteReader(response.body).String(), response.zxid);
  }
  Compare(request, response, applied.error, applied.body);
  ledger_.CheckFormerLocksKept(response.zxid);
  if (applied.term > first_term_) context_.Reach(Goal::kElectionSurvived);
  if (response.error == Error::kNoSpace) context_.Reach(Goal::kNoSpace);
  if (write.steps.size() > 1) {
    const bool has_failed = znodes::JuteReader(response.body).Int() == static_cast<int32_t>(OpCode::kError);
    context_.Reach(has_failed ? Goal::kMultiFailed : Goal::kMultiApplied);
  }
}

Outcome Judge::Execute(const znodes::Request& request, const Model& tree) {
  Outcome outcome;
  JuteWriter body(outcome.body);
  switch (request.op) {
    case OpCode::kPing:
    case OpCode::kSetWatches:
    case OpCode::kSetWatches2:
      break;
    case OpCode::kSync:
      body.String(request.path);
      break;
    case OpCode::kReconfig:
      outcome.error = Error::kReconfigDisabled;
      break;
    case OpCode::kWhoAmI: {
      std::vector<znodes::Id> users = identities_;
      std::erase(users, kSkipsAcls);
      for (znodes::Id& user : users) user.id = user.id.substr(0, user.id.find(':'));
      body.Ids(users);
      break;
    }
    case OpCode::kAddWatch:
      body.Int(static_cast<int32_t>(watches_.Change(request)));
      break;
    case OpCode::kCheckWatches:
    case OpCode::kRemoveWatches:
      outcome.error = watches_.Change(request);
      if (request.op == OpCode::kRemoveWatches && outcome.error == Error::kOk) context_.Reach(Goal::kWatchRemoved);
      break;
    case OpCode::kMultiRead:
      return ExecuteMultiRead(request, tree);
    default:
      outcome = tree.Read(stream_->session, identities_, request);
      watches_.AddFor(request, outcome.error);
  }
  return outcome;
}

// Executes a multiRead on the model. Its operations set no watches.
Outcome Judge::ExecuteMultiRead(const znodes::Request& request, const Model& tree) {
  Outcome outcome;
  JuteWriter body(outcome.body);
  for (const znodes::Operation& step : request.steps) {
    const Outcome read = tree.Read(stream_->session, identities_, step);
    const auto error = static_cast<int32_t>(read.error);
    body.Int(static_cast<int32_t>(error == 0 ? step.op : OpCode::kError)).Bool(false).Int(error);
    if (error != 0) body.Int(error);
    outcome.body += read.body;
  }
  body.Int(-1).Bool(true).Int(-1);
  return outcome;
}

void Judge::Compare(const Pending& request, const Response& response, Error error, std::string_view body) {
  if (response.error == error && response.body == body) return;
  Fail("ResponsesMatchModel", absl::StrCat("at zxid ", response.zxid, ", the server and the model disagree about ",
                                           Describe(request.op, request.body),
                                           DescribeDifference(request.op, {.error = error, .body = body}, response)));
}

}  // namespace lockstep::sim::zk
