// These types report what happens in a member's driver and on its connections. NodeObserver combines both observers.
#ifndef LOCKSTEP_RUNTIME_OBSERVERS_H_
#define LOCKSTEP_RUNTIME_OBSERVERS_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "core/effect.h"
#include "core/input.h"
#include "core/start.h"
#include "core/state.h"

namespace lockstep::runtime {

// Who is told what happens, for logs, metrics, traces and checks. None of it may call the driver.
class DriverObserver {
 public:
  virtual ~DriverObserver() = default;
  // The node has begun from what its disk held, before its first effects are carried out.
  virtual void OnStarted(const DurableState&, const State&, const EffectSink&) {}
  // After each step of the core, before its effects are carried out.
  virtual void OnStep(const Input&, const State&, const EffectSink&) {}
  // Returns the object whose OnStep the driver calls. An observer that would only forward steps returns the next one's
  // result, which saves a cache miss in each step of an idle group. The driver asks once, at its start.
  virtual DriverObserver& step_observer() { return *this; }
  virtual void OnRoleChanged(const effect::RoleChanged&) {}
  virtual void OnConfigurationChanged(const ConfigurationEntry&) {}
  // From when until when this node may act as the leader of `term` outside the log, too: no other is elected then.
  // Begins once everything committed before is applied; may come again in the same term. Only where leases are on
  // (Options::lease_micros, or GroupOptions::derives_lease as by default in a Node), on a quorum.
  virtual void OnLeading(Term) {}
  virtual void OnSteppingDown(Term) {}
  // The disk fails, is full or stalls (an error), or works again (OK).
  virtual void OnStorage(const absl::Status&) {}
  // A call of the state machine has exceeded `apply_timeout_micros` (an error), or has returned after that (OK).
  virtual void OnMachineStalled(const absl::Status&) {}
  // This leader has begun to slow proposals down, so that `member` can catch up. kNoNode means that this has ended.
  virtual void OnSlowingFor(NodeId /*member*/) {}
  // The node has stopped for good: what it found and what an operator can do.
  virtual void OnStopped(const absl::Status&) {}
};

// What a connection carries: so that a snapshot never delays a heartbeat.
enum class Channel : uint8_t { kMessages = 0, kSnapshots = 1 };

// PeerTraffic counts the bytes exchanged with a peer since its present address became known.
struct PeerTraffic {
  uint64_t sent_bytes = 0;
  uint64_t received_bytes = 0;
};

// Who is told of what concerns operators. None of it may call the peers.
class PeersObserver {
 public:
  virtual ~PeersObserver() = default;
  virtual void OnConnected(NodeId, Channel) {}
  // A connection to a node has ended (`was_up`), or could not be made.
  virtual void OnDisconnected(NodeId peer, Channel, const absl::Status& why, bool /*was_up*/) {
    OnTrouble("node " + ToString(peer), why);
  }
  // A connection ended or was refused; `whom` is a node or an address.
  virtual void OnTrouble(const std::string& /*whom*/, const absl::Status&) {}
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_OBSERVERS_H_
