// This program runs the subcommand `fuzz` for the stacks `core` and `full`, and builds without the key-value store.
#include "cli/fuzz_program.h"
#include "sim/table_runner.h"

int main(int argc, char** argv) { return lockstep::cli::RunFuzzProgram(lockstep::sim::RunWithTables, argc, argv); }
