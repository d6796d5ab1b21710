#include "runtime/driver/append_queue.h"

#include <algorithm>
#include <iterator>
#include <variant>

#include "core/check.h"

namespace lockstep::runtime {
namespace {

const AppendEntries& AppendOf(const Envelope& envelope) { return std::get<AppendEntries>(envelope.message.body); }

}  // namespace

void AppendQueue::Add(Envelope envelope, Index missing) {
  const NodeId peer = envelope.message.dest;
  LOCKSTEP_CHECK(missing != 0 || has_waiting(peer));
  const AppendEntries& append = AppendOf(envelope);
  const Index first = append.previous.index + 1;
  auto& queue = queues_[peer];
  const bool repeats = std::ranges::any_of(queue, [&append](const auto& waiting) {
    const AppendEntries& earlier = AppendOf(waiting->envelope);
    return earlier.previous == append.previous && (!earlier.entries.empty() || append.entries.empty());
  });
  if (repeats || queue.size() >= std::max<size_t>(waiting_max_, 1)) return;
  queue.push_back(std::make_shared<Waiting>(Waiting{.envelope = std::move(envelope), .is_read = missing == 0}));
  if (missing == 0) return;
  // Only the queue owns the message, so the callback does nothing once this object has dropped it or is destroyed.
  log_.ReadInBackground(first, missing, [this, weak = std::weak_ptr(queue.back())](auto read) {
    if (const std::shared_ptr<Waiting> waiting = weak.lock()) OnRead(*waiting, std::move(read));
  });
}

void AppendQueue::OnRead(Waiting& waiting, absl::StatusOr<std::vector<Payload>> read) {
  waiting.is_read = true;
  waiting.status = read.status();
  if (read.ok()) {
    std::ranges::move(waiting.envelope.payloads, std::back_inserter(*read));
    waiting.envelope.payloads = *std::move(read);
  }
  const NodeId peer = waiting.envelope.message.dest;
  // A callback may clear the queues, so the peer's is looked up for each message.
  for (auto at = queues_.find(peer); at != queues_.end() && at->second.front()->is_read; at = queues_.find(peer)) {
    const std::shared_ptr<Waiting> first = std::move(at->second.front());
    at->second.pop_front();
    if (at->second.empty()) queues_.erase(at);
    if (first->status.ok()) {
      callbacks_.send(std::move(first->envelope));
    } else {
      callbacks_.failed(AppendOf(first->envelope), first->status);
    }
  }
}

}  // namespace lockstep::runtime
