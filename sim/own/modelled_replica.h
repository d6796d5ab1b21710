// On a simulated node, a user's state machine runs inside these wrappers, listed from the outside in:
//
//     SessionMachine    as in production
//     NumberedMachine   removes the operations' numbers from commands, and reports replies and states to ModelJudge
//     ExercisedMachine  varies how the state machine is called
//     UserMachine       attributes exceptions and crashes to the call that caused them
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

// Returns `machine` behind a wrapper that strips the operation number from each command, and reports nothing to
// ModelJudge.
std::unique_ptr<runtime::StateMachine> MakeUnjudgedMachine(std::unique_ptr<runtime::StateMachine> machine,
                                                           MachineContext context);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODELLED_REPLICA_H_
