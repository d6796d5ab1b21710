#include "server/embed/handles.h"

#include <utility>

#include "server/embed/handle_states.h"

namespace lockstep::kv {
namespace internal {
namespace {

void RequireFirstCallback(bool is_first) {
  if (is_first || Simulator::Current() == nullptr) return;
  Simulator::Current()->ReportMisuse("gives a handle a second callback. Call Subscribe or OnLost only once");
}

}  // namespace

bool HandleState::RunCallback(const std::function<void()>& callback) {
  return dispatcher->gates().Pass(gate, callback);
}

void HandleState::Silence() {
  dispatcher->gates().Close(gate);
  if (Simulator* const simulator = Simulator::Current()) simulator->EndLock(lock_span, "released");
}

void HandleState::AbortActivity() {
  dispatcher->Post([weak = activity](ClientCore&) {
    if (const auto alive = weak.lock()) alive->Abort(absl::CancelledError("the client has cancelled the operation"));
  });
}

LeaseEvents LeaseState::Events() {
  const auto self = shared_from_this();
  const auto renewed = [self](int64_t expiry) { self->expiry_micros = expiry; };
  const auto lost = [self](const absl::Status& why) {
    self->expiry_micros = 0;
    if (Simulator* const simulator = Simulator::Current()) simulator->EndLock(self->lock_span, "lost");
    std::unique_lock lock(self->mutex);
    self->loss = why;
    self->ReportLoss(std::move(lock));
  };
  return {renewed, lost};
}

void LeaseState::OnLost(std::function<void(const absl::Status&)> callback) {
  std::unique_lock lock(mutex);
  RequireFirstCallback(on_lost == nullptr);
  on_lost = std::move(callback);
  ReportLoss(std::move(lock));
}

void LeaseState::ReportLoss(std::unique_lock<std::mutex> lock) {
  if (loss.ok() || on_lost == nullptr) return;
  std::function<void()> report = [self = shared_from_this(), why = loss, callback = std::exchange(on_lost, nullptr)] {
    if (Simulator* const simulator = Simulator::Current()) simulator->AllowAbort();
    self->RunCallback([&] { callback(why); });
  };
  lock.unlock();
  dispatcher->loss_threads().Post(std::move(report));
}

namespace {

void ReleaseHandle(HandleState* state) {
  if (state == nullptr) return;  // The handle has been moved from.
  state->Silence();
  state->AbortActivity();
}

Future<WatchResponse> NextEvents(const WatchState& state, Timeout timeout) {
  return state.dispatcher->Call<WatchResponse>(
      timeout.value_or(kNoTimeout), {.label = Label("Next"), .must_deliver = true, .is_exempt = true},
      [weak = state.stream](ClientCore&, int64_t deadline, Done<WatchResponse> done) {
        const auto stream = weak.lock();
        stream != nullptr ? stream->Next(deadline, std::move(done))
                          : done(Failure{absl::CancelledError("the watch has been cancelled")});
        return [weak](const absl::Status& why) { weak.lock()->StopWaiting(why); };
      });
}

void FeedSubscriber(const std::shared_ptr<WatchState>& state) {
  NextEvents(*state, kNoTimeout).Then([state](Result<WatchResponse> response) {
    const bool continues = response.ok();
    if (!state->RunCallback([&] { state->subscriber(std::move(response)); })) return;
    // If the subscriber has just destroyed its client, it must not be called again.
    if (continues && !state->dispatcher->has_finished()) FeedSubscriber(state);
  });
}

}  // namespace
}  // namespace internal

// ---- Watcher.

Watcher::Watcher(std::shared_ptr<internal::WatchState> state) : state_(std::move(state)) {}

Watcher& Watcher::operator=(Watcher&& other) noexcept {
  const Watcher previous(std::exchange(state_, std::exchange(other.state_, nullptr)));
  return *this;
}

Watcher::~Watcher() { internal::ReleaseHandle(state_.get()); }

Future<WatchResponse> Watcher::NextAsync(Timeout timeout) { return internal::NextEvents(*state_, timeout); }

void Watcher::Subscribe(std::function<void(Result<WatchResponse>)> callback) {
  internal::RequireFirstCallback(state_->subscriber == nullptr);
  state_->subscriber = std::move(callback);
  internal::FeedSubscriber(state_);
}

void Watcher::Cancel() { internal::ReleaseHandle(state_.get()); }

// ---- LeaseHandle.

LeaseHandle::LeaseHandle(std::shared_ptr<internal::LeaseState> state) : state_(std::move(state)) {}

LeaseHandle& LeaseHandle::operator=(LeaseHandle&& other) noexcept {
  const LeaseHandle previous(std::exchange(state_, std::exchange(other.state_, nullptr)));
  return *this;
}

LeaseHandle::~LeaseHandle() { internal::ReleaseHandle(state_.get()); }

LeaseId LeaseHandle::id() const { return state_->id; }

bool LeaseHandle::is_alive() const { return state_->is_alive(); }

void LeaseHandle::OnLost(std::function<void(const absl::Status&)> callback) { state_->OnLost(std::move(callback)); }

// ---- LockHandle.

LockHandle::LockHandle(std::shared_ptr<internal::LockState> state) : state_(std::move(state)) {}

LockHandle& LockHandle::operator=(LockHandle&& other) noexcept {
  const LockHandle previous(std::exchange(state_, std::exchange(other.state_, nullptr)));
  return *this;
}

LockHandle::~LockHandle() { internal::ReleaseHandle(state_.get()); }

int64_t LockHandle::fencing_token() const { return state_->ownership.token; }

Compare LockHandle::Guard() const { return state_->ownership.Guard(); }

const std::string& LockHandle::key() const { return state_->ownership.key; }

LeaseId LockHandle::lease() const { return state_->ownership.lease; }

bool LockHandle::is_held() const { return state_->is_alive(); }

void LockHandle::OnLost(std::function<void(const absl::Status&)> callback) { state_->OnLost(std::move(callback)); }

Future<Empty> LockHandle::ProclaimAsync(std::string value, Timeout timeout) {
  const internal::CallTraits traits{value.size(), internal::Label("Proclaim", value)};
  return state_->dispatcher->Call<Empty>(
      timeout, traits,
      [state = state_, value = std::move(value)](internal::ClientCore& core, int64_t deadline, auto done) mutable {
        internal::Proclaim(core.caller, state->ownership, std::move(value), deadline, std::move(done));
      });
}

Future<Empty> LockHandle::UnlockAsync(Timeout timeout) {
  state_->Silence();
  return state_->dispatcher->Call<Empty>(
      timeout, {.label = internal::Label("Unlock"), .is_exempt = true},
      [state = state_](internal::ClientCore&, int64_t deadline, internal::Done<Empty> done) {
        if (const auto contender = state->ownership.contender.lock())
          return contender->Release(deadline, std::move(done));
        done(Failure{absl::FailedPreconditionError("the lock has already been lost or released")});
      });
}

}  // namespace lockstep::kv
