// Capacities knows how much data fits into the memory of each member. The default quota is what a majority of the
// voters can hold, so that one small member does not stop the writes of all.
//
// A member asks the others only while it holds more than half of the smallest capacity that it knows, and its question
// tells its own. A member that has never answered counts as being as large as this.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_CAPACITIES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_CAPACITIES_H_

#include <cstdint>
#include <map>

#include "core/types.h"
#include "server/common/peer_request.pb.h"

namespace lockstep::server {

struct ServiceContext;

// A Footprint is the size of a store, or a limit on that.
struct Footprint {
  int64_t bytes = INT64_MAX;
  int64_t resident_bytes = INT64_MAX;  // This part stays in memory on the disk engine too.

  bool Holds(const Footprint& data) const { return data.bytes <= bytes && data.resident_bytes <= resident_bytes; }
};

class Capacities {
 public:
  explicit Capacities(ServiceContext& context) : context_(context) {}

  // Returns what this member can hold, which has no limit unless its quota follows its memory.
  Footprint own() const;
  // Returns what a majority of the voters can hold.
  Footprint OfMajority() const;
  // Returns true if `data` is more than half of some member's capacity.
  bool IsNearSome(const Footprint& data) const;
  // Returns true if voters that have answered lately, and are clearly larger than this member, are a majority and can
  // hold `data`. That never applies to the largest members, so they cannot all rely on each other.
  bool CanOthersGoOn(const Footprint& data) const;
  // Returns true once this member has asked for long enough to know what all live voters can hold now.
  bool is_settled() const;
  // Returns true while a voter's answer may still be on its way.
  bool awaits_answers() const;

  // Asks all other members. Call it once in each election timeout for as long as the answers matter.
  void Ask();
  // Must be called when this member's capacity has changed, because the others' may be changing too.
  void OnResized() { asking_since_micros_ = now_micros(); }
  void OnMessage(NodeId source, const runtime::proto::Capacity& message);

 private:
  struct Answer {
    Footprint capacity;
    int64_t micros = 0;
  };

  int64_t now_micros() const;
  bool IsRecent(int64_t micros) const;
  void Tell(NodeId member, bool wants_answer) const;

  ServiceContext& context_;
  std::map<NodeId, Answer> answers_;
  int64_t asked_micros_ = INT64_MIN;
  int64_t asking_since_micros_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_CAPACITIES_H_
