// This program runs the subcommand `fuzz` for every value of --stack (the layers that a simulated server runs).
#include "cli/fuzz_program.h"
#include "cli/stacks/any_stack.h"

int main(int argc, char** argv) { return lockstep::cli::RunFuzzProgram(lockstep::sim::SelectableStacks(), argc, argv); }
