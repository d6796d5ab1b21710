// Each fuzz target in this directory defines these two functions.
#ifndef LOCKSTEP_TESTS_FUZZERS_FUZZER_H_
#define LOCKSTEP_TESTS_FUZZERS_FUZZER_H_

#include <string>
#include <string_view>
#include <vector>

namespace lockstep::tests {

// Returns valid inputs from which fuzzing starts.
std::vector<std::string> FuzzSeeds();

// Runs the parser on `input` and aborts if an invariant fails. Returns true if the parser accepted the input.
bool FuzzOne(std::string_view input);

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_FUZZERS_FUZZER_H_
