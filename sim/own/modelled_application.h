// ModelledApplication: your own state machine in the simulator.
//
// What is written: the machine, a model that says in the simplest way what the machine ought to do, and what clients
// ask. Whole nodes then run the machine under every fault there is, and the run fails as soon as a reply is not the
// model's, two nodes reply or end up differently, or a client is told what cannot be (docs/simulating-your-machine.md).
// Operations and answers are bytes to the simulator, and words in what people read.
#ifndef LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_
#define LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/machine/state_machine.h"
#include "sim/choices.h"
#include "sim/full/application.h"
#include "sim/runner.h"

namespace lockstep::sim {

// What a client asks: a command, which StateMachine::Apply carries out, or a question, which Lookup answers.
struct Operation {
  bool is_question = false;
  std::string bytes;
  // When the model gets a command, these are the values of the runtime::Command that the machine got. Otherwise they
  // are 0.
  Index index = 0;
  int64_t log_millis = 0;
  uint32_t cluster_version = 0;

  static Operation Command(std::string bytes) { return {false, std::move(bytes)}; }
  static Operation Question(std::string bytes) { return {true, std::move(bytes)}; }
};

// CompletedOperation tells the workload how an operation has ended for its client.
struct CompletedOperation {
  enum class Outcome : uint8_t {
    kDone,
    kRefused,  // The operation has not taken effect, and never will.
    kUnknown,  // The command may have taken effect, or may still do so.
  };

  uint32_t client = 0;
  Operation operation;
  Outcome outcome = Outcome::kUnknown;
  std::string reply;  // If it is done, this is the reply of Apply, or TextOf the answer of Lookup.

  bool done() const { return outcome == Outcome::kDone; }
};

// An answer of Lookup as a model gives it: the text, or the error's code and message.
std::string TextOf(const absl::StatusOr<std::string>& answer);

// A value that can do
//   std::string Apply(const Operation& operation);
// Its state changes as a command changes the machine's, and the result is the machine's reply. A question changes
// nothing; its result is TextOf the machine's answer.
template <typename State>
concept ModelState = std::copy_constructible<State> && requires(State state, const Operation& operation) {
  { state.Apply(operation) } -> std::convertible_to<std::string>;
};

// Any such value.
class Model {
 public:
  template <typename State>
  requires(!std::same_as<State, Model> && ModelState<State>)
      Model(State state)  // NOLINT(google-explicit-constructor): `return MyModel();` makes one.
      : apply_([state = std::move(state)](const Operation& operation) mutable { return state.Apply(operation); }) {}

  std::string Apply(const Operation& operation) { return apply_(operation); }

 private:
  std::function<std::string(const Operation&)> apply_;
};

class ModelJudge;

// Each run has a copy of its own, made before anything is asked of it: what a class that derives from this one keeps
// is of one run, and needs no lock. Nothing may depend on anything but arguments and what is kept.
class ModelledApplication : public Application {
 public:
  // ---- What you write ----

  // Returns a machine that keeps its state in memory, as it is on a new node. An application whose machine is always
  // on disk overrides MakeDurableMachine instead.
  virtual std::unique_ptr<runtime::StateMachine> MakeMachine() { return nullptr; }
  // The model of such a machine.
  virtual Model MakeModel() = 0;
  // What a client asks next. The smallest draws should give a command: with those, runs are shrunk.
  virtual Operation Draw(Choices& choices) = 0;

  // ---- What you may write ----

  // Opens a machine that keeps its state on a server's disk, which outlives the server's restarts
  // (lockstep/sim_disk.h). In a third of the runs, some or all servers call this instead of MakeMachine; without a
  // MakeMachine, all of them always do. Null selects MakeMachine. An error is a failed start.
  virtual absl::StatusOr<std::unique_ptr<runtime::StateMachine>> MakeDurableMachine(const ServerDisk& /*disk*/) {
    return nullptr;
  }
  // Receives the end of each operation, before its client draws the next one. Keep what later calls of Draw need, such
  // as an id that the machine has assigned.
  virtual void OnOperationCompleted(const CompletedOperation& /*completed*/) {}
  // Within Draw, returns the client whose operation is drawn. Clients are numbered from 0, and each has one operation
  // open at a time.
  uint32_t drawing_client() const;
  // The operation for people.
  virtual std::string Describe(const Operation& operation);
  // What is wrong with the machine's state, which no command may ever bring about; empty: nothing.
  virtual std::string WrongWith(runtime::StateMachine& /*machine*/) { return ""; }

  // ---- What the simulator calls ----

  // `world` is the run that this object is of, and outlives it.
  void Join(World& world);
  std::unique_ptr<Replica> MakeReplica(const ReplicaHost& host) final;
  Workload* MakeWorkload(Servers& /*servers*/) final { return nullptr; }
  OperationCodec* codec() final;
  Conversation* conversation() final;
  std::unique_ptr<runtime::StateMachine> OpenStoredState(const ServerDisk& disk) final;
  std::unique_ptr<runtime::StateMachine> MakePlainMachine(const ServerDisk* disk) final;
  void OnRunEnded() final;
  bool ComparesStateAt(Index index) const final;
  uint64_t HashMachineState(runtime::StateMachine& machine) final;
  std::string DescribeDifference(uint64_t here, uint64_t there) const final;

 private:
  std::shared_ptr<ModelJudge> judge_;  // Null before Join; so copies share nothing.
  bool has_durable_machines_ = false;
};

// Runs scenarios with `application` on their nodes.
template <std::derived_from<ModelledApplication> Own>
Runner RunnerOf(const Own& application) {
  return RunnerWith([application](World& world) {
    auto own = std::make_unique<Own>(application);
    own->Join(world);
    return own;
  });
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODELLED_APPLICATION_H_
