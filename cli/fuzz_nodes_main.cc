// This program runs the subcommand `fuzz` for only three values of --stack (the layers that a simulated server runs):
// core, full and service.
#include "cli/fuzz_program.h"
#include "sim/disk_runner.h"

int main(int argc, char** argv) { return lockstep::cli::RunFuzzProgram(lockstep::sim::RunWithDiskEngine, argc, argv); }
