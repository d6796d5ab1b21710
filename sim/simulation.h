// The loop of one run: takes the next event, hands it to whom it concerns, until the run is over.
//
// run.h's Run is this, on a cluster of the kind that the scenario asks for. The liveness phase is here too: what is
// healed, what stays broken, and what must then happen in time.
#ifndef LOCKSTEP_SIM_SIMULATION_H_
#define LOCKSTEP_SIM_SIMULATION_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/load_comparison.h"
#include "sim/lost_voters.h"
#include "sim/nemesis.h"
#include "sim/run.h"
#include "sim/server.h"
#include "sim/workload.h"
#include "sim/world.h"

namespace lockstep::sim {

class Simulation {
 public:
  Simulation(World& world, Cluster& cluster);

  RunResult Run();

 private:
  enum class Phase : uint8_t { kSafety, kRecover, kCatchUp, kSettle, kCalm, kHandOver, kOver };

  void RunToEnd();
  void Begin();
  void Step();
  // The next three make the calls of `load_`. A call that `follows` goes on to the next leader if its own has gone.
  int BeginRound(bool is_light, const LoadComparison::Done& done);
  void Probe(uint32_t client, bool follows, const LoadComparison::Done& done);
  void StepRound();
  void Dispatch(const QueuedEvent& event);
  void PassTime(uint32_t server, int64_t micros);
  void Restart(uint32_t server);

  // quiet_periods.cc
  void RunDisturbances();
  void Repair();
  // Starts the servers that have stopped, as a supervisor would. Returns what must still happen, or an empty string.
  std::string Tend();
  bool HasLostQuorum() const;
  // Returns the servers that have their files, and that may run without deposing every leader.
  ServerSet IntactServers() const;

  // liveness.cc
  // Starts the liveness phase, in which only `healthy` work.
  void Heal(ServerSet healthy);
  // Starts the liveness phase early, in half of the runs in which a learner comes to block an election. That state
  // passes within a few messages, so the scheduled end of the safety phase would almost never meet it.
  void HealIfElectionIsBlocked();
  // Leaves a server that the cluster must do without in some broken condition.
  LinkSet Break(Server& node, ServerSet healthy);
  // Restarts each healthy server whose release the cluster has left behind with the current one, as its operator must.
  void UpgradeOutdatedServers();
  void AllowForInstallation();
  void CheckProgress();
  void ScheduleProgressCheck();
  // What is not yet as it must be in the end; empty if nothing is.
  std::string Missing();
  // Returns a healthy member that lacks what was committed when the cluster recovered, or null.
  const Server* FindLaggard();
  bool MustFollow(const Server& leader, const Server& node) const;
  std::string Unsettled() const;
  std::string Disagreement() const;
  const Server* Leader() const;
  void BeginCalm();
  std::string Unrest() const;
  void BeginHandOver();
  std::string NotHandedOver();

  RunResult Result();

  World& world_;
  Cluster& cluster_;
  Wires& wires_;
  Servers& servers_;
  std::unique_ptr<Workload> own_clients_;  // Unless the cluster has some.
  Workload& clients_;
  Nemesis nemesis_;
  LoadComparison load_;

  Phase phase_ = Phase::kSafety;
  int64_t safety_end_ = world_.scenario.safety_micros;
  ServerSet healthy_ = 0;
  bool election_was_blocked_ = false;
  // These clients' calls wait for a leader.
  std::vector<std::pair<uint32_t, LoadComparison::Done>> waiting_probes_;
  uint32_t probed_leader_ = 0;        // This server has received the last call of `load_`.
  uint64_t installation_checks_ = 0;  // AllowForInstallation has seen this many quorum checks.
  Term calm_term_ = 0;                // In which somebody led when all was settled.
  Term calm_highest_term_ = 0;        // That any server had then.
  uint64_t calm_elections_ = 0;       // That had begun by then.
  uint64_t calm_handovers_ = 0;       // This many of them were handovers.
  uint32_t target_ = 0;               // Who is to lead in the end.
  int64_t healed_at_ = 0;
  int64_t deadline_ = 0;
  std::optional<Index> recovered_index_;
  LostVoters lost_voters_{world_, servers_};
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SIMULATION_H_
