// DenseLoad keeps writing and reading one key through every member. So many concurrent calls would make a history
// undecidable, so it checks the reads by their revisions. In a calm run, it also holds each call to its member's duty.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_DENSE_LOAD_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_DENSE_LOAD_H_

#include <array>
#include <cstdint>
#include <map>

#include "kvsm/api/kv.pb.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

inline constexpr const char* kLoadKey = "k/load";

// Checks that a linearizable read of kLoadKey shows the write of revision `acknowledged`, or a later one.
void CheckFreshRead(World& world, const Host& host, int64_t acknowledged, const etcdserverpb::RangeResponse& response);

class DenseLoad {
 public:
  // The arguments outlive this object.
  DenseLoad(Context& context, Fleet& fleet, Api& api) : context_(context), fleet_(fleet), api_(api) {}

  void Start();
  void Stop() { timer_.Stop(); }

  // Returns the revision of the newest write that `cluster` has acknowledged, or 0.
  int64_t acknowledged(const ClusterRecord& cluster) { return acknowledged_[cluster.number]; }

 private:
  void Call(const Host& host);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  std::map<uint32_t, int64_t> acknowledged_;  // The key is the cluster's number.
  std::array<int, kServersMax + 1> open_{};   // Counts the calls in flight at each server.
  runtime::Timer timer_{context_.tasks};
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_DENSE_LOAD_H_
