// This file checks what ZooKeeper would show a cluster's clients, if the cluster stopped now and were exported.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_EXPORT_CHECK_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_EXPORT_CHECK_H_

#include "server/zookeeper/sim/context.h"
#include "server/zookeeper/sim/ledger.h"

namespace lockstep::sim::zk {

// Writes the ledger's state with the export's writer, and reads the file as ZooKeeper does. It must have no node of a
// session whose password ZooKeeper refuses, and may lack one only if the export outlasts the holder's belief in it.
void CheckExport(Context& context, const Ledger& ledger);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_EXPORT_CHECK_H_
