#include "client/caller.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::client {

using runtime::ClientReply;
using runtime::ClientVerdict;

Caller::Caller(const Host& host, const std::vector<std::string>& members, const CallerOptions& options)
    : host_(host),
      options_(options),
      given_(members.begin(), members.end()),
      cluster_(options.line.cluster),
      trouble_(absl::UnavailableError("no member has been reached")),
      pump_timer_(host.scheduler),
      rest_timer_(host.scheduler),
      patience_timer_(host.scheduler),
      close_timer_(host.scheduler) {
  for (const std::string& member : members) AddLine(member);
}

Caller::~Caller() { CancelAll(); }

void Caller::CancelAll() {
  ending_ = true;
  while (!open_.empty()) GiveUp(open_.begin()->first, absl::CancelledError("the client has ended"));
}

void Caller::Close(int64_t timeout_micros, std::function<void()> closed) {
  CancelAll();
  closed_ = std::move(closed);
  close_timer_.Set(timeout_micros, [this] { std::exchange(closed_, nullptr)(); });
  pump_timer_.Set(0, [this] { Pump(); });
}

Caller::Way Caller::WayOf(CallKind kind) {
  if (kind == CallKind::kPropose) return kCommands;
  return kind == CallKind::kReadStale ? kStaleReads : kFreshReads;
}

void Caller::Call(CallKind kind, std::string bytes, Done done, int64_t timeout_micros) {
  if (ending_) return;
  const uint64_t id = ++last_id_;
  Open open{.kind = kind, .bytes = std::move(bytes), .done = std::move(done)};
  constexpr int64_t kTimeoutMicrosMax = INT64_MAX / 4;  // Adding the time to it cannot overflow.
  open.timeout_micros = std::min(timeout_micros != 0 ? timeout_micros : options_.patience_micros, kTimeoutMicrosMax);
  open.end_micros = host_.clock.ReadMonotonic().micros + open.timeout_micros;
  deadlines_.emplace(open.end_micros, id);
  open_.emplace(id, std::move(open));
  waiting_[WayOf(kind)].insert(id);
  if (!patience_timer_.is_set() || deadlines_.begin()->first < timer_end_micros_) SetPatience();
  if (!pump_timer_.is_set()) pump_timer_.Set(0, [this] { Pump(); });
}

// ---- Members -------------------------------------------------------------------------------------------

void Caller::AddLine(const std::string& address) {
  std::unique_ptr<Line>& line = lines_[address];
  if (line != nullptr) return;
  Line::Callbacks callbacks;
  callbacks.news = [this, at = &line] { OnNews(**at); };
  callbacks.reply = [this](const ClientReply& reply) { OnReply(reply); };
  callbacks.lost = [this, at = &line](const absl::Status& why) { OnLost(**at, why); };
  line = std::make_unique<Line>(host_.scheduler, host_.entropy, host_.network, address, options_.line,
                                std::move(callbacks));
}

// Of two clusters whose addresses were mixed up only one is spoken to.
bool Caller::IsOurs(const Line& line) const { return line.is_up() && line.welcome().cluster == cluster_; }

void Caller::OnNews(Line& line) {
  if (cluster_ == 0) cluster_ = line.welcome().cluster;
  if (!IsOurs(line)) {
    trouble_ = absl::FailedPreconditionError(absl::StrCat(line.address(), " belongs to another cluster"));
    return;
  }
  const std::vector<std::string>& members = line.news().members;
  for (const std::string& member : members) AddLine(member);
  ChooseLeader();
  if (leader_ == &line && !members.empty()) {
    // Who has left is not looked for any more.
    std::erase_if(lines_, [this, &members](const auto& entry) {
      return !entry.second->is_up() && !given_.contains(entry.first) &&
             std::find(members.begin(), members.end(), entry.first) == members.end();
    });
  }
  Pump();
}

void Caller::OnLost(Line& line, const absl::Status& why) {
  trouble_ = absl::Status(why.code(), absl::StrCat(line.address(), ": ", std::string(why.message())));
  if (leader_ == &line) leader_ = nullptr;
  if (stale_ == &line) stale_ = nullptr;
  TakeBack([&line](const Attempt& attempt) { return attempt.line == &line; });
  ChooseLeader();
  Pump();
}

