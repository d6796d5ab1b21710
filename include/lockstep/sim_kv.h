// Lockstep::sim_kv runs your program in the simulator, with the real key-value server or with its own nodes. It needs
// Lockstep::kv_server, Lockstep::client and Lockstep::sim_disk.
//
// Write a function that fills in a `Deployment`. `Main` turns it into a simulator program, and `Fuzz` into a test.
#ifndef LOCKSTEP_INCLUDE_LOCKSTEP_SIM_KV_H_
#define LOCKSTEP_INCLUDE_LOCKSTEP_SIM_KV_H_

static_assert(__cplusplus >= 202302L, "Lockstep needs C++23: compile with -std=c++23");

#include "extras/programs/deployment.h"
#include "lockstep/kv_server.h"
#include "lockstep/sim.h"

namespace lockstep::sim {

inline int Main(int argc, char** argv, const KvApplication& application) {
  return MainWith(argc, argv, RunnerOf(application), Stack::kApplication);
}

inline FuzzResult Fuzz(const KvApplication& application, const FuzzOptions& options = {}) {
  return FuzzWith(RunnerOf(application), options, Stack::kApplication);
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_INCLUDE_LOCKSTEP_SIM_KV_H_
