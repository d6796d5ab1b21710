// Manages `keys/` in the data directory, where --storage-engine=disk persists the state machine.
//
// With that engine, `keys/` also serves as the member's only Raft snapshot. So before a switch to the memory
// engine or to a new cluster, its content is written as an ordinary snapshot, and only then is it removed.
#ifndef LOCKSTEP_SERVER_MEMBER_KEYS_ON_DISK_H_
#define LOCKSTEP_SERVER_MEMBER_KEYS_ON_DISK_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/disk/database.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Opens the disk engine, or returns null if `settings` select the memory engine. `env` and `log` must outlive the
// result.
absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenKeys(MemberEnvironment& env, const Settings& settings,
                                                             const LogLines& log);

// Opens an empty, temporary database, or returns null if `settings` select the memory engine. RemoveRetiredKeys removes
// it.
absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenScratchKeys(MemberEnvironment& env, const Settings& settings,
                                                                    const LogLines& log);

std::string KeysDirectory(const Settings& settings);
// Returns true if the database in `keys/` holds state machine data. The data is not modified.
absl::StatusOr<bool> HasKeys(MemberEnvironment& env, const Settings& settings, const LogLines& log);

// Saves the state in `keys/` as the Raft snapshot of the member that `record` identifies. An interruption does
// no harm: afterwards the call can be repeated, or the member can start from `keys/` with the disk engine as
// before.
absl::Status SaveKeysAsSnapshot(MemberEnvironment& env, const Settings& settings, const MemberRecord& record,
                                const LogLines& log);
// Removes `keys/` atomically, by renaming it first.
absl::Status RemoveKeys(MemberEnvironment& env, const Settings& settings);
// Deletes the renamed `keys/` directory that RemoveKeys leaves behind if it is interrupted between renaming the
// directory and deleting it.
absl::Status RemoveRetiredKeys(MemberEnvironment& env, const Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_KEYS_ON_DISK_H_
