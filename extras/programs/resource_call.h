// This file carries a process's call to a resource, and the answer back.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_RESOURCE_CALL_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_RESOURCE_CALL_H_

#include <functional>
#include <string>
#include <string_view>

#include "extras/programs/program_faults.h"

namespace lockstep::sim::app {

// Implements Resource::TryCall, or Resource::Call if `timeout` is empty.
kv::Result<kv::Empty> CarryResourceCall(member::Context& context, Kernel& kernel, const ProgramFaults& faults,
                                        const std::string& name, std::string_view label, kv::Timeout timeout,
                                        std::function<void()> operation);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_RESOURCE_CALL_H_
