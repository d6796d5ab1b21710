// ReplicaHost gives the parts of an object replica the resources that they share.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_REPLICA_HOST_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_REPLICA_HOST_H_

#include <cstdint>

#include "extras/groups/host/data_disk.h"
#include "extras/groups/objects/object_replica.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime::objects {

// ReplicaHost holds the resources that a replica's components share. The resources must outlive the components.
// A component, in turn, must not be destroyed until the background work that it has queued has ended.
struct ReplicaHost {
  const ObjectOptions& options;
  Clock& clock;
  Scheduler& scheduler;
  PackStore& packs;
  // Work that changes the pack files runs on the background queue of `writer`, whose root directory contains those
  // files. Read-only work runs on the background queue of `reader`, so that it does not delay log writes.
  Files& writer;
  Files& reader;
  // All callbacks are guarded by this Lifetime, so that none runs after the replica has stopped.
  const Lifetime& lifetime;
  DataDisk& disk;

  int64_t NowMicros() const { return clock.ReadMonotonic().micros; }
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_REPLICA_HOST_H_
