// LogSalvager implements BulkBackup::Salvage, so that the survivor of a forced restart needs no lost chunk to start.
//
//     read the log's chunks --> if one is lost: restore the snapshot --> replay the log --> take a snapshot
//
// The new snapshot lists the lost chunks like any others, so their objects are lost objects. No pack is changed. All
// methods run on the scheduler's thread, before the replica starts unless they say otherwise.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_SALVAGER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_SALVAGER_H_

#include <memory>
#include <vector>

#include "extras/groups/host/bulk_backup.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/objects/object_table.h"
#include "extras/groups/objects/pack_label.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

class LogSalvager {
 public:
  // The arguments outlive this object.
  LogSalvager(const ReplicaHost& host, PackLabel& label, const PackStoreOptions& pack_options)
      : host_(host), label_(label), pack_options_(pack_options) {}

  void Salvage(const SurvivorLog& log, Completion done);
  // Makes the started replica read the chunks that Salvage could not, so that it reports their objects at once.
  // The lost writes among `objects` are read at every start, because no client would.
  void RevealDamage(const ObjectTable& objects);

 private:
  struct Job;

  void ReplayFrom(const std::shared_ptr<Job>& job, Index first);
  void TakeSnapshot(const std::shared_ptr<Job>& job);

  const ReplicaHost& host_;
  PackLabel& label_;
  const PackStoreOptions& pack_options_;
  std::vector<DataReference> unreadable_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_SALVAGER_H_
