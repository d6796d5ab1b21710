// TypedClients exercises the typed C++ API (server/kv) in half of all simulation runs. It calls the API both from a
// remote client and from inside the members' processes, as a program that embeds a member does. If a restore or
// --force-new-cluster has replaced the cluster, it uses the cluster that was created last.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CLIENTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "server/sim/member/clients/typed_context.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/fleet.h"
#include "sim/process/client_computer.h"

namespace lockstep::sim::member {

class TypedClients {
 public:
  // The arguments outlive this object, and this object outlives the hosts' processes.
  TypedClients(Context& context, Fleet& fleet, Workload& workload);
  ~TypedClients();

  // The clients start calls from Start until Stop.
  void Start();
  void Stop() { is_stopped_ = true; }
  // Lets a new client contend for a lock with itself. Requires: Stop has been called.
  void RunWithoutFaults(const Workload::Done& done);
  // Shuts all clients down. Requires: Stop has been called.
  void Shutdown();

 private:
  class Client;

  void ManageClients();
  void ConnectRemote();
  Client& ConnectLocal(Host& host);
  kv::Credentials DrawCredentials();

  Context& context_;
  Fleet& fleet_;
  Workload& workload_;
  std::map<uint32_t, TypedLedger> ledgers_;  // The key is the cluster's number.
  std::optional<ClientComputer> computer_;
  std::unique_ptr<Client> remote_;
  bool is_stopped_ = false;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CLIENTS_H_
