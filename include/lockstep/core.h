// Lockstep::core implements Raft as one pure function, with no I/O. It needs Abseil.
//
// `Start` builds a node's state from its stored data. `Step` takes one input, and returns the effects, such as disk
// writes and messages, that the caller must perform.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_CORE_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_CORE_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "core/start.h"
#include "core/step.h"

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_CORE_H_
