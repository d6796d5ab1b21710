#include "server/kv/caller.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "server/kv/errors.h"

namespace lockstep::kv::internal {
namespace {

using server::RpcStatus;

constexpr Method kAuthenticate{"/etcdserverpb.Auth/Authenticate", Method::Effect::kRead};

// If an attempt has no response after twice the time that the method's last one took, and a retry is safe, the call is
// retried on the next endpoint. These are the bounds of that time for a call's first attempt.
constexpr int64_t kPatienceMinMicros = 1'000'000;
constexpr int64_t kPatienceMaxMicros = 60'000'000;
constexpr int64_t kFirstBackoffMicros = 5'000;
constexpr int kBackoffDoublingsMax = 5;
constexpr int64_t kJitterPeriodMicros = 61;
constexpr int64_t kIdlePollMicros = 10'000;
constexpr int kIdlePolls = 100;
constexpr size_t kOtherPasswordsMax = 4;

}  // namespace

void Activity::Abort(const absl::Status& why) {
  if (has_ended()) return;
  Retire();
  OnAborted(why);
}

void Activity::Retire() {
  lifetime_.End();
  caller_.scheduler_.RunAfter(
      0, caller_.lifetime_.Guard([&caller = caller_, number = number_] { caller.activities_.erase(number); }));
}

class Caller::UnaryCall final : private server::RpcHandler {
 public:
  UnaryCall(Caller& caller, uint64_t number, const Method& method, std::string request, int64_t deadline, CallDone done)
      : caller_(caller),
        number_(number),
        method_(method),
        request_(std::move(request)),
        deadline_(deadline),
        done_(std::move(done)) {}

  void TryAfter(int64_t micros) {
    if (micros == 0) return Try();
    WakeAt(deadline_);
    caller_.RunLater(micros, [retry = MakeRetry()] { retry(absl::OkStatus()); });
  }

  void Try() {
    const int64_t now = caller_.now();
    if (now >= deadline_) return Expire();
    response_.reset();
    attempt_began_micros_ = now;
    // An in-process server may halt within Open, which then throws. The outcome is unknown in that case.
    const bool may_have_run_before = std::exchange(may_have_run_, true);
    rpc_ = caller_.Open({.method = method_.name,
                         .message = request_,
                         .has_leader = method_.needs_leader,
                         .timeout_micros = deadline_ - now},
                        attempts_, *this);
    may_have_run_ = may_have_run_before;
    WakeAt(caller_.endpoints_->can_fail_over() ? std::min(deadline_, now + attempt_micros_) : deadline_);
  }

  void OnAlarm() {
    if (caller_.now() >= deadline_) return Expire();
    if (rpc_ == nullptr || (method_.effect == Method::Effect::kWrite && rpc_->may_have_run())) return WakeAt(deadline_);
    AbandonAttempt();
    attempt_micros_ *= 2;
    Try();
  }

  // Fails the call with `status`, which destroys this object.
  void Fail(absl::Status status) {
    if (rpc_ != nullptr) AbandonAttempt();
    const bool is_unknown = may_have_run_ && method_.effect != Method::Effect::kRead;
    End({std::move(status), is_unknown ? Outcome::kUnknown : Outcome::kRefused});
  }

  // Fails the call without blaming the endpoint.
  void Cancel(const absl::Status& why) {
    if (rpc_ != nullptr && std::exchange(rpc_, nullptr)->may_have_run()) may_have_run_ = true;
    Fail(why);
  }

 private:
  void OnMessage(std::string_view message) override { response_ = message; }

  void OnEnded(const RpcStatus& status) override {
    if (status.ok() && response_.has_value()) {
      caller_.SetPatience(method_, 2 * (caller_.now() - attempt_began_micros_));
      return End({absl::OkStatus(), Outcome::kOk});
    }
    if (status.ok()) return Fail(absl::InternalError("the server has ended the call without a response"));
    // Unlike etcd, the in-process server never applies a write that it answers with kNoSpace.
    const bool lacks_space = caller_.endpoints_->is_local() && IsError(status.text, kvsm::Error::kNoSpace);
    if (rpc_->may_have_run() && !IsRefusal(status) && !lacks_space) may_have_run_ = true;
    rpc_.reset();
    if (may_have_run_ && method_.effect == Method::Effect::kWrite) {
      if (IsTransient(status)) caller_.endpoints_->ReportFailure(attempts_.endpoint);
      return Fail(ToStatus(status));
    }
    last_error_ = status.text;
    const Retry retry = MakeRetry();
    // Only the leader serves this call, so each endpoint is asked in turn.
    if (IsError(status.text, kvsm::Error::kNotLeader) && ++followers_asked_ < caller_.endpoints_->size()) {
      caller_.endpoints_->ReportFailure(attempts_.endpoint);
      return caller_.RetryLater(0, retry);
    }
    const bool is_failed_login = method_.name == kAuthenticate.name && !IsTransient(status);
    if (is_failed_login || !caller_.Recover(attempts_, status, retry)) Fail(ToStatus(status));
  }

