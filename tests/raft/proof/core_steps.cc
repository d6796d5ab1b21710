// Writes the calls of Start and Step in some runs. The tester in spec/proof/core/tester starts this program, and
// repeats the calls with the core's translation to Coq. call_writer.h explains MUTATE.
//
//     core_steps STACK FIRST_SEED COUNT MUTATE
//     core_steps scenarios FILE...
//     core_steps directed
#include <cstdint>
#include <cstdio>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "sim/choices.h"
#include "sim/run.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/swarm.h"
#include "tests/raft/proof/call_writer.h"
#include "tests/raft/proof/directed_calls.h"

namespace lockstep::proof {
namespace {

int WriteScenarios(std::span<const std::string> paths) {
  for (const std::string& path : paths) {
    CallWriter writer(path);
    const absl::StatusOr<sim::Script> script = sim::ReadScript(path);
    const absl::StatusOr<sim::PlayResult> result = script.ok() ? sim::Play(*script, &writer) : script.status();
    writer.End();
    if (const absl::Status status = result.ok() ? result->status : result.status(); !status.ok()) {
      std::fprintf(stderr, "core_steps: %s\n", std::string(status.message()).c_str());
      return 2;
    }
  }
  return 0;
}

int Main(const std::vector<std::string>& arguments) {
  if (arguments.size() > 1 && arguments[0] == "scenarios") return WriteScenarios(std::span(arguments).subspan(1));
  if (arguments.size() == 1 && arguments[0] == "directed") {
    WriteDirectedCalls();
    return 0;
  }
  const std::optional<sim::Stack> stack = arguments.size() == 4 ? sim::StackNamed(arguments[0]) : std::nullopt;
  uint64_t first = 0;
  uint64_t count = 0;
  uint64_t mutate = 0;
  if (!stack.has_value() || !absl::SimpleAtoi(arguments[1], &first) || !absl::SimpleAtoi(arguments[2], &count) ||
      !absl::SimpleAtoi(arguments[3], &mutate)) {
    std::fputs("usage: core_steps core|full FIRST_SEED COUNT MUTATE | scenarios FILE... | directed\n", stderr);
    return 2;
  }
  const sim::Checks checks = {.properties = false, .refinement = false, .history = false, .liveness = false};
  for (uint64_t done = 0; done < count; ++done) {
    const uint64_t seed = first + done;
    CallWriter writer(absl::StrCat(arguments[0], " seed ", seed), seed, mutate);
    sim::Choices choices = sim::Choices::Seeded(seed);
    sim::Run(sim::DrawScenario(seed, {.stack = *stack, .allows_calm = false}), choices, &writer, checks);
    writer.End();
  }
  return 0;
}

}  // namespace
}  // namespace lockstep::proof

int main(int argc, char** argv) { return lockstep::proof::Main({argv + 1, argv + argc}); }
