#include "sim/rocks/disk_tables_options.h"

#include "runtime/memory/memory_files.h"
#include "sim/full/application.h"
#include "sim/rocks/simulated_environment.h"
#include "sim/server_disk.h"

namespace lockstep::sim {

runtime::DiskTablesOptions SimulatedTablesOptions(const ServerDisk& disk) {
  // A mount path lets the engine hard-link the files of a received checkpoint, as in production.
  disk.disk.SetPlace("/disk");
  runtime::DiskTablesOptions options;
  options.folder = kStateFolder;
  options.environment = MakeSimulatedEnvironment(disk);
  options.failed = ExitProcess;
  options.iterator_steps = 3;
  options.loaded_bytes_max = 500;
  // The process id serves as a seed, so that different processes get different flush and compaction thresholds.
  // Reducing it modulo a prime lets all of its bits affect that choice.
  constexpr uint64_t kPrime = 1009;
  options.thresholds = SimulatedThresholds(disk.process_id % kPrime);
  return options;
}

}  // namespace lockstep::sim
