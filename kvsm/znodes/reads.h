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

// Implements State::Read.
Error ExecuteRead(const Tree& tree, kvsm::Work& work, const Operation& read, SessionId session, Identities identities,
                  size_t bytes_max, std::string& out);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_READS_H_
