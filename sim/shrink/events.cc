#include "sim/shrink/events.h"

#include <algorithm>
#include <array>

namespace lockstep::sim {
namespace {

// Marks the actions that EventsOf does not count: completions of disk and state machine work, and client requests,
// which are counted as client operations instead.
const std::array<bool, kActionCount>& Silent() {
  static const std::array<bool, kActionCount> kSilent = [] {
    std::array<bool, kActionCount> silent{};
    for (const Event& event : {Event(input::WriteDone{}), Event(input::Applied{}), Event(input::SnapshotTaken{}),
                               Event(input::SnapshotChunkStored{}), Event(input::SnapshotInstalled{}),
                               Event(input::EntriesLoaded{}), Event(input::Propose{}), Event(input::Read{})}) {
      silent[ActionOf(event)] = true;
    }
    return silent;
  }();
  return kSilent;
}

}  // namespace

uint64_t EventsOf(const RunResult& result) {
  const Counters& counters = result.counters;
  if (counters.activities != 0) {
    uint64_t events = counters.activities;
    for (const FaultRow& row : FaultTable()) events += counters.faults[row.fault];
    return events;
  }
  uint64_t events = counters.operations_invoked;
  for (size_t action = 0; action < kActionCount; ++action) events += Silent()[action] ? 0 : counters.actions[action];
  for (const Transition transition : {Transition::kStopped, Transition::kRestarted}) {
    events += counters.transitions[static_cast<size_t>(transition)];
  }
  return events;
}

bool WorksByItself(const Directive& directive) {
  switch (directive.verb) {
    case Verb::kWrite:
    case Verb::kApply:
    case Verb::kSave:
    case Verb::kStore:
    case Verb::kInstall:
    case Verb::kLoad:
    case Verb::kLookUp:
      return true;
    default:
      return false;
  }
}

uint64_t EventsOf(const Script& script) {
  uint64_t events = 0;
  for (const Directive& directive : script.directives) {
    const bool goes_well = WorksByItself(directive) && !directive.settings.contains("fails");
    if (goes_well || directive.verb == Verb::kDisk) continue;
    events += std::max<uint64_t>(1, directive.assignments.size());
  }
  return events;
}

}  // namespace lockstep::sim
