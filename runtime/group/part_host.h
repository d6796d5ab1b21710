// PartHost gives the periodic parts of a Group access to the rest of it.
#ifndef LOCKSTEP_RUNTIME_GROUP_PART_HOST_H_
#define LOCKSTEP_RUNTIME_GROUP_PART_HOST_H_

#include "runtime/clock.h"
#include "runtime/driver/driver.h"
#include "runtime/group/group_options.h"
#include "runtime/group/observer.h"
#include "runtime/peers/group_transport.h"

namespace lockstep::runtime {

// Everything in it outlives the part.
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
