// Disturbances plays the fault phase of a run with Scenario::disturbances, on any stack. The world is calm and the
// clients never stop, so it can check exactly what each disturbance does:
//
// - NoNeedlessElection: the leader stays, unless the disturbance is a reason to replace it.
// - FailoverInTime: if it is, another leader commits within the time of the forecast (forecast.h).
// - TimeoutsAdapt: delays that recur soon stop causing elections, even if they outlast the configured timeout.
// - SuccessorServes: a leader that hands over passes a member by whose state machine hangs.
// - NoCallFails, CallsPrompt: calls through the surviving servers succeed, and wait only for a leader (disturbance.h).
// - RecoversUnderLoad, StatesAgree: in every quiet period, all members catch up, stay level and have the same state.
// - EstimatesRecover: the members' measured latencies and timeouts return to those of a calm world.
#ifndef LOCKSTEP_SIM_DISTURBANCES_H_
#define LOCKSTEP_SIM_DISTURBANCES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/forecast.h"
#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

class Disturbances {
 public:
  // A Member is a replica that should be running.
  struct Member {
    uint64_t group = 0;
    uint32_t server = 0;
    const State* state = nullptr;  // The state is null if the replica does not run.
    Estimates estimates;
  };

  struct Stack {
    std::function<void()> step;    // Runs the next event of the simulation.
    std::function<void()> strike;  // Gives each fault one opportunity.
    std::function<void()> repair;  // Ends the faults that would last.
    std::function<std::vector<Member>()> members;
    // Does an operator's chores, and returns what else must still happen in a quiet period, or an empty string.
    std::function<std::string()> tend;
    // If this is set, it returns what the product's balancer has yet to even out, or an empty string. Balancing has a
    // pace of its own, and delays no call.
    std::function<std::string()> find_imbalance;
    // If this is set, it returns true if the members have been changed so that no majority is left. The checks at the
    // end of the run then decide whether the change should have been refused.
    std::function<bool()> has_lost_quorum;
    // If this is set, it returns a hash of the state on `server`, or nothing if that is not to be had just now.
    std::function<std::optional<uint64_t>(uint32_t server)> hash;
    // If this is set, it runs the stack's own checks of a quiet period. It returns false if no disturbance may follow.
    std::function<bool()> check_quiet;
    // If this is set, it asks the leader of `group` to hand over to a member of its choice.
    std::function<void(uint64_t group, uint32_t leader)> hand_over;
    bool has_forecasts = true;   // The servers are Lockstep's, with the scenario's timeouts.
    bool moves_leaders = false;  // The product balances its leaders, so an election needs no disturbance.
  };

  // `world` and `wires` outlive this object.
  Disturbances(World& world, const Wires& wires, Stack stack);

  // Runs the simulation through all disturbances and the quiet periods around them. Call it once the servers and the
  // clients have been started.
  void Run();

 private:
  struct Group {
    Lineup lineup;  // Its leader is 0 if there is none.
    Term term = 0;
    Index last_index = 0;
    Index commit_index = 0;
    bool serves = false;  // The leader has committed an entry of its term.
    Forecast forecast;
    int64_t unaware_micros = 0;  // The leader has had no occasion to notice the disturbance for this long.
  };
  using Groups = std::map<uint64_t, Group>;

  bool is_over() const { return world_.failed() || world_.step >= world_.scenario.steps_max || has_given_up_; }
  Groups Survey() const;
  // Runs the simulation for `micros`, and holds the groups to their forecasts.
  void Wait(int64_t micros);
  void CheckForecasts();

  void Disturb(Fault kind);
  void DrawDuration();
  void Strike();
  void AssignDuties();
  // A fault of another kind, such as that of a repetition (rare_moments.h), has joined the disturbance.
  void WithdrawForecasts();
  void HandOverBesideStall();
  void AwaitAdaptation();

  void AwaitRecovery();
  // Waits for an election timeout, and returns what shows that the cluster has not kept up, or an empty string.
  std::string FindLag();
  void StayQuiet(int64_t timeouts);
  void CheckEstimates(const Groups& earlier);
  // Waits briefly for a moment at which all members have applied all entries, and compares their states then.
  void CompareStates();

  World& world_;
  Disturbance& disturbance_;
  const int64_t timeout_micros_;
  const Wires& wires_;
  const Stack stack_;
  Groups watched_;                  // These groups have yet to fulfil their forecasts.
  ServerSet survivors_ = 0;         // These servers must be prompt as soon as no failover is pending.
  bool is_predicted_ = false;       // Every group has a forecast for the last disturbance.
  bool has_lasting_fault_ = false;  // A half-open connection or a late copy of a message may strike at any time.
  bool has_given_up_ = false;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_DISTURBANCES_H_
