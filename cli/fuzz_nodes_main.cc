// This program runs the subcommand `fuzz` for only three values of --stack (the layers that a simulated server runs):
// core, full and service.
#include <array>

#include "cli/fuzz_program.h"
#include "server/sim/service/disk_runner.h"
#include "sim/node_runner.h"
#include "sim/table_runner.h"

int main(int argc, char** argv) {
  namespace sim = lockstep::sim;
  constexpr auto kStacks = std::to_array<sim::LinkedStack>({
      {sim::Stack::kCore, sim::RunCoreOrFull},
      {sim::Stack::kFull, sim::RunWithTables},
      {sim::Stack::kService, sim::RunWithDiskEngine},
  });
  return lockstep::cli::RunFuzzProgram(kStacks, argc, argv);
}
