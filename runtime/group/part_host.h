// PartHost gives three helpers of a Group (StateComparison, ClusterVersionKeeper and KindExchange) access to the rest
// of the Group.
#ifndef LOCKSTEP_RUNTIME_GROUP_PART_HOST_H_
#define LOCKSTEP_RUNTIME_GROUP_PART_HOST_H_

#include "runtime/clock.h"
#include "runtime/driver/driver.h"
#include "runtime/group/group_options.h"
#include "runtime/group/observer.h"
#include "runtime/peers/group_transport.h"

namespace lockstep::runtime {

// All referenced objects outlive the component that uses them.
struct PartHost {
  Clock& clock;
  Scheduler& scheduler;
  GroupTransport& peers;
  Driver& driver;
  NodeObserver& observer;
  const GroupOptions& options;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_PART_HOST_H_
