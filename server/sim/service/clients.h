// ServiceClients: what the clients of the key-value store do, as etcd's do: they put, read, delete, transact, compact,
// hold leases and keep them alive, watch over breaks, stand in line for locks and elections; and as operators do: they
// make room when there is none, add and remove members, change users. Each of these has its own class (client_*.h).
//
// Each client has one operation open at a time, at a server that leads or at another, and besides its watches and the
// leases that it keeps alive. It never repeats an operation: one that ends without an answer may have happened. Which
// operations a run has, and how often, is drawn as it begins. What clients are told goes to the judge (judge.h).
//
// Once all is healed the clients put only; then they let go of everything, and must be told of what happened: watches
// of all changes, and leases that nobody keeps alive must end.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CLIENTS_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CLIENTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/sim/service/client_calls.h"
#include "server/sim/service/client_generated.h"
#include "server/sim/service/client_keys.h"
#include "server/sim/service/client_leases.h"
#include "server/sim/service/client_lines.h"
#include "server/sim/service/client_members.h"
#include "server/sim/service/client_space.h"
#include "server/sim/service/client_users.h"
#include "server/sim/service/client_watches.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/habits.h"
#include "server/sim/service/judge.h"
#include "sim/links.h"
#include "sim/server.h"
#include "sim/workload.h"
#include "sim/world.h"

namespace lockstep::sim {

class ServiceClients final : public Workload {
 public:
  ServiceClients(World& world, const Habits& habits, Servers& servers, Connections& connections, Judge& judge,
                 std::function<void()> finished);

  void Begin() override;
  void WriteTo(ServerSet servers) override;
  void Stop() override;
  std::string Waits() const override;
  void Invoke(uint32_t client) override;
  void TakeReply(uint32_t argument) override { connections_.TakeAtClient(argument); }
  void TimeOut(uint32_t, uint64_t timer) override { calls_.TimeOut(timer); }
  void ReadNow(uint32_t server) override;
  void Probe(uint32_t client, uint32_t server, std::function<void(Answer)> done) override;
  std::optional<int64_t> first_write_at() const override { return calls_.first_write_at(); }
  void Finish() override;
  Verdict verdict() const override { return verdict_; }

  const MemberPlans& member_plans() const { return members_; }

 private:
  struct Act;  // Something that a client may do (clients.cc).
  static const std::vector<Act>& Acts();
  void Concentrate();

  World& world_;
  const Habits habits_;
  Connections& connections_;
  Judge& judge_;
  const std::function<void()> finished_;  // Runs the checks that follow those of the history.
  ClientCalls calls_;
  LeaseClients leases_;
  KeyClients keys_;
  WatchClients watches_;
  LineClients lines_;
  SpaceClients space_;
  MemberClients members_;
  UserClients users_;
  GeneratedClients generated_;
  std::vector<uint32_t> weights_;  // Of the acts.
  Verdict verdict_ = Verdict::kLinearizable;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CLIENTS_H_
