// This operator has no procedures and no guards. It draws single actions, in any order and at any time, under faults
// and beside clients. Afterwards it follows only the product's advice. The run checks these properties:
//
//     WritesKept      every acknowledged write is readable, unless the Ledger excuses it
//     RemedyWorks     the advice leads to one cluster, in which every server that is left applies new writes
//     QuorumKept      without faults, no command ends the service of a cluster, even if a minority is down
//     MistakeRefused  the starts and commands that the manual calls refused are refused
#ifndef LOCKSTEP_SIM_CARELESS_OPERATOR_H_
#define LOCKSTEP_SIM_CARELESS_OPERATOR_H_

#include "sim/careless/site.h"

namespace lockstep::sim::careless {

// Carries out a whole run.
RunResult Operate(Site& site);

}  // namespace lockstep::sim::careless

#endif  // LOCKSTEP_SIM_CARELESS_OPERATOR_H_
