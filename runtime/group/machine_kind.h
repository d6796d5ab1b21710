// These functions record in a data directory whether its commands and snapshots are those of a SessionMachine.
//
// A SessionMachine drops the commands of a plain (sessionless) state machine as malformed, and a plain one would take
// the session headers for commands. The file `machine` holds one line that names the kind. For a directory
// without that file, the kind is inferred from the snapshot or the log (migrate.h).
#ifndef LOCKSTEP_RUNTIME_GROUP_MACHINE_KIND_H_
#define LOCKSTEP_RUNTIME_GROUP_MACHINE_KIND_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/group/data_directory.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

enum class MachineKind : uint8_t { kPlain, kSessions };

// Returns the name of `kind` in files and messages to peers.
std::string_view ToString(MachineKind kind);

inline MachineKind MachineKindOf(StateMachine& machine) {
  return machine.session_machine() != nullptr ? MachineKind::kSessions : MachineKind::kPlain;
}

// Returns FailedPrecondition if the directory records a kind of state machine (with or without sessions) other than
// `kind`. Other errors: DataLoss; I/O errors.
absl::Status CheckRecordedKind(Files& files, MachineKind kind);
// Checks that the open directory `data` was written by a state machine of `kind` (with or without client sessions).
// Unlike CheckRecordedKind, it infers the kind from the data if none is recorded. A directory without commands is
// accepted whatever `kind` is, and `kind` is recorded in it.
absl::Status CheckMachineKind(Files& files, DataDirectory& data, MachineKind kind);
// Durably records whether the state machine has sessions (`kind`), unless that is recorded. Returns any I/O error.
absl::Status RecordMachineKind(Files& files, MachineKind kind);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_MACHINE_KIND_H_
