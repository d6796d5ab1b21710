// TimedMachine: a state machine whose work is timed.
#ifndef LOCKSTEP_SERVER_TELEMETRY_TIMED_MACHINE_H_
#define LOCKSTEP_SERVER_TELEMETRY_TIMED_MACHINE_H_

#include <span>
#include <string>
#include <vector>

#include "runtime/clock.h"
#include "runtime/machine/forwarding_machine.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {

class TimedMachine final : public runtime::ForwardingMachine {
 public:
  // Everything outlives this object.
  TimedMachine(const runtime::Clock& clock, runtime::StateMachine& machine)
      : runtime::ForwardingMachine(machine), clock_(clock) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
    commands_ += commands.size();
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    const int64_t begun = clock_.ReadMonotonic().micros;
    const size_t applied = inner_.ApplySome(commands, replies);
    applied_.Add(clock_.ReadMonotonic().micros - begun);
    commands_ += applied;
    return applied;
  }

  // Of batches.
  const runtime::Durations& applied() const { return applied_; }
  uint64_t commands() const { return commands_; }

 private:
  const runtime::Clock& clock_;
  runtime::Durations applied_;
  uint64_t commands_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_TIMED_MACHINE_H_
