#include "server/etcd/service/watch_service.h"

#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/api/watch.pb.h"
#include "server/rpc/congestion.h"

namespace lockstep::server {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

constexpr int64_t kNoWatch = -1;  // The id in what concerns all watches of a stream, or none.
constexpr int kEvents = 11;       // The field of WatchResponse.
// Watches of a stream that are ended, or told of progress, in one turn.
constexpr uint64_t kWatchesAtOnce = 500;
constexpr int64_t kProgressRetryMicros = 10'000;
constexpr uint64_t kFewEventBytes = 8 << 10;
// An estimate of the memory that a watch takes in addition to its keys.
constexpr uint64_t kWatchBytes = 550;
constexpr uint64_t kDeferredBytes = 200;  // A response without events takes about this much memory.

// Returns the estimated memory of a watch. The hub's index holds a second copy of the keys.
uint64_t BytesOf(const WatchWish& wish) { return kWatchBytes + 2 * (wish.key.size() + wish.range_end.size()); }

}  // namespace

// What a stream's watches are, and what they are told. It outlives the stream until its watches have ended.
class WatchService::Session final : public WatchSink, public std::enable_shared_from_this<Session> {
 public:
  Session(ServiceContext& context, WatchHub& hub, std::shared_ptr<Sessions> sessions, std::shared_ptr<ServiceCall> call)
      : context_(context),
        hub_(hub),
        sessions_(std::move(sessions)),
        call_(std::move(call)),
        progress_(context.scheduler),
        notify_(context.scheduler) {
    sessions_->all[number_] = this;
  }
  ~Session() override {
    holder_->Close();
    sessions_->all.erase(number_);
  }

  void Create(const WatchCreateRequest& request);
  void Cancel(int64_t id);
  void RequestProgress();
  // Ends watches that their client may not have any more, from the id `first` on.
  void Recheck(int64_t first);
  // The stream is gone. Its watches end later, outside of whatever is under way.
  void Close();
  bool closed() const { return closed_; }

  bool Accepts(uint64_t bytes) const override;
  void OnInterrupted(Watch& watch, kvsm::Revision revision) override;
  void OnEvents(Watch& watch, const std::vector<EncodedEvent>& events, kvsm::Revision revision, bool more) override;
  void OnCompacted(Watch& watch, kvsm::Revision compact_revision) override;

 private:
  struct Watching {
    Watch* watch = nullptr;
    bool progress_notify = false;
    bool told_since = false;  // Since the last notice of progress.
    kvsm::Asker asker;        // Whose it is.
    // Whether its client may have it, and by which state that was judged.
    kvsm::Error refusal = kvsm::Error::kNone;
    std::pair<uint64_t, uint64_t> judged;
    std::unique_ptr<Draft> events;  // Of the next response, while it is not whole.
    kvsm::Revision skipped = 0;     // The events of this revision were too large.

    size_t event_bytes() const { return events != nullptr ? events->bytes() : 0; }
  };

  kvsm::Revision now() const { return context_.keys().revision(); }
  void Send(kvsm::Revision revision, const WatchResponse& response);
  void EndFragments();
  void SendEvents(int64_t id, Watching& watching, kvsm::Revision revision, bool is_fragment);
  // Why its client may not be told of these keys, by the state that there is.
  kvsm::Error Judge(Watching& watching);
  void EndRefused(int64_t id, uint64_t ended);
  void Remove(int64_t id);
  void RemoveAll();
  bool AllUpToDate() const;
  void SetNotify();
  void Notify(int64_t first);

