// A node that joins a cluster draws its incarnation, so that two histories of that cluster cannot issue the same id.
//
// The last three decimal digits stay those that the program has given: node 4.1 may become 4.2718281001. The program
// can therefore go on using the id that it has given (member_ids.h). An incarnation above 999 counts as drawn.
#ifndef LOCKSTEP_RUNTIME_NODE_INCARNATION_H_
#define LOCKSTEP_RUNTIME_NODE_INCARNATION_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/group/group_options.h"

namespace lockstep::runtime {

inline constexpr uint32_t kGivenIncarnations = 1000;

// Returns the id that the program has given to `node`.
constexpr NodeId GivenIdOf(NodeId node) { return {node.number, node.incarnation % kGivenIncarnations}; }

// Returns the id under which a node with `options` runs in the data directory `files`. That is the one which it has
// drawn before, a new one if it joins with an empty directory, and otherwise `options.id`.
// Errors: those of FindUsedIdentity, and of the disk.
absl::StatusOr<NodeId> ChooseNodeId(Files& files, Entropy& entropy, const GroupOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_INCARNATION_H_
