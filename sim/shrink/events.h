// These functions measure the length of a simulation run as a number of events. That number reflects how much a
// person has to read to understand the run.
//
// An event is something that a description of the run must mention: a client's operation, a timeout, the arrival of a
// message, an operator's request, a disk failure, a crash or a restart. The normal work of disks and state machines,
// and the consequences of events, do not count.
#ifndef LOCKSTEP_SIM_SHRINK_EVENTS_H_
#define LOCKSTEP_SIM_SHRINK_EVENTS_H_

#include <cstdint>

#include "sim/run.h"
#include "sim/script/script.h"

namespace lockstep::sim {

uint64_t EventsOf(const RunResult& result);
// Returns the number of events in a scenario file. Not every line is an event.
uint64_t EventsOf(const Script& script);
// Returns true if the scenario directive only makes a healthy disk or state machine do its routine work, such as
// completing a write or applying entries.
bool WorksByItself(const Directive& directive);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SHRINK_EVENTS_H_
