// On a simulated node, a user's machine runs inside these wrappers, listed from the outside in:
//
//     SessionMachine    as in production
//     NumberedMachine   removes the operations' numbers from commands, and reports replies and states to the judge
//     ExercisedMachine  varies how the machine is called
//     UserMachine       guards each call
#ifndef LOCKSTEP_SIM_OWN_MODELLED_REPLICA_H_
#define LOCKSTEP_SIM_OWN_MODELLED_REPLICA_H_

#include <cstdint>
#include <memory>

#include "sim/full/application.h"
#include "sim/own/model_judge.h"
#include "sim/own/user_machine.h"

namespace lockstep::sim {

// `judge` outlives the result.
std::unique_ptr<Replica> MakeModelledReplica(std::unique_ptr<runtime::StateMachine> machine, ModelJudge& judge,
                                             const ReplicaHost& host);

// Returns `machine` behind a wrapper that accepts the run's numbered commands and reports to no judge.
std::unique_ptr<runtime::StateMachine> MakeUnjudgedMachine(std::unique_ptr<runtime::StateMachine> machine,
                                                           MachineContext context);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODELLED_REPLICA_H_
