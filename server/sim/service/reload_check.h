// This check runs a log on a store that is reloaded far more often than any member of a cluster could be.
//
// A row that is not saved, or an index that is not rebuilt, shows only if a restart comes before the next change of the
// same data. In a cluster that is rare, because a restart costs as much as hundreds of commands.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_RELOAD_CHECK_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_RELOAD_CHECK_H_

#include <string>
#include <vector>

#include "server/sim/service/service_application.h"
#include "sim/world.h"

namespace lockstep::sim {

// Applies `log`, which begins at the empty state, to two stores, and fails `world` with ReloadProp if they differ. One
// of them is often restored from its image, and reopened from its disk unless `open_storage` is null. Then `generated`
// random commands and reads follow, and are also compared with the model, which must understand all of `log`.
void CheckReloads(World& world, const std::vector<std::string>& log, size_t generated,
                  const StorageOpener& open_storage);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_RELOAD_CHECK_H_
