// SpaceClients frees space and disarms the NOSPACE alarm when the storage quota is exceeded.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_SPACE_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_SPACE_H_

#include <cstdint>
#include <deque>

#include "kvsm/api/maintenance.pb.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_keys.h"
#include "server/sim/service/judge.h"

namespace lockstep::sim {

class SpaceClients {
 public:
  SpaceClients(Judge& judge, ClientCalls& calls, KeyClients& keys) : judge_(judge), calls_(calls), keys_(keys) {}

  // Follows etcd's procedure: delete, compact, defragment, disarm. If a step fails, the next client whose write is
  // rejected starts again.
  void MakeRoom(uint32_t number);

 private:
  void CompactAll(uint32_t number, uint32_t server);
  void EndAlarms(uint32_t number, uint32_t server);
  void EndAlarm(uint32_t number, uint32_t server, std::deque<etcdserverpb::AlarmMember> alarms);

  Judge& judge_;
  ClientCalls& calls_;
  KeyClients& keys_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_SPACE_H_
