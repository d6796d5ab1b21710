// This file creates the simulator's built-in application, a map of registers. The caller can supply the storage
// engine, so that the simulator's library need not link it.
#ifndef LOCKSTEP_SIM_FULL_MAP_APPLICATION_H_
#define LOCKSTEP_SIM_FULL_MAP_APPLICATION_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "sim/full/application.h"

namespace lockstep::sim {

// Opens a durable state machine that behaves like runtime::MapMachine. Throws ProcessExit if that fails.
using MapOpener = std::function<std::unique_ptr<runtime::StateMachine>(const ServerDisk& disk)>;

// Servers that keep their state on disk use `open_map`. If it is null, they use a FileMachine.
std::unique_ptr<Application> MakeMapApplication(const CommandTable& commands, int64_t session_ttl_millis,
                                                MapOpener open_map);

// Returns a MapMachine without sessions. If `disk` is not null, a FileMachine keeps its state there.
std::unique_ptr<runtime::StateMachine> MakePlainMap(const ServerDisk* disk);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_MAP_APPLICATION_H_
