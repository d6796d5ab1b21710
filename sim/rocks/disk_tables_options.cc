#include "sim/rocks/disk_tables_options.h"

#include "runtime/memory/memory_files.h"
#include "sim/full/application.h"
#include "sim/rocks/simulated_environment.h"

namespace lockstep::sim {

runtime::DiskTablesOptions SimulatedTablesOptions(const ServerDisk& disk) {
  disk.disk.SetPlace("/disk");  // The files of a received checkpoint are then linked, as in production.
  runtime::DiskTablesOptions options;
  options.folder = kStateFolder;
  options.environment = MakeSimulatedEnvironment(disk);
  options.failed = ExitProcess;
  options.iterator_steps = 3;
  options.loaded_bytes_max = 500;
  constexpr uint64_t kPrime = 1009;  // Modulo a prime, every bit of the process id affects the variant.
  options.thresholds = SimulatedThresholds(disk.process_id % kPrime);
  return options;
}

}  // namespace lockstep::sim
