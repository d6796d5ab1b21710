// Nemesis schedules the faults of members' directories and clients, and the operator's procedures.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_NEMESIS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_NEMESIS_H_

#include <optional>

#include "runtime/memory/memory_files.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/clients/auth_clients.h"
#include "server/sim/member/clients/zookeeper_clients.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/sim/member/operator/operator.h"
#include "sim/process/process_nemesis.h"

namespace lockstep::sim::member {

class Nemesis final : public ProcessNemesis {
 public:
  // The arguments outlive this object.
  Nemesis(Context& context, Fleet& fleet, Api& api, Operator& person, AuthClients& auth, ZooKeeperClients& zookeeper,
          ClientComputer& clients);

 private:
  void InjectOwnFaults() override;
  void ChangeCommandLines();
  void StallClient();
  void InjectDirectoryFaults();
  void StartProcedures();
  void CopyStrangersDirectory();

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  Operator& operator_;
  AuthClients& auth_;
  ZooKeeperClients& zookeeper_;
  ClientComputer& clients_;
  ClusterRecord strangers_cluster_;
  std::optional<runtime::MemoryDisk> foreign_disk_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_NEMESIS_H_
