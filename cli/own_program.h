// A program of your own that fuzzes your own state machine, and the same within your tests.
//
//     int main(int argc, char** argv) { return lockstep::sim::Main(argc, argv, MyApplication()); }
//
// has the verbs of `lockstep` about simulated runs (fuzz, merge, replay, shrink, view), and coverage. In a GoogleTest,
//
//     EXPECT_THAT(lockstep::sim::Fuzz(MyApplication(), {.seeds = 1000}), lockstep::sim::Passes());
//
// says on failure which seed it was, what is wrong, and how to run it again.
//
// Both run each seed in a forked process, so that a crash or an endless loop in your code is a failure like any other.
// What a run writes to global variables or through pointers is therefore not visible afterwards (see `in_process`).
#ifndef LOCKSTEP_CLI_OWN_PROGRAM_H_
#define LOCKSTEP_CLI_OWN_PROGRAM_H_

#include <concepts>
#include <cstdint>
#include <ostream>
#include <string>

#include "sim/own/modelled_application.h"
#include "sim/runner.h"

namespace lockstep::sim {

// The exit status of the program.
int MainWith(int argc, char** argv, const Runner& run);

template <std::derived_from<ModelledApplication> Own>
int Main(int argc, char** argv, const Own& application) {
  return MainWith(argc, argv, RunnerOf(application));
}

struct FuzzOptions {
  uint64_t start_seed = 1;
  uint64_t seeds = 1000;
  uint32_t jobs = 0;  // Runs at the same time; 0: one for each core.
  // This is the directory for the trace of a failure. If it is empty, a new one is created in
  // $TEST_UNDECLARED_OUTPUTS_DIR, or else in the temporary directory.
  std::string output;
  std::string program;  // The program that calls Main, for the commands that a failure names; empty: none are.
  // If true, the seeds run in this process, for a debugger, a leak checker or coverage. A crash then ends the process.
  bool in_process = false;
  // A call of your code that computes or sleeps for longer than this counts as an endless loop.
  double call_timeout_seconds = 3;
};

struct FuzzResult {
  uint64_t seeds = 0;   // Run to their end.
  std::string failure;  // What is wrong, and how to see it again; empty: nothing.

  friend std::ostream& operator<<(std::ostream& out, const FuzzResult& result);
};

FuzzResult FuzzWith(const Runner& run, const FuzzOptions& options);

// Runs seeds until one fails.
template <std::derived_from<ModelledApplication> Own>
FuzzResult Fuzz(const Own& application, const FuzzOptions& options = {}) {
  return FuzzWith(RunnerOf(application), options);
}

// For EXPECT_THAT. This header does not need GoogleTest.
class PassesMatcher {
 public:
  using is_gtest_matcher = void;
  bool MatchAndExplain(const FuzzResult& result, std::ostream*) const { return result.failure.empty(); }
  void DescribeTo(std::ostream* out) const { *out << "no seed fails"; }
  void DescribeNegationTo(std::ostream* out) const { *out << "a seed fails"; }
};
inline PassesMatcher Passes() { return {}; }

}  // namespace lockstep::sim

#endif  // LOCKSTEP_CLI_OWN_PROGRAM_H_
