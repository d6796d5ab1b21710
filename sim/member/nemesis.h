// Nemesis injects random faults and starts random operator actions, once per Scenario::fault_interval_micros.
#ifndef LOCKSTEP_SIM_MEMBER_NEMESIS_H_
#define LOCKSTEP_SIM_MEMBER_NEMESIS_H_

#include <optional>

#include "runtime/memory/memory_files.h"
#include "sim/member/api.h"
#include "sim/member/auth_clients.h"
#include "sim/member/context.h"
#include "sim/member/fleet.h"
#include "sim/member/operator.h"
#include "sim/member/zookeeper_clients.h"

namespace lockstep::sim::member {

class Nemesis {
 public:
  // The arguments outlive this object.
  Nemesis(Context& context, Fleet& fleet, Api& api, Operator& person, AuthClients& auth, ZooKeeperClients& zookeeper);

  void Start();
  // Ends all faults.
  void Heal();

 private:
  void Tick();
  void InjectNetworkFaults();
  void InjectProcessFaults();
  // Decides at random whether to pause or suspend a process. `fault` is kPause or kSuspend.
  void MaybePause(Fault fault);
  void MaybeSetWallClock();
  void InjectDirectoryFaults();
  void StartProcedures();
  void CopyStrangersDirectory();
  void Cut(Fault fault, LinkSet links);
  // Decides at random whether to inject `fault` now. If so, returns a host whose process can be stopped.
  // Otherwise, or if there is no such host, returns null.
  Host* Victim(Fault fault);
  Host* Leader();
  // Stops a member by a crash or by a clean shutdown. The supervisor starts it again.
  void Restart(Host& host);

  Context& context_;
  World& world_;
  Fleet& fleet_;
  Api& api_;
  Operator& operator_;
  AuthClients& auth_;
  ZooKeeperClients& zookeeper_;
  ClusterRecord strangers_cluster_;
  std::optional<runtime::MemoryDisk> foreign_disk_;
  runtime::Timer tick_timer_;
  runtime::Timer cut_timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_NEMESIS_H_