  Retry MakeRetry() const {
    return [&caller = caller_, number = number_](const absl::Status& login) {
      const auto at = caller.calls_.find(number);
      if (at != caller.calls_.end()) login.ok() ? at->second->Try() : at->second->Fail(login);
    };
  }

  void AbandonAttempt() {
    caller_.SetPatience(method_, std::max(caller_.PatienceFor(method_), 2 * (caller_.now() - attempt_began_micros_)));
    may_have_run_ = may_have_run_ || rpc_->may_have_run();
    rpc_.reset();
    caller_.endpoints_->ReportFailure(attempts_.endpoint);
  }

  void Expire() {
    Fail(absl::DeadlineExceededError(
        absl::StrCat(std::string(method_.name), " has timed out", last_error_.empty() ? "" : " after: ", last_error_)));
  }

  void WakeAt(int64_t micros) {
    if (alarm_.has_value()) caller_.alarms_.erase(*alarm_);
    alarm_ = caller_.alarms_.emplace_hint(caller_.alarms_.end(), micros, number_);
    caller_.SetAlarm();
  }

  void End(const Failure& failure) {
    rpc_.reset();
    if (alarm_.has_value()) caller_.alarms_.erase(*alarm_);
    const auto self = caller_.calls_.extract(number_);
    done_(failure, response_.has_value() ? *response_ : std::string_view());
  }

  Caller& caller_;
  const uint64_t number_;
  const Method method_;
  const std::string request_;
  const int64_t deadline_;
  const CallDone done_;
  Attempts attempts_;
  size_t followers_asked_ = 0;
  int64_t attempt_micros_ = caller_.PatienceFor(method_);
  int64_t attempt_began_micros_ = 0;
  std::optional<decltype(Caller::alarms_)::iterator> alarm_;
  std::unique_ptr<server::OpenRpc> rpc_;  // The pointer is null between attempts.
  std::optional<std::string> response_;
  bool may_have_run_ = false;  // The flag is set if any finished attempt may have taken effect.
  std::string last_error_;
};

Caller::Caller(const runtime::Clock& clock, runtime::Scheduler& scheduler, std::unique_ptr<Endpoints> endpoints,
               Credentials credentials)
    : clock_(clock),
      scheduler_(scheduler),
      endpoints_(std::move(endpoints)),
      credentials_(std::move(credentials)),
      alarm_timer_(scheduler) {}

Caller::~Caller() = default;

void Caller::Call(const Method& method, std::string request, int64_t deadline, CallDone done) {
  if (is_closed_) return done({shutdown_}, "");
  const uint64_t number = ++last_number_;
  auto call = std::make_unique<UnaryCall>(*this, number, method, std::move(request), deadline, std::move(done));
  calls_.emplace_hint(calls_.end(), number, std::move(call))->second->TryAfter(draw_delay_ ? draw_delay_() : 0);
}

void Caller::ExpectPassword(const std::string& user, const std::string& password) {
  if (user != credentials_.user) return;
  std::erase(other_passwords_, password);
  other_passwords_.push_front(password);
  if (other_passwords_.size() > kOtherPasswordsMax) other_passwords_.pop_back();
}

void Caller::SetAlarm() {
  if (alarms_.empty() || (alarm_timer_.is_set() && alarm_micros_ <= alarms_.begin()->first)) return;
  alarm_micros_ = alarms_.begin()->first;
  alarm_timer_.Set(std::max<int64_t>(0, alarm_micros_ - now()), [this] { OnAlarm(); });
}

void Caller::OnAlarm() {
  // The loop below terminates, because each call's OnAlarm either ends that call or moves its next timeout to a later
  // time.
  const int64_t micros = now();
  while (!alarms_.empty() && alarms_.begin()->first <= micros) calls_.at(alarms_.begin()->second)->OnAlarm();
  SetAlarm();
}

// ---- Attempts.

int64_t Caller::StepDeadline() const {
  int64_t micros = kStepMicros;
  for (const auto& [method, patience] : patience_) micros = std::max(micros, patience);
  return now() + micros;
}

int64_t Caller::PatienceFor(const Method& method) const {
  const auto at = patience_.find(method.name);
  return at == patience_.end() ? kPatienceMinMicros : at->second;
}

void Caller::SetPatience(const Method& method, int64_t micros) {
  micros = std::clamp(micros, kPatienceMinMicros, kPatienceMaxMicros);
  if (micros != PatienceFor(method)) patience_[std::string(method.name)] = micros;
}

std::unique_ptr<server::OpenRpc> Caller::Open(server::RpcRequest request, Attempts& attempts,
                                              server::RpcHandler& handler) {
  if (request.method != kAuthenticate.name) request.token = token_;
  attempts.endpoint = endpoints_->current();
  attempts.token_generation = token_generation_;
  return endpoints_->Open(request, handler);
}

bool Caller::Recover(Attempts& attempts, const RpcStatus& status, Retry retry) {
  const bool needs_login = has_credentials() && NeedsLogin(status);
  if (!needs_login && !IsTransient(status)) return false;
  const int failures = attempts.failures++;
  if (!needs_login) endpoints_->ReportFailure(attempts.endpoint);
  if (!needs_login || attempts.token_generation != token_generation_) {
    RetryLater(failures, std::move(retry));
    return true;
  }
  awaiting_login_.push_back([this, failures, retry = std::move(retry)](const absl::Status& login) {
    RetryLater(failures, [retry, login](const absl::Status&) { retry(login); });
  });
  if (awaiting_login_.size() == 1) LogIn(0);
  return true;
}

void Caller::RetryLater(int failures, Retry retry) {
  const int64_t backoff = failures == 0 ? 0 : kFirstBackoffMicros << std::min(failures - 1, kBackoffDoublingsMax);
  // The low digits of the clock serve as jitter, so that clients that were refused together do not return together.
  const int64_t jitter = now() % kJitterPeriodMicros * backoff / (2 * kJitterPeriodMicros);
  RunLater(backoff - jitter, [retry = std::move(retry)] { retry(absl::OkStatus()); });
}

void Caller::LogIn(size_t refusals) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(credentials_.user);
  request.set_password(credentials_.password);
  Call(kAuthenticate, request.SerializeAsString(), StepDeadline(),
       [this, refusals](const Failure& failure, std::string_view bytes) {
         absl::Status status = failure.status;
         if (refusals < other_passwords_.size() && IsError(std::string(status.message()), kvsm::Error::kAuthFailed)) {
           other_passwords_.push_back(std::exchange(credentials_.password, other_passwords_.front()));
           other_passwords_.pop_front();
           return LogIn(refusals + 1);
         }
         etcdserverpb::AuthenticateResponse response;
         if (status.ok() && !response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
           status = absl::InternalError("the response to a login is malformed");
         }
         if (status.ok() || IsError(std::string(status.message()), kvsm::Error::kAuthNotEnabled)) {
           token_ = response.token();
           ++token_generation_;
           status = absl::OkStatus();
         }
         // Do not pass a login timeout to the waiting calls. They have their own deadlines, and will log in again.
         if (absl::IsDeadlineExceeded(status)) status = absl::OkStatus();
         for (const Retry& retry : std::exchange(awaiting_login_, {})) retry(status);
       });
}

