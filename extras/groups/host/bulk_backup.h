// This header declares what backups, restores and forced restarts need from a state machine that has bulk data.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_BACKUP_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_BACKUP_H_

#include <functional>

#include "absl/status/status.h"
#include "core/types.h"
#include "runtime/files.h"
#include "runtime/log_store.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// SurvivorLog is the stored state of a replica that is being restarted by force. All of its log counts as committed,
// and the log continues the current snapshot.
struct SurvivorLog {
  // Reads commands that are in the log itself. The callback does not run if the replica stops.
  using Read = std::function<void(Index first, Index last, LogStore::ReadDone)>;

  const StoredLog& stored;  // The reference is valid only during the call.
  Read read;
  SnapshotStore& snapshots;
  ConfigurationEntry configuration;  // A snapshot of the whole log gets this configuration.
};

// BulkBackup copies the bulk data that a state machine's snapshots only refer to. A completion never runs within the
// call that takes it.
class BulkBackup {
 public:
  virtual ~BulkBackup() = default;

  // Calls `save_state`, which writes the file `backup` to `destination`, and then adds the data that this file refers
  // to. `done` gets Unknown if the replica stops meanwhile.
  virtual void Save(Files& destination, std::function<void(Completion)> save_state, Completion done) = 0;
  // Durably stores the data of `backup`, including those of its log entries that belong in the DataStore. It is called
  // before the replica starts.
  virtual void Restore(Files& backup, Completion done) = 0;
  // Takes a snapshot of the whole log if the DataStore has lost data that the log needs, and otherwise does nothing. A
  // forced restart calls it before the replica starts. This completion may run within the call.
  virtual void Salvage(const SurvivorLog& /*log*/, Completion done) { done(absl::OkStatus()); }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_BULK_BACKUP_H_
