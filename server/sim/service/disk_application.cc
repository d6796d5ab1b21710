#include "server/sim/service/disk_application.h"

#include <utility>

#include "kvsm/disk/database.h"
#include "runtime/memory/memory_files.h"
#include "sim/rocks/disk_engine_options.h"

namespace lockstep::sim {

StorageOpener MakeDiskOpener(uint64_t seed) {
  return [seed](const ServerDisk& disk) -> std::shared_ptr<kvsm::Storage> {
    // SetPlace gives the simulated disk a mount path, so that the engine can hard-link a received checkpoint's files.
    // One seed in five skips it, so that they are copied.
    if (seed % 5 != 0) disk.disk.SetPlace("/disk");
    kvsm::DiskOptions options = SimulatedDiskOptions(disk, seed);
    options.folder = kStateFolder;
    auto database = kvsm::DiskDatabase::Open(options);
    if (!database.ok()) throw ProcessExit{database.status()};
    return *std::move(database);
  };
}

std::unique_ptr<Application> MakeDiskServiceApplication(World& world) {
  return MakeServiceApplication(world, MakeDiskOpener(world.scenario.seed));
}

}  // namespace lockstep::sim
