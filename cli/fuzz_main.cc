// This program has only the verb `fuzz`, so that `./run fuzz` need not build the other verbs.
#include <cstdio>
#include <exception>

#include "cli/program.h"
#include "cli/verbs.h"
#include "sim/member/run.h"

int main(int argc, char** argv) {
  try {
    lockstep::cli::Program program = lockstep::cli::Lockstep();
    program.recorder.run = lockstep::sim::RunAnyStack;
    return lockstep::cli::RunFuzz(program, argc - 1, argv + 1);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "lockstep: %s\n", error.what());
    return 2;
  }
}
