// ForwardingMachine is the base class of every state machine that wraps another one.
//
// Most methods of StateMachine are optional, so a wrapper that forgets one still compiles, and silently turns off the
// inner state machine's log clock, disk state or thread. This class forwards all of them. A method that is added to
// StateMachine must be added here.
#ifndef LOCKSTEP_RUNTIME_MACHINE_FORWARDING_MACHINE_H_
#define LOCKSTEP_RUNTIME_MACHINE_FORWARDING_MACHINE_H_

#include <concepts>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class ForwardingMachine : public StateMachine {
 public:
  // `inner` outlives this object. The constructor is a template so that passing another ForwardingMachine wraps it
  // instead of selecting the copy constructor.
  template <std::derived_from<StateMachine> Machine>
  explicit ForwardingMachine(Machine& inner) : inner_(inner) {}

  // A wrapper must define both Apply and ApplySome. If one were forwarded by default, commands could bypass the
  // wrapper's override of the other.
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override = 0;
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override = 0;

  std::function<void()> Prefetch(std::span<const Command> commands) override { return inner_.Prefetch(commands); }
  bool takes_long() const override { return inner_.takes_long(); }
  void ExpectLookups(std::span<const std::string> queries) override { inner_.ExpectLookups(queries); }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return inner_.Lookup(query); }
  bool StartLookup(std::string_view query, const LookupDone& done) override { return inner_.StartLookup(query, done); }
  bool snapshots_are_complete() const override { return inner_.snapshots_are_complete(); }
  std::unique_ptr<SnapshotSource> Freeze() override { return inner_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return inner_.Restore(source); }
  void OnRestored() override { inner_.OnRestored(); }
  DataStore* data() override { return inner_.data(); }
  TimedCommands* timed() override { return inner_.timed(); }
  DurableMachine* durable() override { return inner_.durable(); }
  SessionMachine* session_machine() override { return inner_.session_machine(); }

 protected:
  StateMachine& inner_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_FORWARDING_MACHINE_H_
