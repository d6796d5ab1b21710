// This file describes the stack `application` to campaigns, reports and shrinkers.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_STACK_INFO_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_STACK_INFO_H_

#include "sim/stack_info.h"

namespace lockstep::sim {

inline StackInfo DescribeApplicationStack() {
  return {
      .id = Stack::kApplication,
      .runs_users_program = true,
      .may_call_users_code = true,
      .servers = "your processes",
      .check = {"your program", "its Always and Eventually checks; no crash and no deadlock"},
      .goals = {"CallSucceeded"},
      // Disasters strike only a deployment that allows them.
      .optional_faults = {Fault::kRestore, Fault::kForceNewCluster},
      .has_processes = true,
      .hang_advice =
          ". Either it never waits, or it blocks a real thread, as std::mutex, std::condition_variable and std::latch "
          "do; wait only with kv::this_process or a std::future",
      .abort_advice = ". If that is deliberate, call kv::this_process::Abort",
  };
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_STACK_INFO_H_