// Returns the connected member after `line`, in the order of their addresses, or `line` itself if there is no other.
Line* Caller::NextLine(Line& line) const {
  Line* first = &line;
  for (const auto& [address, other] : lines_) {
    if (!IsOurs(*other)) continue;
    if (address > line.address()) return other.get();
    if (address < first->address()) first = other.get();
  }
  return first;
}

void Caller::ChooseLeader() {
  Line* leader = nullptr;
  for (const auto& [address, line] : lines_) {
    const bool leads = IsOurs(*line) && line->news().leads;
    if (leads && (leader == nullptr || line->news().term > leader->news().term)) leader = line.get();
  }
  // One that steps down answers what it has; nobody asks it anything more.
  const bool is_new = leader != nullptr && leader != leader_;
  leader_ = leader;
  if (!is_new) return;
  rest_timer_.Stop();
  // What another member was asked may be lost with it, and is asked again. The session sees to it that this is once.
  TakeBack([this](const Attempt& attempt) {
    const bool is_stale = attempt.call != 0 && open_.at(attempt.call).kind == CallKind::kReadStale;
    return attempt.line != leader_ && !is_stale;
  });
}

// ---- Sending -------------------------------------------------------------------------------------------

void Caller::Pump() {
  if (rest_timer_.is_set()) return;
  if (closed_ != nullptr) return EndSession();
  if (stale_ == nullptr) {
    std::vector<Line*> up;
    for (const auto& [address, line] : lines_) {
      if (IsOurs(*line)) up.push_back(line.get());
    }
    if (!up.empty()) stale_ = up[host_.entropy.Draw() % up.size()];
  }
  for (size_t way = 0; way < kWays; ++way) {
    Line* line = way == kStaleReads ? stale_ : leader_;
    std::set<uint64_t>& waiting = waiting_[way];
    while (line != nullptr && !waiting.empty() && attempts_.size() < options_.window) {
      const uint64_t id = *waiting.begin();
      if (!Begin(id, open_.at(id), *line)) break;
    }
  }
}

// Returns whether the next one may be begun, too.
bool Caller::Begin(uint64_t id, Open& open, Line& line) {
  if (open.kind == CallKind::kPropose && open.session != session_ && open.may_have_happened) {
    GiveUp(id, absl::NotFoundError("its session has ended"));
    return true;
  }
  if (open.kind == CallKind::kPropose && !Number(open)) return false;
  std::string bytes = open.kind == CallKind::kPropose ? runtime::EncodeSessionCommand(0, open.session, open.sequence,
                                                                                      *sequences_.begin(), open.bytes)
                                                      : open.bytes;
  if (bytes.size() > line.welcome().command_bytes_max) {
    End(id, {Outcome::kRefused,
             absl::InvalidArgumentError(absl::StrCat("a request of ", bytes.size(), " bytes, at most ",
                                                     line.welcome().command_bytes_max, " can be carried")),
             ""});
    return true;
  }
  waiting_[WayOf(open.kind)].erase(id);
  Send(id, line, open.kind, std::move(bytes));
  open.attempt = last_attempt_;
  return true;
}

// Gives a command its number in the session. False: it has to wait for one.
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
  Send(0, *leader_, CallKind::kPropose, runtime::EncodeRegisterSession(0, options_.session_ttl_millis));
  session_attempt_ = last_attempt_;
}

void Caller::EndSession() {
  if (session_attempt_ != 0) return;
  if (session_ == 0) return close_timer_.Set(0, [this] { std::exchange(closed_, nullptr)(); });
  if (leader_ == nullptr) return;
  Send(0, *leader_, CallKind::kPropose, runtime::EncodeEndSession(0, session_));
  session_attempt_ = last_attempt_;
}

void Caller::Send(uint64_t call, Line& line, CallKind kind, std::string bytes) {
  const uint64_t attempt = ++last_attempt_;
  attempts_.emplace(attempt, Attempt{call, &line});
  line.Send({attempt, kind, runtime::SharedBytes(std::move(bytes))});
}

// ---- Replies -------------------------------------------------------------------------------------------

