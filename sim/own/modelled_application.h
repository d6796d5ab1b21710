// ModelledApplication runs your own state machine in the simulator.
//
// You provide the state machine, a simple model of its intended behaviour, and the clients' operations. Whole nodes
// then run it under all faults. A run fails as soon as a reply differs from the model's, two nodes differ in a reply or
// in their state, or a client gets an impossible response (docs/simulating-your-machine.md). The simulator treats
// operations and replies as bytes, and prints them as text in its reports.
#ifndef LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_
#define LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/driver/outcome.h"
#include "runtime/machine/state_machine.h"
#include "sim/choices.h"
#include "sim/run.h"

namespace lockstep::sim {

// An Operation is a command for StateMachine::Apply, or a query for StateMachine::Lookup.
struct Operation {
  bool is_question = false;
  std::string bytes;
  // For a command that is passed to the model, these fields are copied from the runtime::Command that the state
  // machine received. They are 0 in queries, and in commands that have not been applied yet.
  Index index = 0;
  int64_t log_millis = 0;
  uint32_t cluster_version = 0;

  static Operation Command(std::string bytes) { return {false, std::move(bytes)}; }
  static Operation Question(std::string bytes) { return {true, std::move(bytes)}; }
};

// CompletedOperation tells the workload how an operation has ended for its client.
struct CompletedOperation {
  using Outcome = lockstep::Outcome;

  uint32_t client = 0;
  Operation operation;
  Outcome outcome = Outcome::kUnknown;
  std::string reply;  // For a completed operation, this is the reply of Apply, or TextOf(the result of Lookup).

  bool ok() const { return outcome == Outcome::kOk; }
};

// Returns a result of Lookup in the form that a model returns: the text, or the error's code and message.
std::string TextOf(const absl::StatusOr<std::string>& answer);

// A model is a copyable value with the method
//   std::string Apply(const Operation& operation);
// For a command, it changes its state as the state machine should, and returns the expected reply. For a query, it
// changes nothing, and returns the expected result of Lookup, formatted as by TextOf.
template <typename T>
concept ModelState = std::copy_constructible<T> && requires(T state, const Operation& operation) {
  { state.Apply(operation) } -> std::convertible_to<std::string>;
};

// Model holds a model of any type.
class Model {
 public:
  template <typename T>
  requires(!std::same_as<T, Model> && ModelState<T>)
      Model(T state)  // NOLINT(google-explicit-constructor): `return MyModel();` makes one.
      : apply_([state = std::move(state)](const Operation& operation) mutable { return state.Apply(operation); }) {}

  std::string Apply(const Operation& operation) { return apply_(operation); }

 private:
  std::function<std::string(const Operation&)> apply_;
};

struct ServerDisk;

// Each run works on its own copy of the application, so the members of a derived class belong to one run and need no
// lock. The methods must be deterministic: they may depend only on their arguments and on those members.
class ModelledApplication {
 public:
  virtual ~ModelledApplication() = default;

  // ---- Required methods ----

  // Returns an in-memory state machine in its initial state. An application whose state is always on disk overrides
  // MakeDurableMachine instead.
  virtual std::unique_ptr<runtime::StateMachine> MakeMachine() { return nullptr; }
  // Returns the model in its initial state.
  virtual Model MakeModel() = 0;
  // Generates a client's next operation from `choices`. If all choices are 0, the result should be a command and not
  // a query, because the shrinker replaces choices by 0.
  virtual Operation Draw(Choices& choices) = 0;

  // ---- Optional methods ----

  // Opens a state machine that keeps its state on a server's disk, which outlives the server's restarts. Pass `disk` to
  // SimulatedTablesOptions (lockstep/sim_disk.h). Returning an error makes the server's start fail.
  //
  // If you also override MakeMachine, some or all servers call this method in a third of the runs, and fall back to
  // MakeMachine if it returns null. If you do not, every server calls this method, and it must not return null.
  virtual absl::StatusOr<std::unique_ptr<runtime::StateMachine>> MakeDurableMachine(const ServerDisk& /*disk*/) {
    return nullptr;
  }
  // The simulator calls this when an operation ends, before it calls Draw for the same client again. Save what later
  // calls of Draw need, such as an id that the state machine has assigned.
  virtual void OnOperationCompleted(const CompletedOperation& /*completed*/) {}
  // Within Draw, returns the client whose operation is being generated. Clients are numbered from 0, and each has at
  // most one pending operation.
  uint32_t drawing_client() const { return drawing_client_; }
  // Returns a human-readable description of the operation.
  virtual std::string Describe(const Operation& operation);
  // Override this to check your own invariants on the state machine. Return a description of the violation, or an
  // empty string if there is none.
  virtual std::string WrongWith(runtime::StateMachine& /*machine*/) { return ""; }

 private:
  friend class ModelJudge;

  uint32_t drawing_client_ = 0;
};

// Returns a Runner that calls `make` for each run of Stack::kFull, and runs the result on the simulated nodes. It also
// runs Stack::kCore, which has no application.
Runner RunnerWith(std::function<std::unique_ptr<ModelledApplication>()> make);

// Returns a Runner that runs scenarios with a copy of `application` on the simulated nodes.
template <std::derived_from<ModelledApplication> Own>
Runner RunnerOf(const Own& application) {
  return RunnerWith([application] { return std::make_unique<Own>(application); });
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_
