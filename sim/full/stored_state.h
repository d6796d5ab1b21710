// These checks open a durable state machine on a copy of its server's disk.
#ifndef LOCKSTEP_SIM_FULL_STORED_STATE_H_
#define LOCKSTEP_SIM_FULL_STORED_STATE_H_

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "runtime/memory/memory_files.h"
#include "sim/full/application.h"

namespace lockstep::sim {

// Returns true for about one index in eight, whatever the interval between snapshots is. Applications whose states are
// slow to open and to hash use it for Application::ComparesStateAt.
constexpr bool IsSampled(Index index) { return (index * 0x9e3779b97f4a7c15) >> 61 == 0; }

// Returns a SessionMachine around `machine` that owns it, for Application::OpenStoredState.
std::unique_ptr<runtime::StateMachine> WithSessions(std::unique_ptr<runtime::StateMachine> machine);

// Opens the application's state machine on `disk` without injected faults, and passes it to `use`. This may modify the
// disk. `use` gets null if the application keeps no state of its own there.
absl::Status WithStoredState(Application& application, runtime::MemoryDisk& disk,
                             absl::FunctionRef<absl::Status(runtime::StateMachine*)> use);

// Checks that the state which a power loss would leave on `disk` includes the entry at `last`, and equals the state
// that other nodes had at the same log index. Returns a description of the violation, or an empty string.
std::string CheckStoredState(Application& application, const runtime::MemoryDisk& disk, LogPosition last);
// Checks the same at any index, on what a power loss has left of a disk. `durable` must share no file with that disk.
std::string CheckCrashedState(Application& application, runtime::MemoryDisk durable, LogPosition last);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_STORED_STATE_H_
