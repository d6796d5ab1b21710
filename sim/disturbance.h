// Disturbance says what is wrong with the world just now, in a run with Scenario::disturbances, and what the servers
// owe their clients meanwhile. Disturbances (disturbances.h) maintains it, and faults and checks read it.
#ifndef LOCKSTEP_SIM_DISTURBANCE_H_
#define LOCKSTEP_SIM_DISTURBANCE_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/faults.h"
#include "sim/links.h"

namespace lockstep::sim {

class World;

struct Disturbance {
  static constexpr int64_t kNever = INT64_MAX / 2;

  struct Duty {
    int64_t succeeds_since = kNever;  // A call that has begun since then must succeed.
    int64_t prompt_since = kNever;    // Nothing has given such a call a reason to wait since then.
  };

  // Returns true if `fault` belongs to the disturbance that is under way.
  bool Includes(Fault fault) const;

  // The first group of fields describes the disturbance that is under way, if `kind` has a value.
  std::optional<Fault> kind;
  Fault trigger = Fault::kCrash;
  int64_t begin_micros = 0;
  int64_t micros = 0;
  int64_t burst_micros = 0;  // With the fault `delay`, the links of whole nodes deliver once in this time.
  bool is_due = false;       // Its trigger has yet to strike.
  bool is_mixed = false;     // A fault of another kind has come with it.
  ServerSet victims = 0;

  // The index is a server's number, or 0 for the clients that move between servers.
  std::array<Duty, kServersMax + 1> duties;
  // The disturbances so far justify no longer election timeout than this.
  int64_t timeout_micros_max = 0;
  // An outage is a time in which the cluster need not commit.
  bool is_outage = true;
  int64_t outages = 0;
};

// Returns true if `fault` strikes once in a disturbance, and false if it strikes many messages or operations.
bool StrikesOnce(Fault fault);
// Returns the fault that gives `kind` its opportunity, such as the crash before a torn write, or else `kind` itself.
Fault TriggerOf(Fault kind, Stack stack);

// Returns true if `server` should by now have done what it was asked at `asked_micros`.
bool IsOverdue(const World& world, uint32_t server, int64_t asked_micros);
// Checks a call that has just ended against the duty of `server`. `error` is empty if the call has succeeded.
void CheckCall(World& world, uint32_t server, int64_t begun_micros, std::string_view call, std::string_view error);
// Reports a violation of progress or timing, unless the run leaves those unchecked.
void FailPromise(World& world, const char* property, uint32_t server, std::string_view what);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_DISTURBANCE_H_
