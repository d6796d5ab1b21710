// This header gives one event loop of a program the directories of its computer's simulated disk.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_LOOP_FILES_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_LOOP_FILES_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/posix/event_loop.h"

namespace lockstep::sim::app {

class Kernel;

// Creates the program's directory `path` if it is missing, and opens it. Background work runs on a thread of its own,
// as in production, so a state machine may wait. `loop` outlives the result.
absl::StatusOr<std::unique_ptr<runtime::Files>> OpenLoopFiles(Kernel& kernel, const runtime::EventLoop& loop,
                                                              const std::string& path);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_LOOP_FILES_H_
