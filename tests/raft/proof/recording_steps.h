// WriteRecordings prints the Raft steps that a real cluster has recorded, as input for the Coq proof's trace checker.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_RECORDING_STEPS_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_RECORDING_STEPS_H_

#include <cstdio>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::proof {

// Replays the recordings at `paths`, one for each node, and writes them to `out` as one run in causal order. Returns
// an error, and writes nothing, if they cannot be opened or belong to different clusters.
absl::Status WriteRecordings(const std::vector<std::string>& paths, std::FILE* out);

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_RECORDING_STEPS_H_
