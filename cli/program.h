// Describes the program that a verb runs in: `lockstep`, or a simulator for a user's application (own_program.h).
#ifndef LOCKSTEP_CLI_PROGRAM_H_
#define LOCKSTEP_CLI_PROGRAM_H_

#include <string>

#include "sim/recording/record.h"
#include "sim/runner.h"

namespace lockstep::cli {

struct Program {
  std::string command;    // The shell command that started the program.
  sim::Program recorder;  // Runs scenarios and identifies the program in traces.
  // True for a user's program, which has one application. `lockstep` has one for each stack.
  bool is_own = false;
};

Program Lockstep();
// Describes a user's program. `path` is the path by which the executable was started.
Program OwnProgram(const std::string& path, sim::Runner run);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_PROGRAM_H_
