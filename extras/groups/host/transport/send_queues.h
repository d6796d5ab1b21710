// SendQueues holds the outgoing messages (records) that wait for a connection, and decides which are sent next.
//
// Each replica has its own queue for each peer and channel. The queues of one connection are served by deficit round
// robin, so that each gets an equal share of the bytes, and a queue's records stay in order. Frames are built at the
// end of the event loop iteration, and only while the connection has room for them.
//
// The queues of a channel share one byte limit. If they exceed it, frames are built at once. While that is not enough,
// all records in the longest queue are discarded.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_SEND_QUEUES_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_SEND_QUEUES_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "extras/groups/host/transport/records.h"
#include "runtime/clock.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class SendQueues {
 private:
  struct Lane;

 public:
  struct Options {
    std::array<uint64_t, 2> bytes_max{};  // Holds the limit on queued bytes for each channel (control and bulk).
    FrameLimits frames;
  };
  struct Counters {
    uint64_t sent_frames = 0;
    uint64_t sent_records = 0;
    uint64_t dropped_records = 0;  // Counts the records that were dropped because the queues exceeded `bytes_max`.
  };
  // Purpose tags a record, so that a queue's owner can discard the records that bring a lagging follower
  // up to date: log entries far behind the commit index (kOldEntries) and snapshot chunks.
  enum class Purpose : uint8_t { kOther, kOldEntries, kSnapshotChunk };

  class Queue {
   public:
    // `lost` reports that records of this queue may have been lost. It must not destroy a queue.
    Queue(SendQueues& queues, NodeId process, Channel channel, std::function<void()> lost);
    // Discards the records that are still queued.
    ~Queue();
    Queue(const Queue&) = delete;
    Queue& operator=(const Queue&) = delete;

    // Adds a record. The `lost` callback of this or another queue may run within the call.
    void Push(OutgoingRecord record, Purpose purpose = Purpose::kOther);
    // Pauses or resumes sending. A paused queue keeps its records.
    void SetPaused(bool paused);
    // Discards the queued records that are tagged kOldEntries or kSnapshotChunk.
    void DiscardCatchUp();
    uint64_t sent_bytes() const { return sent_bytes_; }

   private:
    friend class SendQueues;
    struct Item {
      OutgoingRecord record;
      Purpose purpose = Purpose::kOther;
    };

    void Activate();
    void Uncharge(const OutgoingRecord& record);
    void Clear();

    SendQueues& queues_;
    Lane& lane_;
    const std::list<Queue*>::iterator position_;  // Points to this queue's element of Lane::queues.
    const std::function<void()> lost_;
    std::list<Item> items_;  // An empty list takes no memory, unlike a deque.
    uint64_t charged_bytes_ = 0;
    uint64_t deficit_bytes_ = 0;
    uint64_t sent_bytes_ = 0;
    bool is_active_ = false;  // The flag is true while this queue is in Lane::active.
    bool is_paused_ = false;
    // The flag is set by Push and cleared when the connection breaks. The queue's owner is notified of a broken
    // connection only if the flag was set, because otherwise none of its records can have been lost.
    bool is_used_ = false;
  };

  // `scheduler` and `peers` must outlive this object, and this object must outlive its queues.
  SendQueues(Scheduler& scheduler, Peers& peers, const Options& options);

  // Returns the queue for records to `process` that belong to no group. It uses the control connection, and does
  // not report losses.
  Queue& ProcessQueue(NodeId process);

  // These methods handle the corresponding events of the Multiplexer.
  void OnWritable(NodeId process, Channel channel);
  void OnLost(NodeId process, Channel channel);

  uint64_t queued_bytes() const { return charged_bytes_[0] + charged_bytes_[1]; }
  const Counters& counters() const { return counters_; }

 private:
  // A Lane holds the queues of one connection.
  struct Lane {
    NodeId process;
    Channel channel = Channel::kMessages;
    std::list<Queue*> queues;
    std::deque<Queue*> active;  // Lists the queues that may have records, in round-robin order.
  };

  Lane& LaneTo(NodeId process, Channel channel);
  void PrefetchSpareItems() const;
  void EnforceBudget(Channel channel);
  void Flush(Lane& lane);
  std::vector<SharedBytes> NextFrame(Lane& lane, std::vector<TransitToken>& tokens);

  Peers& peers_;
  const Options options_;
  std::map<std::pair<NodeId, Channel>, Lane> lanes_;
  std::array<uint64_t, 2> charged_bytes_{};
  // The list nodes of sent records are kept here for reuse, because a burst of heartbeats would otherwise scatter
  // small allocations over the heap.
  std::list<Queue::Item> spare_items_;
  Counters counters_;
  Timer flush_timer_;
  std::map<NodeId, Queue> process_queues_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_SEND_QUEUES_H_
