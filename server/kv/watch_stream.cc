#include "server/kv/watch_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/kv/errors.h"
#include "server/kv/messages.h"

namespace lockstep::kv::internal {
namespace {

constexpr int64_t kProgressMicros = 1'000'000;
// A watch that requires a leader has this long to reach a member again.
constexpr int64_t kResumeMicros = 3'000'000;

}  // namespace

WatchStream::WatchStream(Caller& caller, KeyRange keys, const WatchOptions& options, int64_t deadline,
                         Done<std::weak_ptr<WatchStream>> created)
    : Activity(caller),
      keys_(std::move(keys)),
      options_(options),
      deadline_(deadline),
      created_(std::move(created)),
      deadline_timer_(caller.scheduler()),
      progress_timer_(caller.scheduler()),
      leader_timer_(caller.scheduler()) {}

void WatchStream::Start() {
  if (keys_.key().empty()) return Abort(absl::InvalidArgumentError("a watch needs a key"));
  if (options_.start_revision < 0) return Abort(absl::InvalidArgumentError("a watch's start revision is negative"));
  deadline_timer_.Set(deadline_ - caller_.now(),
                      [this] { Abort(absl::DeadlineExceededError("no server has accepted the watch in time")); });
  Connect();
}

void WatchStream::Connect() {
  if (!error_.ok()) return;
  etcdserverpb::WatchRequest request;
  Encode(keys_, options_, *request.mutable_create_request());
  const std::string bytes = request.SerializeAsString();
  // With `needs_leader`, a member that has lost its leader ends the stream, so that the watch moves to a member that
  // receives updates.
  const bool needs_leader = options_.require_leader || caller_.endpoints().can_fail_over();
  rpc_ = caller_.Open(
      {.method = "/etcdserverpb.Watch/Watch", .message = bytes, .is_last = false, .has_leader = needs_leader},
      attempts_, *this);
  rpc_->SetPaused(event_bytes_ >= caller_.watch_queue_bytes());
  progress_timer_.Set(kProgressMicros, [this] { RequestProgress(); });
}

// Asks the server for its current revision. An idle watch can then resume from a recent revision after a disconnect,
// instead of from an old one that may have been compacted.
void WatchStream::RequestProgress() {
  if (created_ != nullptr && caller_.endpoints().can_fail_over() && !rpc_->may_have_run()) {
    return OnEnded({RpcCode::kUnavailable, "the server does not respond"});
  }
  progress_timer_.Set(kProgressMicros, [this] { RequestProgress(); });
  if (!caller_.endpoints().reports_progress(attempts_.endpoint) || event_bytes_ >= caller_.watch_queue_bytes()) return;
  etcdserverpb::WatchRequest request;
  request.mutable_progress_request();
  rpc_->Send(request.SerializeAsString());
}

void WatchStream::OnMessage(std::string_view message) {
  etcdserverpb::WatchResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return Fail(absl::InternalError("the server has sent a malformed watch response"));
  }
  int64_t& next = options_.start_revision;
  if (response.compact_revision() != 0) {
    if (!response.cancel_reason().empty())
      return Fail(absl::OutOfRangeError(response.cancel_reason() + "; read the keys again"));
    return Fail(
        absl::OutOfRangeError(absl::StrCat("the watch needs revision ", next, ", but the store is compacted at ",
                                           response.compact_revision(), "; read the keys again")));
  }
  if (response.canceled()) return OnCancelled(response.cancel_reason());
  if (response.created()) return OnCreated(response.header().cluster_id(), response.header().revision());
  if (response.events().empty()) {
    if (next != 0) next = std::max(next, response.header().revision() + 1);
    return;
  }
  next = response.events().rbegin()->kv().mod_revision() + 1;
  for (mvccpb::Event& event : *response.mutable_events()) events_.push_back(Decode(event));
  event_bytes_ += message.size() + static_cast<size_t>(response.events_size()) * sizeof(Event);
  rpc_->SetPaused(event_bytes_ >= caller_.watch_queue_bytes());
  Deliver();
}

