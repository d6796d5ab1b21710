#include "cli/run_verbs.h"

#include "cli/verbs.h"

namespace lockstep::cli {

std::vector<Verb> RunVerbs(const Program& program) {
  const auto of = [&program](int (*verb)(const Program&, int, char**)) {
    return [program, verb](int argc, char** argv) { return verb(program, argc, argv); };
  };
  return {
      {"fuzz", "drive clusters through failure scenarios and check every step", of(RunFuzz)},
      {"merge", "combine the result files of a campaign's shards into one report", of(RunMerge)},
      {"replay", "run a recorded trace again and compare, or play a scenario file", of(RunReplay)},
      {"shrink", "make a failing run as small as it can be", of(RunShrink)},
      {"view", "draw a run as one HTML page", of(RunView)},
  };
}

}  // namespace lockstep::cli
