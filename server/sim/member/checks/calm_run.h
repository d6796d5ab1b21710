// CalmRun plays the disturbances of a calm run of whole servers, with the clients that know what to expect of it.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_CALM_RUN_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_CALM_RUN_H_

#include "server/sim/member/checks/dense_load.h"
#include "server/sim/member/checks/standing_calls.h"
#include "server/sim/member/checks/timed_leases.h"
#include "server/sim/member/nemesis.h"

namespace lockstep::sim::member {

class CalmRun {
 public:
  // The arguments outlive this object, which must last until the run is over.
  CalmRun(Context& context, Fleet& fleet) : context_(context), fleet_(fleet) {}

  // Runs the simulation through all disturbances, and until the last timed lease has ended.
  void Disturb(Nemesis& nemesis, Operator& person);
  // Runs a few trials (trial.h), after which the cluster may be unusable. Requires: all other clients have left.
  void RunTrials(ZooKeeperClients& zookeeper);

 private:
  Context& context_;
  Fleet& fleet_;
  ClientComputer computer_{context_};
  Api api_{context_, computer_};
  DenseLoad load_{context_, fleet_, api_};
  StandingCalls streams_{context_, fleet_, computer_, api_, load_};
  TimedLeases leases_{context_, fleet_, api_};
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_CALM_RUN_H_
