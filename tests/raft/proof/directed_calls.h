// Directed calls take the branches of the core that simulated runs take rarely or never.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_DIRECTED_CALLS_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_DIRECTED_CALLS_H_

namespace lockstep::proof {

// Writes short runs of single nodes with a CallWriter. Every state comes from Start and Step, but the inputs include
// what no correct host or peer gives.
void WriteDirectedCalls();

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_DIRECTED_CALLS_H_
