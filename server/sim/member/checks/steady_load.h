// SteadyLoad offers the load of a LoadComparison to whole servers: bursts of puts to every member, and pings on every
// ZooKeeper port. The bursts go on during the faults, so that those leave their marks on what adapts to a load.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STEADY_LOAD_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STEADY_LOAD_H_

#include "server/sim/member/clients/api.h"
#include "server/sim/member/clients/zookeeper_clients.h"
#include "server/sim/member/fleet.h"
#include "sim/load_comparison.h"
#include "sim/process/client_computer.h"

namespace lockstep::sim::member {

class SteadyLoad {
 public:
  // The arguments outlive this object.
  SteadyLoad(Context& context, Fleet& fleet, ZooKeeperClients& zookeeper);

  // These two run the simulation, as those of LoadComparison do.
  void MeasureBefore();
  void MeasureAfter();

 private:
  int BeginRound(bool is_light, const LoadComparison::Done& done);
  void SendBurst(const Host& host, int puts, const LoadComparison::Done& done);
  void SendBurstsDuringFaults();

  Context& context_;
  Fleet& fleet_;
  ZooKeeperClients& zookeeper_;
  ClientComputer computer_;
  Api api_;
  LoadComparison comparison_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STEADY_LOAD_H_
