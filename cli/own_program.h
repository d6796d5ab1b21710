// These functions fuzz your own state machine, from a program or from a test. The program
//
//     int main(int argc, char** argv) { return lockstep::sim::Main(argc, argv, MyApplication()); }
//
// has the simulation verbs of `lockstep` (fuzz, merge, replay, shrink, view), and coverage. In a GoogleTest,
//
//     EXPECT_THAT(lockstep::sim::Fuzz(MyApplication(), {.seeds = 1000}), lockstep::sim::Passes());
//
// reports the failing seed, the violation, and the command that reproduces it.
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
#include "sim/run.h"

namespace lockstep::sim {

// Runs the subcommand that the arguments name, and returns the program's exit status.
int MainWith(int argc, char** argv, const Runner& run, Stack stack = Stack::kFull);

template <std::derived_from<ModelledApplication> Own>
int Main(int argc, char** argv, const Own& application) {
  return MainWith(argc, argv, RunnerOf(application));
}

struct FuzzOptions {
  uint64_t start_seed = 1;
  uint64_t seeds = 1000;
  uint32_t jobs = 0;  // This many seeds run in parallel; 0 means one for each CPU that the process may use.
  // This is the directory for the trace of a failure. If it is empty, a new one is created in
  // $TEST_UNDECLARED_OUTPUTS_DIR, or else in the temporary directory.
  std::string output;
  // If this is the path of a program that calls Main, a failure report shows how to reproduce the failure with that
  // program.
  std::string program;
  // If true, the seeds run in this process, for a debugger, a leak checker or coverage. A crash then ends the process.
  bool in_process = false;
  // A call of your code that computes or sleeps for longer than this counts as an endless loop.
  double call_timeout_seconds = 3;
};

struct FuzzResult {
  uint64_t seeds = 0;   // This many seeds ran to completion.
  std::string failure;  // Describes the violation and how to reproduce it, and is empty on success.

  friend std::ostream& operator<<(std::ostream& out, const FuzzResult& result);
};

FuzzResult FuzzWith(const Runner& run, const FuzzOptions& options, Stack stack = Stack::kFull);

// Runs seeds until one fails.
template <std::derived_from<ModelledApplication> Own>
FuzzResult Fuzz(const Own& application, const FuzzOptions& options = {}) {
  return FuzzWith(RunnerOf(application), options);
}

// This is a matcher for EXPECT_THAT that does not depend on GoogleTest's headers.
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
