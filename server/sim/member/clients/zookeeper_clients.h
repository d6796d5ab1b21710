// ZooKeeperClients connects the clients and checks of server/zookeeper/sim to the members of a run. It does nothing in
// a run whose members have no ZooKeeper port.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ZOOKEEPER_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ZOOKEEPER_CLIENTS_H_

#include <memory>

#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/sim/member/operator/procedure.h"

namespace lockstep::sim::member {

class ZooKeeperClients {
 public:
  // The arguments outlive this object.
  ZooKeeperClients(Context& context, Fleet& fleet);
  ~ZooKeeperClients();

  // The clients run from Start until Stop, or until PlanRecovery's steps stop them. Some leave their sessions to
  // expire.
  void Start();
  // Follows the members' logs, which Start does too. Call it before any member applies a command.
  void FollowLog();
  // Runs the simulation, which has no faults now, while a client pings each port. No ping may wait for a disk.
  void CheckPromptPings();
  void Stop();
  // Returns true if the process on `host` listens for ZooKeeper's clients.
  bool HasPort(const Host& host) const;
  // Requires: HasPort(host).
  void StartStalledClient(const Host& host);
  // Starts `count` clients that only keep sessions with the longest timeout, in place of any earlier ones. Returns
  // false if the run has no ZooKeeper port.
  bool StartIdleClients(int count);
  bool AreIdleClientsConnected() const;
  // Lets those clients ping for the last time. Requires: AreIdleClientsConnected().
  void SilenceIdleClients();
  // Returns how many of their sessions have not expired.
  int CountIdleSessions() const;

  // Appends steps to `recovery`. They check that every ZooKeeper port serves a new session, and that all sessions,
  // emptied container nodes and TTL nodes are eventually removed.
  void PlanRecovery(Procedure& recovery);
  // Appends steps that load all ports at once, and require a response to every request.
  void PlanLoad(Procedure& recovery);
  // Checks that all members have the model's znodes. Requires: the members have applied the whole log.
  void CheckFinalState();

 private:
  class Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_ZOOKEEPER_CLIENTS_H_