  ServiceContext& context_;
  WatchHub& hub_;
  const std::shared_ptr<Sessions> sessions_;
  const uint64_t number_ = ++sessions_->last;
  const std::shared_ptr<ServiceCall> call_;
  std::map<int64_t, Watching> watches_;
  std::multiset<kvsm::Revision> later_;  // First revisions that were still to come when their watches began.
  int64_t next_id_ = 0;
  const std::shared_ptr<runtime::MemoryHolder> holder_ =
      std::make_shared<runtime::MemoryHolder>(context_.options.memory, [this] {
        const std::shared_ptr<Session> self = shared_from_this();
        Close();
        call_->Finish(Overloaded("this member needs the memory of these watches for its data"));
      });
  runtime::MemoryCharge charge_{holder_, runtime::Account::kWatches};  // This covers `watches_` and `deferred_`.
  size_t ending_ = 0;  // Counts the pending cancellations of watches that have skipped events.
  bool closed_ = false;
  // Clients lose fragments if another response comes between them. So other responses wait while this watch has sent
  // only some of its fragments.
  std::optional<int64_t> fragmenting_;
  std::vector<std::pair<kvsm::Revision, WatchResponse>> deferred_;
  runtime::Timer progress_;  // Progress that was asked for and cannot be told yet.
  runtime::Timer notify_;
};

void WatchService::Session::Create(const WatchCreateRequest& request) {
  WatchResponse response;
  response.set_created(true);
  WatchWish wish;
  wish.key = request.key().empty() ? std::string(1, '\0') : request.key();
  wish.range_end = request.range_end();
  wish.first = request.start_revision();
  wish.prev_kv = request.prev_kv();
  wish.fragments = request.fragment();
  for (const int filter : request.filters()) {
    if (filter == WatchCreateRequest::NOPUT) wish.puts = false;
    if (filter == WatchCreateRequest::NODELETE) wish.deletions = false;
  }
  const kvsm::KeyRange range = kvsm::KeyRange::Of(wish.key, wish.range_end);
  kvsm::Asker asker;
  kvsm::Error denied = context_.access.Identify(*call_, asker);
  if (denied == kvsm::Error::kNone) denied = context_.keys().auth().MayRead(asker, range);
  std::string refusal;
  if (request.start_revision() < 0) {
    refusal = kvsm::InfoOf(kvsm::Error::kCompacted).text;
  } else if (denied != kvsm::Error::kNone) {
    refusal = PrintedInGo(denied);
  } else if (range.kind == kvsm::KeyRange::Kind::kBetween && range.begin >= range.end) {
    refusal = "mvcc: watcher range is empty";
  } else if (request.watch_id() != 0 && watches_.contains(request.watch_id())) {
    refusal = "mvcc: duplicate watch ID provided on the WatchStream";
  } else if (!charge_.Admits(BytesOf(wish))) {
    refusal = "this member has too many watches; cancel some, add memory, or raise --max-watch-bytes";
  }
  if (!refusal.empty()) {
    call_->OnRefused(denied != kvsm::Error::kNone ? StatusOf(denied)
                                                  : RpcStatus{RpcCode::kFailedPrecondition, refusal});
    response.set_watch_id(kNoWatch);
    response.set_canceled(true);
    response.set_cancel_reason(refusal);
    return Send(now(), response);
  }
  wish.id = request.watch_id();
  if (wish.id == 0) {
    while (watches_.contains(next_id_)) ++next_id_;
    wish.id = next_id_++;
  }
  response.set_watch_id(wish.id);
  Send(now(), response);
  Watching& watching = watches_[wish.id];
  watching.progress_notify = request.progress_notify();
  // It goes on when the user's password changes.
  asker.since = std::numeric_limits<uint64_t>::max();
  watching.asker = std::move(asker);
  if (wish.first > now()) later_.insert(wish.first);
  charge_.Set(charge_.bytes() + BytesOf(wish));
  watching.watch = hub_.Begin(std::move(wish), *this);
  if (watching.progress_notify && !notify_.is_set()) SetNotify();
}

// ---- Keys that are closed to the client.

