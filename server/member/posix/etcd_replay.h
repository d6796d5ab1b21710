// Applies the tail of an etcd member's WAL to the state in its database.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_ETCD_REPLAY_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_ETCD_REPLAY_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/files/etcd_state.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

// Loads `database` into a temporary disk engine in `scratch_directory`, applies the later entries of the WAL in
// `wal_directory`, and returns the image of the result. Equal inputs yield equal images. The caller removes
// `scratch_directory` after it has destroyed the source, which `log` must outlive.
// Errors: FailedPrecondition if there is no WAL; DataLoss with the place; those of the files.
absl::StatusOr<std::unique_ptr<SnapshotSource>> ReplayEtcdWal(EtcdState& database, const std::string& wal_directory,
                                                              const std::string& scratch_directory,
                                                              const LogLines& log);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_ETCD_REPLAY_H_
