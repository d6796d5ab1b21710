// Program describes the executable that runs a subcommand: `lockstep`, or a user's own simulator (own_program.h).
#ifndef LOCKSTEP_CLI_PROGRAM_H_
#define LOCKSTEP_CLI_PROGRAM_H_

#include <span>
#include <string>
#include <vector>

#include "cli/stacks/stacks.h"
#include "sim/recording/record.h"
#include "sim/run.h"

namespace lockstep::cli {

struct RecordingTools;

struct Program {
  std::string command;  // Holds the shell command that started the program.
  // Runs simulations and records a trace of each. A trace names this executable as the program that produced it.
  sim::Program recorder;
  // This is true for a user's own simulator, which always simulates the same application. It is false for
  // `lockstep`, where --stack selects what to simulate.
  bool is_own = false;
  sim::Stack stack = sim::kDefaultStack;       // The program simulates this unless --stack says otherwise.
  const RecordingTools* recordings = nullptr;  // This is null if the program reads no recordings of real clusters.
  std::vector<sim::Stack> linked = {};         // --stack can select these. A user's own simulator lists none.

  // Returns true if the program has no stack of its own, and simulates only through --adapter.
  bool NeedsAdapter() const { return !recorder.run; }
};

// Describes one of Lockstep's programs, which links `stacks`. If there are none, it simulates only through --adapter.
// Reports call it `name`, unless ./run has started it.
Program Lockstep(std::span<const sim::LinkedStack> stacks, const char* name = "lockstep");
// Describes a user's program. `path` is the path by which the executable was started.
Program OwnProgram(const std::string& path, sim::Runner run, sim::Stack stack = sim::kDefaultStack);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_PROGRAM_H_
