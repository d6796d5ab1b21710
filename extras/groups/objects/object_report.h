// ReportOf derives the health and the metrics of an object replica, which docs/objects.md lists.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPORT_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPORT_H_

#include "extras/groups/objects/object_replica.h"

namespace lockstep::runtime::objects {

MachineReport ReportOf(const ObjectStatus& status, const ObjectOptions& options);

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_REPORT_H_
