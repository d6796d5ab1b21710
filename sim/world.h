// What all parts of one run share: time, the queue, the draws, the checks and the books.
#ifndef LOCKSTEP_SIM_WORLD_H_
#define LOCKSTEP_SIM_WORLD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/fingerprint.h"
#include "sim/choices.h"
#include "sim/command.h"
#include "sim/disturbance.h"
#include "sim/event_queue.h"
#include "sim/observer.h"
#include "sim/pool.h"
#include "sim/run.h"
#include "sim/scenario.h"
#include "spec/properties/monitor.h"
#include "spec/refinement/refinement.h"

namespace lockstep::sim {

// A client's request at a node, or the answer on its way back.
struct Request {
  uint32_t client = 0;
  uint32_t attempt = 0;   // Of the client, counted over all its operations.
  uint64_t sequence = 0;  // Of the operation.
  Payload payload = 0;    // 0: a read.
  uint32_t key = 0;
  bool lease = false;
  uint64_t session = 0;        // Of whole nodes: the client's; 0: none yet ...
  bool opens_session = false;  // ... and this asks for one.

  Answer answer = Answer::kPending;  // On the way back. kFailed: refused, it did not happen by this request.
  uint64_t result = 0;
  NodeId node;    // Who answered.
  NodeId leader;  // If refused: whom to ask instead, if known.
  bool session_lost = false;
};

// A new leader, for whoever wants to act on it.
struct NewLeader {
  uint32_t server = 0;  // 0: none since it was last looked at.
  Term term = 0;
};

// A Hazard tells the nemesis which faults would turn a violation that only endangers data into a loss.
struct Hazard {
  ServerSet restarted = 0;  // These servers crash and start again at once.
  ServerSet isolated = 0;
  uint32_t favourite = 0;  // If this is not 0, the other servers reach only this one, so only it can be elected.
};

// A server that acts as the leader of a term outside the log, too, and whether it stands still.
struct Acting {
  Term term = 0;
  const bool* stands_still = nullptr;
};

// The first configuration of a scenario's cluster.
Configuration FoundingConfiguration(const Scenario& scenario);

class PortableWatch;

class World {
 public:
  World(const Scenario& s, Choices& c, Observer* o, const Checks& which)
      : scenario(s), choices(c), observer(o), checks(which) {
    if (!checks.properties) monitor.Mute();
  }
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Whether `fault` strikes now. Never once the safety phase is over.
  bool Strikes(Fault fault) { return faults_on && Strikes(fault, scenario.fault_ppm[fault]); }
  // Does the same at the given rate, in any phase.
  bool Strikes(Fault fault, uint32_t ppm) {
    if (ppm == 0 || (scenario.has_disturbances() && !disturbance.Includes(fault))) return false;
    DrawStream stream = choices.label().stream;
    stream.fault = static_cast<uint8_t>(static_cast<int>(fault) + 1);
    const Choices::Scope scope(choices, {stream, now});
    return scenario.has_disturbances() ? StrikesInDisturbance(fault, ppm) : choices.Chance(ppm);
  }
  // Returns true if `fault` may strike now.
  bool MayStrike(Fault fault) const {
    return faults_on && scenario.fault_ppm[fault] != 0 && (!scenario.has_disturbances() || disturbance.Includes(fault));
  }
  // Returns how long a fault lasts that begins now, and for which `drawn_micros` was drawn.
  int64_t FaultMicros(int64_t drawn_micros) const;
  // These attribute the draws to a source for as long as the result lives.
  Choices::Scope DrawAs(StreamKind kind, uint32_t id = 0) {
    return {choices, {{.kind = kind, .id = static_cast<uint16_t>(id)}, now}};
  }
  Choices::Scope DrawAsLink(uint32_t from, uint32_t to, size_t channel = 0) {
    return DrawAs(StreamKind::kLink, static_cast<uint32_t>(channel << 8 | from << 4 | to));
  }
  // Books and shows a fault that has been injected.
  void Inject(Fault fault, FaultPhase phase, NodeId node, NodeId peer = kNoNode, int64_t value = 0);

  // Something that may never happen did. The first one stands.
  void Fail(std::string property, NodeId node, std::string evidence);
  // As Fail, if a step was none of the specification's.
  void Refined(NodeId node, const std::optional<spec::Mismatch>& mismatch) {
    if (mismatch.has_value() && checks.refinement) Fail("Refinement", node, spec::ToString(*mismatch));
  }
  // Applies the portable checks to one of Lockstep's own nodes, if the run has them.
  void CheckPortably(const State& state, bool starts) const;
  bool failed() const { return violation.has_value() || monitor.violation().has_value(); }
  // Follows a call of the monitor: whether the run may go on.
  bool Check(bool holds) { return holds && !failed(); }

  // Returns the index of the oldest configuration that a server may still use.
  Index committed_configuration_index() const {
    return reported_configuration_index.value_or(monitor.committed_configuration_index());
  }

  void After(int64_t micros, QueuedEvent event) {
    event.time = now + micros;
    queue.Push(event);
  }
  // A short delay: of the network and of the disk, without faults.
  int64_t NetworkDelay() {
    return choices.Between(scenario.network_delay_min_micros, scenario.network_delay_max_micros);
  }
  int64_t DiskDelay() { return choices.Between(scenario.disk_delay_min_micros, scenario.disk_delay_max_micros); }

  // These return what the steady speeds add to a sync and to a message. Server 0 is a client beside any server.
  int64_t SyncMicros(uint32_t server) const {
    return (scenario.steady_slow_disks >> server & 1) != 0 ? scenario.steady_sync_micros : 0;
  }
  int64_t LinkMicros(uint32_t from, uint32_t to) const {
    const bool is_far = ((scenario.steady_far_servers >> from | scenario.steady_far_servers >> to) & 1) != 0;
    return is_far && from != to && from != 0 && to != 0 ? scenario.steady_link_micros : 0;
  }

  // Within a task of `server`: so much time passes before the task goes on, and everybody else goes on meanwhile.
  // Requires: standing_still == 0.
  std::function<void(uint32_t server, int64_t micros)> pass_time;
  uint32_t standing_still = 0;  // The server in whose task time passes just now; 0: none.

  const Scenario& scenario;
  Choices& choices;
  Observer* const observer;
  const Checks checks;

  EventQueue queue;
  int64_t now = 0;
  uint64_t step = 0;
  uint64_t events = 0;  // That happened: those of the queue which found somebody waiting for them.
  bool faults_on = !scenario.has_disturbances();
  bool over = false;  // What is taken apart now draws nothing more.

  spec::Monitor monitor;
  spec::RefinementChecker refinement;
  PortableWatch* portable = nullptr;
  std::optional<Violation> violation;
  Counters counters;
  Fingerprinter digest;
  std::map<uint64_t, uint64_t> rare_operations;  // This becomes RunResult::rare_operations.

  CommandTable commands;
  Pool<Request> requests;
  RequestId next_request_id = 1;
  NewLeader new_leader;
  std::optional<Hazard> hazard;
  std::optional<Index> reported_configuration_index;  // A cluster sets this if the monitor does not see its steps.
  std::map<uint32_t, Acting> acting;  // By server.
  Disturbance disturbance;
  // Maps a server's number to the time at which an operator first asked to change its membership.
  std::map<uint32_t, int64_t> change_asked_micros;

 private:
  bool StrikesInDisturbance(Fault fault, uint32_t ppm);
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_WORLD_H_
