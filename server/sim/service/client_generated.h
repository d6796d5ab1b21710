// GeneratedClients sends requests from request_generator.h, as root or as the guest, on the keys, leases and role of
// the other clients. The judge compares every command with the model, so any combination of fields has an exact oracle.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_GENERATED_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_GENERATED_H_

#include <cstdint>
#include <functional>

#include "kvsm/api/kv.pb.h"
#include "server/sim/service/client_calls.h"
#include "server/sim/service/judge.h"
#include "sim/world.h"

namespace lockstep::sim {

class GeneratedClients {
 public:
  GeneratedClients(World& world, Connections& connections, Judge& judge, ClientCalls& calls)
      : world_(world), connections_(connections), judge_(judge), calls_(calls) {}

  // Begins an operation of the client `number`.
  void Act(uint32_t number, bool is_guest);
  // Grants or revokes any permission of the guest's role.
  void ChangePermission(uint32_t number);
  // Adds or deletes a user or a role, or changes who has that role.
  void ChangeRoles(uint32_t number);
  // Opens a stream of watches or of renewals, and sends requests on it. The member's CallAudit checks the responses.
  void UseStream(uint32_t number, bool may_be_guest);
  // Grants or revokes a lease whose id is used again and again.
  void ReuseLease(uint32_t number);

 private:
  template <typename Request>
  Request Draw(uint32_t number);
  etcdserverpb::RequestOp DrawPlainOperation(uint32_t number);
  etcdserverpb::TxnRequest DrawTxn(uint32_t number);
  // Calls `method`, and passes a successful call's response to `check`.
  template <typename Response, typename Request>
  void Send(uint32_t number, bool is_guest, OperationKind kind, const char* method, const Request& request,
            const std::function<void(const Asked&, const Response&)>& check);
  template <typename Response, typename Request>
  void Write(uint32_t number, bool is_guest, const char* method, kvsm::CommandKind kind, const Request& request);
  // Checks that a request of the KV service has failed if it had to, and only for a true reason.
  template <typename Request>
  void CheckError(const Asked& asked, bool is_guest, const Request& request, const CallOutcome& outcome);
  void ContinueStream(uint32_t number, uint64_t call, bool is_watch, uint64_t requests);
  void CheckRange(const Asked& asked, bool is_guest, const etcdserverpb::RangeRequest& request,
                  const etcdserverpb::RangeResponse& response);
  void CheckReads(const Asked& asked, bool is_guest, int64_t revision, const etcdserverpb::TxnRequest& request,
                  const etcdserverpb::TxnResponse& response);

  World& world_;
  Connections& connections_;
  Judge& judge_;
  ClientCalls& calls_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENT_GENERATED_H_
