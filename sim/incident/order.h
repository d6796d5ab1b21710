// Order merges the events of several members by timestamp, but never puts the receipt of a message before its send.
//
// Messages are identified by their content. A receipt without a recorded send is emitted anyway if the sender's
// recording has a gap, or if the merge would otherwise be stuck. Such receipts are counted.
#ifndef LOCKSTEP_SIM_INCIDENT_ORDER_H_
#define LOCKSTEP_SIM_INCIDENT_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "sim/incident/member.h"

namespace lockstep::sim {

class Order {
 public:
  // Wall clocks, and the steps that have no time of their own, may be wrong by this much.
  static constexpr int64_t kRoughMicros = 5'000'000;

  // A receipt waits for its send only if that seems to follow it within `error_micros`. Meanwhile the sender runs ahead
  // of the others, and it does so for all that time if the send was not recorded.
  Order(const std::vector<Member>& members, int64_t error_micros)
      : members_(members), error_micros_(error_micros), waiting_(members.size()) {}

  // Returns the index of the member whose event comes next, or nothing after all recordings have ended.
  std::optional<size_t> Next();
  // Reports that the member with index `at` has taken a Raft step. The messages that the step sends count as in flight
  // from now on, or, if they wait for a disk write, from the completion of that write.
  void Sent(size_t at);

  // Returns the number of messages that were received, but whose send is missing from the sender's recording. Only
  // messages between members whose recordings are being merged count.
  uint64_t unexplained() const { return unexplained_; }

 private:
  bool IsEarly(const RecordedEvent& recorded, uint64_t* message) const;
  const Member* Find(NodeId id) const;

  const std::vector<Member>& members_;
  const int64_t error_micros_;
  // Holds each member's outgoing messages that wait for a disk write.
  std::vector<std::multimap<WriteId, uint64_t>> waiting_;
  // These maps count the messages in flight, by content. Old entries belong to lost messages, and are eventually
  // dropped.
  std::unordered_map<uint64_t, uint32_t> sent_, sent_before_;
  uint64_t unexplained_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_ORDER_H_