kvsm::Error WatchService::Session::Judge(Watching& watching) {
  // Once refused it ends, whatever comes: what it was not told in between is missing.
  if (watching.refusal != kvsm::Error::kNone) return watching.refusal;
  const kvsm::Auth& auth = context_.keys().auth();
  const std::pair<uint64_t, uint64_t> state(context_.machine.restores() + 1, auth.changes());
  if (std::exchange(watching.judged, state) == state) return watching.refusal;
  const WatchWish& wish = watching.watch->wish();
  // One that was begun before there were users may have said who it is.
  if (watching.asker.kind == kvsm::Asker::Kind::kNobody) context_.access.Identify(*call_, watching.asker);
  watching.refusal = auth.MayRead(watching.asker, kvsm::KeyRange::Of(wish.key, wish.range_end));
  return watching.refusal;
}

void WatchService::Session::Recheck(int64_t first) {
  uint64_t left = context_.options.Threshold(kWatchesAtOnce);
  std::vector<std::pair<int64_t, uint64_t>> refused;
  for (auto at = watches_.lower_bound(first); at != watches_.end(); ++at) {
    if (left-- == 0) {
      context_.scheduler.RunAfter(0, [self = shared_from_this(), next = at->first] { self->Recheck(next); });
      break;
    }
    if (Judge(at->second) != kvsm::Error::kNone) refused.emplace_back(at->first, at->second.watch->number());
  }
  for (const auto& [id, watch] : refused) EndRefused(id, watch);
}

void WatchService::Session::EndRefused(int64_t id, uint64_t ended) {
  const auto at = watches_.find(id);
  if (at == watches_.end() || at->second.watch->number() != ended) return;
  WatchResponse response;
  response.set_watch_id(id);
  response.set_canceled(true);
  response.set_cancel_reason(PrintedInGo(at->second.refusal));
  if (at->second.refusal == kvsm::Error::kResponseTooLarge) {
    // Clients answer a compaction by reading the keys again. After any other error, they would ask for the same events.
    response.set_compact_revision(at->second.skipped + 1);
    response.set_cancel_reason(
        "the events of one revision exceed this member's --max-watch-bytes and --max-response-bytes");
  }
  call_->OnRefused(StatusOf(at->second.refusal));
  Remove(id);
  Send(now(), response);
}

void WatchService::Session::Remove(int64_t id) {
  const auto at = watches_.find(id);
  if (const auto later = later_.find(at->second.watch->wish().first); later != later_.end()) later_.erase(later);
  charge_.Set(charge_.bytes() - BytesOf(at->second.watch->wish()));
  hub_.End(at->second.watch);
  watches_.erase(at);
}

void WatchService::Session::Cancel(int64_t id) {
  if (!watches_.contains(id)) return;
  Remove(id);
  WatchResponse response;
  response.set_watch_id(id);
  response.set_canceled(true);
  Send(now(), response);
}

void WatchService::Session::Close() {
  if (closed_) return;
  closed_ = true;
  progress_.Stop();
  notify_.Stop();
  context_.scheduler.RunAfter(0, [self = shared_from_this()] { self->RemoveAll(); });
}

void WatchService::Session::RemoveAll() {
  const uint64_t at_once = context_.options.Threshold(kWatchesAtOnce);
  for (uint64_t i = 0; i < at_once && !watches_.empty(); ++i) Remove(watches_.begin()->first);
  if (!watches_.empty()) context_.scheduler.RunAfter(0, [self = shared_from_this()] { self->RemoveAll(); });
}

