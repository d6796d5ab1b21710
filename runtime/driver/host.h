// What a driver runs on: the seams, the stores and the state machine.
#ifndef LOCKSTEP_RUNTIME_DRIVER_HOST_H_
#define LOCKSTEP_RUNTIME_DRIVER_HOST_H_

#include <cstdint>

#include "absl/status/status.h"
#include "core/effect.h"
#include "core/input.h"
#include "core/options.h"
#include "core/start.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/driver/driver_options.h"
#include "runtime/driver/requests.h"
#include "runtime/driver/shared_resources.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/log_store.h"
#include "runtime/machine/state_machine.h"
#include "runtime/message_sender.h"
#include "runtime/observers.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

// Everything outlives the driver.
struct Host {
  Clock& clock;
  Scheduler& scheduler;
  Entropy& entropy;
  Files& files;  // For work in the background.
  LogStore& log;
  SnapshotStore& snapshots;
  StateMachine& machine;
  MessageSender& sender;
  // In whose background the state machine works that has a thread of its own, and where others read for it beforehand;
  // null: that of `files`, whose other work then waits for it.
  Files* aside = nullptr;
  // If several drivers run in one process, this points to their common timers and budgets.
  SharedResources* shared = nullptr;
};

// Returns the least time that a node which has just started waits for a leader.
inline int64_t FirstElectionMicros(const DriverOptions& options) {
  const bool is_shorter =
      options.first_election_micros > 0 && options.first_election_micros < options.election_timeout_micros;
  return is_shorter ? options.first_election_micros : options.election_timeout_micros;
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_HOST_H_
