// Simulates a cluster with a planted bug, and detects the bug from the recorded responses alone.
//
//   planted_answers SEEDS      status 0: a contradiction is found
//
// The simulator's own checks are off. The program is linked with a patched file (BUILD.bazel).
#include <cstdio>
#include <cstdlib>
#include <string>

#include "tests/sim/recording/answered_run.h"

int main(int argc, char** argv) {
  const char* const temporary = std::getenv("TEST_TMPDIR");
  const std::string directory = std::string(temporary == nullptr ? "/tmp" : temporary) + "/planted-answers";
  const unsigned long long seeds = argc == 2 ? std::strtoull(argv[1], nullptr, 10) : 0;
  for (unsigned long long seed = 1; seed <= seeds; ++seed) {
    const auto run = lockstep::sim::RunWithAnswers(
        seed, directory, {.properties = false, .refinement = false, .history = false, .liveness = false});
    if (run.totals.contradictions == 0) continue;
    std::printf("seed %llu: %s\n", seed, run.wrong.c_str());
    return 0;
  }
  std::printf("nothing found in %llu seeds\n", seeds);
  return 1;
}
