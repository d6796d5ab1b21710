#include "extras/groups/host/transport/send_queues.h"

#include <algorithm>
#include <memory>
#include <string>

#include "runtime/prefetch.h"

namespace lockstep::runtime {
namespace {

// A queue may send this many bytes in each round of deficit round robin.
constexpr uint64_t kQuantumBytes = 64 << 10;
// Queued records are batched into one frame until it reaches this size.
constexpr uint64_t kSharedFrameBytesMax = 256 << 10;
// A queued record takes about this much memory in addition to its bytes.
constexpr uint64_t kRecordOverheadBytes = 128;

constexpr size_t kSpareItemsMax = 8192;

bool IsSmall(const OutgoingRecord& record) {
  return record.payload.empty() && record.transit_token == nullptr && record.head.capacity() <= kRecordOverheadBytes;
}

uint64_t ChargeOf(const OutgoingRecord& record) { return record.bytes() + kRecordOverheadBytes; }

size_t IndexOf(Channel channel) { return static_cast<size_t>(channel); }

}  // namespace

// ---- SendQueues::Queue: the outgoing records for one peer and channel ----------------------------------

SendQueues::Queue::Queue(SendQueues& queues, NodeId process, Channel channel, std::function<void()> lost)
    : queues_(queues),
      lane_(queues.LaneTo(process, channel)),
      position_(lane_.queues.insert(lane_.queues.end(), this)),
      lost_(std::move(lost)) {}

SendQueues::Queue::~Queue() {
  Clear();
  if (is_active_) std::erase(lane_.active, this);
  lane_.queues.erase(position_);
}

void SendQueues::Queue::Push(OutgoingRecord record, Purpose purpose) {
  // Drop a record that exceeds the frame limits. If it were sent, the peer would close the connection, which all
  // groups share.
  const FrameLimits& limits = queues_.options_.frames;
  if (record.head.size() > limits.header_bytes_max || record.payload_bytes > limits.payload_bytes_max) {
    ++queues_.counters_.dropped_records;
    return lost_();
  }
  charged_bytes_ += ChargeOf(record);
  queues_.charged_bytes_[IndexOf(lane_.channel)] += ChargeOf(record);
  if (IsSmall(record) && !queues_.spare_items_.empty()) {
    items_.splice(items_.end(), queues_.spare_items_, queues_.spare_items_.begin());
    items_.back().record.head.assign(record.head);
    items_.back().purpose = purpose;
    queues_.PrefetchSpareItems();
  } else {
    items_.push_back({std::move(record), purpose});
  }
  is_used_ = true;
  Activate();
  queues_.EnforceBudget(lane_.channel);
}

void SendQueues::Queue::SetPaused(bool paused) {
  is_paused_ = paused;
  Activate();
}

void SendQueues::Queue::DiscardCatchUp() {
  items_.remove_if([this](const Item& item) {
    if (item.purpose != Purpose::kOther) Uncharge(item.record);
    return item.purpose != Purpose::kOther;
  });
}

void SendQueues::Queue::Activate() {
  if (is_paused_ || items_.empty()) return;
  if (!std::exchange(is_active_, true)) {
    deficit_bytes_ = kQuantumBytes;
    lane_.active.push_back(this);
  }
  if (queues_.flush_timer_.is_set()) return;
  queues_.flush_timer_.Set(0, [&queues = queues_] {
    for (auto& [key, lane] : queues.lanes_) queues.Flush(lane);
  });
}

void SendQueues::Queue::Uncharge(const OutgoingRecord& record) {
  charged_bytes_ -= ChargeOf(record);
  queues_.charged_bytes_[IndexOf(lane_.channel)] -= ChargeOf(record);
}

void SendQueues::Queue::Clear() {
  queues_.charged_bytes_[IndexOf(lane_.channel)] -= std::exchange(charged_bytes_, 0);
  items_.clear();
}

// ---- SendQueues: scheduling and memory limits across all send queues -----------------------------------

SendQueues::SendQueues(Scheduler& scheduler, Peers& peers, const Options& options)
    : peers_(peers), options_(options), flush_timer_(scheduler) {}

SendQueues::Lane& SendQueues::LaneTo(NodeId process, Channel channel) {
  Lane& lane = lanes_[{process, channel}];
  lane.process = process;
  lane.channel = channel;
  return lane;
}

SendQueues::Queue& SendQueues::ProcessQueue(NodeId process) {
  return process_queues_.try_emplace(process, *this, process, Channel::kMessages, [] {}).first->second;
}

// `spare_items_` is a linked list of queue items that the next calls of Push will reuse. This function prefetches
// the buffers of its first two items into the CPU cache; earlier calls have already loaded those items themselves.
// It also prefetches the third item, because unlinking an item touches its successor.
void SendQueues::PrefetchSpareItems() const {
  if (spare_items_.size() < 3) return;
  PrefetchLine(spare_items_.front().record.head.data());
  const auto second = std::next(spare_items_.begin());
  PrefetchLine(second->record.head.data());
  PrefetchObjects(&*std::next(second));
}

void SendQueues::EnforceBudget(Channel channel) {
  const size_t index = IndexOf(channel);
  if (charged_bytes_[index] <= options_.bytes_max[index]) return;
  // The beginning of a burst must leave first. Without it the rest is useless, and the leader repeats the same burst.
  for (auto& [key, lane] : lanes_) {
    if (lane.channel == channel) Flush(lane);
  }
  while (charged_bytes_[index] > options_.bytes_max[index]) {
    Queue* longest = nullptr;
    for (const auto& [key, lane] : lanes_) {
      if (lane.channel != channel) continue;
      for (Queue* queue : lane.queues) {
        if (longest == nullptr || queue->charged_bytes_ > longest->charged_bytes_) longest = queue;
      }
    }
    // A record that is alone in the queues is kept even if it exceeds the byte limit, because it could never be sent
    // otherwise.
    if (longest->items_.size() == 1 && longest->charged_bytes_ == charged_bytes_[index]) return;
    // Drop the whole queue. After any loss the leader resends everything that is unacknowledged, so keeping a part
    // of the queue would only cause duplicates.
    counters_.dropped_records += longest->items_.size();
    longest->Clear();
    longest->lost_();
  }
}

void SendQueues::OnWritable(NodeId process, Channel channel) {
  const auto at = lanes_.find({process, channel});
  if (at != lanes_.end()) Flush(at->second);
}

void SendQueues::OnLost(NodeId process, Channel channel) {
  const auto at = lanes_.find({process, channel});
  if (at == lanes_.end()) return;
  for (Queue* queue : at->second.queues) {
    if (!std::exchange(queue->is_used_, false)) continue;
    queue->Clear();
    queue->lost_();
  }
}

void SendQueues::Flush(Lane& lane) {
  while (!lane.active.empty() && peers_.IsWritable(lane.process, lane.channel)) {
    std::vector<TransitToken> tokens;
    std::vector<SharedBytes> frame = NextFrame(lane, tokens);
    if (frame.empty()) return;
    TransitToken token = tokens.empty() ? nullptr : std::make_shared<std::vector<TransitToken>>(std::move(tokens));
    if (!peers_.SendFrame(lane.process, lane.channel, std::move(frame), std::move(token))) {
      return OnLost(lane.process, lane.channel);
    }
    ++counters_.sent_frames;
  }
}

// Returns the parts of the next frame, or an empty vector if no record waits. Adds its records' tokens to `tokens`.
std::vector<SharedBytes> SendQueues::NextFrame(Lane& lane, std::vector<TransitToken>& tokens) {
  const uint64_t bytes_max = std::min<uint64_t>(kSharedFrameBytesMax, options_.frames.header_bytes_max);
  std::string heads;
  while (!lane.active.empty()) {
    Queue& queue = *lane.active.front();
    if (queue.is_paused_ || queue.items_.empty()) {
      queue.is_active_ = false;
      lane.active.pop_front();
      continue;
    }
    OutgoingRecord& next = queue.items_.front().record;
    if (queue.deficit_bytes_ < next.bytes()) {
      queue.deficit_bytes_ += kQuantumBytes;
      lane.active.pop_front();
      lane.active.push_back(&queue);
      continue;
    }
    const bool needs_own_frame = next.payload_bytes > 0;
    if (!heads.empty() && (needs_own_frame || heads.size() + next.head.size() > bytes_max)) break;
    queue.deficit_bytes_ -= next.bytes();
    queue.sent_bytes_ += next.bytes();
    queue.Uncharge(next);
    ++counters_.sent_records;
    if (next.transit_token != nullptr) tokens.push_back(std::move(next.transit_token));
    if (needs_own_frame) {
      std::vector<SharedBytes> frame = EncodeRecordFrame(std::move(next));
      queue.items_.pop_front();
      return frame;
    }
    heads += next.head;
    if (IsSmall(next) && spare_items_.size() < kSpareItemsMax) {
      spare_items_.splice(spare_items_.begin(), queue.items_, queue.items_.begin());
    } else {
      queue.items_.pop_front();
    }
  }
  if (heads.empty()) return {};
  return {EncodeFrameHead(FrameKind::kMessage, heads, 0)};
}

}  // namespace lockstep::runtime
