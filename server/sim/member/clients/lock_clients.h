// LockClients contend for one name through etcd's Lock and Election services. They cancel their calls at any moment,
// and retry at once with the same lease on any member.
//
// Their leases outlast the run, so a client holds the name from its response until it revokes its lease. During that
// time no other client may get the name (LockExclusive), and every member must report the holder (LeaderTruthful).
// Afterwards, no member may report it.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_LOCK_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_LOCK_CLIENTS_H_

#include <array>
#include <cstdint>

#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/sim/member/operator/procedure.h"

namespace lockstep::sim::member {

class LockClients {
 public:
  // The arguments outlive this object.
  LockClients(Context& context, Fleet& fleet, Api& api) : context_(context), fleet_(fleet), api_(api) {}

  // Starts the clients in some runs.
  void Start();
  // Lets each client stop after it has got the name and released it.
  void Finish() { is_finishing_ = true; }
  bool is_finished() const { return running_ == 0; }
  // Appends steps in which all calls of one waiter give up, so that its key must go. Requires: no fault is in effect.
  void PlanAbandonment(Procedure& steps);

 private:
  enum class Stage : uint8_t { kGranting, kAcquiring, kHolding, kReleasing };
  struct Client {
    const ClusterRecord* cluster = nullptr;
    Stage stage = Stage::kGranting;
    int64_t lease = 0;
  };

  void ActAfter(Client& client, int64_t micros_max);
  void Act(Client& client);
  void Grant(Client& client, const Host& host);
  void Acquire(Client& client, const Host& host);
  void OnAcquired(Client& client);
  void Observe(Client& client, const Host& host);
  void Release(Client& client, const Host& host);
  // Asks all members who leads, and checks that it is not `former`, whose lease has been revoked.
  void CheckDeposed(const Client& former);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  std::array<Client, 3> clients_;
  int running_ = 0;
  bool is_finishing_ = false;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_LOCK_CLIENTS_H_
