// CallWriter writes every argument and result of Start and Step in one run, for the tester in spec/proof/core/tester.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_CALL_WRITER_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_CALL_WRITER_H_

#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>
#include <string>

#include "core/start.h"
#include "core/step.h"
#include "sim/observer.h"
#include "tests/raft/proof/core_mutator.h"
#include "tests/raft/proof/core_words.h"

namespace lockstep::proof {

class CallWriter final : public sim::Observer {
 public:
  // If `mutate` is not 0, a mutated call follows each start, and one step in `mutate`. Its behavior may be undefined,
  // so it is made only if the tester answers on standard input that the translation returns a result.
  explicit CallWriter(const std::string& name, uint64_t seed = 0, uint64_t mutate = 0)
      : mutator_(seed), mutate_(mutate) {
    words_.Write('R', name);
  }

  void OnStart(const sim::StartEvent& event) override {
    words_.Write('B', event.durable, event.state, event.effects);
    states_[event.node] = event.state;
    if (mutate_ != 0) MutateStart(event.state.id, event.state.options, event.durable);
  }

  void OnStep(const sim::StepEvent& event) override {
    words_.Write('S', event.input, event.state, event.effects);
    if (mutate_ == 0) return;
    // Rare inputs are mutated as often as the frequent ones.
    const auto* receive = std::get_if<input::Receive>(&event.input.event);
    const size_t kind = receive == nullptr ? event.input.event.index() : 100 + receive->message.body.index();
    if (mutator_.Below(mutate_) == 0 || ++counts_[kind] <= kAlwaysMutated) MutateStep(states_[event.node], event.input);
    states_[event.node] = event.state;
  }

  void OnFailedStart(NodeId id, const Options& options, const DurableState& durable, const EffectSink& effects) {
    words_.Write('F', id, options, durable, effects);
  }

  void End() { words_.Write('E'); }

 private:
  static constexpr uint64_t kAlwaysMutated = 20;

  static bool IsDefined() { return std::fflush(stdout) == 0 && std::getchar() == 'y'; }

  void MutateStart(NodeId id, Options options, DurableState durable) {
    mutator_.Mutate(id, 16);
    mutator_.Mutate(options, 16);
    mutator_.Mutate(durable, 8);
    words_.Write('b', id, options, durable);
    if (!IsDefined()) return;
    EffectSink effects;
    const absl::StatusOr<State> state = Start(id, options, /*start=*/1, durable, effects);
    words_.Write('=', state.ok() ? std::optional<State>(*state) : std::nullopt, effects);
  }

  void MutateStep(State state, Input input) {
    mutator_.Mutate(state, uint64_t{8} << mutator_.Below(5));
    mutator_.Mutate(input, uint64_t{4} << mutator_.Below(5));
    words_.Write('s', state, input);
    if (!IsDefined()) return;
    EffectSink effects;
    Step(state, input, effects);
    words_.Write('=', state, effects);
  }

  Words words_;
  Mutator mutator_;
  const uint64_t mutate_;
  std::map<NodeId, State> states_;  // These are the states before the next step.
  std::map<size_t, uint64_t> counts_;
};

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_CALL_WRITER_H_
