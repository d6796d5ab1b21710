// Applies the entries of an etcd member's WAL that its database does not contain yet.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_REPLAY_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_REPLAY_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvsm/storage.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/files/etcd_state.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

struct EtcdReplay {
  std::string wal_directory;
  std::vector<std::string> file_names;  // Lists all file names in the WAL directory, in any order.
  std::function<absl::StatusOr<std::string>(const std::string& path)> read_file;
  // The key-value state is rebuilt in this temporary storage. Null selects the memory engine.
  std::shared_ptr<kvsm::Storage> scratch;
  // Waits for about 100 ms. It is called while the temporary storage in which the key-value state is rebuilt
  // (`scratch`) cannot accept more writes.
  std::function<void()> back_off;
};

// Loads `database`, applies the later entries of the WAL, and returns a snapshot of the resulting state. Equal
// inputs yield equal snapshots. Errors: FailedPrecondition if there is no WAL; DataLoss with the location of the
// damage; file errors.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReplayEtcdWal(EtcdState& database, const EtcdReplay& replay,
                                                                       const LogLines& log);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_REPLAY_H_
