// This file executes the requests that only read the tree.
#ifndef LOCKSTEP_KVSM_ZNODES_READS_H_
#define LOCKSTEP_KVSM_ZNODES_READS_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "kvsm/work.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/tree.h"

namespace lockstep::znodes {

// Returns the node that a read of `path` finds, or null. As in ZooKeeper, an empty path means the root.
const Node* FindForRead(const Tree& tree, std::string_view path);

// Executes a ZooKeeper read, such as getData or getChildren, on `tree`. Returns the response's error code, and appends
// the response's body to `out` if that is kOk. Returns kMarshallingError if the body would exceed `bytes_max`.
Error ExecuteRead(const Tree& tree, kvsm::Work& work, const Operation& read, SessionId session, Identities identities,
                  size_t bytes_max, std::string& out);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_READS_H_
