// The key-value store's services as what the servers of a run replicate, with clients of theirs.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_APPLICATION_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_APPLICATION_H_

#include <functional>
#include <memory>

#include "sim/full/application.h"
#include "sim/world.h"

namespace lockstep::kvsm {
class Storage;
}  // namespace lockstep::kvsm

namespace lockstep::sim {

// Opens the disk engine in kStateFolder of a server's disk. Throws ProcessExit if that fails.
using StorageOpener = std::function<std::shared_ptr<kvsm::Storage>(const ServerDisk& disk)>;

// `world` must outlive the result. If `open_storage` is null, all servers keep their keys in memory.
std::unique_ptr<Application> MakeServiceApplication(World& world, StorageOpener open_storage = nullptr);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_APPLICATION_H_
