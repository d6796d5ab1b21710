// Runs the simulator on a range of seeds, and writes every argument and result of Start and Step in full. The tester in
// spec/proof/core/tester starts this program, and repeats the calls with the core's translation to Coq.
//
//     core_steps STACK FIRST_SEED COUNT MUTATE
//
// If MUTATE is not 0, a mutated call follows each start, and one step in MUTATE. Its behavior may be undefined, so it
// is made only if the tester answers on standard input that the translation returns a result.
#include <cstdint>
#include <cstdio>
#include <map>
#include <optional>

#include "absl/strings/numbers.h"
#include "core/start.h"
#include "core/step.h"
#include "sim/choices.h"
#include "sim/observer.h"
#include "sim/run.h"
#include "sim/swarm.h"
#include "tests/proof/core_mutator.h"
#include "tests/proof/core_words.h"

namespace lockstep::proof {
namespace {

class CallWriter final : public sim::Observer {
 public:
  CallWriter(uint64_t seed, uint64_t mutate) : mutator_(seed), mutate_(mutate) { words_.Write('R', seed); }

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

}  // namespace
}  // namespace lockstep::proof

int main(int argc, char** argv) {
  namespace sim = lockstep::sim;
  const std::optional<sim::Stack> stack = argc == 5 ? sim::StackNamed(argv[1]) : std::nullopt;
  uint64_t first = 0;
  uint64_t count = 0;
  uint64_t mutate = 0;
  if (!stack.has_value() || !absl::SimpleAtoi(argv[2], &first) || !absl::SimpleAtoi(argv[3], &count) ||
      !absl::SimpleAtoi(argv[4], &mutate)) {
    std::fputs("usage: core_steps core|full FIRST_SEED COUNT MUTATE\n", stderr);
    return 2;
  }
  const sim::Checks checks = {.properties = false, .refinement = false, .history = false, .liveness = false};
  for (uint64_t done = 0; done < count; ++done) {
    const uint64_t seed = first + done;
    lockstep::proof::CallWriter writer(seed, mutate);
    sim::Choices choices = sim::Choices::Seeded(seed);
    sim::Run(sim::DrawScenario(seed, {.stack = *stack}), choices, &writer, checks);
    writer.End();
  }
  return 0;
}
