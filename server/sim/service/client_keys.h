// KeyClients issues puts, reads, deletions, transactions and compactions. Some keys ("plain" keys) never have a
// lease, and never get the same value twice. The operations on those keys are also recorded in a history
// (plain_history.h), which is checked for linearizability at the end of the run.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_KEYS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_KEYS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_leases.h"
#include "server/sim/service/judge.h"
#include "server/sim/service/plain_history.h"
#include "sim/world.h"

namespace lockstep::sim {

class KeyClients {
 public:
  KeyClients(World& world, Judge& judge, ClientCalls& calls, LeaseClients& leases)
      : world_(world), judge_(judge), calls_(calls), leases_(leases), believed_(world.scenario.clients) {}

  void Put(uint32_t number, bool leased) { PutAt(number, 0, leased); }
  // A `server` of 0 is drawn.
  void PutAt(uint32_t number, uint32_t server, bool leased);
  void Get(uint32_t number, uint32_t server, bool range);
  void Delete(uint32_t number);
  void SendDelete(uint32_t number, uint32_t server, const etcdserverpb::DeleteRangeRequest& request,
                  ClientCalls::OnOutcome then);
  void Txn(uint32_t number);
  void MixedTxn(uint32_t number);
  void ReadTxn(uint32_t number);
  void Compact(uint32_t number);

  // Checks the history so far. Call it only once.
  PlainHistory::Judgement JudgeHistory() { return plain_.Judge(); }

 private:
  // Reports that a put or a transaction did not get a successful response.
  void NotWritten(uint32_t number, const Asked& asked, kvsm::CommandKind kind, const CallOutcome& outcome, bool plain);
  void SendTxn(uint32_t number, const etcdserverpb::TxnRequest& request, bool plain);
  void Believe(uint32_t number, const etcdserverpb::RangeResponse& response);

  World& world_;
  Judge& judge_;
  ClientCalls& calls_;
  LeaseClients& leases_;
  PlainHistory plain_;
  std::vector<std::map<std::string, std::string>> believed_;  // Holds the last value that each client saw for each key.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_KEYS_H_