void Caller::OnReply(const ClientReply& reply) {
  const auto attempt = attempts_.extract(reply.id);
  if (attempt.empty()) return;  // Asked again meanwhile.
  const uint64_t id = attempt.mapped().call;
  if (id == 0) {
    OnSession(reply);
    return Pump();
  }
  Open& open = open_.at(id);
  open.attempt = 0;
  switch (reply.verdict) {
    case ClientVerdict::kDone:
      if (open.kind == CallKind::kPropose) {
        OnCommandDone(id, open, reply);
      } else {
        End(id, {Outcome::kDone, absl::OkStatus(), std::string(reply.bytes.view())});
      }
      break;
    case ClientVerdict::kTryAgain:
    case ClientVerdict::kMayHaveHappened:
      if (open.kind == CallKind::kReadStale && stale_ == attempt.mapped().line) stale_ = NextLine(*stale_);
      WaitAgain(id, open, reply.verdict == ClientVerdict::kMayHaveHappened);
      Rest(reply.why);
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
  if (reply.verdict != ClientVerdict::kDone) return Rest(reply.why);
  // A client that has a session sends only one command of its own: the one that ends it.
  if (std::exchange(session_, 0) != 0) return;
  const auto session = runtime::DecodeSessionReply(reply.bytes.view());
  if (!session.ok()) return Rest(session.status());
  std::from_chars(session->data(), session->data() + session->size(), session_);
  last_sequence_ = 0;
  sequences_.clear();
}

void Caller::OnCommandDone(uint64_t id, Open& open, const ClientReply& reply) {
  auto inner = runtime::DecodeSessionReply(reply.bytes.view());
  if (inner.ok()) return End(id, {Outcome::kDone, absl::OkStatus(), *std::move(inner)});
  if (absl::IsNotFound(inner.status())) {
    // Nothing was done now; what was open in the session may have been before.
    if (open.session == session_) session_ = 0;
    return WaitAgain(id, open, false);
  }
  if (absl::IsAlreadyExists(inner.status())) open.may_have_happened = true;
  GiveUp(id, inner.status());
}

void Caller::TakeBack(const std::function<bool(const Attempt&)>& which) {
  for (auto at = attempts_.begin(); at != attempts_.end();) {
    const Attempt attempt = at->second;
    if (!which(attempt)) {
      ++at;
      continue;
    }
    at = attempts_.erase(at);
    if (attempt.call == 0) {
      session_attempt_ = 0;  // If it was made, it will end by itself.
    } else {
      WaitAgain(attempt.call, open_.at(attempt.call), true);
    }
  }
}

void Caller::WaitAgain(uint64_t id, Open& open, bool may_have_happened) {
  open.attempt = 0;
  open.may_have_happened = open.may_have_happened || may_have_happened;
  waiting_[WayOf(open.kind)].insert(id);
}

// Asks nobody anything for a moment.
void Caller::Rest(const absl::Status& why) {
  trouble_ = why;
  const int64_t delay = host_.entropy.DrawBetween(options_.retry_micros / 2, options_.retry_micros);
  if (!rest_timer_.is_set()) rest_timer_.Set(delay, [this] { Pump(); });
}

// ---- Ends ----------------------------------------------------------------------------------------------

void Caller::SetPatience() {
  if (open_.empty()) return;
  timer_end_micros_ = deadlines_.begin()->first;
  const int64_t delay = timer_end_micros_ - host_.clock.ReadMonotonic().micros;
  patience_timer_.Set(std::max<int64_t>(delay, 0), [this] { OnPatienceEnds(); });
}

void Caller::OnPatienceEnds() {
  const int64_t now = host_.clock.ReadMonotonic().micros;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const uint64_t id = deadlines_.begin()->second;
    GiveUp(id, absl::DeadlineExceededError(absl::StrCat("not answered within ", open_.at(id).timeout_micros / 1000,
                                                        " ms; last trouble: ", std::string(trouble_.message()))));
  }
  SetPatience();
  Pump();
}

void Caller::GiveUp(uint64_t id, const absl::Status& why) {
  const Open& open = open_.at(id);
  const bool may = open.kind == CallKind::kPropose && (open.may_have_happened || open.attempt != 0);
  End(id, {may ? Outcome::kMayHaveHappened : Outcome::kRefused, why, ""});
}

void Caller::End(uint64_t id, Answer answer) {
  auto node = open_.extract(id);
  Open& open = node.mapped();
  waiting_[WayOf(open.kind)].erase(id);
  deadlines_.erase({open.end_micros, id});
  attempts_.erase(open.attempt);
  if (open.session != 0 && open.session == session_) sequences_.erase(open.sequence);
  open.done(std::move(answer));
}

}  // namespace lockstep::client
