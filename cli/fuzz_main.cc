// This program fuzzes any stack.
#include "cli/fuzz_program.h"
#include "sim/member/run.h"

int main(int argc, char** argv) { return lockstep::cli::RunFuzzProgram(lockstep::sim::RunAnyStack, argc, argv); }
