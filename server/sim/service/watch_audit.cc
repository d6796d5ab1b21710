// Audits a stream of the Watch service, with any requests.
#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "server/sim/service/call_audit.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_users.h"

namespace lockstep::sim {
namespace {

class WatchAudit final : public CallAudit {
 public:
  WatchAudit(Judge& judge, bool is_guest) : judge_(judge), is_guest_(is_guest) {}

  void OnRequest(const std::string& bytes, int64_t revision) override {
    requests_.push_back({ReadMessage<etcdserverpb::WatchRequest>(bytes), revision});
    TakeRequests();
  }

  void OnResponse(const std::string& bytes) override {
    const auto response = ReadMessage<etcdserverpb::WatchResponse>(bytes);
    if (response.created()) return OnCreated(response);
    const auto watch = watches_.find(response.watch_id());
    const bool is_progress = !response.canceled() && response.events().empty();
    if (is_progress && response.watch_id() == kWholeStream) return OnProgress(response.header().revision());
    if (watch == watches_.end()) {
      if (!response.canceled() || !compacted_.contains(response.watch_id())) Fail("names no watch", response);
      return;
    }
    if (response.canceled()) return OnCancelled(watch->second, response);
    if (is_progress) return judge_.WatchProgress(watch->second.watched, response.header().revision());
    judge_.WatchTold(watch->second.watched, response);
    for (const mvccpb::Event& event : response.events()) {
      if (event.kv().mod_revision() > response.header().revision()) Fail("is older than its events", response);
      if (is_guest_) judge_.ToldTo(kGuestUser, event.kv().key(), event.kv().mod_revision());
    }
  }

  void OnSuccess() override { judge_.Fail("WatchReliableProp", "a stream of watches has ended without an error"); }

  std::string Debt(int64_t revision) override {
    for (const auto& [id, watch] : watches_) {
      if (watch.is_cancelled) return absl::StrCat("the end of watch ", id);
      if (!judge_.IsUpToDate(watch.watched, revision)) {
        return absl::StrCat("the events of watch ", id, " from revision ", watch.watched.next);
      }
    }
    if (!requests_.empty()) return absl::StrCat("creation ", creations_ + 1);
    return progress_asked_at_ == 0 ? "" : absl::StrCat("progress notification ", notifications_ + 1);
  }

  bool is_local() const override { return creations_ != 0; }

 private:
  static constexpr int64_t kWholeStream = -1;

  struct Request {
    etcdserverpb::WatchRequest message;
    int64_t revision = 0;
  };

  struct Entry {
    Watched watched;
    int64_t start_revision = 0;
    bool is_cancelled = false;
  };

  static bool IsCreation(const Request& request) { return request.message.has_create_request(); }

  // Follows the requests up to the next creation, whose effect depends on its response.
  void TakeRequests() {
    DropProgressBeforeFutureWatch();
    for (; !requests_.empty() && !IsCreation(requests_.front()); requests_.pop_front()) {
      const auto& [message, revision] = requests_.front();
      const auto watch = watches_.find(message.cancel_request().watch_id());
      if (message.has_cancel_request() && watch != watches_.end()) watch->second.is_cancelled = true;
      if (message.has_progress_request()) progress_asked_at_ = revision;
      DropProgressBeforeFutureWatch();
    }
  }

  // As in etcd, a stream reports no progress while one of its watches has yet to begin.
  void DropProgressBeforeFutureWatch() {
    for (const auto& [id, watch] : watches_) {
      if (!watch.is_cancelled && watch.start_revision > progress_asked_at_) progress_asked_at_ = 0;
    }
  }

  void OnCreated(const etcdserverpb::WatchResponse& response) {
    if (requests_.empty()) return Fail("answers no request", response);
    const etcdserverpb::WatchCreateRequest asked = requests_.front().message.create_request();
    requests_.pop_front();
    ++creations_;
    const std::string zero(1, '\0');
    Watched watched{.key = asked.key().empty() ? zero : asked.key(),
                    .range_end = asked.range_end(),
                    .puts = !std::ranges::contains(asked.filters(), etcdserverpb::WatchCreateRequest::NOPUT),
                    .deletions = !std::ranges::contains(asked.filters(), etcdserverpb::WatchCreateRequest::NODELETE),
                    .prev_kv = asked.prev_kv(),
                    .fragments = asked.fragment(),
                    .next = asked.start_revision()};
    const bool is_empty = watched.range_end > zero && watched.range_end <= watched.key;
    const int64_t id = asked.watch_id() != 0 ? asked.watch_id() : response.watch_id();
    const bool is_valid =
        !is_empty && asked.start_revision() >= 0 && !watches_.contains(id) && creations_ > overtaken_[id];
    if (response.canceled()) {
      if (is_valid && !is_guest_ && !compacted_.contains(id)) Fail("refuses " + asked.ShortDebugString(), response);
    } else {
      if (!is_valid || id != response.watch_id()) Fail("accepts " + asked.ShortDebugString(), response);
      judge_.WatchBegun(watched, response.header().revision());
      watches_[id] = {watched, asked.start_revision()};
    }
    TakeRequests();
  }

  // Returns true if a request behind an unanswered creation cancels the watch `id`, and removes it. Between a watch's
  // fragments, its cancellation overtakes the other responses.
  bool TakeLaterCancellation(int64_t id) {
    const auto found = std::ranges::find_if(requests_, [id](const Request& request) {
      return request.message.has_cancel_request() && request.message.cancel_request().watch_id() == id;
    });
    if (found == requests_.end()) return false;
    overtaken_[id] = creations_ + std::count_if(requests_.begin(), found, IsCreation);
    requests_.erase(found);
    return true;
  }

  void OnCancelled(Entry& watch, const etcdserverpb::WatchResponse& response) {
    if (response.compact_revision() != 0) {
      judge_.WatchCompacted(watch.watched, response.compact_revision());
      compacted_.insert(response.watch_id());
    } else if (!watch.is_cancelled && !TakeLaterCancellation(response.watch_id()) && !is_guest_) {
      Fail("ends a watch without a reason", response);
    }
    watches_.erase(response.watch_id());
  }

  void OnProgress(int64_t revision) {
    progress_asked_at_ = 0;
    ++notifications_;
    // A client that gives a watch this id cannot tell that watch's progress from the stream's.
    if (watches_.contains(kWholeStream)) return;
    for (auto& [id, watch] : watches_) judge_.WatchProgress(watch.watched, revision);
  }

  void Fail(const std::string& what, const etcdserverpb::WatchResponse& response) {
    judge_.Fail("WatchReliableProp", absl::StrCat("the response {", response.ShortDebugString(), "} ", what));
  }

  Judge& judge_;
  const bool is_guest_;
  std::deque<Request> requests_;
  std::map<int64_t, Entry> watches_;
  std::set<int64_t> compacted_;    // The member frees these ids only after it has reported the compaction.
  int64_t progress_asked_at_ = 0;  // Holds the revision at the last unanswered progress request, or 0.
  uint64_t creations_ = 0;
  std::map<int64_t, uint64_t> overtaken_;  // A cancelled watch's id was still in use for this many creations.
  uint64_t notifications_ = 0;
};

}  // namespace

std::unique_ptr<CallAudit> MakeWatchAudit(Judge& judge, bool is_guest) {
  return std::make_unique<WatchAudit>(judge, is_guest);
}

}  // namespace lockstep::sim