void WatchStream::OnCreated(uint64_t cluster_id, int64_t revision) {
  if (cluster_id_ != 0 && cluster_id_ != cluster_id) {
    return Fail(absl::FailedPreconditionError(
        "the server belongs to another cluster now, whose revisions differ; read the keys again"));
  }
  cluster_id_ = cluster_id;
  attempts_.failures = 0;
  leader_timer_.Stop();
  has_renewed_token_ = false;
  if (options_.start_revision == 0) options_.start_revision = revision + 1;
  if (created_ == nullptr) return;
  deadline_timer_.Stop();
  std::exchange(created_, nullptr)(weak_from_this());
}

void WatchStream::OnCancelled(std::string_view reason) {
  server::RpcStatus status = ParseCancelReason(reason);
  // Older releases of etcd report a missing or expired token as "permission denied".
  if (IsError(status.text, kvsm::Error::kPermissionDenied) && caller_.has_credentials() &&
      !std::exchange(has_renewed_token_, true)) {
    status.text = kvsm::InfoOf(kvsm::Error::kInvalidAuthToken).text;
  }
  OnEnded(status);
}

void WatchStream::OnEnded(const server::RpcStatus& status) {
  rpc_.reset();
  progress_timer_.Stop();
  if (options_.require_leader && created_ == nullptr && !leader_timer_.is_set()) {
    // The server has been patient already, and only another one can do better.
    const bool is_final = IsError(status.text, kvsm::Error::kNoLeader) && !caller_.endpoints().can_fail_over();
    leader_timer_.Set(is_final ? 0 : kResumeMicros, [this] {
      Fail(
          absl::UnavailableError("the watch reaches no member that has a leader; watch again when a majority is back"));
    });
  }
  const auto retry = lifetime_.Guard([this](const absl::Status& login) { login.ok() ? Connect() : Fail(login); });
  const server::RpcStatus closed{RpcCode::kUnavailable, "the server has closed the watch"};
  if (!caller_.Recover(attempts_, status.ok() ? closed : status, retry)) Fail(ToStatus(status));
}

void WatchStream::Fail(const absl::Status& why) {
  rpc_.reset();
  progress_timer_.Stop();
  leader_timer_.Stop();
  if (error_.ok()) error_ = why;
  if (created_ == nullptr) return Deliver();
  deadline_timer_.Stop();
  if (!has_ended()) Retire();
  std::exchange(created_, nullptr)(Failure{why});
}

void WatchStream::Next(int64_t deadline, Done<WatchResponse> done) {
  if (consumer_ != nullptr)
    return done(Failure{absl::FailedPreconditionError("another call is already waiting on this watch")});
  consumer_ = std::move(done);
  deadline_timer_.Set(deadline - caller_.now(),
                      [this] { StopWaiting(absl::DeadlineExceededError("no event has arrived in time")); });
  Deliver();
}

void WatchStream::StopWaiting(const absl::Status& why) {
  if (consumer_ == nullptr) return;
  deadline_timer_.Stop();
  std::exchange(consumer_, nullptr)(Failure{why});
}

void WatchStream::Deliver() {
  if (consumer_ == nullptr || (events_.empty() && error_.ok())) return;
  deadline_timer_.Stop();
  const Done<WatchResponse> done = std::exchange(consumer_, nullptr);
  if (events_.empty()) return done(Failure{error_});
  event_bytes_ = 0;
  if (rpc_ != nullptr) rpc_->SetPaused(false);
  done(WatchResponse{options_.start_revision - 1, std::exchange(events_, {})});
}

std::shared_ptr<WatchStream> AwaitEvent(Caller& caller, KeyRange keys, const WatchOptions& options,
                                        std::function<void(const absl::Status&)> done) {
  return caller.Spawn<WatchStream>(
      std::move(keys), options, kNever, [done = std::move(done)](const Result<std::weak_ptr<WatchStream>>& watch) {
        if (!watch.ok()) return done(watch.status());
        watch->lock()->Next(kNever, [done](const Result<WatchResponse>& response) { done(response.status()); });
      });
}

}  // namespace lockstep::kv::internal
