// This file runs SessionMachine on random logs, so that the proof's checker can compare it with spec/proof/Sessions.v.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_SESSION_STEPS_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_SESSION_STEPS_H_

#include <cstdint>
#include <string>

namespace lockstep::proof {

// Applies the log of `seed` in random batches, and returns each command with its reply in the checker's format. Between
// some batches, a new machine is restored from a snapshot of the old one.
std::string SessionSteps(uint64_t seed);

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_SESSION_STEPS_H_
