// This program runs the subcommand `fuzz` for --stack=core, --stack=full and --stack=service only.
#include "cli/fuzz_program.h"
#include "sim/disk_runner.h"

int main(int argc, char** argv) { return lockstep::cli::RunFuzzProgram(lockstep::sim::RunWithDiskEngine, argc, argv); }
