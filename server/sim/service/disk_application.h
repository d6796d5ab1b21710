// This header is separate from service_application.h, so that only the programs that need RocksDB link it.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_DISK_APPLICATION_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_DISK_APPLICATION_H_

#include <memory>

#include "server/sim/service/service_application.h"
#include "sim/full/application.h"
#include "sim/world.h"

namespace lockstep::sim {

// `seed` selects the options of the engine.
StorageOpener MakeDiskOpener(uint64_t seed);

// Returns a simulated key-value service in which some servers keep their keys in RocksDB, on their simulated disks.
// `world` must outlive the result.
std::unique_ptr<Application> MakeDiskServiceApplication(World& world);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_DISK_APPLICATION_H_
