#include "runtime/client/caller.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/client/port_connection.h"

namespace lockstep::client {

using runtime::ClientReply;
using runtime::ClientVerdict;

Caller::Caller(const Host& host, const std::vector<std::string>& members, const CallerOptions& options)
    : Caller(host, Connect([this](const std::string& address, MemberConnection::Callbacks callbacks) {
               return std::make_unique<PortConnection>(host_.scheduler, host_.entropy, host_.network, address,
                                                       options_.connection, std::move(callbacks));
             }),
             options) {
  initial_addresses_.insert(members.begin(), members.end());
  for (const std::string& member : members) AddMember(member);
}

Caller::Caller(const Host& host, Connect connect, const CallerOptions& options)
    : host_(host),
      options_(options),
      connect_(std::move(connect)),
      cluster_(options.connection.cluster),
      last_error_(absl::UnavailableError("no member has been reached")),
      pump_timer_(host.scheduler),
      backoff_timer_(host.scheduler),
      deadline_timer_(host.scheduler),
      close_timer_(host.scheduler) {}

Caller::~Caller() { CancelAll(); }

void Caller::CancelAll() {
  ending_ = true;
  while (!open_.empty()) GiveUp(open_.begin()->first, absl::CancelledError("the client has been closed"));
}

void Caller::FailPending(const absl::Status& why) {
  const uint64_t last = last_id_;
  while (!open_.empty() && open_.begin()->first <= last) GiveUp(open_.begin()->first, why);
}

void Caller::Close(int64_t timeout_micros, std::function<void()> closed) {
  CancelAll();
  closed_ = std::move(closed);
  close_timer_.Set(timeout_micros, [this] { std::exchange(closed_, nullptr)(); });
  pump_timer_.Set(0, [this] { Pump(); });
}

Caller::Queue Caller::QueueOf(CallKind kind) {
  if (kind == CallKind::kPropose) return kCommands;
  return kind == CallKind::kReadStale ? kStaleReads : kFreshReads;
}

void Caller::Call(CallKind kind, std::string bytes, Done done, int64_t timeout_micros) {
  if (ending_) return;
  const uint64_t id = ++last_id_;
  Open open{.kind = kind, .bytes = runtime::SharedBytes(std::move(bytes)), .done = std::move(done)};
  // Adding the current time to a timeout of this size cannot overflow.
  constexpr int64_t kTimeoutMicrosMax = INT64_MAX / 4;
  open.timeout_micros =
      std::min(timeout_micros != 0 ? timeout_micros : options_.default_timeout_micros, kTimeoutMicrosMax);
  open.end_micros = host_.clock.ReadMonotonic().micros + open.timeout_micros;
  deadlines_.emplace(open.end_micros, id);
  open_.emplace(id, std::move(open));
  waiting_[QueueOf(kind)].insert(id);
  if (!deadline_timer_.is_set() || deadlines_.begin()->first < timer_end_micros_) SetDeadlineTimer();
  if (!pump_timer_.is_set()) pump_timer_.Set(0, [this] { Pump(); });
}

// ---- Connections to cluster members --------------------------------------------------------------------

void Caller::AddMember(const std::string& address) {
  std::unique_ptr<MemberConnection>& connection = connections_[address];
  if (connection != nullptr) return;
  MemberConnection::Callbacks callbacks;
  callbacks.member_status = [this, at = &connection] { OnStatus(**at); };
  callbacks.reply = [this](const ClientReply& reply) { OnReply(reply); };
  callbacks.lost = [this, at = &connection](const absl::Status& why) { OnLost(**at, why); };
  connection = connect_(address, std::move(callbacks));
}

// Returns true if `connection` is up and its member is in this client's cluster. If the configured addresses belong to
// several clusters by mistake, the client uses only one cluster.
bool Caller::IsOurs(const MemberConnection& connection) const {
  return connection.is_up() && connection.welcome().cluster == cluster_;
}

void Caller::OnStatus(MemberConnection& connection) {
  if (cluster_ == 0) cluster_ = connection.welcome().cluster;
  if (!IsOurs(connection)) {
    last_error_ = absl::FailedPreconditionError(absl::StrCat(connection.address(), " belongs to another cluster"));
    refusals_[connection.address()] = last_error_;
    return;
  }
  refusals_.erase(connection.address());
  const std::vector<std::string>& members = connection.member_status().members;
  for (const std::string& member : members) AddMember(member);
  ChooseLeader();
  if (leader_ == &connection && !members.empty()) {
    // Stop reconnecting to members that have left the cluster.
    std::erase_if(connections_, [this, &members](const auto& entry) {
      return !entry.second->is_up() && !initial_addresses_.contains(entry.first) &&
             !std::ranges::contains(members, entry.first);
    });
  }
  Pump();
}

void Caller::OnLost(MemberConnection& connection, const absl::Status& why) {
  last_error_ = absl::Status(why.code(), absl::StrCat(connection.address(), ": ", std::string(why.message())));
  refusals_.erase(connection.address());
  if (absl::IsPermissionDenied(why) || absl::IsInvalidArgument(why)) refusals_[connection.address()] = last_error_;
  if (leader_ == &connection) leader_ = nullptr;
  if (stale_ == &connection) stale_ = nullptr;
  RequeueAttempts([&connection](const Attempt& attempt) { return attempt.connection == &connection; });
  ChooseLeader();
  Pump();
}

// Returns the connected member after `connection`, in the order of their addresses, or `connection` itself if there is
// no other.
MemberConnection* Caller::NextConnection(MemberConnection& connection) const {
  MemberConnection* first = &connection;
  for (const auto& [address, other] : connections_) {
    if (!IsOurs(*other)) continue;
    if (address > connection.address()) return other.get();
    if (address < first->address()) first = other.get();
  }
  return first;
}

void Caller::RotateStaleMember() {
  if (stale_ != nullptr) stale_ = NextConnection(*stale_);
}

void Caller::ChooseLeader() {
  MemberConnection* leader = nullptr;
  for (const auto& [address, connection] : connections_) {
    const bool leads = IsOurs(*connection) && connection->member_status().leads;
    if (leads && (leader == nullptr || connection->member_status().term > leader->member_status().term))
      leader = connection.get();
  }
  // A leader that steps down still answers its pending requests, but gets no new ones.
  const bool is_new = leader != nullptr && leader != leader_;
  leader_ = leader;
  if (!is_new) return;
  backoff_timer_.Stop();
  // Requests that are in flight to other members may be lost, so resend them to the new leader. The session
  // deduplicates them.
  RequeueAttempts([this](const Attempt& attempt) {
    const bool is_stale = attempt.call != 0 && open_.at(attempt.call).kind == CallKind::kReadStale;
    return attempt.connection != leader_ && !is_stale;
  });
}

// ---- Sending -------------------------------------------------------------------------------------------

void Caller::Pump() {
  if (backoff_timer_.is_set()) return;
  if (closed_ != nullptr) return EndSession();
  if (stale_ == nullptr) {
    std::vector<MemberConnection*> up;
    for (const auto& [address, connection] : connections_) {
      if (IsOurs(*connection)) up.push_back(connection.get());
    }
    if (!up.empty()) stale_ = up[host_.entropy.Draw() % up.size()];
  }
  for (size_t queue = 0; queue < kQueues; ++queue) {
    MemberConnection* connection = queue == kStaleReads ? stale_ : leader_;
    std::set<uint64_t>& waiting = waiting_[queue];
    while (connection != nullptr && !waiting.empty() && attempts_.size() < options_.window) {
      const uint64_t id = *waiting.begin();
      if (!Begin(id, open_.at(id), *connection)) break;
    }
  }
}

// Sends the queued request `id`, or fails it if it cannot be sent. Returns false if the request has to wait for
// a sequence number in the client's session; the requests behind it in its queue must then wait too.
bool Caller::Begin(uint64_t id, Open& open, MemberConnection& connection) {
  if (open.kind == CallKind::kPropose && open.session != session_ && open.may_have_happened) {
    GiveUp(id, absl::NotFoundError("the request's session has ended"));
    return true;
  }
  if (IsTooLate(open)) {
    GiveUp(id, absl::ResourceExhaustedError(
                   "the request has waited too long to finish in time, and was not sent: try again later"));
    return true;
  }
  if (open.kind == CallKind::kPropose && !Number(open)) return false;
  const std::string prefix =
      open.kind == CallKind::kPropose
          ? runtime::EncodeSessionCommand(0, open.session, open.sequence, *sequences_.begin(), "")
          : "";
  const size_t size = prefix.size() + open.bytes.size();
  if (size > connection.welcome().command_bytes_max) {
    // An earlier attempt may have reached a member with a higher limit.
    GiveUp(id, absl::InvalidArgumentError(absl::StrCat("a request of ", size, " bytes, at most ",
                                                       connection.welcome().command_bytes_max, " are allowed")));
    return true;
  }
  waiting_[QueueOf(open.kind)].erase(id);
  Send(id, connection, open.kind, prefix, open.bytes);
  open.attempt = last_attempt_;
  return true;
}

// Under overload, every request would otherwise be sent just before its deadline, and none would be answered in time.
bool Caller::IsTooLate(const Open& open) const {
  const int64_t left_micros = open.end_micros - host_.clock.ReadMonotonic().micros;
  return open_.size() > options_.window && !open.may_have_happened &&
         left_micros < std::min(open.timeout_micros / 2, open.timeout_micros / 8 + 2 * latency_micros_);
}

// Assigns a command its sequence number in the session. Returns false if it has to wait for one.
bool Caller::Number(Open& open) {
  if (session_ == 0) {
    OpenSession();
    return false;
  }
  if (open.session == session_) return true;
  const uint64_t first = sequences_.empty() ? last_sequence_ + 1 : *sequences_.begin();
  if (last_sequence_ + 1 - first >= runtime::kOpenCommandsMax) return false;
  open.session = session_;
  open.sequence = ++last_sequence_;
  sequences_.insert(open.sequence);
  return true;
}

void Caller::OpenSession() {
  if (session_attempt_ != 0) return;
  constexpr int64_t kRegistrationsPerTtl = 4;
  const int64_t ttl_millis = std::max(options_.session_ttl_millis, kRegistrationsPerTtl * registration_micros_ / 1000);
  Send(0, *leader_, CallKind::kPropose, runtime::EncodeRegisterSession(0, ttl_millis));
  session_attempt_ = last_attempt_;
}

void Caller::EndSession() {
  if (session_attempt_ != 0) return;
  if (session_ == 0) return close_timer_.Set(0, [this] { std::exchange(closed_, nullptr)(); });
  if (leader_ == nullptr) return;
  Send(0, *leader_, CallKind::kPropose, runtime::EncodeEndSession(0, session_));
  session_attempt_ = last_attempt_;
}

void Caller::Send(uint64_t call, MemberConnection& connection, CallKind kind, std::string_view prefix,
                  runtime::SharedBytes bytes) {
  const uint64_t attempt = ++last_attempt_;
  const int64_t now = host_.clock.ReadMonotonic().micros;
  attempts_.emplace(attempt, Attempt{call, &connection, now});
  const uint64_t timeout_micros = call == 0 ? 0 : std::max<int64_t>(1, open_.at(call).end_micros - now);
  connection.Send({.id = attempt, .kind = kind, .bytes = std::move(bytes), .timeout_micros = timeout_micros}, prefix);
}

// ---- Replies -------------------------------------------------------------------------------------------

void Caller::OnReply(const ClientReply& reply) {
  const auto attempt = attempts_.extract(reply.id);
  if (attempt.empty()) return;  // The reply is stale: its request has since been resent or has completed.
  const uint64_t id = attempt.mapped().call;
  if (id == 0) {
    if (reply.verdict == ClientVerdict::kDone) {
      registration_micros_ = host_.clock.ReadMonotonic().micros - attempt.mapped().sent_micros;
    }
    OnSession(reply);
    return Pump();
  }
  Open& open = open_.at(id);
  open.attempt = 0;
  switch (reply.verdict) {
    case ClientVerdict::kDone:
      latency_micros_ = std::max(host_.clock.ReadMonotonic().micros - attempt.mapped().sent_micros,
                                 latency_micros_ - latency_micros_ / 256);
      if (open.kind == CallKind::kPropose) {
        OnCommandDone(id, open, reply);
      } else {
        End(id, {Outcome::kOk, absl::OkStatus(), std::string(reply.bytes.view())});
      }
      break;
    case ClientVerdict::kTryAgain:
    case ClientVerdict::kMayHaveHappened:
      if (open.kind == CallKind::kReadStale && stale_ == attempt.mapped().connection) stale_ = NextConnection(*stale_);
      Requeue(id, open, reply.verdict == ClientVerdict::kMayHaveHappened);
      BackOff(reply.why);
      break;
    case ClientVerdict::kRefused:
    case ClientVerdict::kReplyCannotBeHad: {
      open.may_have_happened = open.may_have_happened || reply.verdict == ClientVerdict::kReplyCannotBeHad;
      GiveUp(id, reply.why);
      break;
    }
  }
  Pump();
}

void Caller::OnSession(const ClientReply& reply) {
  session_attempt_ = 0;
  if (absl::IsPermissionDenied(reply.why)) {
    session_ = 0;
    for (const uint64_t id : std::set(waiting_[kCommands])) {
      if (open_.contains(id)) GiveUp(id, reply.why);
    }
    return;
  }
  if (reply.verdict != ClientVerdict::kDone) return BackOff(reply.why);
  // The client asks to open a session only when it has none. So if it has one, this reply answers the command that ends
  // the session, and carries no new session id.
  if (std::exchange(session_, 0) != 0) return;
  const auto session = runtime::DecodeSessionReply(reply.bytes.view());
  if (!session.ok()) return BackOff(session.status());
  std::from_chars(session->data(), session->data() + session->size(), session_);
  // A group that was rolled back, or created again, can give this id to a second client. With random numbers, neither
  // gets the other's replies: the one with the lower numbers finds its commands forgotten.
  last_sequence_ = host_.entropy.Draw() >> 2;
  sequences_.clear();
}

void Caller::OnCommandDone(uint64_t id, Open& open, const ClientReply& reply) {
  auto inner = runtime::DecodeSessionReply(reply.bytes.view());
  if (inner.ok()) return End(id, {Outcome::kOk, absl::OkStatus(), *std::move(inner)});
  if (absl::IsNotFound(inner.status()) || absl::IsAlreadyExists(inner.status())) {
    // The session has ended, or is another client's by now. This attempt to send the command had no effect, but earlier
    // attempts may have taken effect.
    if (open.session == session_) session_ = 0;
    return Requeue(id, open, false);
  }
  GiveUp(id, inner.status());
}

void Caller::RequeueAttempts(const std::function<bool(const Attempt&)>& which) {
  for (auto at = attempts_.begin(); at != attempts_.end();) {
    const Attempt attempt = at->second;
    if (!which(attempt)) {
      ++at;
      continue;
    }
    at = attempts_.erase(at);
    if (attempt.call == 0) {
      // The abandoned attempt was a request to open or end a session. If the server did open a session, the client will
      // never learn its id, so that session will expire unused.
      session_attempt_ = 0;
    } else {
      Requeue(attempt.call, open_.at(attempt.call), true);
    }
  }
}

void Caller::Requeue(uint64_t id, Open& open, bool may_have_happened) {
  open.attempt = 0;
  open.may_have_happened = open.may_have_happened || may_have_happened;
  waiting_[QueueOf(open.kind)].insert(id);
}

// Suspends the sending of requests for a short, random time.
void Caller::BackOff(const absl::Status& why) {
  last_error_ = why;
  const int64_t delay = host_.entropy.DrawBetween(options_.retry_micros / 2, options_.retry_micros);
  if (!backoff_timer_.is_set()) backoff_timer_.Set(delay, [this] { Pump(); });
}

// ---- Timeouts and completion ---------------------------------------------------------------------------

void Caller::SetDeadlineTimer() {
  if (open_.empty()) return;
  timer_end_micros_ = deadlines_.begin()->first;
  const int64_t delay = timer_end_micros_ - host_.clock.ReadMonotonic().micros;
  deadline_timer_.Set(std::max<int64_t>(delay, 0), [this] { OnDeadline(); });
}

// While no member of the cluster is connected, one that answers in vain says more than those that cannot be reached.
const absl::Status& Caller::MostTellingError() const {
  const absl::Status* error = &last_error_;
  for (const auto& [address, connection] : connections_) {
    if (IsOurs(*connection)) return last_error_;
    if (const auto refusal = refusals_.find(address); refusal != refusals_.end()) error = &refusal->second;
  }
  return *error;
}

void Caller::OnDeadline() {
  const int64_t now = host_.clock.ReadMonotonic().micros;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const uint64_t id = deadlines_.begin()->second;
    GiveUp(id, absl::DeadlineExceededError(absl::StrCat("no response within ", open_.at(id).timeout_micros / 1000,
                                                        " ms; last error: ", MostTellingError().message())));
  }
  SetDeadlineTimer();
  Pump();
}

void Caller::GiveUp(uint64_t id, const absl::Status& why) {
  const Open& open = open_.at(id);
  const bool may = open.kind == CallKind::kPropose && (open.may_have_happened || open.attempt != 0);
  End(id, {may ? Outcome::kUnknown : Outcome::kRefused, why, ""});
}

void Caller::End(uint64_t id, Answer answer) {
  auto node = open_.extract(id);
  Open& open = node.mapped();
  waiting_[QueueOf(open.kind)].erase(id);
  deadlines_.erase({open.end_micros, id});
  attempts_.erase(open.attempt);
  if (open.session != 0 && open.session == session_) sequences_.erase(open.sequence);
  open.done(std::move(answer));
}

}  // namespace lockstep::client