void WatchService::Session::OnEvents(Watch& watch, const std::vector<EncodedEvent>& events, kvsm::Revision revision,
                                     bool more) {
  const int64_t id = watch.wish().id;
  Watching& watching = watches_.at(id);
  const bool fragments = watch.wish().fragments;
  uint64_t held_bytes = watching.event_bytes();
  for (const EncodedEvent& event : events) held_bytes += event->size();
  if (!fragments && held_bytes > context_.responses.events_limit() && Judge(watching) == kvsm::Error::kNone) {
    watching.refusal = kvsm::Error::kResponseTooLarge;
    if (mvccpb::Event last; last.ParseFromString(*events.back())) watching.skipped = last.kv().mod_revision();
  }
  if (Judge(watching) != kvsm::Error::kNone) {
    watching.events.reset();
    ++ending_;
    context_.scheduler.RunAfter(0, [self = shared_from_this(), id, ended = watch.number()] {
      --self->ending_;
      self->EndRefused(id, ended);
    });
    return;
  }
  watching.told_since = true;
  const ServiceOptions& options = context_.options;
  const size_t bytes_max = fragments ? options.request_bytes_max + options.watch_overhead_bytes : SIZE_MAX;
  for (const EncodedEvent& event : events) {
    const size_t bytes = watching.event_bytes();
    if (bytes > 0 && bytes + event->size() >= bytes_max) SendEvents(id, watching, revision, true);
    if (watching.events == nullptr) watching.events = std::make_unique<Draft>(context_.responses.DraftStreamed());
    watching.events->AppendField(kEvents, *event);
  }
  if (!more) SendEvents(id, watching, revision, false);
}

void WatchService::Session::SendEvents(int64_t id, Watching& watching, kvsm::Revision revision, bool is_fragment) {
  WatchResponse response;
  response.set_watch_id(id);
  response.set_fragment(is_fragment);
  if (watching.events != nullptr) {
    Draft events = std::move(*watching.events);
    watching.events.reset();
    call_->Send(revision, response, std::move(events));
  } else {
    call_->Send(revision, response);
  }
  if (!is_fragment) return EndFragments();
  fragmenting_ = id;
}

bool WatchService::Session::Accepts(uint64_t bytes) const {
  // A refused watch is about to end its fragments with a cancellation.
  const auto open = fragmenting_.has_value() ? watches_.find(*fragmenting_) : watches_.end();
  if (open != watches_.end() && open->second.refusal != kvsm::Error::kNone) return false;
  if (call_->ended()) return false;
  const size_t unsent = call_->unsent_bytes();
  // A client that has read everything gets a few events even while other clients fill the transport's buffers.
  if (unsent == kCongestedBytes && bytes <= kFewEventBytes) return call_->HasRoomFor(2 * kFewEventBytes);
  if (unsent >= context_.options.watch_unsent_bytes_max) return false;
  return bytes < kManyBytes || call_->HasRoomFor(std::min<size_t>(bytes, context_.responses.events_limit()));
}

// The events so far go to the transport, which charges them to the connection.
void WatchService::Session::OnInterrupted(Watch& watch, kvsm::Revision revision) {
  Watching& watching = watches_.at(watch.wish().id);
  if (watching.event_bytes() > 0) SendEvents(watch.wish().id, watching, revision, /*is_fragment=*/true);
}

void WatchService::Session::Send(kvsm::Revision revision, const WatchResponse& response) {
  if (!fragmenting_.has_value() ||
      (response.canceled() && !response.created() && response.watch_id() == *fragmenting_)) {
    call_->Send(revision, response);
    return EndFragments();
  }
  if (context_.options.memory->room(runtime::Account::kWatches) == 0) {
    context_.options.memory->Count(runtime::MemoryStrike::kRefusal, runtime::Account::kWatches);
    return call_->Finish(Overloaded("this member has too many watches"));
  }
  charge_.Set(charge_.bytes() + kDeferredBytes);
  deferred_.emplace_back(revision, response);
}

void WatchService::Session::EndFragments() {
  if (!std::exchange(fragmenting_, std::nullopt).has_value()) return;
  charge_.Set(charge_.bytes() - deferred_.size() * kDeferredBytes);
  for (const auto& [revision, response] : std::exchange(deferred_, {})) call_->Send(revision, response);
  hub_.Resume();
}

