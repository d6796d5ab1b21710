// A Forecast is what the manual (docs/operations/disturbances.md) says that one disturbance does to one Raft group. It
// follows from the scenario and from what the simulator did, and from no estimate of the product.
#ifndef LOCKSTEP_SIM_FORECAST_H_
#define LOCKSTEP_SIM_FORECAST_H_

#include <cstdint>

#include "sim/disturbance.h"
#include "sim/links.h"
#include "sim/scenario.h"

namespace lockstep::sim {

// Lineup describes a group just before a disturbance.
struct Lineup {
  uint32_t leader = 0;
  ServerSet running = 0;   // These members run, and have their files.
  ServerSet voters = 0;    // These of them vote.
  int quorum = 0;          // So many voters form a majority. It is 0 in a joint configuration.
  bool has_lease = false;  // The leader is configured with a lease, or derives one.
};

struct Forecast {
  enum class Outcome : uint8_t {
    kUnknown,     // The group owes only its recovery.
    kUnaffected,  // The leader goes on committing.
    kRiddenOut,   // Calls may wait until the disturbance ends, but there is no election.
    kFailover,    // Some leader commits again within `failover_micros` for each election.
  };

  Outcome outcome = Outcome::kUnknown;
  int64_t failover_micros = 0;
  ServerSet survivors = 0;        // Calls through these servers succeed, and wait only for a leader.
  ServerSet delayed = 0;          // Calls through these succeed too, but may wait until the disturbance has ended.
  const char* witness = nullptr;  // This names the promise that the forecast puts to the test (promises.h).
  // The former leader asks for pre-votes, but hears no answer. Yielding to it wastes a round, as a split vote does.
  bool has_deaf_rival = false;
};

// Returns true if the program on `server` has an observer, and so sees its lease. In half of the runs in which cuts
// refuse connections, every other server has none.
bool HasObserver(const Scenario& scenario, uint32_t server);
// Returns true if a disturbance of this kind is one event, after which no random fault may strike.
bool IsInstant(Fault kind);
// `cut` has the links that the disturbance has cut.
Forecast Predict(const Scenario& scenario, const Disturbance& disturbance, LinkSet cut, const Lineup& lineup);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FORECAST_H_