// ---- Starting and aborting multi-call operations (such as watches), and shutdown.

void Caller::Adopt(const std::shared_ptr<Activity>& activity) {
  activity->number_ = ++last_number_;
  activities_.emplace(activity->number_, activity);
  shutdown_.ok() ? activity->Start() : activity->Abort(shutdown_);
}

void Caller::Cancel(Span span, const absl::Status& why) {
  for (uint64_t number = span.after + 1; number <= span.last; ++number) {
    if (const auto activity = activities_.find(number); activity != activities_.end()) activity->second->Abort(why);
    if (const auto call = calls_.find(number); call != calls_.end()) call->second->Cancel(why);
  }
}

void Caller::AbortActivities(const absl::Status& why) {
  if (shutdown_.ok()) shutdown_ = why;
  // Abort in creation order, so that an activity ends before those that it has spawned. The iteration is safe, because
  // an aborted activity is erased from the map only in a later task.
  for (const auto& [number, activity] : activities_) activity->Abort(why);
}

void Caller::Shutdown(const absl::Status& why, std::function<void()> done) {
  AbortActivities(why);
  AwaitIdle(kIdlePolls, std::move(done));
}

void Caller::AwaitIdle(int polls, std::function<void()> done) {
  // Even the first check for unfinished calls runs in a later task. Tasks that are already queued may start calls,
  // such as the release of a lock, and the check must see those.
  scheduler_.RunAfter(polls == kIdlePolls ? 0 : kIdlePollMicros, lifetime_.Guard([this, polls, done = std::move(done)] {
    if (!calls_.empty() && polls > 0) return AwaitIdle(polls - 1, done);
    Close(shutdown_);
    done();
  }));
}

void Caller::Close(const absl::Status& why) {
  is_closed_ = true;
  AbortActivities(why);
  while (!calls_.empty()) calls_.begin()->second->Fail(why);
}

}  // namespace lockstep::kv::internal