void WatchService::Session::OnCompacted(Watch& watch, kvsm::Revision compact_revision) {
  const int64_t id = watch.wish().id;
  watches_.at(id).progress_notify = false;
  WatchResponse response;
  response.set_watch_id(id);
  response.set_canceled(true);
  response.set_compact_revision(compact_revision);
  call_->OnRefused(StatusOf(kvsm::Error::kCompacted));
  Send(0, response);  // As etcd's, it tells of no revision.
  context_.scheduler.RunAfter(0, [self = shared_from_this(), id, ended = watch.number()] {
    const auto at = self->watches_.find(id);
    if (at != self->watches_.end() && at->second.watch->number() == ended) self->Remove(id);
  });
}

// ---- Progress: a promise that nothing up to a revision is still to come.

bool WatchService::Session::AllUpToDate() const { return hub_.told() >= now() && behind() == 0 && ending_ == 0; }

void WatchService::Session::RequestProgress() {
  // Whoever watches from a later revision on would hear of one before it.
  if (!later_.empty() && *later_.rbegin() > now()) return;
  if (!AllUpToDate()) return progress_.Set(kProgressRetryMicros, [this] { RequestProgress(); });
  WatchResponse response;
  response.set_watch_id(kNoWatch);
  Send(hub_.told(), response);
}

void WatchService::Session::SetNotify() {
  notify_.Set(context_.options.progress_notify_micros, [this] { Notify(INT64_MIN); });
}

// Tells those watches from `first` on that have been silent.
void WatchService::Session::Notify(int64_t first) {
  // A busy hub is often a few revisions behind, which must not cost the watches a whole interval.
  if (hub_.told() != now() || ending_ != 0) return notify_.Set(kProgressRetryMicros, [this, first] { Notify(first); });
  uint64_t left = context_.options.Threshold(kWatchesAtOnce);
  for (auto at = watches_.lower_bound(first); at != watches_.end(); ++at) {
    auto& [id, watching] = *at;
    if (left-- == 0) return notify_.Set(0, [this, next = id] { Notify(next); });
    const bool silent = !std::exchange(watching.told_since, false);
    if (!watching.progress_notify || !silent || watching.watch->is_behind()) continue;
    if (watching.watch->wish().first > hub_.told()) continue;
    WatchResponse response;
    response.set_watch_id(id);
    Send(hub_.told(), response);
  }
  SetNotify();
}

class WatchService::Stream final : public RpcStream {
 public:
  Stream(WatchHub& hub, std::shared_ptr<Session> session, std::shared_ptr<ServiceCall> call)
      : hub_(hub), session_(std::move(session)), call_(std::move(call)) {}
  ~Stream() override { session_->Close(); }

  void OnMessage(std::string_view message) override {
    etcdserverpb::WatchRequest request;
    if (session_->closed() || !ParseRequest(message, request, *call_)) return;
    if (request.has_create_request()) session_->Create(request.create_request());
    if (request.has_cancel_request()) session_->Cancel(request.cancel_request().watch_id());
    if (request.has_progress_request()) session_->RequestProgress();
  }
  void OnHalfClosed() override {}
  void OnProgress() override { hub_.Resume(); }
  void OnEnded() override { session_->Close(); }

 private:
  WatchHub& hub_;
  const std::shared_ptr<Session> session_;
  const std::shared_ptr<ServiceCall> call_;
};

void WatchService::OnAuthChanged() {
  for (const auto& [number, session] : sessions_->all) {
    context_.scheduler.RunAfter(0, [weak = session->weak_from_this()] {
      if (const auto alive = weak.lock()) alive->Recheck(INT64_MIN);
    });
  }
}

void WatchService::Register(ServiceMethods& methods) {
  methods.Add("/etcdserverpb.Watch/Watch",
              ServiceBegin([this](std::shared_ptr<ServiceCall> call) -> std::unique_ptr<RpcStream> {
                auto session = std::make_shared<Session>(context_, hub_, sessions_, call);
                return std::make_unique<Stream>(hub_, std::move(session), std::move(call));
              }));
}

}  // namespace lockstep::server
